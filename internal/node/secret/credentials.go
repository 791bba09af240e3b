package secret

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// This file finds the values that are secret whatever they look like, because of the text before them.

const (
	// clearName matches the endings that clearly mark a key as holding a secret, such as "token" or "apiKey". They have
	// no other common meaning in an error message.
	clearName = `(?:token|passw(?:or)?d|passphrase|credentials?|(?:[-_.]|api|secret|access|private)key|(?-i:[a-z]Key))`
	// credentialName matches clearName, and also the endings that are ordinary words, as in `secret "db" not found`.
	credentialName = `(?:` + clearName + `|secret|pass|pwd?|pin|auth)`
	// separator is what stands between a key and its value in flags, JSON, YAML, headers and printed maps.
	separator = `\\*["']?\]?\s*(?::=|=>|->|[=:])\s*(?:\[\]string)?[\[{(]?`
	// openingQuote may be escaped, as in an error within a log.
	openingQuote = `\\*["']?`
	// scheme is the word before the credentials in an Authorization header, such as Basic.
	scheme = `(?:(?-i:[A-Z][A-Za-z]*)|bearer|basic|token)\s+`
)

// announcements match the texts which suggest that a secret value comes next, such as "token=" or "Bearer ".
var announcements = []string{
	credentialName + separator,
	clearName + `\s+\\*["']`,
	`\B-[-\w]*` + credentialName + `\s+`, // a flag
	`\bbearer(?:` + separator + `|\s+|%20)`,
	`authorization` + separator + openingQuote + `(?:` + scheme + `)?`,
	`://[^\s?]*\?`,                // the query of a URL
	`(?-i:\b[A-Z][A-Z0-9_]{2,}=)`, // an environment variable
	`,Value:`,                     // a variable in a container's spec, as the kubelet logs it
}

var (
	announcement = lazyregexp.New(`(?i)(?:` + strings.Join(announcements, "|") + `)` + openingQuote)
	// spacedValue matches a value that is separated from its key only by a space. The value must contain a digit, which
	// distinguishes it from the next word of a sentence.
	spacedValue   = lazyregexp.New(`(?i)(` + clearName + `\s+(?:is\s+)?)[^\s"'\\]*\d(?:[^\s"'\\]*\w)?`)
	urlUser       = lazyregexp.New(`://[^\s/@:]*(:[^\s@]*)?@`)
	credentialKey = lazyregexp.New(`(?i)` + credentialName + `$`)
)

// moduleDomain matches the usual domains of Go modules. Any name with a dot would also match a user such as first.last.
const moduleDomain = `[a-z\d]\.(?:com|org|net|io|dev|in)`

var (
	// login matches a connection string without a scheme, up to the start of its host: user:password@tcp(host)/db, or
	// Oracle's user/password@host. The groups are the text before the password, the password, and the text after it.
	login = lazyregexp.New(`(:|(?:^|[^\w./-])\w[\w.$#-]*/)([^\s"'\\]+)(@[\w.:-]*)`)
	// revision matches an image's digest, or a Go module's path with its version. The path must start with a domain, and the
	// version must be complete, because a host's name may look like one.
	revision = lazyregexp.New(`@sha\d+:|` + moduleDomain + `(?:/[\w.~!-]+)+@(?:latest|v\d+\.\d+\.\d+(?:-[\w.-]+)?)\.?(?:$|[^\w.@-])`)
)

// hasOnlyRevisions reports whether each @ in text belongs to an image or a Go module, whose names look like logins.
func hasOnlyRevisions(text string) bool {
	return !strings.Contains(revision().ReplaceAllString(text, ""), "@")
}

// maskLogins masks the user and password of each URL in text, and the password of each connection string without a scheme.
func maskLogins(text string) string {
	text = urlUser().ReplaceAllString(text, "://"+Hidden+"@")
	return login().ReplaceAllStringFunc(text, func(match string) string {
		groups := login().FindStringSubmatch(match)
		before, password, after := groups[1], groups[2], groups[3]
		isMaskedURL := strings.HasSuffix(password, "//"+Hidden) && !strings.Contains(password, "@")
		if isMaskedURL || hasOnlyRevisions(match) {
			return match
		}
		return before + Hidden + after
	})
}

// kubeconfigEntries matches "in list: [" and the rest of the text. If a kubeconfig names a user twice, client-go lists all users there,
// with their passwords and keys. A log does not show reliably where that list ends. The pattern allows white space between the
// letters, because a terminal can wrap a line anywhere.
var kubeconfigEntries = lazyregexp.New(`(?s)(\b` + strings.Join(strings.Split("inlist:", ""), `\s*`) + `\s*)\[.*`)

// maskCredentials masks the entries of a kubeconfig and the logins in text, and each value that follows an announcement. An
// announcement is text that suggests that a secret comes next, such as "token=" or "Bearer ".
func maskCredentials(text string) string {
	text = kubeconfigEntries().ReplaceAllString(text, "${1}"+Hidden)
	text = maskLogins(text)
	var out strings.Builder
	doneUpTo := 0 // text[:doneUpTo] has been copied or masked
	// A value may itself announce another one, as in "token: Bearer abc", so all announcements are found first.
	for _, match := range announcement().FindAllStringIndex(text, -1) {
		valueStart := match[1]
		if valueStart < doneUpTo { // within a value that is already masked
			continue
		}
		// The last character of the announcement may be a quote that opens the value.
		if length := valueLength(text[valueStart-1], text[valueStart:]); length > 0 {
			out.WriteString(text[doneUpTo:valueStart] + Hidden)
			doneUpTo = valueStart + length
		}
	}
	out.WriteString(text[doneUpTo:])
	// Last, mask values that follow their key after only a space, as in "password is abc123".
	return spacedValue().ReplaceAllString(out.String(), "${1}"+Hidden)
}

// valueLength returns the length of the value that text begins with. before is the character in front of text. If that is a quote,
// the value ends at the same quote or at a backslash. Otherwise it ends at white space, a quote or a backslash.
func valueLength(before byte, text string) int {
	ends := " \t\r\n\"'\\"
	if before == '"' || before == '\'' {
		ends = string(before) + `\`
	}
	if length := strings.IndexAny(text, ends); length >= 0 {
		return length
	}
	return len(text)
}
