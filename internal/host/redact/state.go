// Package redact removes secrets from the kubelet's files and flags, so that they can leave
// their node.
//
// It overwrites values in place where it can, so that errors keep their positions and a
// kubelet treats the result as it does the original. A masked state file gets a new checksum,
// and a configuration that cannot be masked in place becomes JSON. It masks whatever could be
// a secret, including comments and unknown fields.
package redact

import (
	"bytes"
	"context"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
)

var (
	// embedded matches the protobuf messages in state files, and in damaged files what may be a
	// piece of one, also in UTF-16.
	embedded   = regexp.MustCompile(`(?i)(podList|AllocResp)\\?"\s*:\s*\\?"((?:[^"\\]|\\+[^"\\])*)|(?:[a-z0-9+/]\x00?){24,}`)
	base64Char = regexp.MustCompile(`[A-Za-z0-9+/]`)
)

// StateFile masks the texts of the pods that kubelet 1.38 stores, and the environment variables
// and annotations from device plugins. A valid file gets a new checksum. A corrupt one stays
// corrupt, and by the same change if ctx leaves the time to find that.
func StateFile(ctx context.Context, name string, blob []byte) []byte {
	options := kubelet.Options{FileName: name}
	before := kubelet.Judge(blob, options)
	if before.Kind != kubelet.Device && before.Kind != kubelet.Allocated {
		return blob
	}
	intact := before.State == kubelet.StateOK
	original := blob
	if !intact {
		for _, e := range kubelet.Diagnose(ctx, blob, kubelet.DiagnoseOptions{Options: options}) {
			if e.Was != nil {
				original = e.Was
				break
			}
		}
	}
	public := wordsOf(embedded.ReplaceAllFunc(original, func(match []byte) []byte {
		if bytes.ContainsRune(match, '"') {
			return nil
		}
		return match
	}))
	masked := maskEmbedded(blob, public, intact)
	if bytes.Equal(masked, blob) {
		return blob
	}
	// The new checksum is that of the file as the kubelet wrote it, but masked.
	was := kubelet.Judge(original, options).Checksums
	is := kubelet.Judge(maskEmbedded(original, public, intact), options).Checksums
	if len(was) != 1 || len(is) != 1 || was[0].Stored != was[0].Computed {
		return masked
	}
	stored := regexp.MustCompile(fmt.Sprintf(`(?i)("checksum"\s*:\s*)%d\b`, was[0].Stored))
	signed := stored.ReplaceAll(masked, fmt.Appendf(nil, "${1}%d", is[0].Computed))
	if kubelet.Judge(signed, options).State != before.State {
		return masked // the mask covers the damage
	}
	return signed
}

// maskEmbedded masks the base64 messages in a state file and, unless it is intact, all that may be a piece of one.
func maskEmbedded(blob []byte, public words, intact bool) []byte {
	masked := slices.Clone(blob)
	for _, at := range embedded.FindAllSubmatchIndex(blob, -1) {
		if at[2] < 0 {
			// Unlike base64, IDs and hashes have letters of one case.
			if run := masked[at[0]:at[1]]; !intact && !bytes.Equal(run, bytes.ToLower(run)) && !bytes.Equal(run, bytes.ToUpper(run)) {
				maskBase64(run)
			}
			continue
		}
		text := masked[at[4]:at[5]]
		message, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
		if err != nil || base64.StdEncoding.EncodedLen(len(message)) != len(text) {
			maskBase64(text)
			continue
		}
		if bytes.EqualFold(blob[at[2]:at[3]], []byte("podList")) {
			kubepod.Mask(message)
		} else {
			maskResponse(message, public)
		}
		base64.StdEncoding.Encode(text, message)
	}
	return masked
}

// maskBase64 overwrites each base64 character of text with "A", in place.
func maskBase64(text []byte) { copy(text, base64Char.ReplaceAllLiteral(text, []byte("A"))) }

// Fields of a ContainerAllocateResponse, and of an entry of its maps.
const fieldMounts, fieldDevices, fieldCDIDevices, fieldKey = 2, 3, 5, 1

// maskResponse masks a ContainerAllocateResponse in place. It keeps values that only repeat the rest of
// the file, as lists of device IDs do.
func maskResponse(message []byte, public words) {
	eachField(message, func(number protowire.Number, entry []byte) {
		if number == fieldMounts || number == fieldDevices || number == fieldCDIDevices {
			return
		}
		eachField(entry, func(number protowire.Number, value []byte) {
			switch {
			case number == fieldKey:
			case !utf8.Valid(value): // for which newer kubelets drop the entry
				fillWith(value, 0xff)
			case !bytes.Equal(public.maskOthers(value), value):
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
