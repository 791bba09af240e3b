package diagnosis

import "github.com/kubeckpt/ckpt/internal/text/secret"

// Masked returns an explanation without the values that look like secrets.
func Masked(x Explanation) Explanation {
	if old, now := secret.Mask(x.Path, x.Old), secret.Mask(x.Path, x.New); old != x.Old || now != x.New {
		x.Text, x.Old, x.New = x.Path+" was changed", old, now
	}
	x.Also = MaskedChanges(x.Also)
	return x
}

// MaskedChanges is Masked for differences. The result is never nil.
func MaskedChanges(changes []Change) []Change {
	masked := make([]Change, len(changes))
	for i, c := range changes {
		masked[i] = Change{Path: c.Path, Old: secret.Mask(c.Path, c.Old), New: secret.Mask(c.Path, c.New)}
	}
	return masked
}
