package command

import (
	"encoding/json"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// nodeFault is one fault of a node. Two faults in the same part cannot be combined.
type nodeFault struct {
	title, part string
	make        func(*fakenode.Node)
}

func addBrace(n *fakenode.Node, file string) { n.Files[file] = append(n.Files[file], '}') }

// singleFaults can each be ended without deleting a file.
var singleFaults = []nodeFault{
	{"less memory", "machine", func(n *fakenode.Node) { n.MemoryKiB[1] -= 4 }},
	{"misspelt policy", "cpuManagerPolicy", func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "Static" }},
	{"offline CPU", "machine", func(n *fakenode.Node) { n.Offline[12] = true }},
	{"damaged CPU file", fakenode.CPUFile, func(n *fakenode.Node) { addBrace(n, fakenode.CPUFile) }},
	{"empty CPU file", fakenode.CPUFile, func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }},
	{"lost CPU entry", fakenode.CPUFile, func(n *fakenode.Node) { n.RemovePod(fakenode.CPUFile, fakenode.UPFPod) }},
	{"damaged memory file", fakenode.MemoryFile, func(n *fakenode.Node) { addBrace(n, fakenode.MemoryFile) }},
	{"missing memory file", fakenode.MemoryFile, func(n *fakenode.Node) { delete(n.Files, fakenode.MemoryFile) }},
	{"damaged device file", fakenode.DeviceFile, func(n *fakenode.Node) { addBrace(n, fakenode.DeviceFile) }},
	{"empty device file", fakenode.DeviceFile, func(n *fakenode.Node) { n.Files[fakenode.DeviceFile] = nil }},
	{"other policy", "cpuManagerPolicy", func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" }},
	{"unknown gate", "featureGates", func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("NodeSwop") }},
	{"reserved CPU of a pod", "reservedSystemCPUs", func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = "0-3" }},
	{"unknown flag", "unit", func(n *fakenode.Node) {
		n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --foo\n"
	}},
}

// TestFileAnswersOnNodesWithTwoFaults asks about a node, and about each of its files. A file's answer has no step that the
// node's lacks, says nothing false about the node, and leads to the end of the file's fault.
func TestFileAnswersOnNodesWithTwoFaults(t *testing.T) {
	var pairs [][2]nodeFault
	for i, a := range singleFaults {
		for _, b := range singleFaults[i+1:] {
			if a.part != b.part {
				pairs = append(pairs, [2]nodeFault{a, b})
			}
		}
	}
	for _, pair := range effort.Few(1, effort.Sample(pairs)) {
		t.Run(pair[0].title+" and "+pair[1].title, func(t *testing.T) {
			t.Parallel()
			newNode := func() *operator {
				n := newFakeNode(t)
				n.StartContainers()
				pair[0].make(n)
				pair[1].make(n)
				return newOperator(n, nil)
			}
			o := newNode()
			ofNode, isBad := o.verify()
			if !isBad {
				t.Fatalf("the node is not bad:\n%s", &o.log)
			}
			if slices.ContainsFunc(ofNode.Actions, func(a assess.Action) bool { return a.Kind == assess.DeleteFile }) {
				t.Errorf("the advice deletes a file:\n%s", &o.log)
			}
			for _, file := range []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile} {
				if _, exists := o.Files[file]; exists {
					checkAnswerForFile(newNode(), file, ofNode)
				}
			}
		})
	}
}

func checkAnswerForFile(o *operator, file string, ofNode advice) {
	t := o.T
	ofFile, isBad := o.verifyFile(file)
	if !isBad {
		return
	}
	for _, step := range ofFile.Fix {
		if !slices.Contains(ofNode.Fix, step) {
			t.Errorf("%s has the step %q, and its node only %q", file, step, ofNode.Fix)
		}
	}
	text := ofFile.Answer + "\n" + strings.Join(ofFile.Causes, "\n")
	for name := range o.Files {
		if strings.Contains(text, path.Base(name)+" is missing") {
			t.Errorf("the answer for %s calls %s missing:\n%s", file, name, text)
		}
	}
	const stops = "will not start"
	if strings.Contains(ofFile.Answer, stops) != strings.Contains(ofNode.Answer, stops) {
		t.Errorf("the answer for %s is %q, and that for its node %q", file, ofFile.Answer, ofNode.Answer)
	}
	for range 3 {
		if !isBad || slices.ContainsFunc(ofFile.Actions, needsPerson) || slices.ContainsFunc(ofFile.Actions, needsPodList) {
			return
		}
		ofFile.Costs = ofNode.Costs // the JSON for a file does not have them
		for _, a := range ofFile.Actions {
			if !a.Instead {
				o.take(a, ofFile)
			}
		}
		o.restartKubelet()
		ofFile, isBad = o.verifyFile(file)
	}
	t.Errorf("the steps do not end the fault of %s, which now gets %q:\n%s", file, ofFile.Fix, &o.log)
}

func (o *operator) verifyFile(file string) (said advice, isBad bool) {
	o.inTree(o.kubeletRuns, func(dir string) {
		code, out, errs := runCkpt("verify", "--root", dir, "-o", "jsonl", "/var/lib/kubelet/"+file)
		out = strings.ReplaceAll(strings.ReplaceAll(out, " --root "+dir, ""), dir, "")
		if err := json.Unmarshal([]byte(out), &said); err != nil {
			o.T.Fatalf("verify %s prints %s%s, want JSON", file, out, errs)
		}
		isBad = code == exitBad
	})
	return said, isBad
}

func TestCorruptBackupIsNotPutBack(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		fakenode.EditCPUNumber(n)
		n.Files[fakenode.CPUFile+".ckpt-backup-20261217T080000Z"] = n.Files[fakenode.CPUFile]
		delete(n.Files, fakenode.CPUFile)
	}}.Tree(t, runCkpt)
	if code, out, _ := runCkpt("verify", "--root", dir); code != exitBad || strings.Contains(out, "ckpt-backup") || strings.Contains(out, "corrupt") {
		t.Errorf("exit code %d, want 1 and no word of the backup or its damage:\n%s", code, out)
	}
}

// ckpt advises a deletion only for a release whose files it cannot write.
func TestNodeIsCheckedAfterAnAdvisedDeletion(t *testing.T) {
	dir := fakenode.Situation{Make: func(n *fakenode.Node) {
		n.Release, n.Files["dra_manager_state"] = "1.45", []byte("damaged")
	}}.Tree(t, runCkpt)
	says(t, "verify --root "+dir, exitBad, "delete dra_manager_state\n  then    sudo ckpt verify --root "+dir+"\n  then    if the answer")
}
