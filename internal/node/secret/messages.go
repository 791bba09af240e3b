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

// DeviceWords returns the words that need no mask in the responses of device plugins: those in the resource names and device IDs of
// the state s, and a few plain values such as "true".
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

// Content takes the decoded content of a state file. For a device or DRA state, it returns a copy in which the data from
// device plugins and drivers is masked. Any other content is returned unchanged. That includes the content of
// allocated_pods_state, whose pods have their own method for masking.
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

// maskMessage masks a protobuf message in a state file, in place. text is the message in base64, and field is the name of its JSON
// member: podList for a list of pods, and otherwise that of a device plugin's response, in which the words in public are kept.
func (m stateMask) maskMessage(field string, text []byte, public Words) {
	message, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
	hasLineBreaks := base64.StdEncoding.EncodedLen(len(message)) != len(text) // the decoder skips them
	if err != nil || hasLineBreaks {
		// The message cannot be masked field by field. Overwrite it, but keep its white space, control characters and padding.
		for i, c := range text {
			if c > ' ' && c != '=' {
				text[i] = 'A'
			}
		}
		return
	}
	if strings.EqualFold(field, "podList") {
		kubepod.EachText(message, func(value []byte, content kubepod.Content) {
			maskPodText(value, content)
			m.addresses.zero(value)
		})
	} else {
		maskResponse(message, public)
		eachField(message, func(_ protowire.Number, entry []byte) {
			eachField(entry, func(_ protowire.Number, value []byte) { m.addresses.zero(value) })
		})
	}
	base64.StdEncoding.Encode(text, message)
}

// invalidByte is valid neither in UTF-8 nor, when repeated, as protobuf. It masks data that has to stay undecodable.
const invalidByte = 0xff

// maskPodText masks text, one value in a protobuf-encoded list of pods, in place. content says what sort of value text is.
// Free text is overwritten with asterisks, and so is any value with control characters. Names and resources stay. A
// malformed value is overwritten with bytes that do not decode either.
func maskPodText(text []byte, content kubepod.Content) {
	// A control character suggests that a damaged length has made other fields, which may be secret, a part of this text.
	isControl := func(c byte) bool { return c < ' ' }
	switch {
	case content == kubepod.Malformed:
		fillWith(text, invalidByte)
	case content == kubepod.FreeText, slices.ContainsFunc(text, isControl):
		fillWith(text, '*')
	}
}

// Protobuf field numbers. The first three are those of a ContainerAllocateResponse, and fieldKey is that of the key in
// an entry of a map.
const fieldMounts, fieldDevices, fieldCDIDevices, fieldKey = 2, 3, 5, 1

// maskResponse masks the values of environment variables and annotations in message, in place. message is a device plugin's
// ContainerAllocateResponse, encoded as protobuf. Their keys stay, and so do mounts and devices. A value stays too if all its
// words are in public, as with a list of device IDs.
func maskResponse(message []byte, public Words) {
	eachField(message, func(number protowire.Number, entry []byte) {
		if number == fieldMounts || number == fieldDevices || number == fieldCDIDevices {
			return
		}
		maskMapEntry(entry, public)
	})
}

// maskMapEntry masks the value in an entry of a protobuf map, in place, unless all its words are in public. The key stays.
func maskMapEntry(entry []byte, public Words) {
	eachField(entry, func(number protowire.Number, value []byte) {
		if number == fieldKey {
			return
		}
		if !utf8.Valid(value) {
			fillWith(value, invalidByte) // it must stay invalid, because newer kubelets drop such an entry
		} else if !public.Covers(string(value)) {
			fillWith(value, '*')
		}
	})
}

// eachField calls visit with each length-delimited field of a protobuf message. It overwrites a malformed field and
// all that follows with 0xff, so that the message stays invalid.
func eachField(message []byte, visit func(protowire.Number, []byte)) {
	for len(message) > 0 {
		number, kind, size := protowire.ConsumeField(message)
		if size < 0 {
			fillWith(message, invalidByte)
			return
		}
		if kind == protowire.BytesType {
			_, _, tagSize := protowire.ConsumeTag(message)
			value, _ := protowire.ConsumeBytes(message[tagSize:])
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
