package secret

import (
	"regexp"
	"strings"
	"sync"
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
	// nameWord is made of letters as people write them, in camel case or not, and may end with a small number.
	nameWord  = regexp.MustCompile(`^[A-Za-z]{0,48}\d{0,4}$`)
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
// Generated passwords and tokens do not: they mix digits and letters.
func IsName(text string) bool {
	return len(text) <= maxName && nameChars.MatchString(text) && allWords(text, func(word string) bool {
		return nameWord.MatchString(word) || isAmount(word)
	})
}

// IsID reports whether text reads as the name or ID of a node, pod, container or device. Unlike in a name, letters
// and digits may mix, but then in one case.
func IsID(text string) bool {
	return len(text) <= maxName && idChars.MatchString(text) && !strings.Contains(text, "://") && allWords(text, isIDWord)
}

// isIDWord reports whether word can be a part of what [IsID] accepts.
func isIDWord(word string) bool {
	return word == strings.ToLower(word) || word == strings.ToUpper(word) || nameWord.MatchString(word) || isAmount(word)
}

// IsValue reports whether text is numbers, a name or an ID, as the values in the kubelet's messages are.
func IsValue(text string) bool { return IsNumbers(text) || IsName(text) || IsID(text) }

// IsPath reports whether text is a path and nothing else. After an unclosed quote, an assignment, a URL or more words
// can be a part of a value.
func IsPath(text string) bool { return len(text) <= maxPath && pathChars().MatchString(text) }

// IsHostName reports whether text can be the name of a node. No command takes such a name for an option.
func IsHostName(text string) bool { return hostName().MatchString(text) }
