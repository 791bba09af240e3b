package command

import (
	"maps"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A good answer after an edit or a new binary has a note only if something may happen to pods.
func TestNotesAfterChange(t *testing.T) {
	const configFile, binary = "var/lib/kubelet/config.yaml", "usr/bin/kubelet"
	diskThreshold := func(value string) func(*fakenode.Node) {
		return func(n *fakenode.Node) {
			n.Config["evictionHard"] = map[string]string{"memory.available": "100Mi", "nodefs.available": value}
		}
	}
	for _, test := range []struct {
		title   string
		change  func(*fakenode.Node)
		touched string
		note    string // "": there is none
	}{
		{"a default disk threshold", diskThreshold("10%"), configFile, ""},
		{"a high disk threshold", diskThreshold("30%"), configFile, "evictionHard.nodefs.available (30%)"},
		{"the same without an edit", diskThreshold("30%"), "etc/hostname", ""},
		{"a new binary", func(*fakenode.Node) {}, binary, ""},
	} {
		n := fakenode.New(t, runCkpt)
		n.StartContainers()
		test.change(n)
		code, out, errs := runCkpt("verify", "--root", changeAfterStart(t, n, test.touched))
		if code != exitGood || !strings.Contains(out, test.note) || strings.Contains(out, "\n  note ") != (test.note != "") {
			t.Errorf("%s: exit code %d: %s%swant exit code 0 and the note %q", test.title, code, out, errs, test.note)
		}
	}
}

func TestNewBinaryNamesRestarts(t *testing.T) {
	for release, want := range map[string]string{
		"1.31": "if the old one was 1.30, the kubelet restarts all containers",
		"1.37": "the kubelet restarts static pods: default/api-",
	} {
		n := pinnedControlPlane(t)
		n.Release = release
		if _, out, errs := runCkpt("verify", "--root", changeAfterStart(t, n, "usr/bin/kubelet")); !strings.Contains(out, want) {
			t.Errorf("%s%swant %q", out, errs, want)
		}
	}
}

// A package manager gives a binary the modification time of its build, which can be before the kubelet's last start.
func TestBinaryFromAPackageCountsAsNew(t *testing.T) {
	for _, isUpgraded := range []bool{false, true} {
		dir := t.TempDir()
		binary, socket := dir+"/usr/bin/kubelet", "var/lib/kubelet/device-plugins/kubelet.sock"
		built, started := time.Now().Add(-24*time.Hour), time.Now().Add(time.Minute)
		n := pinnedControlPlane(t)
		n.Others[socket] = ""
		n.Write(dir)
		setModTime(t, binary, built)
		setModTime(t, dir+"/"+socket, started)
		// Setting a time also updates the inode's change time, but only once the kernel's clock has ticked.
		for isUpgraded && !changeTime(t, binary).After(changeTime(t, dir+"/"+socket)) {
			setModTime(t, binary, built)
		}
		_, out, errs := runCkpt("verify", "--root", dir)
		if strings.Contains(out, "the kubelet's binary was replaced") != isUpgraded {
			t.Errorf("upgraded: %t, but the answer is\n%s%s", isUpgraded, out, errs)
		}
	}
}

func changeTime(t *testing.T, path string) time.Time {
	var stat syscall.Stat_t
	if err := syscall.Stat(path, &stat); err != nil {
		t.Fatal(err)
	}
	return time.Unix(stat.Ctim.Unix())
}

// changeAfterStart is editAfterStart for any file. A binary counts as new from when it was put in its place.
func changeAfterStart(t *testing.T, n *fakenode.Node, file string) string {
	dir := editAfterStart(t, n, file)
	if file != "usr/bin/kubelet" {
		return dir
	}
	setModTime(t, dir+"/var/lib/kubelet/config.yaml", time.Now().Add(-2*time.Hour))
	setModTime(t, dir+"/var/lib/kubelet/device-plugins/kubelet.sock", time.Now().Add(-time.Hour))
	return dir
}

// A power cut can lose the directories of a new pod, and with them its name.
func TestStaticPodIsNamedByItsManifest(t *testing.T) {
	n, dir := pinnedControlPlane(t), t.TempDir()
	reboot(n)
	delete(n.Pods, apiServerUID)
	maps.DeleteFunc(n.Others, func(name, _ string) bool { return strings.Contains(name, apiServerUID) })
	n.CPUs = [][]int{{0, 1}, {2, 3}}
	n.Write(dir)
	if _, out, errs := runCkpt("verify", "--root", dir); strings.Contains(out, apiServerUID) || !strings.Contains(out, "default/api-"+n.Name+" uses CPU 4") {
		t.Errorf("want the name of the pod that has CPU 4, and not its UID:\n%s%s", out, errs)
	}
}

func TestAssumedConfigurationIsNamedOnce(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	const note = "ckpt assumes the default configuration"
	saysNot(t, "verify --kubelet-flags="+n.flags(), note)

	n.Config = nil
	flags := " --kubelet-flags=--v=2" + n.flags()
	for _, command := range []string{
		"verify", "verify --steps", "verify -o json", "verify " + namedCPUFile, "explain", "fix --dry-run", "fix --dry-run --allow-loss",
	} {
		if _, said := runWithInput("", strings.Fields(command+flags)...); strings.Count(said, note) != 1 {
			t.Errorf("ckpt %s says\n%swant %q once", command, said, note)
		}
	}
}
