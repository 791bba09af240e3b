package quantity

import (
	"errors"
	"fmt"
	"regexp"
	"strings"

	"k8s.io/apimachinery/pkg/api/resource"
)

// byteSize matches sizes as people write them, but Kubernetes does not: 1GB, 512 MiB, 2g.
var byteSize = regexp.MustCompile(`(?i)^([0-9.]{1,20}) *([kmgtp])i?b?$`)

// IsSyntaxError reports whether err means that a text is not an amount. Such an error does not say which text, or where it is.
func IsSyntaxError(err error) bool {
	return errors.Is(err, resource.ErrFormatWrong) || errors.Is(err, resource.ErrSuffix) || errors.Is(err, resource.ErrNumeric)
}

// ParseTyped is [Parse] for an amount that a person has typed. Its error quotes the text, and says how to write it.
func ParseTyped(text string) (Quantity, error) {
	text = strings.TrimSpace(text)
	q, err := Parse(text)
	if err == nil || errors.Is(err, ErrTooLarge) {
		return q, err
	}
	hint := "write a number with an optional unit, such as 2, 500m or 16Gi"
	if parts := byteSize.FindStringSubmatch(text); parts != nil {
		hint = fmt.Sprintf("did you mean %s%si?", parts[1], strings.ToUpper(parts[2]))
	}
	return q, fmt.Errorf("%.40q is not an amount: %s", text, hint)
}
