package command

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const lastBlock = 1<<32 - defaultIDs

func withIDRange(first, count int64) nodeChange {
	return func(n *fakenode.Node) {
		n.Others["etc/passwd"] = "root:x:0:0::/root:/bin/sh\nkubelet:x:990:990::/:/bin/false\n"
		n.Others["etc/subuid"] = fmt.Sprintf("ubuntu:100000:65536\nkubelet:%d:%d\n", first, count)
		n.Others["etc/subgid"] = n.Others["etc/subuid"]
		n.Others["usr/bin/getsubids"] = ""
	}
}

func withIDsPerPod(count int) nodeChange {
	return func(n *fakenode.Node) { n.Config["userNamespaces"] = map[string]int{"idsPerPod": count} }
}

// withRecordAt gives prod/cache-0 the default number of IDs.
func withRecordAt(first int64) nodeChange {
	return func(n *fakenode.Node) {
		n.RecordUserNamespace(fakenode.CachePod, defaultIDs)
		n.ReplaceText(recordOfCache, "1357774848", fmt.Sprint(first))
	}
}

func withVersion(version string) nodeChange {
	return withNodeFile("usr/bin/kubelet", "\x00v"+version+"\x00")
}

// The expected results follow MakeUserNsManager in the kubelet's pkg/kubelet/userns.
func TestRangeOfUserIDs(t *testing.T) {
	const correct, outside = "in /etc/subuid and /etc/subgid, correct", "prod/cache-0 has user IDs outside"
	fits, tooSmall := withIDRange(defaultIDs, 110*defaultIDs), withIDRange(defaultIDs, 109*defaultIDs)
	toTheEnd, inLastBlock := withIDRange(defaultIDs, lastBlock), withRecordAt(lastBlock)
	gate := func(value string) nodeChange {
		return withKubeletFlag("--feature-gates=ProcMountType=false,UserNamespacesSupport=" + value)
	}
	checkPrerequisites(t, map[string]prerequisiteCase{
		"a range that fits":    good(fits),
		"too small":            good(tooSmall).butSays("maxPods is 110", correct, "at least 7208960"),
		"fewer pods":           good(tooSmall, withSetting("maxPods", 109)),
		"an odd first ID":      good(withIDRange(100000, 110*defaultIDs)).butSays("multiples of 65536", correct),
		"the first ID 0":       good(withIDRange(0, 110*defaultIDs)).butSays("positive multiples"),
		"an odd count":         good(withIDRange(defaultIDs, 110*defaultIDs+1)).butSays("multiples of 65536"),
		"to the end":           good(toTheEnd),
		"to the end in 1.37.3": good(toTheEnd, withVersion("1.37.3")).butSays("reaches the last ID", "less than 4294967296"),
		"a bad range in use":   good(tooSmall, withRecordAt(3*defaultIDs)).butSays("must include the IDs 196608 to 262143"),

		"no getsubids":   good(tooSmall, withoutNodeFile("usr/bin/getsubids")),
		"no user":        good(tooSmall, withNodeFile("etc/passwd", "not-kubelet:x:990:990::/:/bin/false\n")),
		"without a gate": good(tooSmall, withRelease("1.35"), gate("false")),

		"three blocks":             good(withIDsPerPod(3*defaultIDs)).butSays("power of two", "set idsPerPod: 262144"),
		"three blocks in a range":  good(withIDsPerPod(3*defaultIDs), withIDRange(3*defaultIDs, 330*defaultIDs)),
		"three blocks are ignored": good(withIDsPerPod(3*defaultIDs), withRelease("1.34")),
		"too many IDs for a pod":   good(withIDsPerPod(1<<26)).butSays("enough for 63 pods", "set idsPerPod: 33554432"),
		"too many pods":            good(withSetting("maxPods", 65536)).butSays("set maxPods: 65535"),

		"a record at the start":     good(fits, withRecordAt(defaultIDs)),
		"a record at the end":       good(fits, withRecordAt(110*defaultIDs)),
		"a record after the range":  good(fits, withRecordAt(111*defaultIDs)).butSays(outside, "/etc/subuid", "kubectl drain"),
		"a record before the range": good(withIDRange(wideIDs, 110*defaultIDs), withRecordAt(defaultIDs)).butSays(outside),
		"the last block in 1.35.10": good(inLastBlock, withVersion("1.35.10")),
		"the last block in 1.35.11": good(inLastBlock, withVersion("1.35.11")).butSays(outside, "/etc/subuid"),
		"the last block in 1.36.6":  good(inLastBlock, withVersion("1.36.6")),
		"the last block in 1.36.7":  good(inLastBlock, withVersion("1.36.7")).butSays(outside),
		"the last block in 1.37.2":  good(inLastBlock),
		"the last block in 1.34.20": good(inLastBlock, withVersion("1.34.20")),
	})
	verify := func(runs bool, changes ...nodeChange) string {
		return "verify --root " + withKubelet(t, joinedNode(t, changes...), runs)
	}
	saysInOrder(t, verify(true, inLastBlock, withRelease("1.36"))+" --kubelet next", outside, "kubectl drain")
	saysInOrder(t, verify(false, fits, inLastBlock), outside, "fix    go back to the release and the range in /etc/subuid")
	saysInOrder(t, verify(true, tooSmall, gate("true"))+" --kubelet 1.30", "range of user IDs")
	saysNot(t, verify(true, tooSmall, gate("true"))+" --kubelet 1.29", "range of user IDs")
	saysNot(t, verify(true, withIDsPerPod(defaultIDs+1)), "range of user IDs") // the setting itself is invalid
	inNoValidRange := verify(true, toTheEnd, inLastBlock, withVersion("1.37.3"))
	saysInOrder(t, inNoValidRange, "reaches the last ID", "at most the IDs 65536 to 4294901759", "kubectl drain", correct)
	saysNot(t, inNoValidRange, "must include")
	saysNot(t, verify(true, fits, withRecordAt(lastBlock), withIDsPerPod(wideIDs)), "must include") // that record has another length
	saysInOrder(t, verify(true, tooSmall, withIDsPerPod(3*defaultIDs)), correct)
	// Taking back the setting cures the range too.
	saysNot(t, verify(true, fits, withRecordAt(defaultIDs), withIDsPerPod(wideIDs)), correct)
}

// The expected results follow getKubeletMappings in the kubelet's pkg/kubelet, and list_owner_ranges in shadow's lib/subordinateio.c.
func TestLinesOfTheUserKubelet(t *testing.T) {
	const line, oneLine = "kubelet:65536:7208960\n", "give the user kubelet exactly one line kubelet:FIRST:COUNT"
	subuid := func(content string) nodeChange { return withNodeFile("etc/subuid", content) }
	subgid := func(content string) nodeChange { return withNodeFile("etc/subgid", content) }
	nsswitch := func(content string) nodeChange {
		return withNodeFile("etc/nsswitch.conf", "passwd: files sss\n"+content)
	}
	unreadable := func(file string) nodeChange {
		return func(n *fakenode.Node) { changedNode(n, withoutNodeFile(file), withNodeFile(file+"/", "")) }
	}
	user, noLine := withIDRange(defaultIDs, 110*defaultIDs), subuid("ubuntu:100000:65536\n")
	checkPrerequisites(t, map[string]prerequisiteCase{
		"no line":              good(user, noLine).butSays("the user kubelet exists, but /etc/subuid has no line", oneLine, "at least 7208960"),
		"no file for groups":   good(user, withoutNodeFile("etc/subgid")).butSays("/etc/subgid has no line", oneLine),
		"two lines":            good(user, subuid(line+line)).butSays("/etc/subuid has several lines"),
		"two faults":           good(user, noLine, subgid(line+line)).butSays("/etc/subuid has no line for it, and /etc/subgid has several lines"),
		"another first ID":     good(user, subgid("kubelet:131072:7208960\n")).butSays("/etc/subgid gives it a different range", oneLine),
		"another count":        good(user, subgid("kubelet:65536:7274496\n")).butSays("/etc/subgid gives it a different range"),
		"a numeric owner":      good(user, subuid("990:65536:7208960\n")),
		"a name and a number":  good(user, subuid(line+"990:65536:7208960\n")).butSays("several lines"),
		"no line beside a pod": good(user, noLine, withRecordAt(3*defaultIDs)).butSays("must include the IDs 196608 to 262143"),

		"a line that does not parse": good(user, subuid("kubelet:65536:7208960 \n"), subgid("")),
		"a file that is not read":    good(user, noLine, unreadable("etc/subgid")),
		"a directory service":        good(user, noLine, nsswitch("SUBID:\tsss files\n")),
		"the same with a bad range":  good(withIDRange(1, 1), nsswitch("subid: sss\n")),
		"an unknown source":          good(user, noLine, unreadable("etc/nsswitch.conf")),
		"files as the source":        good(user, noLine, nsswitch("#subid: sss\nsubid: files # not sss\n")).butSays("has no line"),
		"no getsubids":               good(user, noLine, withoutNodeFile("usr/bin/getsubids")),
		"without the gate":           good(user, noLine, withRelease("1.35"), withKubeletFlag("--feature-gates=ProcMountType=false,UserNamespacesSupport=false")),
	})
	saysNot(t, "verify --root "+withKubelet(t, joinedNode(t, user, noLine, withIDsPerPod(3*defaultIDs)), true), "power of two")
}

func TestRangeOfUserIDsForAPlannedChange(t *testing.T) {
	configured := withKubelet(t, joinedNode(t, withIDRange(defaultIDs, 110*defaultIDs)), true)
	saysInOrder(t, "verify --set maxPods=200 --root "+configured, "fix    on the node: in /etc/subuid", "at least 13107200", "apply your change")

	root := withKubelet(t, joinedNode(t), true)
	for settings, better := range map[string]string{
		"userNamespaces.idsPerPod=196608":                   "userNamespaces.idsPerPod=262144",
		"userNamespaces.idsPerPod=67108864":                 "userNamespaces.idsPerPod=33554432",
		"maxPods=200 --set userNamespaces.idsPerPod=196608": "userNamespaces.idsPerPod=262144",
		"maxPods=70000": "maxPods=65535",
	} {
		line := "verify --root " + root + " --set " + settings
		saysInOrder(t, line, "try --set "+better)
		saysNot(t, line, "apply your change")
	}
	wide := withKubelet(t, joinedNode(t, withIDsPerPod(1<<25)), true)
	saysInOrder(t, "verify --set maxPods=200 --root "+wide, "try --set maxPods=127")
}

// A copy may lack /etc/subuid, which can make the setting valid.
func TestRangeOfUserIDsInACopy(t *testing.T) {
	n := joinedNode(t, withIDsPerPod(3*defaultIDs))
	root := withKubelet(t, n, false)
	if err := os.RemoveAll(root + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	saysNot(t, "verify "+root, "user IDs")
	saysNot(t, "verify --root "+withKubelet(t, changedNode(n, withNodeFile("sos_commands/", "")), false), "user IDs")
}

func TestIDsPerPodThatACopyMayLack(t *testing.T) {
	kubeletDir := func(recorded, configured int, changes ...nodeChange) string {
		n := isolatedNode(t, "1.35", recorded, configured)
		n.Files["kubeadm-flags.env"] = []byte(`KUBELET_KUBEADM_ARGS="--v=2"`)
		copied := t.TempDir()
		if err := os.CopyFS(copied, os.DirFS(withKubelet(t, changedNode(n, changes...), false)+"/var/lib/kubelet")); err != nil {
			t.Fatal(err)
		}
		return "verify " + copied
	}
	const mayBeSet = "userNamespaces.idsPerPod may be set in"
	says(t, kubeletDir(wideIDs, 0)+" --kubelet 1.35", exitUndecided, mayBeSet)
	says(t, kubeletDir(wideIDs, 0), exitUndecided)
	saysInOrder(t, kubeletDir(wideIDs, 0)+" --kubelet 1.34", "131072 user IDs")
	saysInOrder(t, kubeletDir(wideIDs, defaultIDs)+" --kubelet 1.35", "131072 user IDs")
	saysNot(t, kubeletDir(defaultIDs, 0)+" --kubelet 1.35", mayBeSet)
	saysNot(t, kubeletDir(0, 0)+" --kubelet 1.35", mayBeSet) // the record is damaged
	gateOff := func(n *fakenode.Node) {
		n.Config["featureGates"] = map[string]bool{"UserNamespacesSupport": false, "ProcMountType": false}
	}
	saysNot(t, kubeletDir(wideIDs, 0, gateOff)+" --kubelet 1.35", mayBeSet)

	// A running system has all its files.
	live := joinedNode(t, withRecordAt(defaultIDs), withoutNodeFile(flagsOfKubeadm))
	live.RecordUserNamespace(fakenode.CachePod, wideIDs)
	saysInOrder(t, "verify --root "+withKubelet(t, live, false), "131072 user IDs")
}

// Kubelet 1.35 refuses a flag of kubeadm 1.34. The other faults show only once that flag is gone.
func TestCauseBehindKubeadmsFlag(t *testing.T) {
	const checkAgain = "also check the ConfigMap kubelet-config. After kubeadm upgrade, run ckpt verify again before you restart"
	for cause, changes := range map[string][]nodeChange{
		"but prod/cache-0 has 65536 user IDs": {withRecordAt(wideIDs), withIDsPerPod(wideIDs)},
		"has a damaged user namespace record": {func(n *fakenode.Node) { n.Files[recordOfCache] = []byte("{") }},
		"must be a power of two":              {withIDsPerPod(3 * defaultIDs)},
		"user IDs outside":                    {withRecordAt(lastBlock)},
		"swap is on":                          {turnSwapOn},
		"expired on":                          {expireClient},
	} {
		n := changedNode(joinedNode(t, withRelease("1.34"), withKubeletFlag("--pod-infra-container-image=pause")), changes...)
		line := "verify --kubelet next --root " + withKubelet(t, n, true)
		saysInOrder(t, line, "--pod-infra-container-image is unknown", cause, "  fix ")
		if strings.HasPrefix(cause, "but") {
			saysInOrder(t, line, checkAgain)
		}
	}
}
