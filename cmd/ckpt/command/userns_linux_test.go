package command

import (
	"maps"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const defaultIDs, wideIDs = 65536, 131072

var recordOfCache = fakenode.UserNamespaceFile(fakenode.CachePod)

// isolatedNode returns a node with running pods, where prod/cache-0 has recorded a number of IDs. configured may be 0 for no setting.
func isolatedNode(t *testing.T, release string, recorded, configured int) *fakenode.Node {
	n := pinnedControlPlane(t)
	n.Release = release
	recordRequests(n)
	n.RecordUserNamespace(fakenode.CachePod, recorded)
	if configured != 0 {
		n.Config["userNamespaces"] = map[string]int{"idsPerPod": configured}
	}
	return n
}

// withKubelet writes the node, and returns its root. A kubelet runs there if runs is set.
func withKubelet(t *testing.T, n *fakenode.Node, runs bool) string {
	root := socketDir(t)
	n.Write(root)
	if runs {
		startKubelet(t, root)
	}
	return root
}

func TestUserNamespaceThatTheKubeletAccepts(t *testing.T) {
	setRecord := func(content string) nodeChange {
		return func(n *fakenode.Node) { n.Files[recordOfCache] = []byte(content) }
	}
	turnGateOff := func(n *fakenode.Node) {
		n.Config["featureGates"] = map[string]bool{"UserNamespacesSupport": false, "ProcMountType": false}
	}
	for title, c := range map[string]struct {
		release              string
		recorded, configured int
		changes              []nodeChange
	}{
		"the default":                     {"1.35", defaultIDs, 0, nil},
		"the configured length":           {"1.35", wideIDs, wideIDs, nil},
		"a setting that 1.34 ignores":     {"1.34", defaultIDs, wideIDs, nil},
		"an empty file":                   {"1.35", wideIDs, 0, []nodeChange{setRecord("")}},
		"a wrong length without the gate": {"1.35", wideIDs, 0, []nodeChange{turnGateOff}},
		"damage without the gate":         {"1.35", wideIDs, 0, []nodeChange{turnGateOff, setRecord("{")}},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			n := changedNode(isolatedNode(t, c.release, c.recorded, c.configured), c.changes...)
			says(t, "verify --root "+withKubelet(t, n, true), exitGood)
		})
	}
}

func TestUserNamespaceWithAWrongLength(t *testing.T) {
	const (
		undo   = "fix    undo the change: in /var/lib/kubelet/config.yaml under userNamespaces set idsPerPod: "
		goBack = "fix    go back to the release and settings with which the kubelet last ran. If you change them again later, drain"
	)
	for title, c := range map[string]struct {
		release              string
		recorded, configured int
		runs                 bool
		args, want           string
	}{
		"a removed setting":             {"1.35", wideIDs, 0, true, "", undo + "131072"},
		"the same without a kubelet":    {"1.35", wideIDs, 0, false, "", undo + "131072"},
		"an added setting":              {"1.35", defaultIDs, wideIDs, true, "", undo + "65536"},
		"a planned setting":             {"1.35", defaultIDs, 0, true, "--set userNamespaces.idsPerPod=131072", "kubectl drain"},
		"a planned removal":             {"1.35", wideIDs, wideIDs, true, "--set userNamespaces=null", "kubectl drain"},
		"an upgrade to 1.35":            {"1.34", defaultIDs, wideIDs, true, "--kubelet next", "set idsPerPod: 65536"},
		"a planned rollback":            {"1.35", wideIDs, wideIDs, true, "--kubelet 1.34", "kubectl drain"},
		"a rollback before the restart": {"1.34", wideIDs, wideIDs, true, "", "kubectl drain"},
		"a rollback that has failed":    {"1.34", wideIDs, wideIDs, false, "", goBack},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			line := "verify --root " + withKubelet(t, isolatedNode(t, c.release, c.recorded, c.configured), c.runs) + " " + c.args
			saysInOrder(t, line, "will not start", "prod/cache-0 has", c.want)
			saysNot(t, line, "sudo rm")
			saysNot(t, line, "none solves")
			if c.want != goBack {
				saysNot(t, line, "go back")
			}
		})
	}
}

// A plain copy does not show that its kubelet could drain the node.
func TestFailedRollbackInACopy(t *testing.T) {
	n := isolatedNode(t, "1.34", wideIDs, wideIDs)
	root := withKubelet(t, n, false)
	if err := os.RemoveAll(root + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	saysInOrder(t, "verify "+root, "go back to the release")
}

func TestIDsPerPodThatNoRecordRefuses(t *testing.T) {
	n := isolatedNode(t, "1.35", defaultIDs, 0)
	delete(n.Files, recordOfCache)
	says(t, "verify --set userNamespaces.idsPerPod=131072 --root "+withKubelet(t, n, true), exitUndecided)
}

func TestUserNamespaceLengthThatIsNotJudged(t *testing.T) {
	saysNot(t, "verify --root "+withKubelet(t, isolatedNode(t, "1.36", wideIDs, wideIDs-2), true), "user IDs") // the setting is invalid

	n := isolatedNode(t, "1.36", wideIDs, 0)
	says(t, "verify --only cpu --root "+withKubelet(t, n, true), exitGood)
	n.Config = nil
	says(t, "verify --root "+withKubelet(t, n, true), exitUndecided)
}

func TestDamagedUserNamespaceOfAPodThatDoesNotRun(t *testing.T) {
	rebooted := newFakeNode(t)
	afterBoot(rebooted)
	rebooted.Files[recordOfCache] = []byte("{")
	podIsGone := isolatedNode(t, "1.36", defaultIDs, 0)
	podIsGone.Files[fakenode.UserNamespaceFile(fakenode.UPFPod)] = []byte("{")
	for _, n := range []*fakenode.Node{rebooted, podIsGone} {
		line := "verify --root " + withKubelet(t, n, false)
		saysInOrder(t, line, "sudo rm")
		saysNot(t, line, "recreate")
	}
}

func TestDamagedUserNamespace(t *testing.T) {
	const damaged, recreate = "will not start: prod/cache-0 has a damaged user namespace record", "recreate prod/cache-0"
	n := isolatedNode(t, "1.36", defaultIDs, 0)
	n.Files[recordOfCache] = make([]byte, 141)

	down := withKubelet(t, n, false)
	saysInOrder(t, "verify --root "+down, damaged, "sudo rm "+down+node.StateDir+"/"+recordOfCache, "restart the kubelet", recreate)

	working := "verify --root " + withKubelet(t, n, true)
	saysInOrder(t, working, damaged, "sudo rm", recreate)
	saysNot(t, working, "restart the kubelet")

	before := contents(t, down)
	says(t, "fix --yes --allow-loss --root "+down, exitBad, damaged)
	if contents(t, down) != before {
		t.Error("ckpt fix has changed the node")
	}

	n.Files[fakenode.CPUFile] = nil
	saysInOrder(t, "verify --root "+withKubelet(t, n, false), "problems with its state files.", "sudo rm", "ckpt fix", recreate)

	n.Config = nil // no setting of 1.36 turns the gate off
	saysInOrder(t, "verify --root "+withKubelet(t, n, false), "damaged user namespace record")
}

func TestUserNamespacesOfManyPodsAreNamed(t *testing.T) {
	n := isolatedNode(t, "1.35", wideIDs, 0)
	for _, name := range []string{"a", "b", "c"} {
		uid := strings.Repeat(name, 32)
		n.Pods[uid] = "lab_" + name
		n.RecordUserNamespace(uid, wideIDs)
	}
	saysInOrder(t, "verify --root "+withKubelet(t, n, false), "4 pods have 131072 user IDs", "lab/a, lab/b, lab/c and prod/cache-0")
}

func TestUserNamespaceThatCannotBeRead(t *testing.T) {
	n := isolatedNode(t, "1.35", defaultIDs, 0)
	delete(n.Files, recordOfCache)
	n.Files[recordOfCache+"/file"] = nil
	root := withKubelet(t, n, true)
	for _, input := range []string{"--root " + root, collected(t, root)} {
		says(t, "verify "+input, exitUndecided, "ckpt cannot read "+node.StateDir+"/"+recordOfCache)
	}
}

func TestFixKeepsAKubeletThatARecordWouldStop(t *testing.T) {
	for title, change := range map[string]nodeChange{
		"a wrong length":   func(n *fakenode.Node) { n.RecordUserNamespace(fakenode.CachePod, wideIDs) },
		"a damaged record": func(n *fakenode.Node) { n.Files[recordOfCache] = []byte("{") },
	} {
		t.Run(title, func(t *testing.T) {
			serviceNode(t, "active running", func(n *fakenode.Node) {
				change(n)
				n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
			})
			for _, args := range []string{"", "--allow-loss", "--only cpu", "/var/lib/kubelet/cpu_manager_state"} {
				says(t, "fix --yes --root host "+args, exitBad, "prod/cache-0 has")
				wantVerbs(t, "")
			}
		})
	}
}

func unzipped(t *testing.T, archive string) string { return string(readAll(t, gunzip(t, archive))) }

// An older ckpt refuses an archive with an unknown fact, so only nodes with records may have this one.
func TestCollectUserNamespaces(t *testing.T) {
	n := isolatedNode(t, "1.35", wideIDs, 0)
	n.Files[fakenode.UserNamespaceFile(apiServerUID)] = []byte("password")
	root := withKubelet(t, n, false)
	archive := collected(t, root)
	sameAnswer(t, root, archive, "verify")
	saysInOrder(t, "verify "+archive, "damaged user namespace record", "idsPerPod: 131072")
	if strings.Contains(unzipped(t, archive), "password") {
		t.Error("the archive has the content of a damaged record")
	}

	maps.DeleteFunc(n.Files, func(name string, _ []byte) bool { return strings.HasSuffix(name, "/userns") })
	if strings.Contains(unzipped(t, collected(t, withKubelet(t, n, false))), "userNamespaces") {
		t.Error("the archive of a node without records has the fact userNamespaces")
	}
}

// Kubelets 1.34.3 and 1.35.4 have printed the first three lines.
func TestExplainUserNamespaceErrors(t *testing.T) {
	const (
		failed = `E0109 15:23:33.737930     725 run.go:72] "command failed" err="failed to run Kubelet: failed to create kubelet: ` +
			`create user namespace manager: record pod mappings`
		ofPod = failed + ` for existing pod \"352741b3-9f74-4bb9-98ed-22b104bdbabf\"`
	)
	for line, want := range map[string]string{
		ofPod + `: wrong user namespace length 131072"`:                                                             "userNamespaces.idsPerPod",
		failed + `: wrong user namespace length 131072"`:                                                            "a pod has 131072 user IDs",
		ofPod + `: invalid user namespace mappings file: invalid character '\\x00' looking for beginning of value"`: "pods/UID/userns",
		failed + `: invalid user namespace configuration: UID 0 must be mapped"`:                                    "pods/UID/userns",
	} {
		if code, said := runWithInput(line, "explain", "-"); code != exitBad || !strings.Contains(said, want) {
			t.Errorf("%s: exit code %d, want 1 and %q:\n%s", line, code, want, said)
		}
	}
}
