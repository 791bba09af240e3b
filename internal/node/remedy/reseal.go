package remedy

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// maxResealSize bounds the memory for parsing a file. It is far above the size of a full node's files.
const maxResealSize = 4 << 20

// ToKeepEdit starts the advice to run ckpt fix --reseal.
const ToKeepEdit = "to keep your own edit, run: "

// NotResealed returns the refusal of ckpt fix --reseal for an edit that has this fault.
func NotResealed(fault string) *Refusal {
	// The fault may quote an error of the kubelet, which ends with the advice to delete the file.
	fault, _, _ = strings.Cut(fault, ", please drain this node")
	return notResealed(fault, "correct the edit, and run the command again")
}

func notResealed(cause string, wayOut ...string) *Refusal {
	return &Refusal{Condition: "left as it is, because it cannot be resealed", Cause: cause, WayOut: wayOut}
}

// Reseal keeps the file's content and computes new checksums. If the file has two copies of its state and one was edited,
// the other gets the same edit. It adds no step to a file that needs neither.
//
// Only the machine shows whether CPUs that the file leaves out are offline or reserved. So such a file is refused, unless
// checkedOnNode says that the caller checks the result against its node.
func (f *SingleFile) Reseal(checkedOnNode bool) *Refusal {
	if len(f.New) > maxResealSize {
		return notResealed("the file is larger than " + words.Size(maxResealSize))
	}
	edited := f.New
	encoding := charset.Detect(edited)
	isReencoded := encoding.IsUTF16() || encoding == charset.MarkedUTF8 // as by an editor on Windows
	if isReencoded {
		edited = bytes.TrimSpace(charset.Decode(edited))
	}
	if err := charset.Cause(edited, nil); err != nil {
		return notResealed(err.Error())
	}
	v := f.judge(edited)
	halvesDiffer := finding.First(v.Findings, finding.HalvesDiffer) != nil
	if format.AllMatch(v.Checksums) && !halvesDiffer && !isReencoded {
		return nil
	}
	if format.IsTooLargeToDecode(v.Damage) && v.State == kubelet.StateCorrupt {
		return notResealed(v.Damage.Error)
	}
	if v.Damage != nil && v.Damage.Reason == kubelet.DamageSyntax {
		return NotResealed("the file is not JSON: " + locateSyntaxError(edited, v.Damage))
	}
	if v.Content == nil || finding.First(v.Findings, finding.WrongKind) != nil {
		return NotResealed(v.Findings[0].Message)
	}
	if ignored := finding.First(v.Findings, finding.UnknownField, finding.DuplicateKey, finding.InvalidUTF8); ignored != nil {
		return NotResealed("the kubelet would lose a part of the file: " + ignored.Message)
	}
	if invalid := finding.First(v.Findings, finding.CPUSetInvalid); invalid != nil {
		return NotResealed(invalid.Message)
	}
	step := &Step{
		Does:     Reseal,
		What:     "keep the content, and compute " + words.Plural(len(v.Checksums), "a new checksum", "new checksums"),
		Basis:    "the content is consistent, but ckpt cannot tell your edit from damage",
		newBytes: f.withComputedChecksums(edited, v.Format),
		original: f.Original,
	}
	if halvesDiffer {
		if refusal := f.carryEdit(step, v); refusal != nil {
			return refusal
		}
	}
	if v.Kind == kubelet.Allocated {
		if refusal := f.carryEditToPodList(step); refusal != nil {
			return refusal
		}
	}
	result := f.judge(step.newBytes)
	if !format.AllMatch(result.Checksums) {
		return NotResealed("the file has none of the kubelet's fields")
	}
	sharesCPUs := finding.First(result.Findings, finding.CPUHeldTwice, finding.CPUInDefault)
	if fault := cmp.Or(finding.FirstOfSeverity(result.Findings, finding.Error), sharesCPUs); fault != nil {
		return refuseInconsistent(result, fault)
	}
	if known := config.PoliciesOf[v.Kind]; known != nil && !slices.Contains(known, result.Policy) {
		return NotResealed(fmt.Sprintf("the policy is %q, but the kubelet knows only %s", result.Policy, words.And(known...)))
	}
	if !checkedOnNode {
		step.Basis += "; the file was not checked against a node"
	}
	// The kubelet fills an empty state with all CPUs.
	if cpu, isCPU := result.Content.(*kubelet.CPUState); isCPU && !checkedOnNode && cpu.DefaultCPUSet != "" {
		listed := allCPUs(cpu)
		if lost := lostCPUs(intactCopyOf(edited, v), result, listed); lost != "" {
			return notResealed(lost, "add these CPUs to defaultCpuSet; if they are offline or reserved, reseal the file on its node")
		}
		warning := "the file now lists " + words.CPUs(listed.String()) + ", and the kubelet starts only if they match the node's CPUs"
		step.Basis = warning + ". " + words.Capitalise(step.Basis)
	}
	if isReencoded {
		step.What = "save the file as plain UTF-8, " + step.What
	}
	f.apply(step)
	return nil
}

// locateSyntaxError describes a syntax error with its line and column, as an editor shows them.
func locateSyntaxError(blob []byte, d *kubelet.Damage) string {
	offset := min(int(d.Offset), len(blob))
	fault, before := d.Error, blob[:offset]
	isAtClosingBracket := bytes.IndexAny(blob[offset:], "}]") == 0
	if beforeComma, hasComma := bytes.CutSuffix(bytes.TrimRight(before, " \t\r\n"), []byte(",")); hasComma && isAtClosingBracket {
		fault, before = "there is a comma before a closing bracket", beforeComma
	}
	line, column := 1+bytes.Count(before, []byte("\n")), len(before)-bytes.LastIndexByte(before, '\n')
	return fmt.Sprintf("%s (line %d, column %d)", fault, line, column)
}

// refuseInconsistent returns the refusal for a fault in the edited content. For a memory file, it has the right totals.
func refuseInconsistent(edited kubelet.Verdict, fault *kubelet.Finding) *Refusal {
	message := fault.Message
	if fault.Code == finding.Interrupted.Code { // its message blames the kubelet
		message = finding.WrongTotals.Message
	}
	refusal := NotResealed("the content does not add up: " + message)
	memory, isMemory := edited.Content.(*kubelet.MemoryState)
	if !isMemory {
		return refusal
	}
	expected := kubelet.MemoryState{MachineState: impliedTotals(memory)}
	corrections := kubelet.Changes(kubelet.MemoryState{MachineState: memory.MachineState}, expected)
	if expected.MachineState != nil && len(corrections) > 0 {
		steps := summarise(corrections, func(c kubelet.Change) string { return "set " + c.Path + " to " + c.New })
		if hasTwoCopies := len(edited.Checksums) > 1; hasTwoCopies {
			steps[0] = `where you made your edit (at the top level, or in the field "data"), ` + steps[0]
		}
		refusal.WayOut = append(steps, "run the command again")
	}
	return refusal
}

// lostCPUs says which CPUs a resealed file leaves out, or returns "". Such CPUs show as a gap between the listed ones. If the
// edited file has a copy of its state that is still intact, that copy also shows the highest CPUs.
func lostCPUs(intact any, resealed kubelet.Verdict, listed cpuset.CPUSet) string {
	if gap := finding.First(resealed.Findings, finding.CPUsUnassigned); gap != nil {
		return gap.Message
	}
	if before, isKnown := intact.(*kubelet.CPUState); isKnown {
		if lost := allCPUs(before).Difference(listed); !lost.IsEmpty() {
			return "after the edit, " + words.CPUsAre(lost.String()) + " in no cpuset"
		}
	}
	return ""
}

func allCPUs(s *kubelet.CPUState) cpuset.CPUSet {
	var assigned []cpuset.CPUSet
	for entry := range holdings.Entries(s) {
		assigned = append(assigned, cpulist.Set(entry.CPUs))
	}
	return cpulist.Set(s.DefaultCPUSet).Union(assigned...)
}

// withComputedChecksums returns blob with the checksums that it needs in this format.
func (f *SingleFile) withComputedChecksums(blob []byte, formatID string) []byte {
	texts, _ := kubelet.Texts(blob, formatID, f.options) // the file is known to decode
	for _, t := range slices.Backward(texts) {           // the first text of each checksum has the type name that kubelets write
		blob = jsontree.WithNumber(blob, t.Field, t.Sum)
	}
	return blob
}

// carryEdit changes step so that both copies of the state have the edit. The edited copy is the one whose checksum does
// not match in v, the verdict on the edited file. step.newBytes must be that file with matching checksums.
func (f *SingleFile) carryEdit(step *Step, v kubelet.Verdict) *Refusal {
	const editBoth = `make the same edit at the top level of the file and in its field "data"`
	newerIsEdited, olderIsEdited := !v.Checksums[0].OK, !v.Checksums[1].OK
	hasBothChecksums := v.Checksums[0].Stored != 0 && v.Checksums[1].Stored != 0
	olderCopy := olderCopyOf(step.newBytes, v)
	switch {
	case len(kubelet.Changes(olderCopy, withoutNewerFields(v.Content))) == 0: // only the spelling differs, as in 0,1 and 0-1
		olderIsEdited = false
	case newerIsEdited && olderIsEdited && hasBothChecksums:
		return notResealed("the copies for older and for newer kubelets have different edits", editBoth)
	case newerIsEdited == olderIsEdited:
		return notResealed("the copies for older and for newer kubelets differ, and no checksum shows which was edited", editBoth)
	}
	answers := f.judge(step.newBytes).Kubelets
	var older, newer kubelet.Answer // the last reader of the newer copy has all feature gates on, and so keeps everything
	for _, a := range answers {
		if a.Read == v.Format {
			newer = a
		} else {
			older = a
		}
	}
	content := v.Content
	step.What = "make the same edit in the copy for older kubelets, and compute new checksums"
	if olderIsEdited {
		if older.Verdict == kubelet.Refused {
			return NotResealed("kubelet " + older.Release + " would refuse the edit: " + older.Error)
		}
		var podsWithMore []string
		content, podsWithMore = withNewerFields(older.State(), v.Content)
		changes := kubelet.Changes(v.Content, content)
		for _, uid := range podsWithMore {
			isOfPod := func(c kubelet.Change) bool { return edits.PodOf(c.Path) == uid || c.Path == "entries" }
			if slices.ContainsFunc(changes, isOfPod) {
				return notResealed("the edit changes pod "+f.names.NameOf(uid)+", which has more data in the copy for newer kubelets", editBoth)
			}
		}
		step.What = "make the same edit in the copy for newer kubelets, and compute new checksums"
	}
	if read, isCPU := newer.State().(*kubelet.CPUState); isCPU && read != nil && !olderIsEdited {
		// People list CPUs in any order, so take the cpusets as a kubelet has parsed them.
		parsed := *read
		if len(v.Content.(*kubelet.CPUState).Baselines) == 0 {
			parsed.Baselines = nil // that kubelet has made them up
		}
		content = &parsed
	}
	blob, err := kubelet.Encode(content, newer.Release, newer.Gates)
	if err != nil {
		return NotResealed(err.Error())
	}
	step.newBytes = blob
	return nil
}

// withNewerFields returns the content of a file's older copy, completed by the fields that only the newer copy has. It
// also returns the pods in those fields.
func withNewerFields(older, newer any) (content any, pods []string) {
	if cpu, isCPU := newer.(*kubelet.CPUState); isCPU {
		merged := *older.(*kubelet.CPUState)
		merged.PodEntries, merged.Baselines = cpu.PodEntries, cpu.Baselines
		return &merged, append(sorted.Keys(cpu.PodEntries), sorted.Keys(cpu.Baselines)...)
	}
	merged := *older.(*kubelet.MemoryState)
	merged.PodEntries = newer.(*kubelet.MemoryState).PodEntries
	return &merged, sorted.Keys(merged.PodEntries)
}

// carryEditToPodList is for an allocation file that stores each pod twice: readable in entries, and as protobuf in podList.
// If pods were removed from entries, it changes step so that they leave podList too. It refuses any other difference.
func (f *SingleFile) carryEditToPodList(step *Step) *Refusal {
	v := f.judge(step.newBytes)
	whole, decodes := v.Content.(*kubelet.AllocatedState)
	if !decodes || whole.Careful() == whole { // Careful leaves out podList
		return nil
	}
	entries := whole.Careful().Pods
	kept := *whole
	kept.Pods = map[string]kubelet.PodResources{}
	for uid := range entries {
		kept.Pods[uid] = whole.Pods[uid]
	}
	newest := v.Kubelets[len(v.Kubelets)-1]
	if newest.Verdict == kubelet.Lossy || len(kubelet.Changes(entries, kept.Pods)) > 0 {
		return notResealed("kubelet "+newest.Release+" would ignore the edit, because it reads the pods from the binary field podList",
			"undo the edit; in this format, ckpt can keep only the removal of whole pods")
	}
	if len(kept.Pods) == len(whole.Pods) {
		return nil
	}
	blob, err := kubelet.Encode(&kept, newest.Release, newest.Gates)
	if err != nil {
		return NotResealed(err.Error())
	}
	step.original = step.newBytes // its podList still has the removed pods
	step.What, step.newBytes = "remove the same pods from the field podList, and compute a new checksum", blob
	return nil
}
