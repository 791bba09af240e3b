package command

import (
	"maps"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestStrictReservationIsTurnedOff(t *testing.T) {
	const (
		option    = "strict-cpu-reservation"
		probably  = "so it was probably written with " + option
		possibly  = "so it may have been written with " + option
		lostEntry = "lost an entry"
		wasKilled = "was killed"
	)
	type change = func(*fakenode.Node)
	running := (*fakenode.Node).StartContainers
	unshare := func(cpus string) change {
		return func(n *fakenode.Node) {
			n.EditCPUState(func(st *kubelet.CPUState) {
				st.DefaultCPUSet = cpulist.Of(st.DefaultCPUSet).Minus(cpulist.Of(cpus)).String()
			})
		}
	}
	reserve := func(cpus string) change { return func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = cpus } }
	loseEntry := func(n *fakenode.Node) {
		n.Config["reservedSystemCPUs"] = n.CPUState().Entries[fakenode.DPDKPod]["worker"]
		n.RemovePod(fakenode.CPUFile, fakenode.DPDKPod)
	}
	noRequests := func(n *fakenode.Node) {
		delete(n.Files, fakenode.AllocatedFile)
		delete(n.Files, fakenode.ActuatedFile)
	}
	release := func(release string) change {
		return func(n *fakenode.Node) {
			st := n.CPUState()
			n.Release, n.Files = release, map[string][]byte{}
			n.Encode(fakenode.CPUFile, st)
			n.Config["memoryManagerPolicy"] = "None"
		}
	}
	strict := func(n *fakenode.Node) { n.Config["cpuManagerPolicyOptions"] = map[string]string{option: "true"} }
	cutMemory := func(n *fakenode.Node) { n.Files[fakenode.MemoryFile] = []byte("{") }
	noRecords := func(n *fakenode.Node) {
		maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.HasSuffix(name, "config.json") })
	}
	lacksReserved := unshare("0-1")

	for title, c := range map[string]struct {
		changes     []change
		args        string
		want, never []string
	}{
		"running pods":          {changes: []change{running, lacksReserved}, want: []string{probably, "ckpt fix"}, never: []string{lostEntry, wasKilled, "would be reserved"}},
		"files that name all":   {changes: []change{lacksReserved}, want: []string{probably}, never: []string{lostEntry, wasKilled}},
		"only the containers":   {changes: []change{running, lacksReserved, noRequests}, want: []string{probably}, never: []string{lostEntry}},
		"a question":            {changes: []change{running, lacksReserved, strict}, args: "--set cpuManagerPolicyOptions." + option + "=false", want: []string{probably}},
		"JSON":                  {changes: []change{running, lacksReserved}, args: "-o json", want: []string{probably}, never: []string{"killed", "interrupted-change"}},
		"beside a damaged file": {changes: []change{running, lacksReserved, cutMemory}, want: []string{probably}, never: []string{"the machine"}},
		"an unreadable file":    {changes: []change{lacksReserved, cutMemory}, want: []string{possibly}},
		"unknown containers":    {changes: []change{running, lacksReserved, noRecords}, want: []string{possibly}},
		"unknown pods":          {changes: []change{lacksReserved, noRequests}, want: []string{lostEntry, possibly}},
		"a pod in another file": {changes: []change{loseEntry}, want: []string{wasKilled, possibly}},
		"a pod on those CPUs":   {changes: []change{running, loseEntry, noRequests}, want: []string{lostEntry, possibly}},
		"a pod that waits":      {changes: []change{loseEntry, running}, want: []string{wasKilled, possibly}},
		"the highest CPUs":      {changes: []change{running, reserve("15"), unshare("15")}, want: []string{"either the machine has new CPUs", possibly}},
		"the highest, no pods":  {changes: []change{reserve("15"), unshare("15")}, want: []string{"possibly the machine has new CPUs", possibly}},
		"kubelet 1.32":          {changes: []change{lacksReserved, release("1.32")}, want: []string{possibly}},

		"kubelet 1.31":          {changes: []change{lacksReserved, release("1.31")}, never: []string{option}},
		"an upgrade from 1.31":  {changes: []change{lacksReserved, release("1.31")}, args: "--kubelet 1.32", never: []string{option}},
		"some reserved CPUs":    {changes: []change{running, unshare("1")}, never: []string{option}},
		"more than the reserve": {changes: []change{running, unshare("0-1,9")}, never: []string{option}},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			n, root := newFakeNode(t), t.TempDir()
			for _, change := range c.changes {
				change(n)
			}
			n.Write(root)
			line := "verify --root " + root + " " + c.args
			says(t, line, exitBad, c.want...)
			for _, text := range c.never {
				saysNot(t, line, text)
			}
		})
	}
}
