package assess

import (
	"bytes"
	"path"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/edits"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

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
		noPlan := func(startup.Input) *remedy.Plan { return nil }
		after, err := evaluate(resealed, Options{File: r.Options.File, Versions: r.Options.Versions, Brief: true}, noPlan)
		if err != nil || after.Outcome != Good {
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
