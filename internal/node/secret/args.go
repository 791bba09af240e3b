package secret

import (
	"path"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// vocabulary are the words that are harmless anywhere in flags and configuration.
var vocabulary = sync.OnceValue(func() Words { return WordsOf(append(config.Vocabulary(), redacted)...) })

// shortFlags matches the kubelet's -h and -v with their values, which may share a dash.
var shortFlags = regexp.MustCompile(`^-(h+(=(?i:[01tf]|true|false))?|h*v[= ]?\d*)$`)

// Args masks a kubelet's arguments. exists reports whether a path exists on the node. Such a path is never masked, whatever it looks
// like.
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
		isShortFlagValue := i > 0 && shortFlags.MatchString(args[i-1]+" "+arg) // the 2 of "-v 2"
		switch {
		case masked[i] != "": // a long flag or its value, which the first loop has handled
		case isShortFlagValue, shortFlags.MatchString(arg):
			masked[i] = arg
		default:
			masked[i] = maskStrayArg(arg)
		}
	}
	return masked
}

// Line masks a kubelet's command line that a user has given. ckpt gives the same answer for the masked line as for the original, so
// suggested commands can repeat the masked line.
func Line(line string) string {
	args, err := config.SplitShellWords(line)
	if err != nil {
		return newRedactor(nil).redact(line) // which has the same fault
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
	return vocabulary().Mask(name)
}

// maskStrayArg masks an argument that is no long flag, and no value of one. A dash stays, because it decides the kubelet's error.
func maskStrayArg(arg string) string {
	rest, dashed := strings.CutPrefix(arg, "-")
	if !dashed {
		return vocabulary().Mask(arg)
	}
	if name, value, joined := strings.Cut(rest, "="); joined {
		return "-" + maskShortFlags(name) + "=" + vocabulary().Mask(value)
	}
	return "-" + maskShortFlags(rest)
}

// refusedLetter matches the letters after a dash up to the first one that the kubelet can refuse.
var refusedLetter = regexp.MustCompile(`^h*.?`)

// maskShortFlags masks the letters after a single dash. It keeps the letter that the kubelet names in its error.
func maskShortFlags(letters string) string {
	if vocabulary().Covers(letters) {
		return letters
	}
	kept := refusedLetter.FindString(letters)
	if kept == letters {
		return letters
	}
	return kept + Hidden
}

// maskFlagValue keeps a flag's value if it looks like what the flag should hold: a host name, a path or settings.
// Otherwise it masks the value, or the words of it that may be secret.
func maskFlagValue(f config.Flag, exists func(path string) bool) string {
	public := Words{}
	switch f.Content() {
	case config.Foreign:
		return vocabulary().Mask(f.Value)
	case config.HostName:
		if IsHostName(strings.TrimSpace(f.Value)) {
			return f.Value
		}
		return vocabulary().Mask(f.Value)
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
	case config.FreeText:
		for _, key := range f.ReservedLabels() { // for which the kubelet does not start
			public.Add(strings.Fields(key)[0])
		}
	case config.Settings:
		if f.IsTyped() {
			return f.Value
		}
		addSettings(public, f.Value)
	}
	masked := f
	masked.Value = newRedactor(public).redact(f.Value)
	if masked.Parses() && !f.Parses() { // the fault was within a word
		return Hidden
	}
	return masked.Value
}

func isPathOrSocket(text string) bool { return IsPath(strings.TrimPrefix(text, "unix://")) }

// nearlyNumber matches a number with a typing error: a few letters in it, or a word after it.
var nearlyNumber = regexp.MustCompile(`^(\PL*\pL){0,3}\PL*$|^\PL*\d ?\pL{1,10}$`)

// isNearlyScalar reports whether text is a number, a duration or a boolean, or a mistyped one such as 512 MB, 11O or ture.
func isNearlyScalar(text string) bool {
	const maxLength = 24
	isNear := func(want string) bool { return words.Distance(want, strings.ToLower(text)) <= maxTypos }
	_, errDuration := time.ParseDuration(text)
	if errDuration == nil || IsNumbers(text) {
		return true
	}
	return len(text) <= maxLength && (nearlyNumber.MatchString(text) || isNear("true") || isNear("false"))
}

// addSettings adds the harmless words of a list such as cpu=1,memory=1Gi to public, the set of words that are not masked. An item
// is harmless if it consists only of names and numbers, and does not look like a credential. Stray quotes and spaces are allowed,
// because ckpt has to point out such mistakes. A number or a boolean is harmless under any key, since the kubelet would refuse a
// mask in its place.
func addSettings(public Words, list string) {
	isForeign := func(part string) bool {
		part = strings.TrimFunc(part, isSeparator)
		return !IsName(part) && !isNearlyScalar(part) && !isResourceName(part)
	}
	for item := range strings.FieldsFuncSeq(list, isOneOf(",;")) {
		_, value, _ := strings.Cut(item, "=")
		isScalar := isNearlyScalar(strings.TrimSpace(value))
		if isScalar {
			public.Add(value)
		}
		isCredential := announcement.MatchString(item) && !isScalar
		if !isCredential && !slices.ContainsFunc(strings.FieldsFunc(item, isOneOf("=<>:")), isForeign) {
			public.Add(item)
		}
	}
}

func isOneOf(signs string) func(rune) bool {
	return func(r rune) bool { return strings.ContainsRune(signs, r) }
}
