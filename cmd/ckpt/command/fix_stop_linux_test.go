package command

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// damagedNode makes a node with a unit and a damaged CPU file. Its /new.yaml reserves other CPUs, which harms no pod.
func damagedNode(t *testing.T, state string, change func(*fakenode.Node)) {
	serviceNode(t, state, func(n *fakenode.Node) {
		withOwnSettings(n, `"reservedSystemCPUs":"0-1"`, `"reservedSystemCPUs":"0"`)
		addBrace(n, fakenode.CPUFile)
		if change != nil {
			change(n)
		}
	})
}

const saysStopped, startCommand = "the kubelet is stopped", "sudo systemctl start kubelet"

func TestFixSaysThatTheKubeletIsStopped(t *testing.T) {
	for _, flags := range effort.Few(1, []string{"", "--dry-run", "--only cpu", namedCPUFile, "--config /new.yaml", "--config /new.yaml " + namedCPUFile,
		"--undo", "--undo -o json", "--undo " + namedCPUFile}) {
		t.Run(flags, func(t *testing.T) {
			damagedNode(t, "active running", nil)
			says(t, "fix --yes --root host --config /new.yaml", exitGood, saysStopped, startCommand)
			says(t, "fix --yes --root host "+flags, exitGood, saysStopped, startCommand)
			wantVerbs(t, "stop")
		})
	}
}

func TestRepeatedFixRepeatsTheRemainingSteps(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) { withOwnSettings(n, `"static"`, `"none"`) })
	const fix, step = "fix --yes --allow-loss --root host --config /new.yaml", "give the kubelet the settings that your flags describe"
	says(t, fix, exitGood, step)
	_, out, _ := run(0, nil, strings.Fields(fix)...)
	if !strings.Contains(out, "next   "+step) || !strings.Contains(out, "if the answer names no other problem, start the kubelet with") {
		t.Errorf("want the steps of the first run:\n%s", out)
	}
}

func TestFailedFixSaysThatTheKubeletIsStopped(t *testing.T) {
	damagedNode(t, "inactive dead", nil)
	says(t, "fix --yes --root host --config /mistyped", exitUndecided, "/mistyped", saysStopped, startCommand)
	if err := os.Mkdir(dir+"ckpt-fix.log", 0o700); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root host", exitUndecided, saysStopped, startCommand)
}

func TestFixDoesNotCallAKubeletStoppedThatSomethingHasStarted(t *testing.T) {
	damagedNode(t, "inactive dead", nil)
	var out strings.Builder
	start := answerer(func() { setContent(t, "state", "LoadState=loaded\nActiveState=active\nSubState=running\n") })
	Run(Env{Stdin: start, Stdout: &out, Stderr: &out, Interactive: true}, strings.Fields("fix --root host"))
	if !strings.Contains(out.String(), "has changed") || strings.Contains(out.String(), saysStopped) {
		t.Errorf("want a refusal that does not call the kubelet stopped:\n%s", &out)
	}
}

func TestStopForAChangeNeedsConsentToItsRisks(t *testing.T) {
	for _, scope := range effort.Few(1, []string{namedCPUFile, "--only cpu"}) {
		t.Run(scope, func(t *testing.T) {
			damagedNode(t, "active running", func(n *fakenode.Node) { n.Files[fakenode.DeviceFile] = []byte{} })
			fix := "fix --yes --root host --config /new.yaml " + scope
			says(t, fix, exitBad, "impact", "devices", "add --allow-loss")
			wantVerbs(t, "")
			says(t, fix+" --allow-loss", exitGood, "impact", "devices", "if the answer names no other problem")
			wantVerbs(t, "stop")
		})
	}
}

// Kubelet 1.32 may reject a pod that waits for a resize, which only a list of pods rules out.
func TestAdviceForAnotherReleaseForeseesTheRefusal(t *testing.T) {
	damagedNode(t, "active running", func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("DynamicResourceAllocation") })
	listenAt(t, dir+"device-plugins/kubelet.sock")
	says(t, "fix --yes --root host --kubelet 1.32", exitBad, "--pods -", "--allow-loss")
	wantVerbs(t, "")
	says(t, "verify --root host --kubelet 1.32", exitBad, "| sudo ckpt fix --root host --kubelet 1.32 --pods -")
}

func TestStopForAChangeNeedsAUnitThatCanStart(t *testing.T) {
	effort.Long(t)
	damagedNode(t, "active running\nNeedDaemonReload=yes", nil)
	const fix, reload = "fix --yes --root host --config /new.yaml", "sudo systemctl daemon-reload"
	says(t, fix, exitUndecided, "nothing was changed", reload)
	fakeUnit(t, "inactive dead\nNeedDaemonReload=yes")
	says(t, fix, exitGood, reload+"\n", startCommand)
	wantVerbs(t, "")
}

func TestMistypedPathChangesNothing(t *testing.T) {
	damagedNode(t, "active running", nil)
	before := contents(t, "host")
	for _, flag := range effort.Few(1, []string{"--config", "--config-dir", "--kubelet-flags=--config", "--sysfs", "--procfs", "--machine", "--containers", "--pods"}) {
		for _, scope := range []string{"", namedCPUFile, "--only cpu", "--undo"} {
			says(t, "fix --yes --allow-loss --root host "+flag+"=/mistyped "+scope, exitUndecided, "/mistyped")
		}
	}
	wantVerbs(t, "")
	if contents(t, "host") != before {
		t.Error("fix has changed the node")
	}
}

func TestKubeletWithoutItsDeviceSocketStillWorks(t *testing.T) {
	damagedNode(t, "active running", func(n *fakenode.Node) {
		addBrace(n, fakenode.MemoryFile)
		n.Others["var/lib/kubelet/pod-resources/x"] = ""
	})
	const socket = dir + "pod-resources/kubelet.sock"
	listenAt(t, socket)
	if err := os.Chtimes(socket, time.Time{}, time.Now().Add(-time.Hour)); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root host "+namedCPUFile, exitBad, "would not come back")
	wantVerbs(t, "")
}

func TestFlagDoesNotHideAMissingFileOfTheUnit(t *testing.T) {
	const unit = "[Service]\nEnvironmentFile=/etc/kubelet.env\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --config-dir=/etc/drop-ins\n"
	for missing, flags := range effort.FewOf(1, map[string]string{
		"/var/lib/kubelet/config.yaml": "--config /new.yaml",
		"/etc/drop-ins":                "--config-dir /other",
		"/etc/kubelet.env":             "--kubelet-flags=--config=/new.yaml",
		"/usr/bin/kubelet":             "--kubelet 1.37",
	}) {
		t.Run(missing, func(t *testing.T) {
			damagedNode(t, "active running", func(n *fakenode.Node) {
				n.Others[kubeletUnit], n.Others["etc/kubelet.env"], n.Others["etc/drop-ins/x"], n.Others["other/x"] = unit, "", "", ""
			})
			if err := os.RemoveAll("host" + missing); err != nil {
				t.Fatal(err)
			}
			says(t, "fix --yes --allow-loss --root host "+flags, exitBad, "would not come back", missing+" is missing")
			wantVerbs(t, "")
		})
	}
}

func TestUnreadableConfigurationIsNoDamagedStateFile(t *testing.T) {
	damagedNode(t, "inactive dead", nil)
	setContent(t, dir+"config.yaml", "{")
	says(t, "verify --root host", exitBad, "there are problems with its settings and its state files")
}

func TestNothingToWritePlansNoUnsafeStart(t *testing.T) {
	serviceNode(t, "failed failed", func(n *fakenode.Node) { n.Config["maxPods"] = 1 })
	code, out, errs := run(0, nil, "fix", "--yes", "--root", "host")
	if code != exitBad || strings.Contains(out, "\n  start ") || !strings.Contains(out, saysStopped+"; follow the advice above") {
		t.Errorf("code %d, want 1, the advice of ckpt verify and no planned start:\n%s%s", code, out, errs)
	}
	wantVerbs(t, "")
}

func TestUndoAfterAHeldStartTakesBackAnotherRepair(t *testing.T) {
	effort.Long(t)
	serviceNode(t, "active running", func(n *fakenode.Node) { addBrace(n, fakenode.MemoryFile) })
	damaged := contentOf(t, dir+fakenode.MemoryFile)
	says(t, "fix --yes --root host", exitGood)
	if err := os.Remove("host" + namedCPUFile); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root host", exitGood)
	says(t, "fix --undo --yes --root host", exitUndecided, "add --allow-loss")
	says(t, "fix --undo --yes --root host", exitGood, "restored "+fakenode.MemoryFile)
	if contentOf(t, dir+fakenode.MemoryFile) != damaged {
		t.Error("the second undo has not taken back the first repair")
	}
}

// The device file stays in /var/lib/kubelet, so the present kubelet has to stop. The other files are not meant for it.
func TestOtherRootDirPlansNoStart(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		withOwnSettings(n, "", "")
		addBrace(n, fakenode.DeviceFile)
	})
	if err := os.CopyFS("host/data", os.DirFS(dir)); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root host --config /new.yaml --kubelet-flags=--root-dir=/data", exitGood, "must stay stopped")
	wantVerbs(t, "stop")
}

func TestOneManagerWithOtherSettingsIsJudgedWithAllFiles(t *testing.T) {
	damagedNode(t, "active running", func(n *fakenode.Node) { addBrace(n, fakenode.MemoryFile) })
	says(t, "fix --yes --allow-loss --root host --only cpu --config /new.yaml", exitBad, "would not come back", fakenode.MemoryFile)
	wantVerbs(t, "")
}

func TestUndoDoesNotAwaitTheSettingsOfItsFlags(t *testing.T) {
	effort.Long(t)
	damagedNode(t, "active running", nil)
	says(t, "fix --yes --root host", exitGood)
	says(t, "fix --undo --yes --root host --config /new.yaml", exitGood, "restarted the kubelet")
	wantVerbs(t, "stop start stop start")
}

func TestCrashLoopOfAChangedUnitIsRepaired(t *testing.T) {
	damagedNode(t, "activating auto-restart\nNeedDaemonReload=yes", nil)
	putScript(t, "on-stop", "echo NeedDaemonReload=yes >>state")
	says(t, "fix --yes --root host", exitBad, "the kubelet stays stopped, because", "wrote "+fakenode.CPUFile,
		"next   sudo systemctl daemon-reload\n  then   "+startCommand)
	wantVerbs(t, "stop")
}

func TestBootRepairsAFileFromTheFuture(t *testing.T) {
	n := madeHere(t)
	addBrace(n, fakenode.CPUFile)
	afterBoot(n)
	n.Write("host")
	if err := os.Chtimes(dir+fakenode.CPUFile, time.Time{}, time.Now().AddDate(1, 0, 0)); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --boot --root host", exitGood, "wrote "+fakenode.CPUFile)
}

// systemd goes on restarting the kubelet. Once the configuration is right, the kubelet would start without the memory file.
func TestStepsAfterAFailedStartFirstStopTheUnit(t *testing.T) {
	damagedNode(t, "activating auto-restart", func(n *fakenode.Node) {
		n.Config["featureGates"] = fakenode.GatesOn("NodeSwop")
		delete(n.Files, fakenode.MemoryFile)
	})
	putScript(t, "on-start", `printf 'LoadState=loaded\nActiveState=activating\nSubState=auto-restart\n' >state`)
	_, out, errs := run(0, nil, "fix", "--yes", "--root", "host", namedCPUFile)
	_, steps, _ := strings.Cut(errs, "take these steps:\n")
	if first, _, _ := strings.Cut(steps, "\n"); !strings.Contains(first, "systemctl stop kubelet") {
		t.Errorf("want steps that begin with a stop:\n%s%s", out, errs)
	}
	wantVerbs(t, "stop start")
}

func TestNarrowFixNamesThePodsOfAnotherMissingFile(t *testing.T) {
	serviceNode(t, "active running", func(n *fakenode.Node) {
		delete(n.Files, fakenode.CPUFile)
		delete(n.Files, fakenode.MemoryFile)
	})
	for _, scope := range effort.Few(1, []string{namedCPUFile, namedCPUFile + " /var/lib/kubelet/" + fakenode.DeviceFile}) {
		says(t, "fix --dry-run --allow-loss --root host "+scope, exitBad, "memory_manager_state is missing; this affects prod/cache-0 and prod/upf-0")
	}
}

// After a drain, the kubelet may remove the entries of the deleted pods at any time.
func TestFixOutlastsTheCleanUpAfterADrain(t *testing.T) {
	// The output of ckpt goes to the file "said", which is empty until the plan has been made.
	for moment, condition := range map[string]string{"before the stop": "[ -s said ]", "during the stop": "[ $1 = stop ]"} {
		t.Run(moment, func(t *testing.T) {
			n := newPodNode(t, podNeeds{pinned: true})
			n.Pods, n.Others = nil, map[string]string{"sys/fs/cgroup/cgroup.controllers": "cpuset cpu memory", "sys/fs/cgroup/cgroup.procs": ""}
			n.Config["cpuManagerPolicy"] = "none"
			serviceNode(t, "active running", func(node *fakenode.Node) { *node = *n.Node })
			listenAsKubelet(t, dir)
			putScript(t, "on-stop", "rm "+dir+"*/kubelet.sock")
			n.forgetDB(fakenode.CPUFile)
			setContent(t, "cleaned", string(n.Files[fakenode.CPUFile]))
			cleanUp := condition + " && [ -e cleaned ] && mv cleaned " + dir + fakenode.CPUFile
			putScript(t, "systemctl", "#!/bin/sh\n"+cleanUp+"\n"+contentOf(t, "systemctl"))

			said, err := os.Create("said")
			if err != nil {
				t.Fatal(err)
			}
			defer said.Close()
			if code := Run(Env{Stdout: said, Stderr: said}, strings.Fields("fix --yes --root host")); code != 0 {
				t.Fatalf("exit code %d, want 0:\n%s", code, contentOf(t, "said"))
			}
			wantVerbs(t, "stop start")
			backups, _ := filepath.Glob(dir + fakenode.CPUFile + "?*")
			if len(backups) != 1 || contentOf(t, backups[0]) != string(n.Files[fakenode.CPUFile]) {
				t.Errorf("got the backups %q, want one of the file that the kubelet wrote last", backups)
			}
		})
	}
}

func TestCleanUpThatEndsTheFaultIsNoFailedStart(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Pods, n.Others = nil, map[string]string{"sys/fs/cgroup/cgroup.controllers": "cpuset cpu memory", "sys/fs/cgroup/cgroup.procs": ""}
	n.Config["reservedSystemCPUs"] = "0-2"
	serviceNode(t, "active running", func(node *fakenode.Node) { *node = *n.Node })
	listenAsKubelet(t, dir)
	n.forgetDB(fakenode.CPUFile)
	setContent(t, "cleaned", string(n.Files[fakenode.CPUFile]))
	putScript(t, "on-stop", "rm "+dir+"*/kubelet.sock; mv cleaned "+dir+fakenode.CPUFile)
	code, said := runWithInput("", "fix", "--yes", "--root", "host")
	if code != exitGood || !strings.Contains(said, "no file needs a repair any more") || strings.Contains(said, "failed") {
		t.Errorf("exit code %d, want 0 and no word of a failure:\n%s", code, said)
	}
	wantVerbs(t, "stop start")
}
