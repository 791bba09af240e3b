package secret

import (
	"slices"
	"strings"
)

// FieldMask masks the decoded fields of one file that no kubelet has written, such as a driver's checkpoint. It keeps
// what a state file may have in such a field. Different texts stay different.
type FieldMask struct{ overwriter *Overwriter }

// NewFieldMask returns a FieldMask for one file.
func NewFieldMask() FieldMask { return FieldMask{NewOverwriter()} }

// ObjectName masks text unless it is a UID, a DNS name or NAMESPACE/NAME.
func (m FieldMask) ObjectName(text string) string {
	isMisfit := func(part string) bool { return !dnsName.fits(part) }
	return m.keepIf(!slices.ContainsFunc(strings.SplitN(text, "/", 2), isMisfit), text)
}

// Constant masks text unless it can be a version or the name of a state.
func (m FieldMask) Constant(text string) string { return m.keepIf(anyName.fits(text), text) }

// DeviceID masks text unless it can be the ID of a device.
func (m FieldMask) DeviceID(text string) string { return m.keepIf(deviceID.fits(text), text) }

func (m FieldMask) keepIf(fits bool, text string) string {
	if fits && !hasHexToken(text) {
		return text
	}
	return string(m.overwriter.Overwrite([]byte(text)))
}
