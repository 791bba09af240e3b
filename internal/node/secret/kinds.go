package secret

import (
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

const (
	// maxName is the longest name that Kubernetes allows, with a prefix such as "example.com/".
	maxName = 253 + 1 + 63
	// maxPath is PATH_MAX.
	maxPath = 4096
	// maxShortID is the length up to which letters and digits may mix in a name, as in k8s or GA102GL.
	maxShortID = 7
	// maxTypos is how many letters may differ in a mistyped word.
	maxTypos = 2
)

var (
	// amount is a number with any units of quantities and durations: 110, 1Gi, 1h30m, 1e3.
	amount = lazyregexp.New(`^\d+(?i:[kmgtpe]i?b?|[nuµm]?s|[nuh]|e\d\d?)?(\d{1,4}(m|[nuµm]?s)){0,3}$`)
	// smallAmount matches a number that is too short to be a password, with an optional unit.
	smallAmount = lazyregexp.New(`^\d{1,4}([KMGT]i?|[mhs]|ms)?$`)
	numberChars = lazyregexp.New(`^[-+.,:%\s\w]*$`)
	// nameShape matches an API version such as v1beta1. It also matches letters that may be followed by up to four digits
	// and one more letter, such as Ascend310P.
	nameShape = lazyregexp.New(`^(v\d[a-z]+\d|[A-Za-z]*\d{0,4}[A-Za-z]?)$`)
	nameChars = lazyregexp.New(`^[-./\w]*$`)
	idChars   = lazyregexp.New(`^[-./:,+\w]*$`)
	// objectName is a UID, a DNS name, or several of those with slashes, as the name of a pool may be.
	objectName = lazyregexp.New(`^[-./a-z0-9]*$`)
	// cdiName is what follows the equals sign in the name of a CDI device.
	cdiName = lazyregexp.New(`^[-.:\w]*$`)
	// alternating matches digits and letters that take turns, as in 3ab7cd.
	alternating = lazyregexp.New(`\d\pL{2,}\d+\pL{2}`)
	hostName    = lazyregexp.New(`^[[:alnum:]][-.\w]{0,252}$`)
	pathChars   = lazyregexp.New(`^[-./+~*@\pL\pN_]*$`)
	// dateAndTime matches the time in the name of a backup, as in api.yaml.4711.2027-01-08@11:32:33~. It requires the date, so that
	// a login such as user01:42pass@host stays masked.
	dateAndTime = lazyregexp.New(`20\d\d[-.]?[01]\d[-.]?[0-3]\d[-.@_T][0-2]\d:[0-5]\d(:[0-5]\d)?([-+][01]\d:[0-5]\d)?`)
)

// IsNumbers reports whether text has only numbers and their units, as a cpuset, a quantity or a duration has.
func IsNumbers(text string) bool {
	return numberChars().MatchString(text) && allWords(text, amount().MatchString)
}

// IsName reports whether text reads as a name that a person has chosen, such as that of a flag, a field or a policy.
// Generated passwords and tokens do not: they mix digits and letters, or cases at random.
func IsName(text string) bool {
	return len(text) <= maxName && nameChars().MatchString(text) && allWords(text, isNameWord)
}

// isNameWord reports whether one word can be a part of a name: a short ID, an amount, or letters that do not look generated.
func isNameWord(word string) bool {
	isShortID := len(word) <= maxShortID && hasOneCase(word) // such as k8s
	if isShortID || amount().MatchString(word) {
		return true
	}
	return nameShape().MatchString(word) && !hasRandomCase(word)
}

func hasOneCase(word string) bool {
	return word == strings.ToLower(word) || word == strings.ToUpper(word)
}

var (
	// hump is a part of a word in camel case.
	hump = lazyregexp.New(`[A-Z]?[a-z]+|[A-Z]+`)
	// vocabularyText is config.Vocabulary as one text in lower case, in which sequences of letters can be looked up.
	vocabularyText = sync.OnceValue(func() string { return strings.ToLower(strings.Join(config.Vocabulary(), " ")) })
)

// hasRandomCase reports whether a long word in mixed case looks generated, not like a name in camel case. That is so if few of its
// three-letter sequences occur in the names of the kubelet's settings, and it is not a misspelling of such a name.
func hasRandomCase(word string) bool {
	const minLetters, minParts = 10, 3
	parts := hump().FindAllString(word, -1) // "cpuManagerPolicy" has three
	if len(word) < minLetters || len(parts) < minParts {
		return false
	}
	// The word counts as a real name if it has at least one known sequence for every five letters.
	const sequenceLength, lettersPerKnownSequence = 3, 5
	knownSequences := 0
	for _, part := range parts {
		for start := 0; start+sequenceLength <= len(part); start++ {
			sequence := strings.ToLower(part[start : start+sequenceLength])
			if strings.Contains(vocabularyText(), sequence) {
				knownSequences++
			}
			if knownSequences*lettersPerKnownSequence >= len(word) {
				return false
			}
		}
	}
	return !isNearVocabulary(strings.ToLower(word))
}

// isNearVocabulary reports whether word, in lower case and at least three bytes long, is a known word with at most maxTypos
// errors. It tries only the known words that have the same first or last three letters.
func isNearVocabulary(word string) bool {
	firstLetters, lastLetters := word[:3], word[len(word)-3:]
	for known := range vocabulary() {
		sharesEnd := strings.HasPrefix(known, firstLetters) || strings.HasSuffix(known, lastLetters) // spares most of the work
		if sharesEnd && words.Distance(known, word) <= maxTypos {
			return true
		}
	}
	return false
}

// isObjectName reports whether Kubernetes accepts text as the name or UID of an object, such as a pod or a claim.
func isObjectName(text string) bool { return len(text) <= maxName && objectName().MatchString(text) }

// isResourceName reports whether text is the name of an extended resource, such as nvidia.com/gpu, or of a CDI device, such as
// nvidia.com/gpu=0. It is false if a word alternates between digits and letters of both cases, as in a token, because no vendor
// uses such a name.
func isResourceName(text string) bool {
	resource, device, _ := strings.Cut(text, "=")
	hasVendorPrefix := strings.Contains(resource, "/")
	if !hasVendorPrefix || !config.IsQualifiedName(resource) || !cdiName().MatchString(device) {
		return false
	}
	isUnlikeToken := func(word string) bool { return hasOneCase(word) || !alternating().MatchString(word) }
	return allWords(text, isUnlikeToken)
}

// IsID reports whether text looks like the name or ID of a node, pod, container, resource or device, and so need not be masked. A
// word in it may mix letters and digits freely if all its letters have the same case.
func IsID(text string) bool {
	if len(text) > maxName {
		return false
	}
	isIDWord := func(word string) bool { return hasOneCase(word) || isNameWord(word) }
	isURL := strings.Contains(text, "://")
	isPlainID := idChars().MatchString(text) && !isURL && allWords(text, isIDWord)
	return isPlainID || isResourceName(text)
}

// IsValue reports whether text is numbers, a name or an ID, as the values in the kubelet's messages are.
func IsValue(text string) bool { return IsNumbers(text) || IsID(text) }

// IsPath reports whether text is a path and nothing else. That needs checking even for the value of a path flag: after an unclosed
// quote, the value may also contain an assignment, a URL or more words, which can be secret.
func IsPath(text string) bool {
	if len(text) > maxPath {
		return false
	}
	if strings.Contains(text, ":") { // only a time of day may have a colon
		text = dateAndTime().ReplaceAllString(text, "")
	}
	return pathChars().MatchString(text)
}

// IsAbsolutePath reports whether text is a path that starts at the root, and nothing else.
func IsAbsolutePath(text string) bool { return strings.HasPrefix(text, "/") && IsPath(text) }

var (
	// tokenAtEnd matches the 16 secret characters of a bootstrap token, or the last group of a UUID.
	tokenAtEnd = lazyregexp.New(`([[:alnum:]]{16}|-[[:xdigit:]]{12})$`)
	// tokenInPath matches an element of a path that ends with a whole bootstrap token. A looser pattern would match ordinary directories.
	tokenInPath = lazyregexp.New(`/[^/]*[a-z0-9]{6}\.[a-z0-9]{16}(/|$)`)
)

// EndsLikeToken reports whether a token may have been pasted at the end of a path. [IsID] and [Text] take some tokens,
// such as a UUID, for harmless text.
func EndsLikeToken(path string) bool { return tokenAtEnd().MatchString(path) }

// HasToken reports whether any element of a path ends with a whole bootstrap token. The path may be relative.
func HasToken(path string) bool { return tokenInPath().MatchString("/" + path) }

// IsHostName reports whether text can be the name of a node. Such a name never starts with a dash, so no command reads it as an
// option.
func IsHostName(text string) bool { return hostName().MatchString(text) }
