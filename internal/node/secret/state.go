package secret

import (
	"bytes"
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
)

var (
	// embedded matches the protobuf messages in state files, and in damaged files what may be a
	// piece of one, also in UTF-16.
	embedded        = regexp.MustCompile(embeddedMessage.String() + `|(?:[a-z0-9+/]\x00?){24,}`)
	embeddedMessage = regexp.MustCompile(`(?i)(podList|AllocResp)\\?"\s*:\s*\\?"((?:[^"\\]|\\+[^"\\])*)`)
	jsonEscape      = regexp.MustCompile(`\\(u....|.)`)
	base64Char      = regexp.MustCompile(`[A-Za-z0-9+/]`)
)

// StateFile masks a state file: the texts of pods, what plugins have returned, and whatever no kubelet has written. A
// valid file gets new checksums. A corrupt one stays corrupt. If its original can be found before ctx ends, it gets the
// checksums of the masked original, so that the damage can still be diagnosed.
func StateFile(ctx context.Context, name string, blob []byte) []byte {
	options := kubelet.Options{FileName: name}
	before := kubelet.Judge(blob, options)
	m := newStateMask(blob, before)
	masked := m.apply(blob)
	if bytes.Equal(masked, blob) {
		return blob
	}
	maskedOriginal, was := masked, before
	if !m.intact {
		explanations := kubelet.Diagnose(ctx, blob, kubelet.DiagnoseOptions{Options: options})
		if i := slices.IndexFunc(explanations, func(e kubelet.Explanation) bool { return e.Was != nil }); i >= 0 {
			original := explanations[i].Was
			was = kubelet.Judge(original, options)
			m = newStateMask(original, was)
			m.intact = false
			m.dropMisfits(blob) // the original may be the same file with another checksum
			m.addDamagedWords(original, blob)
			masked, maskedOriginal = m.apply(blob), m.apply(original)
		}
	}
	// The new checksums are those of the file as the kubelet wrote it, but masked.
	signed := replaceChecksums(masked, was.Checksums, kubelet.Judge(maskedOriginal, options).Checksums)
	if kubelet.Judge(signed, options).State != before.State {
		return masked // the mask covers the damage
	}
	return signed
}

// Unsigned masks a state file as [StateFile] does, but leaves its checksums as they are, and does not search for the
// original of a corrupt file.
func Unsigned(name string, blob []byte) []byte {
	return newStateMask(blob, kubelet.Judge(blob, kubelet.Options{FileName: name})).apply(blob)
}

// replaceChecksums returns the masked file blob with valid checksums again. was are the checksums before masking, and
// now those after it. One that did not match before is left as it is.
func replaceChecksums(blob []byte, was, now []kubelet.Checksum) []byte {
	for i := range min(len(was), len(now)) {
		if was[i].Stored == was[i].Computed {
			stored := regexp.MustCompile(fmt.Sprintf(`(?i)(checksum"\s*:\s*)%d\b`, was[i].Stored))
			blob = stored.ReplaceAll(blob, fmt.Appendf(nil, "${1}%d", now[i].Computed))
		}
	}
	return blob
}

// stateMask is what is known to be harmless in one state file.
type stateMask struct {
	public      Words
	intact      bool
	hasMessages bool // it is of a kind that has protobuf messages
}

// newStateMask collects the harmless words of a state file with the verdict v.
func newStateMask(blob []byte, v kubelet.Verdict) stateMask {
	m := stateMask{public: structuralWords(blob), intact: v.State == kubelet.StateOK,
		hasMessages: v.Kind == kubelet.Device || v.Kind == kubelet.Allocated}
	if m.intact { // the checksum shows that a kubelet wrote these names, wherever it has put them
		content, _ := json.Marshal(Content(v.Content))
		m.public.Add(string(jsonEscape.ReplaceAll(content, []byte(" "))))
		m.dropMisfits(blob)
	}
	return m
}

// dropMisfits removes the words of a file's misfits from m.public.
func (m stateMask) dropMisfits(blob []byte) {
	eachMisfit(blob, func(text string, _ kind) {
		for word := range WordsOf(text) {
			if !isCommon(word) {
				delete(m.public, word)
			}
		}
	})
}

// addDamagedWords adds the words of a damaged file to m.public, outside its protobuf messages, if the damage is a few
// bytes in one place and the original has nothing foreign. Masking them would hide the damage.
func (m stateMask) addDamagedWords(original, damaged []byte) {
	const maxDamagedBytes = 4
	same := 0
	for same < min(len(original), len(damaged)) && original[same] == damaged[same] {
		same++
	}
	isSmallDamage := bytes.HasSuffix(original, damaged[min(same+maxDamagedBytes, len(damaged)):])
	if isSmallDamage && bytes.Equal(maskForeign(original, m.public), original) {
		m.public.Add(string(embeddedMessage.ReplaceAll(damaged, nil)))
	}
}

// apply returns a masked copy of blob, with the checksums unchanged.
func (m stateMask) apply(blob []byte) []byte {
	if m.hasMessages {
		blob = maskEmbedded(blob, m.public, m.intact)
	}
	return maskForeign(blob, m.public)
}

// DeviceWords returns the words that are harmless in what device plugins have returned: those of the devices' IDs.
func DeviceWords(s *kubelet.DeviceState) Words {
	public := WordsOf("true false null all none")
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

// maskEmbedded masks the base64-encoded protobuf messages in a state file. Unless the file is intact, it also masks
// other text that may be a fragment of one.
func maskEmbedded(blob []byte, public Words, intact bool) []byte {
	masked := slices.Clone(blob)
	for _, at := range embedded.FindAllSubmatchIndex(blob, -1) {
		whole, field, value := at[0:2], at[2:4], at[4:6]
		if field[0] < 0 { // a run of base64 characters outside a message field
			// Unlike base64, IDs and hashes have letters of one case.
			run := masked[whole[0]:whole[1]]
			mixedCase := !bytes.Equal(run, bytes.ToLower(run)) && !bytes.Equal(run, bytes.ToUpper(run))
			if !intact && mixedCase {
				maskBase64(run)
			}
			continue
		}
		text := masked[value[0]:value[1]]
		message, err := base64.StdEncoding.Strict().AppendDecode(nil, text)
		if err != nil || base64.StdEncoding.EncodedLen(len(message)) != len(text) {
			maskBase64(text)
			continue
		}
		if bytes.EqualFold(blob[field[0]:field[1]], []byte("podList")) {
			kubepod.EachText(message, maskPodText)
		} else {
			maskResponse(message, public)
		}
		base64.StdEncoding.Encode(text, message)
	}
	return masked
}

// maskPodText overwrites one value of an encoded list of pods in place, if content says that it is free text, or if it
// has control characters. Names and resources stay. Malformed bytes are replaced by others that do not decode either.
func maskPodText(text []byte, content kubepod.Content) {
	isControl := func(c byte) bool { return c < ' ' } // a damaged length has made other fields a part of the text
	switch {
	case content == kubepod.Malformed:
		fillWith(text, 0xff)
	case content == kubepod.FreeText, slices.ContainsFunc(text, isControl):
		fillWith(text, '*')
	}
}

// maskBase64 overwrites each base64 character of text with "A", in place.
func maskBase64(text []byte) { copy(text, base64Char.ReplaceAllLiteral(text, []byte("A"))) }

// Fields of a ContainerAllocateResponse, and of an entry of its maps.
const fieldMounts, fieldDevices, fieldCDIDevices, fieldKey = 2, 3, 5, 1

// maskResponse masks the values of environment variables and annotations in a ContainerAllocateResponse, in place. It
// keeps their keys, mounts and devices, and values that have only public words, as lists of device IDs do.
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

// HidePods masks the podList field in the text of an allocated_pods_state, since the specs of pods in it may have
// secrets.
func HidePods(text string) string {
	return podListPattern.ReplaceAllString(text, `${1}"`+Hidden+`"`)
}

var podListPattern = regexp.MustCompile(`(?i)("podList"\s*:\s*)("[^"]*"?|\[[^\]]*\]?)`)
