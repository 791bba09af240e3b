package secret

import (
	"regexp"
	"strings"
	"sync"
	"unicode"

	"github.com/kubeckpt/ckpt/internal/text/words"
)

const (
	// maxName is the longest name that Kubernetes allows, with a prefix such as "example.com/".
	maxName = 253 + 1 + 63
	// maxPath is PATH_MAX.
	maxPath = 4096
)

var (
	// amount is a number that fits 64 bits, with any units of quantities and durations: 110, 1Gi, 1h30m, 1e3.
	amount = regexp.MustCompile(`^\d{1,20}(?i:[kmgtpe]i?b?|[nuµm]?s|[nuh]|e\d\d?)?(\d{1,4}(m|[nuµm]?s)){0,3}$`)
	// smallAmount is too short to be a password.
	smallAmount = regexp.MustCompile(`^\d{1,4}([KMGT]i?|[mhs]|ms)?$`)
	numberChars = regexp.MustCompile(`^[-+.,:%\s\w]*$`)
	// nameShape is letters, which may end with a small number.
	nameShape = regexp.MustCompile(`^[A-Za-z]{0,48}\d{0,4}$`)
	nameChars = regexp.MustCompile(`^[-./\w]*$`)
	idChars   = regexp.MustCompile(`^[-./:=,+\w]*$`)
	// These two take longer to compile than all the others, so that waits for their first use.
	hostName  = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[[:alnum:]][-.\w]{0,252}$`) })
	pathChars = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[-./+~*@\pL\pN_]*$`) })
)

// isAmount reports whether word is a number with an optional unit, such as 512Mi.
func isAmount(word string) bool { return amount.MatchString(word) }

// IsNumbers reports whether text has only numbers and their units, as a cpuset, a quantity or a duration has.
func IsNumbers(text string) bool { return numberChars.MatchString(text) && allWords(text, isAmount) }

// IsName reports whether text reads as a name that a person has chosen, such as that of a flag, a field or a policy.
// Generated passwords and tokens do not: they mix digits and letters, or cases at random.
func IsName(text string) bool {
	return len(text) <= maxName && nameChars.MatchString(text) && allWords(text, func(word string) bool {
		return isNameWord(word) || isAmount(word)
	})
}

// isNameWord reports whether word is made of letters as people write them, in camel case or not.
func isNameWord(word string) bool { return nameShape.MatchString(word) && !hasRandomCase(word) }

// hasRandomCase reports whether a long word changes its case as camel case does, but its parts do not sound like words:
// few runs of three letters in them occur in the kubelet's messages.
func hasRandomCase(word string) bool {
	const minLetters, minParts, lettersPerKnownRun = 10, 3, 6
	if len(word) < minLetters {
		return false
	}
	isLower := func(i int) bool { return i < len(word) && 'a' <= word[i] && word[i] <= 'z' }
	var parts []string
	start := 0
	for i := 1; i < len(word); i++ {
		if isUpper := 'A' <= word[i] && word[i] <= 'Z'; isUpper && (isLower(i-1) || isLower(i+1)) {
			parts, start = append(parts, word[start:i]), i
		}
	}
	parts = append(parts, word[start:])
	if len(parts) < minParts {
		return false
	}
	unexplained := len(word)
	for _, part := range parts {
		part = strings.ToLower(part)
		for i := 0; i+3 <= len(part) && unexplained > 0; i++ {
			if strings.Contains(messageText, part[i:i+3]) {
				unexplained -= lettersPerKnownRun
			}
		}
	}
	return unexplained > 0 && !isNearVocabulary(strings.ToLower(word))
}

// isNearVocabulary reports whether a long word in lower case is the name of a field or gate, or a misspelling of one.
func isNearVocabulary(word string) bool {
	for known := range vocabulary() {
		sharesEnd := strings.HasPrefix(known, word[:3]) || strings.HasSuffix(known, word[len(word)-3:]) // spares most of the work
		if sharesEnd && words.Distance(known, word) <= slip {
			return true
		}
	}
	return false
}

// hasHexToken reports whether text has more hexadecimal digits in a row than a static pod's UID, even a damaged one.
func hasHexToken(text string) bool {
	const staticUIDLength = 32
	run := 0
	for _, r := range text {
		run++
		if !unicode.Is(unicode.ASCII_Hex_Digit, r) {
			run = 0
		}
		if run > staticUIDLength+slip {
			return true
		}
	}
	return false
}

// IsID reports whether text reads as the name or ID of a node, pod, container or device. Unlike in a name, letters
// and digits may mix, but then in one case.
func IsID(text string) bool {
	return len(text) <= maxName && idChars.MatchString(text) && !strings.Contains(text, "://") && allWords(text, isIDWord)
}

// isIDWord reports whether word can be a part of what [IsID] accepts.
func isIDWord(word string) bool {
	return word == strings.ToLower(word) || word == strings.ToUpper(word) || isNameWord(word) || isAmount(word)
}

// IsValue reports whether text is numbers, a name or an ID, as the values in the kubelet's messages are.
func IsValue(text string) bool { return IsNumbers(text) || IsName(text) || IsID(text) }

// IsPath reports whether text is a path and nothing else. After an unclosed quote, an assignment, a URL or more words
// can be a part of a value.
func IsPath(text string) bool { return len(text) <= maxPath && pathChars().MatchString(text) }

// IsHostName reports whether text can be the name of a node. No command takes such a name for an option.
func IsHostName(text string) bool { return hostName().MatchString(text) }
