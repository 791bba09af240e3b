package allocresp

// decoder collects a Response.
type decoder struct {
	response   *Response // nil: the message is only checked
	textBudget int       // bytes of text that map entries may still take
}

// record has the decoded fields of a nested message or a map entry. Each of those has at most three strings and one bool.
type record struct {
	texts [3][]byte // the string with the field number n is texts[n-1]; a map entry has its key, then its value
	flag  uint64    // the bool field, which is true unless it is 0
}

// setText stores the value of the string field that has the given protobuf field number. The numbers start at 1.
func (r *record) setText(number int32, value []byte) { r.texts[number-1] = value }

// add stores r, a decoded nested message, in the field of d.response that has the given protobuf field number. It does
// nothing if d only checks the message.
func (d *decoder) add(number int32, r record) {
	if d.response == nil {
		return
	}
	first, second := string(r.texts[0]), string(r.texts[1])
	switch number {
	case envs:
		setEntry(&d.response.Envs, first, second)
	case mounts:
		d.response.Mounts = append(d.response.Mounts, Mount{ContainerPath: first, HostPath: second, ReadOnly: r.flag != 0})
	case devices:
		d.response.Devices = append(d.response.Devices, Device{ContainerPath: first, HostPath: second, Permissions: string(r.texts[2])})
	case annotations:
		setEntry(&d.response.Annotations, first, second)
	case cdiDevices:
		d.response.CDIDevices = append(d.response.CDIDevices, first)
	}
}

// setEntry sets a key of the map *m, and first creates the map if it is nil.
func setEntry(m *map[string]string, key, value string) {
	if *m == nil {
		*m = map[string]string{}
	}
	(*m)[key] = value
}
