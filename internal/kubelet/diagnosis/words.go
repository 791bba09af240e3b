package diagnosis

import (
	"cmp"
	"fmt"
	"strings"
)

// sentence says in words what happened, without a full stop.
func (x *Explanation) sentence() string {
	switch x.Kind {
	case KindValue:
		if strings.HasSuffix(strings.ToLower(x.Path), "checksum") {
			return fmt.Sprintf("only the stored checksum was changed, from %s to %s; the content is intact", x.Old, x.New)
		}
		if x.Old == "" {
			return fmt.Sprintf("%s was empty and is now %s", x.Path, displayValue(x.New))
		}
		return fmt.Sprintf("%s was changed from %s to %s", x.Path, displayValue(x.Old), displayValue(x.New))
	case KindByte:
		where := fmt.Sprintf(" at byte %d", x.Offset)
		if x.Offset < 0 {
			where = " in " + x.Path
		}
		switch {
		case strings.HasSuffix(x.Path, "AllocResp"), strings.HasSuffix(x.Path, "podList"): // these may contain secrets
			return fmt.Sprintf("one byte of %s was changed", x.Path)
		case x.Old == "":
			return displayValue(x.New) + " was inserted" + where
		case x.New == "":
			return displayValue(x.Old) + " was removed" + where
		}
		return displayValue(x.Old) + " was replaced by " + displayValue(x.New) + where
	case KindKey:
		// The path ends with the new name, as ["key"] or as .field.
		parent := strings.TrimSuffix(strings.TrimSuffix(x.Path, fmt.Sprintf("[%q]", x.New)), "."+x.New)
		if parent == x.Path || parent == "" {
			return fmt.Sprintf("the name %s was changed to %s", displayValue(x.Old), displayValue(x.New))
		}
		return fmt.Sprintf("the name %s in %s was changed to %s", displayValue(x.Old), parent, displayValue(x.New))
	case KindAdded:
		switch {
		case len(x.Also) > 0 && x.Also[0].Old == "": // the next change has no old value, so it is an added entry too
			return fmt.Sprintf("%s and %d more entries were added after the checksum was computed", x.Path, len(x.Also))
		case len(x.Also) > 0:
			return fmt.Sprintf("%s was added after the checksum was computed, and %s was changed from %s to %s",
				x.Path, x.Also[0].Path, displayValue(x.Also[0].Old), displayValue(x.Also[0].New))
		}
		return x.Path + " was added after the checksum was computed"
	case KindMissing:
		return fmt.Sprintf("the entry %s is missing: %s", x.Path, x.Old)
	case KindSwapped:
		return fmt.Sprintf("the values of %s and %s were exchanged", x.Path, x.Also[0].Path)
	case KindPair:
		var parts []string
		for _, c := range x.Also {
			parts = append(parts, fmt.Sprintf("%s from %s to %s", c.Path, displayValue(c.Old), displayValue(c.New)))
		}
		return fmt.Sprintf("%s was changed from %s to %s, and %s", x.Path, displayValue(x.Old), displayValue(x.New), strings.Join(parts, ", and "))
	case KindNull:
		now, old := cmp.Or(x.New, "left out"), cmp.Or(x.Old, "left out")
		if len(x.Also) > 0 {
			return fmt.Sprintf("%s and %d more are %s, but were %s when the checksum was computed", x.Path, len(x.Also), now, old)
		}
		return fmt.Sprintf("%s is %s, but was %s when the checksum was computed", x.Path, now, old)
	case KindHalves: // the copy for newer kubelets counts as the original, so Old is its value, and New that of the other copy
		if len(x.Also) == 0 {
			return fmt.Sprintf("the two copies of the state differ in %s, which is %s for newer kubelets and %s for older ones",
				x.Path, displayValue(x.Old), displayValue(x.New))
		}
		return fmt.Sprintf("the two copies of the state differ in %d places, starting with %s", len(x.Also)+1, x.Path)
	}
	return "the cause is unknown"
}

// displayValue returns s in quotes, for a message. A long value is cut and ends with an ellipsis.
func displayValue(s string) string {
	const maxLength = 80
	if len(s) > maxLength {
		s = strings.ToValidUTF8(s[:maxLength], "") + "…"
	}
	return fmt.Sprintf("%q", s)
}
