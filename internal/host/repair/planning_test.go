package repair

import (
	"context"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// writtenNode writes a changed node, and returns how to read it.
func writtenNode(t *testing.T, change func(*fakenode.Node)) host.Options {
	n, root := fakenode.New(t, nil), realTempDir(t)
	change(n)
	n.Write(root)
	return host.Options{Root: root}
}

func planOfNode(t *testing.T, r Request, change func(*node.Snapshot)) Plan {
	t.Helper()
	snap, err := host.Read(t.Context(), r.Where)
	if err != nil {
		t.Fatal(err)
	}
	if change != nil {
		change(snap)
	}
	plan, err := ForNode(t.Context(), r, snap)
	if err != nil {
		t.Fatal(err)
	}
	return plan
}

func TestBootDoesNotWriteUnderRunningPods(t *testing.T) {
	where := writtenNode(t, func(n *fakenode.Node) { n.StartContainers(); n.Files[fakenode.CPUFile] = nil })
	j := &Job{Root: where.Root, Boot: true, Plan: planOfNode(t, Request{Where: where, Boot: true}, nil)}
	if err := j.Prepare(t.Context()); j.Plan.Refusal != AfterBoot || !strings.Contains(err.Error(), "pods are running") {
		t.Errorf("refusal %d, %v; want a refusal because of the pods", j.Plan.Refusal, err)
	}
}

// A runtime that stops with the kubelet takes its records of ended containers with it.
func TestOnlyRunningContainersOutdateAPlan(t *testing.T) {
	effort.Long(t)
	containers := func(change func(*fakenode.Node)) []Container {
		where := writtenNode(t, func(n *fakenode.Node) { n.StartContainers(); change(n) })
		return planOfNode(t, Request{Where: where}, nil).Containers
	}
	all := containers(func(*fakenode.Node) {})
	if got := containers((*fakenode.Node).RemoveEndedContainers); !slices.Equal(got, all) {
		t.Errorf("without the ended containers: got %v, want %v", got, all)
	}
	moved := containers(func(n *fakenode.Node) {
		for name, cpus := range n.Others {
			if strings.HasSuffix(name, "/cpuset.cpus") && cpus == n.CPUState().Entries[fakenode.CachePod]["sidecar"]+"\n" {
				n.Others[name] = "15\n"
			}
		}
	})
	if slices.Equal(moved, all) {
		t.Errorf("a container on other CPUs does not show in %v", moved)
	}
}

// The log must limit an accepted loss to the pods that the plan has named.
func TestCostNamesThePodsThatLose(t *testing.T) {
	where := writtenNode(t, func(n *fakenode.Node) { n.Offline[12] = true })
	plan := planOfNode(t, Request{Where: where, AllowLoss: true}, nil)
	if len(plan.Files) != 1 || plan.Files[0].Cost == nil || !slices.Equal(plan.Files[0].Cost.Pods, []string{fakenode.DPDKPod}) {
		t.Errorf("got %+v, want a cost for the pod with CPU 12", plan.Items)
	}
}

func TestOutcomeOfSeveralNamedFiles(t *testing.T) {
	effort.Long(t)
	where := writtenNode(t, func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = "0-99" })
	plan := planOfNode(t, Request{Where: where, files: []string{fakenode.CPUFile, fakenode.MemoryFile}}, nil)
	if got := (&Job{Plan: plan}).Outcome(nil); got == assess.Good {
		t.Errorf("the outcome is %v, although the kubelet does not get as far as the files", got)
	}
}

func TestWhatAPlanSaysAboutANamedFile(t *testing.T) {
	const file = node.StateDir + "/" + fakenode.CPUFile
	intact := func() NamedFile { return NamedFile{Change: remedy.Change{File: file}} }
	edited := func() NamedFile {
		f := NamedFile{MayKeepEdit: true}
		f.File = file
		f.refuse(&remedy.Refusal{Condition: "corrupt"})
		return f
	}
	needsNode := func() NamedFile { return NamedFile{Change: remedy.Change{File: "/copy/state"}, NeedsNode: true} }
	mayBeEdited := func() NamedFile { f := intact(); f.MayKeepEdit = true; return f }
	healthy := func(*fakenode.Node) {}
	for name, c := range effort.FewOf(2, map[string]struct {
		change  func(*fakenode.Node)
		file    func() NamedFile
		version string
		outcome assess.Outcome
		want    string // in the notes or the refusal; "": there are none
	}{
		"intact":                 {healthy, intact, "", assess.Good, ""},
		"flags that need a node": {healthy, needsNode, "", assess.Unknown, ""},
		"nothing is known about the kubelet": {func(n *fakenode.Node) {
			n.Config, n.Others = nil, map[string]string{"usr/bin/kubelet": ""}
		}, intact, "", assess.Good, ""},
		"an unknown machine":             {func(n *fakenode.Node) { n.NoSys = true }, intact, "", assess.Unknown, "unknown whether they fit"},
		"another file stops the kubelet": {func(n *fakenode.Node) { n.Files[fakenode.MemoryFile] = nil }, intact, "", assess.Good, "will not start"},
		"an edit":                        {fakenode.EditCPUNumber, edited, "", assess.Bad, "run: sudo ckpt verify"},
		"an edit, for a release":         {fakenode.EditCPUNumber, edited, "1.36.2", assess.Bad, "sudo ckpt verify --kubelet 1.36.2"},
		"an edit that can be kept":       {swapTwoCPUs, edited, "", assess.Bad, "--reseal"},
		"an edit of the unread copy":     {editUnreadCopy, mayBeEdited, "", assess.Bad, "--reseal"},
	}) {
		t.Run(name, func(t *testing.T) {
			r := Request{Where: writtenNode(t, c.change)}
			putFile(t, r.Where.Root+"/copy/state", "")
			if c.version != "" {
				r.Where.Versions = []string{c.version}
			}
			// With files of two owners, an unfit file keeps its refusal, and does not get the plan of its node.
			plan, err := ForFiles(t.Context(), r, []NamedFile{c.file(), {Change: remedy.Change{File: "/copy/other"}}})
			if err != nil {
				t.Fatal(err)
			}
			said := strings.Join(plan.Notes, "\n")
			if refusal := plan.Items[0].Change.Refusal; refusal != nil {
				said += strings.Join(refusal.WayOut, "\n") + "\n" + refusal.Alternative
			}
			if got := (&Job{Plan: plan}).Outcome(nil); got != c.outcome || !strings.Contains(said, c.want) || (said == "") != (c.want == "") {
				t.Errorf("got %v and %q, want %v and %q", got, said, c.outcome, c.want)
			}
		})
	}
}

// swapTwoCPUs edits the CPU file so that only its checksum is wrong.
func swapTwoCPUs(n *fakenode.Node) {
	fakenode.EditCPUNumber(n)
	n.ReplaceText(fakenode.CPUFile, "11,13-15", "11-12,14-15")
}

// editUnreadCopy takes CPU 15 from the machine, and from the copy in the CPU file that kubelet 1.37 does not read.
func editUnreadCopy(n *fakenode.Node) {
	n.Offline[15] = true
	pool := n.CPUState().DefaultCPUSet
	n.ReplaceText(fakenode.CPUFile, `"defaultCpuSet":"`+pool+`"`, `"defaultCpuSet":"`+strings.Replace(pool, "-15", "-14", 1)+`"`)
}

// The plan has checked the files that are on disk, so a later check that fails is no reason to keep the kubelet down.
func TestInterruptedFixOfANamedFileEndsWithAStart(t *testing.T) {
	effort.Long(t)
	where := writtenNode(t, (*fakenode.Node).StartContainers)
	plan, err := ForFiles(t.Context(), Request{Where: where}, []NamedFile{{Change: remedy.Change{File: node.StateDir + "/" + fakenode.CPUFile}}})
	if err != nil {
		t.Fatal(err)
	}
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t, Stopped, "good")
		j := n.job()
		j.Root, j.Plan = where.Root, plan
		j.Replan = func(context.Context) (Plan, error) { return Plan{}, errInjected }
		if err := j.writePending(); err != nil {
			t.Fatal(err)
		}
		if err := fix(t.Context(), j); err != nil || n.now() != Running {
			t.Errorf("phase %d, %v; want a running kubelet", n.now(), err)
		}
	})
}
