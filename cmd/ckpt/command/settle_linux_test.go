package command

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A restart can reject a pod whose container with a device does not run. That is so for a moment whenever such a pod starts or ends.
// The pods here have one container, so the risk is a warning, and only --strict has a reason to wait.
func TestCheckWaitsForContainersThatStartOrEnd(t *testing.T) {
	const never, soon = time.Hour, 3 * time.Second
	limit := System().settleTime
	for title, c := range effort.FewOf(1, map[string]struct {
		startsAfter                   time.Duration
		kubeletStopped, list, lenient bool
		restarts                      int
		wantCode                      exitCode
		wantWait                      time.Duration
	}{
		"starts soon":         {startsAfter: soon - time.Millisecond, wantCode: exitGood, wantWait: soon},
		"keeps waiting":       {startsAfter: never, wantCode: exitBad, wantWait: limit},
		"without --strict":    {startsAfter: never, lenient: true, wantCode: exitGood},
		"is in a crash loop":  {startsAfter: soon, restarts: 3, wantCode: exitBad},
		"no kubelet runs":     {startsAfter: soon, kubeletStopped: true, wantCode: exitBad},
		"with a list of pods": {startsAfter: soon - time.Millisecond, list: true, wantCode: exitGood, wantWait: soon},
	}) {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{extended: oneGPU})
			n.kubeletRuns = !c.kubeletStopped
			if c.restarts > 0 {
				n.addRestartsOfDB(c.restarts)
			}
			flags := append(n.write(c.list), fmt.Sprint("--strict=", !c.lenient))
			setRunning(t, flags[1], dbUID, false)
			code, said, waited := verifyDuring(t, c.startsAfter, func() { setRunning(t, flags[1], dbUID, true) }, flags)
			namesPod := strings.Contains(said, routineWarning)
			if code != c.wantCode || waited != c.wantWait || namesPod != (c.wantWait != soon) {
				t.Errorf("exit code %d after %v, want %d after %v:\n%s", code, waited, c.wantCode, c.wantWait, said)
			}
		})
	}
}

// A container that has not started is worth waiting for only while its pod is new.
func TestCheckWaitsOnlyForNewPods(t *testing.T) {
	for age, wantWait := range effort.FewOf(1, map[time.Duration]time.Duration{4 * time.Second: 6 * time.Second, time.Minute: 0}) {
		flags := withUnstartedTrainer(t).write(false)
		now := fakenode.LongAgo.Add(15 * time.Second)
		records, _ := filepath.Glob(flags[1] + "/run/containers/storage/overlay-containers/*/userdata/config.json")
		for _, file := range append(records, flags[1]+"/var/lib/kubelet/pods/"+dbUID) {
			setModTime(t, file, now.Add(-age))
		}
		if _, said, waited := verifyDuring(t, 0, func() {}, flags); waited != wantWait {
			t.Errorf("verify waits %v for a pod that is %v old, want %v:\n%s", waited, age, wantWait, said)
		}
	}
}

// An init container that has completed never runs again.
func TestCheckDoesNotWaitForACompletedInitContainer(t *testing.T) {
	n := withUnstartedTrainer(t)
	n.Others["var/lib/kubelet/pods/"+dbUID+"/containers/trainer/1a2b3c4d"] = ""
	flags := n.write(false)
	setModTime(t, flags[1]+"/var/lib/kubelet/pods/"+dbUID, fakenode.LongAgo)
	if code, said, waited := verifyDuring(t, 0, func() {}, flags); code != exitBad || waited != 0 {
		t.Errorf("exit code %d after %v, want 1 at once:\n%s", code, waited, said)
	}
}

// On a busy node, the next pod can begin to start whenever the last one is up.
func TestCheckStopsWaitingOnABusyNode(t *testing.T) {
	effort.Long(t)
	const timeToStart = 8 * time.Second
	n := newPodNode(t, podNeeds{})
	n.kubeletRuns = true
	pods := n.pods()
	devices := &kubelet.DeviceState{RegisteredDevices: map[string][]string{}}
	var uids []string
	for i := range 5 {
		uid, gpu := fmt.Sprint("0e5d1a52-7c3b-4f0e-9a61-2b8c4d7e9f1", i), fmt.Sprint("gpu-", i)
		uids = append(uids, uid)
		pods[uid] = podNeeds{extended: oneGPU}
		n.Pods[uid] = fmt.Sprint("prod_trainer-", i)
		n.addCgroups(uid, pods[uid])
		devices.RegisteredDevices[gpuResource] = append(devices.RegisteredDevices[gpuResource], gpu)
		devices.PodDeviceEntries = append(devices.PodDeviceEntries, kubelet.DeviceEntry{
			PodUID: uid, ContainerName: "app", ResourceName: gpuResource, DeviceIDs: kubelet.DevicesPerNUMA{0: {gpu}},
		})
	}
	for file, content := range n.statesWith(pods) {
		n.Encode(file, content)
	}
	n.Encode(fakenode.DeviceFile, devices)
	flags := append(n.write(false), "--strict")
	setRunning(t, flags[1], uids[0], false)
	oneAfterAnother := func() {
		for i := 1; i < len(uids); i++ {
			setRunning(t, flags[1], uids[i], false)
			setRunning(t, flags[1], uids[i-1], true)
			time.Sleep(timeToStart)
		}
	}
	code, said, waited := verifyDuring(t, timeToStart-time.Millisecond, oneAfterAnother, flags)
	if want := 3 * System().settleTime; code != exitBad || waited != want {
		t.Errorf("exit code %d after %v, want %d after %v:\n%s", code, waited, exitBad, want, said)
	}
}

// setRunning changes the cgroups of a pod with one container, on the node under root.
func setRunning(t *testing.T, root, uid string, runs bool) {
	events := "populated 0\n"
	if runs {
		events = "populated 1\n"
	}
	scope := fmt.Sprintf("crio-%x.scope", sha256.Sum256([]byte(uid)))
	guaranteed, _ := filepath.Glob(root + "/sys/fs/cgroup/*/*/" + scope)
	burstable, _ := filepath.Glob(root + "/sys/fs/cgroup/*/*/*/" + scope)
	scopes := append(guaranteed, burstable...)
	setContent(t, scopes[0]+"/cgroup.events", events)
	setContent(t, filepath.Dir(scopes[0])+"/cgroup.events", events)
}

// The kubelet drops a pod that is deleted by force from the CPU file first, and then from the allocation files.
func TestCheckWaitsForAPodThatIsDeletedByForce(t *testing.T) {
	for delay, want := range effort.FewOf(1, map[time.Duration]exitCode{1200 * time.Millisecond: exitGood, time.Hour: exitBad}) {
		for _, args := range [][]string{nil, {namedCPUFile}, {"-o", "json", namedCPUFile}} {
			flags, secondWrite := nodeWithPodDeletedByForce(t)
			code, said, waited := verifyDuring(t, delay, secondWrite, append(flags, args...))
			if code != want || waited == 0 || waited > System().settleTime {
				t.Errorf("%q: exit code %d after %v, want %d after one wait:\n%s", args, code, waited, want, said)
			}
		}
	}
}

// While only actuated_pods_state lists the pod, the other files may be older copies.
func TestCheckWaitsUntilAnUnlistedPodIsKnownToBeDeleted(t *testing.T) {
	for delay, want := range map[time.Duration]exitCode{1200 * time.Millisecond: exitGood, time.Hour: exitUndecided} {
		n := newPodNode(t, podNeeds{pinned: true})
		n.kubeletRuns = true
		n.forgetDB(fakenode.CPUFile)
		n.forgetDB(fakenode.AllocatedFile)
		n.removeDevicePlugin()
		flags := n.write(false)
		n.forgetDB(fakenode.ActuatedFile)
		lastWrite := func() {
			setContent(t, flags[1]+"/var/lib/kubelet/"+fakenode.ActuatedFile, string(n.Files[fakenode.ActuatedFile]))
		}
		if code, said, waited := verifyDuring(t, delay, lastWrite, flags); code != want || waited == 0 {
			t.Errorf("exit code %d after %v, want %d after a wait:\n%s", code, waited, want, said)
		}
	}
}

// The files are assessed one after another here, because the fake clock stands still while a goroutine waits for a mutex.
func TestFilesOfOneNodeWaitOnce(t *testing.T) {
	flags, _ := nodeWithPodDeletedByForce(t)
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(fakenode.LongAgo.Add(15 * time.Second)))
		o := &verifyOptions{}
		o.env, o.root = Env{settleTime: 2 * time.Second}, flags[1]
		cmd := newVerify(o.env)
		cmd.SetContext(t.Context())
		nodes := &fileNodes{o: o, cmd: cmd}
		began := time.Now()
		for range 2 {
			if result, err := nodes.assessFile(namedCPUFile); err != nil || result.Outcome != exitBad {
				t.Fatalf("want a bad answer, got error %v", err)
			}
		}
		if waited := time.Since(began); waited != o.env.settleTime {
			t.Errorf("waited %v, want %v", waited, o.env.settleTime)
		}
	})
}

// nodeWithPodDeletedByForce returns the flags for a node between the kubelet's two writes, and a function that makes the second.
func nodeWithPodDeletedByForce(t *testing.T) (flags []string, secondWrite func()) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.kubeletRuns = true
	n.forgetDB(fakenode.CPUFile)
	n.removeDevicePlugin()
	flags = n.write(false)
	return flags, func() {
		for _, file := range []string{fakenode.AllocatedFile, fakenode.ActuatedFile} {
			n.forgetDB(file)
			setContent(t, flags[1]+"/var/lib/kubelet/"+file, string(n.Files[file]))
		}
	}
}

func TestTerminalShowsTheAwaitedPod(t *testing.T) {
	tty, err := os.OpenFile("/dev/ptmx", os.O_RDWR|syscall.O_NOCTTY, 0)
	if err != nil {
		t.Skip("no pseudo terminal to be had: ", err)
	}
	defer tty.Close()
	flags, _ := nodeWithPodDeletedByForce(t)
	synctest.Test(t, func(*testing.T) {
		time.Sleep(time.Until(fakenode.LongAgo.Add(15 * time.Second)))
		Run(Env{Stdout: io.Discard, Stderr: tty, settleTime: time.Second}, append([]string{"verify"}, flags...))
	})
	fmt.Fprintln(tty, "(end)") // the terminal echoes all that is written to it
	if echoed, _ := bufio.NewReader(tty).ReadString(')'); !strings.Contains(echoed, "waiting for prod/db to start or end") {
		t.Errorf("the terminal shows %q, want the name of the pod", echoed)
	}
}

// verifyDuring runs ckpt verify on a fake clock, at which the state files are recent but the containers are no longer new.
// change happens after delay.
func verifyDuring(t *testing.T, delay time.Duration, change func(), flags []string) (code exitCode, said string, waited time.Duration) {
	return verifyInputDuring(t, "", delay, change, flags)
}

// verifyInputDuring is like verifyDuring, with text on standard input.
func verifyInputDuring(t *testing.T, stdin string, delay time.Duration, change func(), flags []string) (
	code exitCode, said string, waited time.Duration) {
	synctest.Test(t, func(t *testing.T) {
		time.Sleep(time.Until(fakenode.LongAgo.Add(15 * time.Second)))
		var runtime sync.WaitGroup
		defer runtime.Wait()
		runtime.Go(func() {
			time.Sleep(delay)
			change()
		})
		var out strings.Builder
		env := Env{Stdin: strings.NewReader(stdin), Stdout: &out, Stderr: &out, settleTime: System().settleTime}
		began := time.Now()
		code = exitCode(Run(env, append([]string{"verify"}, flags...)))
		said, waited = out.String(), time.Since(began)
	})
	return code, said, waited
}

// The kubelet gives the devices of an ending pod to the next one, while the old pod's cgroup is still there.
func TestCheckWaitsForAPodWhoseDeviceIsTaken(t *testing.T) {
	n := newPodNode(t, podNeeds{extended: oneGPU})
	n.kubeletRuns = true
	devices := n.statesWith(map[string]podNeeds{webUID: {extended: oneGPU}})[fakenode.DeviceFile].(*kubelet.DeviceState)
	devices.RegisteredDevices[gpuResource] = []string{"gpu-0"}
	n.Encode(fakenode.DeviceFile, devices)
	flags := n.write(false)
	setRunning(t, flags[1], dbUID, false)
	if _, said, waited := verifyDuring(t, 0, func() {}, flags); waited == 0 || !strings.Contains(said, "none free") {
		t.Errorf("verify waits %v, want a wait for the pod without a free device:\n%s", waited, said)
	}
	n.db.terminating = true
	flags = n.write(true)
	setRunning(t, flags[1], dbUID, false)
	wantVerify(t, flags[1], exitGood, "will start", flags[2:]...)
}

// The runtime lists a container shortly before it creates the cgroup. Another objection must not cut the wait for that short.
func TestCheckWaitsForAMissingCgroup(t *testing.T) {
	const noCgroup = "its cgroup was not found"
	for flag, wantCode := range map[string]exitCode{"--strict=false": exitGood, "--strict": exitBad} {
		n := newPodNode(t, podNeeds{extended: oneGPU})
		n.kubeletRuns = true
		// prod/db is in a crash loop, which gives a lasting warning.
		n.addRestartsOfDB(3)
		// The state files no longer list this pod, because it was deleted by force while it started.
		const deletedUID = "0e5d1a52-7c3b-4f0e-9a61-2b8c4d7e9f10"
		n.addCgroups(deletedUID, podNeeds{pinned: true})
		flags := append(n.write(false), flag)
		root := flags[1]
		setRunning(t, root, dbUID, false)
		remove := func(pattern string) {
			found, _ := filepath.Glob(root + pattern)
			if err := os.RemoveAll(found[0]); err != nil {
				t.Error(err)
			}
		}
		remove("/sys/fs/cgroup/kubepods.slice/kubepods-pod*")
		cleanUp := func() { remove("/var/lib/kubelet/pods/" + deletedUID) }

		if _, said, _ := verifyDuring(t, 0, func() {}, flags); !strings.Contains(said, noCgroup) {
			t.Errorf("%s: want a report of the cgroup that stays missing:\n%s", flag, said)
		}
		code, said, _ := verifyDuring(t, 3*time.Second, cleanUp, flags)
		if code != wantCode || strings.Contains(said, noCgroup) || !strings.Contains(said, routineWarning) {
			t.Errorf("%s: exit code %d, want %d and only the warning about prod/db:\n%s", flag, code, wantCode, said)
		}
	}
}

// A short-lived pod can start and end while ckpt waits for other pods.
func TestWaitBeginsAgainWhenAPodEnds(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var wait podWait
		for i, pod := range []string{"job", "other", "job"} {
			if !wait.goesOn([]string{pod}, 10*time.Second) {
				t.Errorf("step %d: ckpt does not wait for %s", i+1, pod)
			}
			time.Sleep(6 * time.Second)
		}
	})
}

// The kubelet takes CPUs or memory from the free pool with one write, and assigns them with the next. It syncs each write, which
// can take seconds on a busy disk.
func TestCheckWaitsForTheSecondWriteOfAnAssignment(t *testing.T) {
	const soon, never = 2 * time.Second, time.Hour
	for title, c := range effort.FewOf(2, map[string]struct {
		file       string
		age, delay time.Duration // of the first write, and until the second
		args       []string
		wantCode   exitCode
		wantWait   time.Duration
	}{
		"CPUs":            {fakenode.CPUFile, time.Second, soon, nil, exitGood, soon},
		"memory":          {fakenode.MemoryFile, time.Second, soon, nil, exitGood, soon},
		"a named file":    {fakenode.CPUFile, time.Second, soon, []string{namedCPUFile}, exitGood, soon},
		"no second write": {fakenode.CPUFile, time.Second, never, nil, exitBad, 9 * time.Second},
		"an old file":     {fakenode.CPUFile, time.Minute, never, nil, exitBad, 0},
	}) {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{pinned: true})
			n.kubeletRuns = true
			complete := string(n.Files[c.file])
			states := n.statesWith(n.pods())
			states[fakenode.CPUFile].(*kubelet.CPUState).DefaultCPUSet = "0-1,5-15"
			numaNode := states[fakenode.MemoryFile].(*kubelet.MemoryState).MachineState[0]
			numaNode.NumberOfAssignments++
			numaNode.MemoryMap["memory"].Reserved += 1 << 20
			numaNode.MemoryMap["memory"].Free -= 1 << 20
			n.Encode(c.file, states[c.file])
			flags := n.write(false)
			path := flags[1] + "/var/lib/kubelet/" + c.file
			setModTime(t, path, fakenode.LongAgo.Add(15*time.Second-c.age))

			secondWrite := func() { setContent(t, path, complete) }
			code, said, waited := verifyDuring(t, c.delay-time.Millisecond, secondWrite, append(flags, c.args...))
			if code != c.wantCode || waited != c.wantWait {
				t.Errorf("exit code %d after %v, want %d after %v:\n%s", code, waited, c.wantCode, c.wantWait, said)
			}
		})
	}
}
