package diagnosis

import (
	"encoding/base64"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/quantity"
)

// Kind is a type of value, such as a UID or a cpuset. It determines which originals the search tries.
type Kind struct {
	letters     string            // the characters that a value can contain
	valid       func(string) bool // whether a kubelet can have written a value; if nil, only knownValues are valid
	knownValues []string          // usual values
	// suggest yields further likely originals of a value. It may be nil.
	suggest    func(value string, yield func(string))
	isFreeText bool // any text is valid, so a damaged value does not stand out
}

const (
	digits = "0123456789"
	lower  = "abcdefghijklmnopqrstuvwxyz"
	upper  = "ABCDEFGHIJKLMNOPQRSTUVWXYZ"
)

const (
	// uidPattern takes the UIDs of API objects, and the hashes that static pods have in their place.
	uidPattern = `[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}|[0-9a-f]{32}|[0-9a-f]{64}`
	dnsLabel   = `[a-z0-9]([-a-z0-9]{0,61}[a-z0-9])?`
)

// NOTE: a new sort of value is a row here, and its fields are named in fields.go.
var (
	policyKind   = &Kind{knownValues: []string{"none", "static", "None", "Static", "BestEffort"}}
	uidKind      = &Kind{letters: digits + "abcdef-", valid: matches(uidPattern)}
	nameKind     = &Kind{letters: digits + lower + "-", valid: matches(dnsLabel)}
	resourceKind = &Kind{letters: digits + lower + "-./", valid: matches(`[A-Za-z0-9][-./_A-Za-z0-9]*`),
		knownValues: strings.Fields("cpu memory ephemeral-storage hugepages-2Mi hugepages-1Gi " +
			"hugepages-64Ki hugepages-32Mi hugepages-512Mi nvidia.com/gpu amd.com/gpu")}
	cpusetKind   = &Kind{letters: digits + ",-", valid: isCPUSet}
	bytesKind    = &Kind{letters: digits, valid: isNumber, suggest: nearAmount}
	countKind    = &Kind{letters: digits, valid: isNumber, suggest: upTo(1000)}
	numaKind     = &Kind{letters: digits + "-", valid: matches("0|[1-9][0-9]*|-1"), suggest: upTo(8)}
	quantityKind = &Kind{letters: digits + "mkMGTPEinu.", valid: isQuantity}
	base64Kind   = &Kind{letters: digits + lower + upper + "+/", valid: isBase64}
	freeTextKind = &Kind{letters: digits + lower + upper + "-._/:= ", valid: isPrintable, isFreeText: true,
		knownValues: strings.Fields("DRACheckpoint checkpoint.dra.kubelet.k8s.io/v1 v1 default Proposed InProgress Deferred Infeasible")}
)

// isPlausible reports whether a kubelet can have written value as a value of kind k. A kind without a validity test has only
// the values in knownValues.
func (k *Kind) isPlausible(value string) bool {
	if k.valid == nil {
		return slices.Contains(k.knownValues, value)
	}
	return k.valid(value)
}

// matches returns a function that reports whether a whole string matches the regular expression pattern.
func matches(pattern string) func(string) bool {
	compiled := sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile("^(" + pattern + ")$") }) // most runs diagnose nothing
	return func(s string) bool { return compiled().MatchString(s) }
}

// isPrintable reports whether s has only printable characters. U+FFFD does not count, because it stands for invalid UTF-8.
func isPrintable(s string) bool {
	return !strings.ContainsFunc(s, func(r rune) bool { return r == '\uFFFD' || !strconv.IsPrint(r) })
}

// isNumber reports whether s is an unsigned number as a kubelet writes it, without leading zeros.
func isNumber(s string) bool {
	n, err := strconv.ParseUint(s, 10, 64)
	return err == nil && strconv.FormatUint(n, 10) == s
}

// isQuantity reports whether s is a resource quantity in the canonical form that a kubelet writes.
func isQuantity(s string) bool {
	q, err := quantity.Parse(s)
	return err == nil && q.String() == s
}

func isBase64(s string) bool {
	_, err := base64.StdEncoding.DecodeString(s)
	return err == nil
}

// upTo returns a function that yields the numbers from 0 to n-1 as candidates, whatever the current value is.
func upTo(n int) func(string, func(string)) {
	return func(_ string, yield func(string)) {
		for i := range n {
			yield(strconv.Itoa(i))
		}
	}
}
