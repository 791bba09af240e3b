package command

import (
	"bytes"
	"fmt"
	"maps"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// TestFixesHelp follows to the letter what ckpt verify says. After that the kubelet starts,
// and takes nothing from pods but what was said before.
func TestFixesHelp(t *testing.T) {
	if testing.Short() {
		t.Skip("makes more than a hundred nodes")
	}
	nodes := slices.DeleteFunc(slices.Clone(fakenode.Situations), func(s fakenode.Situation) bool { return s.Args != "" }) // a plan, or a copy
	for seed := range effort.Times(20) {
		nodes = append(nodes, fakenode.Situation{Title: fmt.Sprint("seed ", seed),
			Make: func(n *fakenode.Node) { addRandomFault(n, rand.New(rand.NewPCG(uint64(seed), 5))) }})
	}
	for _, s := range nodes {
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			v := verifyShared(t, s)
			dir, out := v.dir, v.stdout
			if v.code == exitGood || strings.Contains(out, "ckpt debug") {
				return // nothing to follow, or it leads to a person
			}
			n := newFakeNode(t)
			s.Make(n)
			for _, m := range regexp.MustCompile(`(?m)^  (?:fix|then) +(.*)$`).FindAllStringSubmatch(out, -1) {
				followInstruction(n, strings.ReplaceAll(strings.ReplaceAll(m[1], " --root "+dir, ""), dir, ""))
			}
			dir = t.TempDir()
			n.Write(dir)
			code, after, _ := run(0, nil, "verify", "--root", dir)
			_, loses, _ := strings.Cut(strings.Split(after, "\n")[0], " will start")
			loses = strings.TrimSuffix(strings.TrimPrefix(loses, ", but "), ".")
			announced := strings.Contains(out, loses) || loses == "may move pods to other CPUs" && strings.Contains(out, "pods with exclusive CPUs may get other CPUs")
			if code != exitGood && !strings.Contains(after, "accepted") && (loses == "" || !announced) {
				t.Errorf("said:\n%sand then:\n%s", out, after)
			}
		})
	}
}

// addRandomFault has up to three things happen to a node, on which containers may run.
func addRandomFault(n *fakenode.Node, r *rand.Rand) {
	if r.IntN(4) > 0 {
		n.StartContainers()
	}
	for range 1 + r.IntN(3) {
		file := []string{fakenode.CPUFile, fakenode.CPUFile, fakenode.CPUFile, fakenode.MemoryFile, fakenode.MemoryFile, fakenode.AllocatedFile, "dra_manager_state", fakenode.DeviceFile}[r.IntN(8)]
		blob := bytes.Clone(n.Files[file])
		at := r.IntN(len(blob) + 1)
		switch r.IntN(10) {
		case 0:
			delete(n.Files, file)
		case 1:
			n.Files[file] = nil
		case 2:
			n.Files[file] = blob[:at]
		case 3:
			n.Files[file] = append(blob[:at], blob[min(at+1, len(blob)):]...)
		case 4:
			n.RemoveEndedContainers()
		case 5:
			n.MemoryKiB[1] -= 4
		case 6:
			n.Offline[r.IntN(16)] = true
		case 7:
			n.CPUs = [][]int{append(fakenode.CPURange(0, 8), 16), append(fakenode.CPURange(8, 16), 17)}
		case 8:
			n.Config["reservedSystemCPUs"] = "0-3"
		case 9:
			n.Config["cpuManagerPolicy"] = "none"
		}
	}
}

var (
	setField    = regexp.MustCompile(`^in /(\S+) set (\w+): (.*)$`)
	setFlag     = regexp.MustCompile(`^in /(\S+) set (--[-a-z]+=)(.*)$`)
	removeFlag  = regexp.MustCompile(`^in /(\S+) remove (--[-a-z]+)$`)
	correct     = regexp.MustCompile(`^correct /(\S+)$`)
	setKey      = regexp.MustCompile(`^in \S+ under (\w+) set (\S+): (.*)$`)
	removeKey   = regexp.MustCompile(`^in \S+ under (\w+) remove (\S+)$`)
	turnOn      = regexp.MustCompile(`^sudo chcpu -e ([-,\d]+)$`)
	putBack     = regexp.MustCompile(`^put (\S+) back, if there is a copy$`)
	copyBack    = regexp.MustCompile(`^sudo cp -p /var/lib/kubelet/(\S+) /var/lib/kubelet/(\S+)$`)
	byHand      = regexp.MustCompile(`^(start the kubelet|restart .*|kubectl drain .*)$`) // it starts, and then pods go
	parsedValue = func(text string) (v any) { _ = yaml.Unmarshal([]byte(text), &v); return v }
)

// followInstruction does what an instruction says.
func followInstruction(n *fakenode.Node, instruction string) {
	group := func(name string) map[string]any {
		old, _ := n.Config[name].(map[string]any)
		all := map[string]any{}
		maps.Copy(all, old)
		n.Config[name] = all
		return all
	}
	edit := func(file, old, new string) {
		n.Others[file] = regexp.MustCompile(`(?m)`+old).ReplaceAllLiteralString(n.Others[file], new)
	}
	if m := setField.FindStringSubmatch(instruction); m != nil && m[1] != "var/lib/kubelet/config.yaml" {
		edit(m[1], "^"+m[2]+":.*$", m[2]+": "+m[3])
	} else if m != nil {
		n.Config[m[2]] = parsedValue(m[3])
	} else if m := setFlag.FindStringSubmatch(instruction); m != nil {
		edit(m[1], m[2]+"\\w+", m[2]+m[3])
	} else if m := removeFlag.FindStringSubmatch(instruction); m != nil {
		edit(m[1], m[2]+"=\\w+", "")
	} else if m := correct.FindStringSubmatch(instruction); m != nil {
		edit(m[1], "^a: b: c$", "")
	} else if m := setKey.FindStringSubmatch(instruction); m != nil {
		group(m[1])[m[2]] = parsedValue(m[3])
	} else if m := removeKey.FindStringSubmatch(instruction); m != nil {
		delete(group(m[1]), m[2])
	} else if m := turnOn.FindStringSubmatch(instruction); m != nil {
		cpus, _ := kubelet.ParseCPUs(m[1])
		for _, cpu := range cpus {
			delete(n.Offline, cpu)
		}
	} else if m := putBack.FindStringSubmatch(instruction); m != nil {
		n.Files[m[1]] = newFakeNode(n.T).Files[m[1]]
	} else if m := copyBack.FindStringSubmatch(instruction); m != nil {
		n.Files[m[2]] = n.Files[m[1]]
	} else if args, ok := strings.CutPrefix(instruction, "sudo ckpt fix"); ok {
		n.Fix(strings.Fields(args)...)
	} else if strings.Contains(instruction, "move the directory away") {
		maps.DeleteFunc(n.Files, func(name string, _ []byte) bool { return strings.Contains(name, "_state/") })
	} else if !byHand.MatchString(instruction) {
		n.T.Fatalf("nobody knows how to do %q", instruction)
	}
}

// The command that is to be pasted is about the node that was asked about.
func TestFixNamesTheRoot(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.MemoryKiB[1] -= 4
	n.Write(dir)
	for _, args := range [][]string{{"--root", dir}, {"--root", "/", dir}, {dir}} {
		_, out, _ := run(0, nil, append([]string{"verify"}, args...)...)
		if want := "  fix    sudo ckpt fix --root " + dir + "\n"; !strings.HasSuffix(out, want) {
			t.Errorf("verify %q says\n%swant it to end with\n%s", args, out, want)
		}
	}
}
