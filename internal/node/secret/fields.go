package secret

// FieldMask masks the decoded fields of one file that no kubelet has written, such as a driver's checkpoint. It keeps
// what a state file may have in such a field. Different texts stay different.
type FieldMask struct{ redactor redactor }

// NewFieldMask returns a FieldMask for one file.
func NewFieldMask() FieldMask { return FieldMask{newRedactor(nil)} }

// ObjectName masks text unless it is a UID, a DNS name or NAMESPACE/NAME.
func (m FieldMask) ObjectName(text string) string { return m.keepIf(isObjectName, text) }

// Constant returns text if it looks like a name, such as that of a version or a state. Otherwise it masks the words of text.
func (m FieldMask) Constant(text string) string { return m.keepIf(IsName, text) }

// DeviceID masks text unless it can be the ID of a device.
func (m FieldMask) DeviceID(text string) string { return m.keepIf(IsID, text) }

func (m FieldMask) keepIf(isHarmless func(string) bool, text string) string {
	if isHarmless(text) {
		return text
	}
	return m.redactor.redact(text)
}
