package command

import (
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// "will start" has no qualifier only if the running kubelet has started with all the settings that ckpt does not check.
func TestAnswerNamesItsBasis(t *testing.T) {
	lines := map[assess.Basis]string{
		assess.ByRunningKubelet: ", and running pods keep their CPUs, memory and devices.\n",
		assess.BySimulation:     ", judging by the state files and resource settings. Running pods keep their CPUs, memory and devices.\n",
	}
	for _, test := range effort.Few(1, []struct {
		title, args, edited string
		exited, copied      bool
		want                assess.Basis
	}{
		{title: "unchanged", want: assess.ByRunningKubelet},
		{title: "its own release", args: "--kubelet 1.37", want: assess.ByRunningKubelet},
		{title: "a simulated setting", args: "--set maxPods=200", want: assess.ByRunningKubelet},
		{title: "another setting", args: "--set eventBurst=7", want: assess.BySimulation},
		{title: "a feature gate", args: "--gates HPAScaleToZero=true", want: assess.BySimulation},
		{title: "another release", args: "--kubelet 1.36", want: assess.BySimulation},
		{title: "an edited configuration", edited: "var/lib/kubelet/config.yaml", want: assess.BySimulation},
		{title: "a kubelet that has exited", exited: true, want: assess.BySimulation},
		{title: "a copy", copied: true, want: assess.BySimulation},
	}) {
		t.Run(test.title, func(t *testing.T) {
			n, dir := newFakeNode(t), t.TempDir()
			n.StartContainers()
			n.Write(dir)
			kubelet := openKubeletSocket(t, dir)
			if test.edited != "" {
				setModTime(t, filepath.Join(dir, test.edited), time.Now().Add(time.Hour))
			}
			if test.exited {
				kubelet.Close()
			}
			if test.copied {
				if err := os.RemoveAll(dir + "/proc/self"); err != nil {
					t.Fatal(err)
				}
			}
			archive := filepath.Join(t.TempDir(), "node.tar.gz")
			if code, _, errs := runCkpt("collect", "--root", dir, archive); code != exitGood {
				t.Fatal(errs)
			}
			for _, input := range []string{"--root " + dir, archive} {
				args := strings.Fields("verify " + input + " " + test.args)
				if code, out, errs := runCkpt(args...); code != exitGood || !strings.HasSuffix(out, lines[test.want]) {
					t.Errorf("%s: exit code %d: %s%swant one line that ends with %q", args, code, out, errs, lines[test.want])
				}
				if _, out, _ := runCkpt(append(args, "-o", "jsonl")...); !strings.Contains(out, `"basis":"`+string(test.want)+`"`) {
					t.Errorf("%s: the JSON lacks the basis %s:\n%s", args, test.want, out)
				}
			}
		})
	}
}

// mv, cp -p and rsync -a keep the modification time of a file.
func TestReplacedConfigWithAnOldTimeIsNotTakenForTried(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.Write(dir)
	openKubeletSocket(t, dir)
	time.Sleep(20 * time.Millisecond) // the times of files advance only with the kernel's tick
	setModTime(t, "var/lib/kubelet/config.yaml", time.Now().Add(-time.Hour))
	wantVerify(t, dir, exitGood, "judging by")
}

func TestFailureInLogQualifiesTheAnswer(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.StartContainers()
	n.Write(dir)
	openKubeletSocket(t, dir)
	for log, want := range effort.FewOf(2, map[string]string{
		harmlessLine: " will start, and running pods keep",
		emptyState:   " will start, judging by",
		otherFailure: " will start, judging by",
	}) {
		if err := os.WriteFile("kubelet.log", []byte(log), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, form := range []string{"text", "json"} {
			if _, out, errs := runCkpt("explain", dir+"/kubelet.log", "--root", dir, "-o", form); !strings.Contains(out, want) {
				t.Errorf("after the log %q, want %q:\n%s%s", log, want, out, errs)
			}
		}
	}
}

// openKubeletSocket listens at the socket of a kubelet that has started after all files of the node at dir were written. As
// with a real kubelet, the socket's file stays when it is closed.
func openKubeletSocket(t *testing.T, dir string) *net.UnixListener {
	t.Chdir(dir) // the path of a socket has to be short
	const socket = "var/lib/kubelet/device-plugins/kubelet.sock"
	listener, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket, Net: "unix"})
	if err != nil {
		t.Fatal(err)
	}
	listener.SetUnlinkOnClose(false)
	t.Cleanup(func() { listener.Close() })
	setModTime(t, socket, time.Now().Add(time.Minute))
	return listener
}
