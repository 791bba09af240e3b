package secret

import (
	"bytes"
	"encoding/base64"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
)

// This file masks what pods and plugins have put into state files.

// plainValues are harmless as the value of any variable.
const plainValues = "true false null all none"

// DeviceWords returns the words that are harmless in what device plugins have returned: those of the devices' IDs.
func DeviceWords(s *kubelet.DeviceState) Words {
	public := WordsOf(plainValues)
	for resource, ids := range s.RegisteredDevices {
		public.Add(resource + " " + strings.Join(ids, " "))
	}
	for _, e := range s.PodDeviceEntries {
		for _, ids := range e.DeviceIDs {
			public.Add(strings.Join(ids, " "))
		}
	}
	return public
}

// Content returns the decoded content of a device or DRA state file with the plugins' responses masked, in a copy.
// Other content is returned as it is; the pods of an allocated state have their own method for masking.
func Content(content any) any {
	switch c := content.(type) {
	case *kubelet.DeviceState:
		if c != nil {
			return maskedDevices(*c)
		}
	case *kubelet.DRAState:
		if c != nil {
			return maskedClaims(*c)
		}
	}
	return content
}

// maskedDevices returns a copy of the device state in which what may be secret in each device plugin's response is masked.
func maskedDevices(s kubelet.DeviceState) *kubelet.DeviceState {
	public := DeviceWords(&s)
	s.PodDeviceEntries = slices.Clone(s.PodDeviceEntries)
	for i := range s.PodDeviceEntries {
		e := &s.PodDeviceEntries[i]
		e.AllocResp = bytes.Clone(e.AllocResp)
		maskResponse(e.AllocResp, public)
	}
	return &s
}

// maskedClaims returns a copy of the DRA state in which the data that drivers attached to each claim is hidden.
func maskedClaims(s kubelet.DRAState) *kubelet.DRAState {
	s.Claims = slices.Clone(s.Claims)
	for i := range s.Claims {
		handles := slices.Clone(s.Claims[i].ResourceHandles)
		for j := range handles {
			if handles[j].Data != "" {
				handles[j].Data = Hidden
			}
		}
		s.Claims[i].ResourceHandles = handles
	}
	return &s
}

// maskMessage masks the base64 text of the protobuf message in a field of a state file, in place. Text that is not plain base64
// is overwritten with the letter A, except for its white space, control characters and padding.
func maskMessage(field string, text []byte, public Words) {
	message, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
	if err != nil || base64.StdEncoding.EncodedLen(len(message)) != len(text) {
		for i, c := range text {
			if c > ' ' && c != '=' {
				text[i] = 'A'
			}
		}
		return
	}
	if strings.EqualFold(field, "podList") {
		kubepod.EachText(message, maskPodText)
	} else {
		maskResponse(message, public)
	}
	base64.StdEncoding.Encode(text, message)
}

// maskPodText overwrites one value of a protobuf-encoded list of pods in place, if content says that it is free text, or if it has
// control characters. Names and resources stay. Malformed bytes are replaced by others that do not decode either.
func maskPodText(text []byte, content kubepod.Content) {
	isControl := func(c byte) bool { return c < ' ' } // a damaged length has made other fields a part of the text
	switch {
	case content == kubepod.Malformed:
		fillWith(text, 0xff)
	case content == kubepod.FreeText, slices.ContainsFunc(text, isControl):
		fillWith(text, '*')
	}
}

// Fields of a ContainerAllocateResponse, and of an entry of its maps.
const fieldMounts, fieldDevices, fieldCDIDevices, fieldKey = 2, 3, 5, 1

// maskResponse masks the values of environment variables and annotations in message, in place. message is a device plugin's
// ContainerAllocateResponse, encoded as protobuf. Their keys stay, and so do mounts and devices. A value stays too if all its
// words are in public, as with a list of device IDs.
func maskResponse(message []byte, public Words) {
	eachField(message, func(number protowire.Number, entry []byte) {
		if number == fieldMounts || number == fieldDevices || number == fieldCDIDevices {
			return
		}
		eachField(entry, func(number protowire.Number, value []byte) {
			switch {
			case number == fieldKey:
			case !utf8.Valid(value): // for which newer kubelets drop the entry
				fillWith(value, 0xff)
			case !public.Covers(string(value)):
				fillWith(value, '*')
			}
		})
	})
}

// eachField calls visit with each length-delimited field of a protobuf message. It overwrites a malformed field and
// all that follows with 0xff, so that the message stays invalid.
func eachField(message []byte, visit func(protowire.Number, []byte)) {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			fillWith(message, 0xff)
			return
		}
		if _, _, tag := protowire.ConsumeTag(message); kind == protowire.BytesType {
			value, _ := protowire.ConsumeBytes(message[tag:])
			visit(number, value)
		}
		message = message[size:]
	}
}

func fillWith(b []byte, c byte) {
	for i := range b {
		b[i] = c
	}
}
