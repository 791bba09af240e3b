package laws

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// newTrialOnNode returns a trial for an intact file in a repaired copy of the example node. The trial's dir is the node's root.
func newTrialOnNode(t *testing.T, kind kubelet.Kind) *trial {
	c := &trial{t: t, kind: kind, dir: t.TempDir()}
	if err := os.CopyFS(c.dir, os.DirFS(testdata+"../examples/broken-node")); err != nil {
		t.Fatal(err)
	}
	r := c.run("fix", "--yes", "--root", c.dir)
	c.require(r.code == 0, 4, "the example node can be repaired", r)
	c.file = filepath.Join(c.dir, "var/lib/kubelet", fileNames[kind])
	c.sample = c.read()
	return c
}

func TestLawsOnNode(t *testing.T) {
	for seed := *firstSeed; seed < *firstSeed+effort.Cases(40, 2); seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			r := rand.New(rand.NewPCG(uint64(seed), 2))
			c := newTrialOnNode(t, pick(r, []kubelet.Kind{kubelet.CPU, kubelet.Memory}))
			c.input = generate(r, c.kind, map[string][]sample{"": {{c.file, c.sample}}})
			c.write(c.file, c.blob)
			c.checkFixOnNode("--root", c.dir)
			c.checkFixOnNode("--root", c.dir, "/var/lib/kubelet/"+fileNames[c.kind])
		})
	}
}

// checkFixOnNode repairs the node or file that the arguments name, and then takes the repair back.
func (c *trial) checkFixOnNode(target ...string) {
	run := func(args ...string) result { return c.run(append(args, target...)...) }
	fixed, written := run("fix", "--yes"), c.read()
	after := run("verify")
	c.require(fixed.code != 0 || after.code == 0, 4, "verify accepts the result of a successful fix", fixed, after)
	if bytes.Equal(written, c.blob) {
		return
	}
	isEditSigned := !bytes.Equal(c.original, c.sample)
	// A file that has lost its end has no checksum that would show an edit. docs/safety.md states this exception.
	lacksEnd := json.NewDecoder(bytes.NewReader(c.blob)).Decode(new(json.RawMessage)) != nil
	isSalvaged := lacksEnd && (strings.Contains(fixed.stdout, "keep the entries that can still be read") ||
		strings.Contains(fixed.stdout, "complete the checksum that was cut off"))
	if !isEditSigned && !isSalvaged {
		changes := kubelet.Changes(judge(c.sample, c.kind).Content, judge(written, c.kind).Content)
		c.require(len(changes) == 0, 5, "an edit gets no new checksum", changes, fixed)
	}
	undone := run("fix", "--undo", "--yes")
	c.require(bytes.Equal(c.read(), c.blob), 6, "an undo takes back the fix", undone)
}

func TestEditWithoutChecksumIsNotSigned(t *testing.T) {
	c := newTrialOnNode(t, kubelet.Memory)
	c.blob = regexp.MustCompile(`"checksum":\d+`).ReplaceAll(c.sample, []byte(`"checksum":0`))
	c.blob = bytes.Replace(c.blob, []byte(`"entries":{"`), []byte(`"entries":{"edited`), 1)
	c.write(c.file, c.blob)
	for _, target := range []string{"--root=" + c.dir, c.file} {
		r := c.run("fix", "--yes", target)
		c.require(r.code == 1 && bytes.Equal(c.read(), c.blob), 5, "an edit gets no new checksum", r)
		c.require(strings.Contains(r.stdout, "checksum is 0"), 1, "a node and its file have the same cause", r)
	}
}

// The example node has no cgroups, so only a checksum could confirm which CPUs its pods have.
func TestUnconfirmedCPUFileNeedsConsent(t *testing.T) {
	for name, edit := range map[string]func(intact string) string{
		"no entries, no checksum and another policy": func(string) string {
			return `{"policyName":"none","defaultCpuSet":"","checksum":0}`
		},
		"an edit, followed by the end of the old file": func(intact string) string {
			swapped := strings.NewReplacer(`"6-7"`, `"5,7"`, `"0-1,3,5"`, `"0-1,3,6"`).Replace(intact)
			return swapped + intact[strings.LastIndex(intact, "main"):]
		},
	} {
		t.Run(name, func(t *testing.T) {
			c := newTrialOnNode(t, kubelet.CPU)
			c.blob = []byte(edit(string(c.sample)))
			c.write(c.file, c.blob)
			r := c.run("fix", "--yes", "--root", c.dir)
			c.require(r.code == 1 && bytes.Equal(c.read(), c.blob), 5, "the file stays as it is", r)
			c.require(strings.Contains(r.stdout, "--allow-loss"), 4, "the refusal says how to go on", r)
			r = c.run("fix", "--yes", "--allow-loss", "--root", c.dir)
			c.require(r.code == 0, 4, "the file is repaired with consent", r)
		})
	}
}
