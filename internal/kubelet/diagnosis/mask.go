package diagnosis

import (
	"cmp"
	"slices"

	"github.com/kubeckpt/ckpt/internal/text/secret"
)

// Masked returns an explanation with only the values that are known to be harmless.
func Masked(x Explanation) Explanation {
	own, also := Change{x.Path, x.Old, x.New}, x.Also
	masked := maskedChange(own)
	x.Path, x.Old, x.New, x.Also = masked.Path, masked.Old, masked.New, MaskedChanges(also)
	if masked != own || !slices.Equal(x.Also, also) {
		x.Text = cmp.Or(x.Path, "the file") + " was changed"
		x.Evidence = slices.Clone(x.Evidence)
		for i, text := range x.Evidence {
			x.Evidence[i] = secret.Quoted(text)
		}
	}
	return x
}

// MaskedChanges is Masked for differences. The result is never nil.
func MaskedChanges(changes []Change) []Change {
	masked := make([]Change, len(changes))
	for i, c := range changes {
		masked[i] = maskedChange(c)
	}
	return masked
}

func maskedChange(c Change) Change {
	c.Old, c.New = secret.Change(c.Path, c.Old, c.New)
	c.Path = secret.StoredPath(c.Path)
	return c
}
