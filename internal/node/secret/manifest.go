package secret

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// fieldError matches the start of an error of a pod's validation: the field, and the kind of error. The field's value comes next.
const fieldError = `(?:spec|metadata)(?:\.[a-zA-Z]+|\[[\w./-]+\])*: ` +
	`(?:Not found|(?:Required|Duplicate|Invalid|Unsupported) value|Forbidden|Too (?:long|short|many|few)|Internal error)`

// manifestReasons match the kubelet's own words at the start of an error about a manifest. The first that matches counts.
var manifestReasons = []string{
	`invalid pod: (?:name is needed for the pod|\[` + fieldError + `)`,
	`static pods may not [a-zA-Z ()]+`,
	`Object '(?:Kind|apiVersion)' is missing in`,
	`no kind "[a-zA-Z]+" is registered for version "(?:[a-z.\d]+/)?[vV]\d\w*"(?: in scheme "[\w./:]+")?`,
	`json: cannot unmarshal [a-z]+(?: into Go (?:struct field [\w.]+|value) of type [\w.*\[\]]+)?`,
	`couldn't get version/kind`,
	`yaml: (?:line \d+: )?[a-zA-Z -]+`,
	`open [\w./-]+: [a-z/ ]+`,
	`[a-zA-Z ]*`, // any other error has a colon or a quote before the text that it quotes
}

var (
	manifestReason = lazyregexp.New(`^(?:` + strings.Join(manifestReasons, "|") + `)`)
	// notAPod matches the kubelet's words around an error of decoding. A truncated line lacks their end.
	notAPod         = lazyregexp.New(`^(couldn't parse as pod\()(.*?)(\), please check config file)?$`)
	laterFieldError = lazyregexp.New(`, ` + fieldError)
)

// ManifestError masks the error with which a kubelet refuses the manifest of a static pod. Such an error can quote any value, or
// the whole manifest, and a log does not show reliably where a quotation ends. So only the kubelet's first words stay, and
// the names of invalid fields.
func ManifestError(text string) string {
	if groups := notAPod().FindStringSubmatch(text); groups != nil {
		return groups[1] + maskAfterReason(groups[2]) + groups[3]
	}
	if !strings.HasPrefix(text, "invalid pod: [") {
		return maskAfterReason(text)
	}
	// The text is a list of invalid fields.
	list, isComplete := strings.CutSuffix(text, "]")
	starts, values := laterFieldError().FindAllString(list, -1), laterFieldError().Split(list, -1)
	masked := maskAfterReason(values[0])
	for i, start := range starts {
		masked += Text(start) + maskRest(values[i+1])
	}
	if isComplete {
		masked += "]"
	}
	return masked
}

// maskAfterReason keeps the kubelet's own words at the start of text, and masks the rest.
func maskAfterReason(text string) string {
	reason := strings.TrimRight(manifestReason().FindString(text), " ")
	return Text(reason) + maskRest(text[len(reason):])
}

// maskRest masks the rest of an error, apart from the colon and the space that it begins with.
func maskRest(text string) string {
	value := strings.TrimLeft(text, ": ")
	if value == "" {
		return text
	}
	return text[:len(text)-len(value)] + Hidden
}
