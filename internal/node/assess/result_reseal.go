package assess

import (
	"bytes"
	"path"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// EditRisk is a reason not to keep a deliberate edit of a node's state file.
type EditRisk struct {
	Cause string
	Stops bool // the kubelet would not start; otherwise running pods may lose something
}

// RiskOfEdit returns why an edit is not safe, or nil. resealed is the node with the resealed file, and o.File names that file.
func RiskOfEdit(resealed *node.Snapshot, o Options) (*EditRisk, error) {
	// While a kubelet runs, ckpt takes a mismatch with a new file for a pod that is still starting. That would hide the edit.
	snap := node.WithKubeletStopped(resealed)
	snap.Kubelet.Outage = node.NoOutage
	ofFile, err := evaluate(snap, Options{File: o.File, Versions: o.Versions, Brief: true}, withoutRepair)
	if err != nil {
		return nil, err
	}
	if !ofFile.SparesRunningPods() {
		return &EditRisk{Cause: "with the edit, " + InOneLine(ofFile), Stops: ofFile.Main.Stops}, nil
	}
	// Admission depends on all files together. If another fault stops the kubelet, admission is checked when that fault is repaired.
	ofNode, err := evaluate(snap, Options{Versions: o.Versions, Brief: true}, withoutRepair)
	if err != nil {
		return nil, err
	}
	if !ofNode.Main.Stops && !ofNode.SparesRunningPods() {
		return &EditRisk{Cause: "with the edit, " + InOneLine(ofNode)}, nil
	}
	if len(ofFile.Mismatches) > 0 {
		return &EditRisk{Cause: "with the edit, " + ofFile.WithPodNames(ofFile.Mismatches[0].Finding.Message)}, nil
	}
	// The cgroups show neither devices nor claims, so nothing would reveal a missing entry.
	kind := snap.Verdict(o.File).Kind
	if (kind == kubelet.Device || kind == kubelet.DRA) && snap.Running.HasRunningPods() {
		return &EditRisk{Cause: "ckpt cannot check that the file still lists every running pod, and unlisted pods " + problem.Loss(o.File)}, nil
	}
	return nil, nil
}

// InOneLine returns the answer and its causes as a clause, such as "the kubelet will not start: …".
func InOneLine(r *Result) string {
	line := "the kubelet" + strings.TrimSuffix(r.Main.SentenceWithReasons, ".")
	if len(r.Main.Causes) > 0 {
		line += " (" + strings.Join(r.Main.Causes, "; ") + ")"
	}
	return line
}

func withoutRepair(startup.Input) *remedy.Plan { return nil }

// noteReseal mentions ckpt fix --reseal for a corrupt file, if a new checksum alone would make the answer good. The
// normal repair would discard a deliberate edit.
func (r *Result) noteReseal() {
	for _, f := range kubelet.Files() {
		name := path.Base(f.Name)
		blob, exists := r.Snapshot.Files[name]
		if !exists || r.Snapshot.Verdict(name).State != kubelet.StateCorrupt {
			continue
		}
		file := remedy.NewSingleFile(blob, kubelet.Options{FileName: name}, edits.File{Kind: f.Kind})
		if refusal := file.Reseal(true /* checkedOnNode */); refusal != nil {
			continue
		}
		ch := r.mainChecker()
		if plan := ch.fixPlan(); plan != nil && bytes.Equal(plan.Input.Files[name], file.New) {
			continue // the normal repair has the same result
		}
		resealed := node.WithFiles(r.Snapshot, startup.Files{name: file.New})
		after, err := evaluate(resealed, Options{File: r.Options.File, Versions: r.Options.Versions, Brief: true}, withoutRepair)
		if err != nil || after.Outcome != Good {
			continue
		}
		if risk, err := RiskOfEdit(resealed, Options{File: name, Versions: r.Options.Versions}); risk != nil || err != nil {
			continue
		}
		args := " --reseal " + termtext.ShellPath(f.Path(r.Snapshot.RootDir))
		if len(r.Snapshot.Releases) == 1 { // ckpt fix takes only one release
			args += " --kubelet " + ch.command.versionAsked(r.Snapshot.Releases[0])
		}
		reseal := ch.command.fix(args, false /* needsNode */)
		r.KeepEdit = reseal.where + remedy.ToKeepEdit + reseal.Run
	}
}
