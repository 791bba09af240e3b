package secret

import (
	"strings"
	"sync"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// vocabulary are the words that are harmless anywhere in flags and configuration.
var vocabulary = sync.OnceValue(func() Words { return WordsOf(append(config.Vocabulary(), redacted)...) })

// shortFlags matches the kubelet's -h and -v with their values, which may share a dash.
var shortFlags = lazyregexp.New(`^-(h+(=(?i:[01tf]|true|false))?|h*v[= ]?\d*)$`)

// Args returns a kubelet's arguments with everything that may be secret masked. exists reports whether a path exists on the node.
// If the value of a path flag exists, it is never masked, whatever it looks like.
func Args(args []string, exists func(path string) bool) []string {
	masked := make([]string, len(args))
	for _, flag := range config.SplitFlags(args) { // the long flags; each is args[flag.Start:flag.End]
		name, _, hasEqualsSign := strings.Cut(args[flag.Start], "=")
		masked[flag.Start] = "--" + FlagName(strings.TrimPrefix(name, "--"))
		valueIsNextArg := flag.End > flag.Start+1
		if hasEqualsSign {
			masked[flag.Start] += "=" + maskFlagValue(flag, exists)
		} else if valueIsNextArg {
			masked[flag.Start+1] = maskFlagValue(flag, exists)
		}
	}
	for i, arg := range args {
		if masked[i] != "" { // a long flag or its value, which the first loop has handled
			continue
		}
		isShortFlagValue := i > 0 && shortFlags().MatchString(args[i-1]+" "+arg) // the 2 of "-v 2"
		if isShortFlagValue || shortFlags().MatchString(arg) {
			masked[i] = arg
		} else {
			masked[i] = maskStrayArg(arg)
		}
	}
	return masked
}

// Line masks a kubelet's command line that a user has given. ckpt gives the same answer for the masked line as for the original, so
// suggested commands can repeat the masked line.
func Line(line config.Line) config.Line {
	// The node cannot be asked yet whether a path exists, so any plausible one is kept. A path may have spaces, but an assignment
	// or a flag in it shows a misplaced quote.
	isPlausiblePath := func(file string) bool { return !strings.Contains(file, "=") && !strings.Contains(file, " -") }
	return config.NewLine(Args(line.Args(), isPlausiblePath))
}

// FlagName returns the name of a flag, given without its dashes, if it looks like a name that a person has chosen, or has only
// the kubelet's own words. Anything else may be a misplaced secret, and gives Hidden.
func FlagName(name string) string {
	if IsName(name) {
		return name
	}
	return vocabulary().Mask(name)
}

// maskStrayArg masks an argument that is neither a long flag nor the value of one. A leading dash is kept, because the kubelet
// reports a different error for an unknown short flag than for a bare word.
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
var refusedLetter = lazyregexp.New(`^h*.?`)

// maskShortFlags masks the letters that follow a single dash in an argument, unless they are harmless words. The kubelet reads
// them as short flags, and its error names the first one that it does not know. So the letters up to that one are kept.
func maskShortFlags(letters string) string {
	if vocabulary().Covers(letters) {
		return letters
	}
	kept := refusedLetter().FindString(letters) // any number of h (for help), and one more letter
	if kept == letters {
		return letters
	}
	return kept + Hidden
}

// maskFlagValue keeps a flag's value if it looks like what the flag should hold, such as a host name, a path or a number.
// Otherwise it masks the value, or the words of it that may be secret. exists reports whether a path exists on the node.
func maskFlagValue(f config.Flag, exists func(path string) bool) string {
	switch f.Content() {
	case config.Foreign: // a flag that no known release has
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
		// A named pipe is masked word by word, because ckpt recognises a Windows node by the prefix.
		if strings.HasPrefix(f.Value, "npipe:") {
			return redactFlagValue(f, Words{})
		}
		return Path(f.Value)
	case config.AbsolutePath:
		if IsAbsolutePath(f.Value) {
			return f.Value
		}
		return redactFlagValue(f, Words{})
	case config.Scalar:
		if f.IsTyped() || isNearlyScalar(f.Value) {
			return f.Value
		}
		return redactFlagValue(f, Words{})
	case config.FreeText:
		// The kubelet does not start if --node-labels has a reserved key, so ckpt must be able to name that key.
		public := Words{}
		for _, key := range f.ReservedLabels() {
			// A valid key has no spaces, so any text after a space is not part of the key and stays subject to masking.
			public.Add(strings.Fields(key)[0])
		}
		return redactFlagValue(f, public)
	case config.Settings:
		if f.IsTyped() {
			return f.Value
		}
		public := Words{}
		addSettings(public, f.Value)
		return redactFlagValue(f, public)
	default:
		return redactFlagValue(f, Words{})
	}
}

// redactFlagValue masks the words of a flag's value that are not in public, and keeps the syntax between them. If that would turn
// a value that the kubelet rejects into one that it accepts, the whole value is hidden instead.
func redactFlagValue(f config.Flag, public Words) string {
	masked := f
	masked.Value = newRedactor(public).redact(f.Value)
	if masked.Parses() && !f.Parses() {
		return Hidden
	}
	return masked.Value
}

func isPathOrSocket(text string) bool { return IsPath(strings.TrimPrefix(text, "unix://")) }

// nearlyNumber matches a number with a typing error: a few letters in it, or a word after it.
var nearlyNumber = lazyregexp.New(`^(\PL*\pL){0,3}\PL*$|^\PL*\d ?\pL{1,10}$`)

// isNearlyScalar reports whether text is a number, a duration or a boolean, or a mistyped one such as 512 MB, 11O or ture.
func isNearlyScalar(text string) bool {
	if _, err := time.ParseDuration(text); err == nil || IsNumbers(text) {
		return true
	}
	const maxMistypedLength = 24
	if len(text) > maxMistypedLength {
		return false
	}
	isTypoOf := func(want string) bool { return words.Distance(want, strings.ToLower(text)) <= maxTypos }
	return nearlyNumber().MatchString(text) || isTypoOf("true") || isTypoOf("false")
}

// addSettings adds the harmless words of a list such as cpu=1,memory=1Gi to public, the set of words that are not masked. An item
// is harmless if it consists only of names and numbers, and does not look like a credential.
func addSettings(public Words, list string) {
	for item := range strings.FieldsFuncSeq(list, isOneOf(",;")) {
		_, value, _ := strings.Cut(item, "=")
		// A number or a boolean is kept under any key, because the kubelet would refuse a mask in its place.
		valueIsScalar := isNearlyScalar(strings.TrimSpace(value))
		if valueIsScalar {
			public.Add(value)
		}
		isCredential := !valueIsScalar && announcement().MatchString(item) // such as token=abc
		if !isCredential && hasOnlyNamesAndNumbers(item) {
			public.Add(item)
		}
	}
}

// hasOnlyNamesAndNumbers reports whether each side of a setting such as memory.available<100Mi is a name, a resource name, a number
// or a boolean. Stray quotes and spaces are allowed, because ckpt has to point out such mistakes.
func hasOnlyNamesAndNumbers(setting string) bool {
	for part := range strings.FieldsFuncSeq(setting, isOneOf("=<>:")) {
		part = strings.TrimFunc(part, isSeparator)
		if !IsName(part) && !isNearlyScalar(part) && !isResourceName(part) {
			return false
		}
	}
	return true
}

// isOneOf returns a function that reports whether a character is among signs.
func isOneOf(signs string) func(rune) bool {
	return func(r rune) bool { return strings.ContainsRune(signs, r) }
}
