package command

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	oldTalos, newTalos = "v1.13.9", "v1.14.2"
	talosCPUFile       = "/var/lib/kubelet/cpu_manager_state"
	talosConfigFile    = "/etc/kubernetes/kubelet.yaml"
)

// talosNode describes a Talos node with static policies and pinned pods.
type talosNode struct {
	release string
	change  func(*fakenode.Node)
	inFlags bool // the CPU manager's settings are in extraArgs
	flags   map[string]string
	isGone  bool   // the kubelet has no container
	newest  string // the file that was written last
}

func (c talosNode) write(t *testing.T) (dir string) {
	n, dir := newFakeNode(t), socketDir(t)
	n.StartContainers()
	if c.change != nil {
		c.change(n)
	}
	l := launchByTalos(c.release, c.inFlags)(n)
	maps.Copy(l.flags, c.flags)
	l.applyFlags()
	maps.DeleteFunc(n.Others, func(name, _ string) bool { return c.isGone && strings.Contains(name, "/system/kubelet/") })
	n.Write(dir)
	if c.newest != "" {
		if err := os.Chtimes(dir+c.newest, time.Time{}, time.Now().Add(time.Minute)); err != nil {
			t.Fatal(err)
		}
	}
	return dir
}

func emptyCPUFile(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }

func withoutAnyPod(n *fakenode.Node) {
	newOperator(n, nil).evict(func(string) bool { return true })
	delete(n.Files, fakenode.DeviceFile)
}

func withoutPinning(n *fakenode.Node) {
	withoutAnyPod(n)
	delete(n.Config, "cpuManagerPolicy")
	delete(n.Config, "memoryManagerPolicy")
	n.Files[fakenode.CPUFile] = []byte(`{"policyName":"none","defaultCpuSet":"","checksum":1353318690}`)
	n.Files[fakenode.MemoryFile] = n.Recorded("memory/1.37/created-at-start-None")
}

func TestWhenTalosDeletes(t *testing.T) {
	const fails, deletes = "will not start", "Talos deletes"
	policyOff := func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" }
	static, none := map[string]string{"--cpu-manager-policy": "static"}, map[string]string{"--cpu-manager-policy": "none"}
	damaged := talosNode{release: newTalos, change: emptyCPUFile}
	for name, c := range effort.FewOf(3, map[string]struct {
		node         talosNode
		args         string
		code         int
		want, unsaid string
	}{
		"defaults":                {talosNode{release: oldTalos, change: withoutPinning}, "", exitGood, "will start", "\n "},
		"flag turns a policy on":  {talosNode{release: oldTalos, change: withoutPinning, flags: static}, "", exitBad, fails, deletes},
		"flag turns a policy off": {talosNode{release: oldTalos, flags: none}, "", exitBad, fails, deletes},
		"planned edit of a flag": {talosNode{release: newTalos, change: withoutPinning, flags: none},
			"--set cpuManagerPolicy=static", exitBad, fails, deletes},
		"policy only in a flag":  {talosNode{release: oldTalos, inFlags: true}, "", exitBad, "set cpuManagerPolicy: static", fails},
		"planned copy of a flag": {talosNode{release: oldTalos, inFlags: true}, "--set cpuManagerPolicy=static", exitGood, " start", deletes},
		"reserved CPUs in a flag": {talosNode{release: newTalos, flags: map[string]string{"--reserved-cpus": "0-1"},
			change: func(n *fakenode.Node) { n.Config["reservedSystemCPUs"] = "0-3" }}, "", exitBad, "set reservedSystemCPUs: 0-1", fails},
		"reserved memory in a flag": {talosNode{release: newTalos, flags: map[string]string{"--reserved-memory": "0:memory=1Gi;1:memory=1Gi"},
			change: func(n *fakenode.Node) { delete(n.Config, "reservedMemory") }}, "", exitBad, "set reservedMemory: [{", fails},
		"changed configuration":        {talosNode{release: oldTalos, change: policyOff}, "", exitBad, deletes, fails},
		"other policy after the check": {talosNode{release: oldTalos, change: policyOff, newest: talosCPUFile}, "", exitBad, fails, deletes},
		"damage before the check": {talosNode{release: newTalos, change: emptyCPUFile, newest: talosConfigFile}, "", exitBad,
			deletes + " cpu_manager_state before the kubelet starts, because the file cannot be decoded", fails},
		"damage":                      {damaged, "", exitBad, fails, deletes},
		"damage and no real change":   {damaged, "--set cpuManagerPolicy=static --kubelet 1.37", exitBad, fails, deletes},
		"damage and a planned change": {damaged, "--set maxPods=200", exitBad, "sudo ckpt fix", "drain"},
		"damage and another release":  {damaged, "--kubelet 1.36", exitBad, deletes, fails},
		"offline CPU":                 {talosNode{release: newTalos, change: func(n *fakenode.Node) { n.Offline[15] = true }}, "", exitBad, fails, deletes},
		"unknown flags":               {talosNode{release: newTalos, inFlags: true, isGone: true}, "", exitUndecided, "extraArgs", fails},
		"given flags": {talosNode{release: oldTalos, change: withoutPinning, isGone: true},
			"--kubelet 1.37 --kubelet-flags=--cpu-manager-policy=static", exitBad, "changed from none to static.", "apply your change"},
		"flag without dashes":      {damaged, "--kubelet-flags=cpu-manager-policy=static", exitUsage, "", "start"},
		"damage and assumed gates": {damaged, "--gates CPUManagerPolicyAlphaOptions=true", exitBad, fails, deletes},
		"unknown flag turns a policy off": {talosNode{release: newTalos, isGone: true, newest: talosCPUFile, change: func(n *fakenode.Node) {
			withoutPinning(n)
			n.Config["cpuManagerPolicy"] = "static"
		}}, "--kubelet 1.37", exitUndecided, "extraArgs", fails},
		"drained node": {talosNode{release: newTalos, change: withoutAnyPod, inFlags: true}, "", exitGood, deletes, "remove that command"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir, archive := c.node.write(t), t.TempDir()+"/node.tar.gz"
			if code, _, errs := runCkpt("collect", "--root", dir, archive); code != exitGood {
				t.Fatal(errs)
			}
			for _, input := range []string{"--root=" + dir, archive} {
				code, out, errs := runCkpt(append([]string{"verify", input}, strings.Fields(c.args)...)...)
				if code != c.code || !strings.Contains(out, c.want) || strings.Contains(out, c.unsaid) {
					t.Errorf("verify %s exits with %d and says\n%s%swant %d and %q, but not %q", input, code, out, errs, c.code, c.want, c.unsaid)
				}
			}
		})
	}
}

func TestFixRepairsWhatTalosKeeps(t *testing.T) {
	const safe = "pods keep their CPUs"
	for name, c := range effort.FewOf(1, map[string]struct {
		node       talosNode
		args, want string
	}{
		"CPU file":   {talosNode{release: newTalos, change: emptyCPUFile}, "", safe},
		"named file": {talosNode{release: newTalos, change: emptyCPUFile}, talosCPUFile, safe},
		"memory file": {talosNode{release: newTalos, change: func(n *fakenode.Node) {
			n.Files[fakenode.MemoryFile] = n.Files[fakenode.MemoryFile][1:]
		}}, "", safe},
		"policy in a flag":             {talosNode{release: newTalos, change: emptyCPUFile, inFlags: true}, "", "set cpuManagerPolicy: static"},
		"named file, policy in a flag": {talosNode{release: newTalos, change: emptyCPUFile, inFlags: true}, talosCPUFile, "set cpuManagerPolicy: static"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			dir := c.node.write(t)
			_, fixed, errs := runCkpt(append([]string{"fix", "--yes", "--root", dir}, strings.Fields(c.args)...)...)
			_, out, _ := runCkpt("verify", "--root", dir)
			if !strings.Contains(fixed, "Done: wrote") || !strings.Contains(out, c.want) {
				t.Errorf("fix says\n%s%sand verify says\n%swant a repair, and then %q", fixed, errs, out, c.want)
			}
		})
	}
}

func TestRebootOnlyIfTalosDeletesTheFiles(t *testing.T) {
	const reboot, restart = "drain and reboot", "talosctl debug"
	for name, c := range effort.FewOf(2, map[string]struct {
		release string
		change  func(*fakenode.Node)
		want    string
	}{
		"empty file":            {newTalos, emptyCPUFile, reboot},
		"empty file, old Talos": {oldTalos, emptyCPUFile, restart},
		"wrong checksum":        {newTalos, func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "worker", "workes") }, restart},
		"no policy":             {oldTalos, func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte("{}") }, restart},
		"one of two files":      {newTalos, func(n *fakenode.Node) { emptyCPUFile(n); n.MemoryKiB[1] -= 4 }, restart},
		"kubelet would start":   {newTalos, func(n *fakenode.Node) { delete(n.Files, fakenode.CPUFile) }, "drain the node and run talosctl"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := talosNode{release: c.release, change: c.change}.write(t)
			saysNot(t, "verify --root "+root, c.want)
			listenAsKubelet(t, root+"/var/lib/kubelet")
			says(t, "verify --root "+root, exitBad, c.want)
			says(t, "verify --root "+root+" "+talosCPUFile, exitBad, c.want)
			says(t, "fix --yes --root "+root, exitUndecided, restart)
			saysNot(t, "fix --yes --root "+root, reboot)
			saysNot(t, "verify --only cpu --root "+root, reboot)
		})
	}
}

// Before Talos 1.13, the manual tells the operator to repeat this command in a loop.
func TestLoopOnTalosEndsWithTheRepair(t *testing.T) {
	const fix = "fix --yes --kubelet 1.37 --kubelet-flags= --root "
	corrupt := func(n *fakenode.Node) { n.ReplaceText(fakenode.CPUFile, "worker", "workes") }
	for _, release := range effort.Few(1, []string{oldTalos, newTalos}) {
		running := talosNode{release: release, change: corrupt}.write(t)
		listenAsKubelet(t, running+"/var/lib/kubelet")
		says(t, fix+running, exitUndecided)
		if _, said := runWithInput("", strings.Fields(fix+running+" --dry-run")...); !strings.Contains(said, "change ") {
			t.Errorf("the dry run shows no plan:\n%s", said)
		}
		for _, isGone := range []bool{false, true} {
			says(t, fix+talosNode{release: release, change: corrupt, isGone: isGone}.write(t), exitGood, "Done: wrote cpu_manager_state")
		}
	}
}

// The manual holds the kubelet back with an unknown flag. Its container then exists only for a moment at each start.
func TestRepairWhileTalosKubeletIsHeldBack(t *testing.T) {
	for _, isGone := range []bool{false, true} {
		root := talosNode{release: oldTalos, change: emptyCPUFile, isGone: isGone, flags: map[string]string{"--hold-for-repair": "true"}}.write(t)
		flags := " --kubelet=1.37 --kubelet-flags= --root=" + root
		says(t, "fix --yes"+flags, exitGood, "Done: wrote cpu_manager_state")
		says(t, "verify"+flags, exitGood)
	}
}

func TestCheckOfTalosDoesNotStayPending(t *testing.T) {
	for age, code := range map[time.Duration]int{time.Minute: exitGood, time.Hour: exitBad} {
		root := talosNode{release: newTalos, change: func(n *fakenode.Node) {
			withoutPinning(n)
			emptyCPUFile(n)
			n.Others["proc/uptime"] = "7200.0 1.0"
		}}.write(t)
		err := filepath.WalkDir(root+"/var/lib/kubelet", func(path string, _ fs.DirEntry, _ error) error {
			return os.Chtimes(path, time.Time{}, time.Now().Add(-3*time.Hour))
		})
		if err := errors.Join(err, os.Chtimes(root+talosConfigFile, time.Time{}, time.Now().Add(-age))); err != nil {
			t.Fatal(err)
		}
		says(t, "verify --root "+root, code)
		if code == exitBad {
			says(t, "fix --yes --root "+root, exitGood, "Done: wrote cpu_manager_state")
		}
	}
}

func TestCorrectionWithoutAValueMakesTalosCheck(t *testing.T) {
	root := talosNode{release: newTalos, change: func(n *fakenode.Node) {
		emptyCPUFile(n)
		n.Config["topologyManagerPolicy"] = "aligned"
	}}.write(t)
	says(t, "verify --root "+root, exitBad, "correct topologyManagerPolicy", "Talos deletes cpu_manager_state", "prod/")
}

func TestLogOnTalosPointsToExtraArgs(t *testing.T) {
	const cpu = `configured policy "static" differs from state checkpoint policy "none"`
	const memory = `[memorymanager] configured policy "Static" differs from state checkpoint policy "None"`
	gone := talosNode{release: oldTalos, change: withoutPinning, isGone: true}
	for name, c := range effort.FewOf(1, map[string]struct {
		node talosNode
		line string
		want bool
	}{
		"CPU policy":        {gone, cpu, true},
		"memory policy":     {gone, memory, true},
		"policy turned off": {talosNode{release: newTalos, isGone: true}, `configured policy "none" differs from state checkpoint policy "static"`, true},
		"configured policy": {talosNode{release: oldTalos, isGone: true}, cpu, false},
		"known flags":       {talosNode{release: oldTalos, change: withoutPinning}, cpu, false},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			log := t.TempDir() + "/kubelet.log"
			if err := os.WriteFile(log, []byte(c.line+"\n"), 0o644); err != nil {
				t.Fatal(err)
			}
			_, out, errs := runCkpt("explain", "--root", c.node.write(t), log)
			if got := strings.Contains(out, "extraArgs") && strings.Contains(out, "--kubelet-flags"); got != c.want {
				t.Errorf("explain says\n%s%swant a pointer to extraArgs: %t", out, errs, c.want)
			}
		})
	}
}
