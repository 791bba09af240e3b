package secret

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"
	"unicode"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// vocabulary are the words that are harmless anywhere in flags and configuration.
var vocabulary = sync.OnceValue(func() Words { return WordsOf(config.Vocabulary()...) })

var shortFlag = regexp.MustCompile(`^-(h|v=?\d{0,4})$`)

// Args masks a kubelet's arguments. exists reports whether the node has a path, which then is harmless however it looks.
func Args(args []string, exists func(path string) bool) []string {
	masked := make([]string, len(args))
	for _, f := range config.SplitFlags(args) {
		name, _, joined := strings.Cut(args[f.Start], "=")
		masked[f.Start] = "--" + FlagName(strings.TrimPrefix(name, "--"))
		switch {
		case joined:
			masked[f.Start] += "=" + maskFlagValue(f, exists)
		case f.End > f.Start+1:
			masked[f.Start+1] = maskFlagValue(f, exists)
		}
	}
	for i, arg := range args {
		if masked[i] == "" {
			masked[i] = maskStrayArg(arg)
		}
	}
	return masked
}

// Line masks a kubelet's command line that a user has given. ckpt answers for the result as for the line itself, so
// suggested commands can repeat it.
func Line(line string) string {
	args, err := config.SplitShellWords(line)
	if err != nil {
		return string(NewOverwriter(vocabulary()).Overwrite([]byte(line))) // which has the same fault
	}
	// The node cannot be asked yet. A path may have spaces, but a misplaced quote brings an assignment or a flag into it.
	masked := Args(args, func(file string) bool { return !strings.Contains(file, "=") && !strings.Contains(file, " -") })
	if len(args) > 0 && IsPath(args[0]) && path.Base(args[0]) == "kubelet" {
		masked[0] = args[0]
	}
	if slices.Equal(masked, args) {
		return line
	}
	for i, word := range masked {
		masked[i] = termtext.ShellWord(word)
	}
	return strings.Join(masked, " ")
}

// FlagName masks the name of a flag, without its dashes, unless it reads as a name.
func FlagName(name string) string {
	if IsName(name) {
		return name
	}
	return maskUnlessKnown(name)
}

// maskStrayArg masks an argument that is no long flag, and no value of one. A dash stays, because it decides the kubelet's error.
func maskStrayArg(arg string) string {
	switch rest, dashed := strings.CutPrefix(arg, "-"); {
	case shortFlag.MatchString(arg):
		return arg
	case dashed:
		if name, value, joined := strings.Cut(rest, "="); joined {
			return "-" + maskUnlessKnown(name) + "=" + maskUnlessKnown(value)
		}
		return "-" + maskUnlessKnown(rest)
	}
	return maskUnlessKnown(arg)
}

// maskUnlessKnown returns text if it has only words that the kubelet's configuration uses, and otherwise masks all of
// it.
func maskUnlessKnown(text string) string {
	if vocabulary().Covers(text) {
		return text
	}
	return Hidden
}

// maskFlagValue keeps a flag's value if it looks like what the flag should hold: a host name, a path or settings.
// Otherwise it masks the value, or the words of it that may be secret.
func maskFlagValue(f config.Flag, exists func(path string) bool) string {
	public := Words{}
	switch f.Content() {
	case config.Foreign:
		return maskUnlessKnown(f.Value)
	case config.HostName:
		if IsHostName(strings.TrimSpace(f.Value)) {
			return f.Value
		}
		return maskUnlessKnown(f.Value)
	case config.Path:
		if isPathOrSocket(f.Value) || exists(f.Value) {
			return f.Value
		}
		if !strings.HasPrefix(f.Value, "npipe:") { // by which Windows is recognised
			return Path(f.Value)
		}
	case config.Scalar:
		if f.IsTyped() || isNearlyScalar(f.Value) {
			return f.Value
		}
	case config.Settings:
		if f.IsTyped() {
			return f.Value
		}
		addSettings(public, f.Value)
	}
	return string(NewOverwriter(vocabulary(), public).Overwrite([]byte(f.Value)))
}

func isPathOrSocket(text string) bool { return IsPath(strings.TrimPrefix(text, "unix://")) }

// isNearlyScalar reports whether text is a number, a duration or a boolean, or a slip such as 1GB, 11O or ture.
func isNearlyScalar(text string) bool {
	const maxLength, maxOddLetters = 24, 3
	if _, err := time.ParseDuration(text); err == nil || IsNumbers(text) {
		return true
	}
	if len(text) > maxLength {
		return false
	}
	isNear := func(want string) bool { return words.Distance(want, strings.ToLower(text)) <= slip }
	isNearlyNumber := numberChars.MatchString(text) && countFunc(text, unicode.IsLetter) <= maxOddLetters
	return isNearlyNumber || isNear("true") || isNear("false") || messageWords().Covers(text)
}

// addSettings adds to public the words of each item in a list such as cpu=1,memory=1Gi, if the item consists only of
// names, numbers and durations.
func addSettings(public Words, list string) {
	isForeign := func(text string) bool {
		text = strings.TrimSpace(text)
		_, err := time.ParseDuration(text)
		return !IsName(text) && !IsNumbers(text) && err != nil
	}
	for item := range strings.FieldsFuncSeq(list, func(r rune) bool { return r == ',' || r == ';' }) {
		parts := strings.FieldsFunc(numaPrefix.ReplaceAllString(item, "$1="), func(r rune) bool { return r == '=' || r == '<' })
		if !slices.ContainsFunc(parts, isForeign) {
			public.Add(item)
		}
	}
}

// numaPrefix begins an item of --reserved-memory.
var numaPrefix = regexp.MustCompile(`^(\w+):`)
