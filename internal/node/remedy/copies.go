package remedy

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/paste"
	"github.com/kubeckpt/ckpt/internal/text/jsonfault"
)

// copies is what can be read of a file. Each state has the type of [kubelet.Verdict.Content], or is nil.
type copies struct {
	content   any  // the state that the newest kubelet reads
	older     any  // the copy for older kubelets, in a file with two halves
	confirmed bool // a checksum confirms content
	intact    any  // content or older, whichever a checksum confirms
	isPartial bool // only the start of the file can be read
}

// readCopies decodes as much of a file as it can, whatever its checksums are.
func readCopies(blob []byte, kind kubelet.Kind) (c copies) {
	if fault := jsonfault.Find(blob); fault != nil {
		blob, c.isPartial = readableJSON(blob, kind, fault)
	}
	v := kubelet.Judge(blob, kubelet.Options{Kind: kind})
	c.content, c.older, c.intact = v.Content, olderCopyOf(blob, v), intactCopyOf(blob, v)
	c.confirmed = v.Content != nil && v.Checksums[0].OK
	return c
}

// readableJSON returns the state file within blob, or else the complete entries before the fault.
func readableJSON(blob []byte, kind kubelet.Kind, fault *jsonfault.Fault) (text []byte, isPartial bool) {
	if pasted := paste.Find(blob); pasted != nil {
		return pasted.Files[0], false
	}
	start := blob[:min(int(fault.Offset), len(blob))]
	if withComma := slices.Concat(start, []byte(","), blob[len(start):]); json.Valid(withComma) { // a common slip in an edit
		return withComma, false
	}
	end := bytes.LastIndexByte(start, '}') + 1
	if kind == kubelet.CPU { // its entries are strings, not objects
		end = len(start)
	}
	start = start[:end]
	return jsonfault.CloseTruncated(start), !json.Valid(start)
}

// olderCopyOf returns the copy for older kubelets in blob, or nil if it has none that decodes. v is the verdict on blob.
func olderCopyOf(blob []byte, v kubelet.Verdict) any {
	if len(v.Checksums) < 2 || v.Damage != nil {
		return nil
	}
	var older any = new(kubelet.CPUState) // its JSON names are those at the top level of the file
	if v.Kind == kubelet.Memory {
		older = new(kubelet.MemoryState)
	}
	if json.Unmarshal(blob, older) != nil {
		return nil
	}
	return older
}

// intactCopyOf returns a copy of the state in blob whose checksum matches, or nil. v is the verdict on blob.
func intactCopyOf(blob []byte, v kubelet.Verdict) any {
	switch {
	case len(v.Checksums) > 0 && v.Checksums[0].OK:
		return v.Content
	case len(v.Checksums) > 1 && v.Checksums[1].OK:
		return olderCopyOf(blob, v)
	}
	return nil
}

// withoutNewerFields returns the part of a file's content that its copy for older kubelets can have.
func withoutNewerFields(content any) any {
	switch s := content.(type) {
	case *kubelet.CPUState:
		return &kubelet.CPUState{PolicyName: s.PolicyName, DefaultCPUSet: s.DefaultCPUSet, Entries: s.Entries}
	case *kubelet.MemoryState:
		return &kubelet.MemoryState{PolicyName: s.PolicyName, MachineState: s.MachineState, Entries: s.Entries}
	}
	return content
}
