package command

import (
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const waitForReplacement = "is a new manifest, or an edit has changed its content, wait until the pod has been replaced"

// withEmptyCPUFile returns a node with a pinned static pod, whose CPU file ckpt fix can rebuild.
func withEmptyCPUFile(t *testing.T) *fakenode.Node {
	n := pinnedControlPlane(t)
	recordRequests(n)
	n.Files[fakenode.CPUFile] = []byte{}
	return n
}

// refusalToStop runs ckpt fix, expects that it leaves the kubelet alone, and returns the reason.
func refusalToStop(t *testing.T, args string) string {
	t.Helper()
	code, _, errs := run(0, nil, strings.Fields("fix --yes --root host "+args)...)
	if code != exitBad || !strings.Contains(errs, "would no longer be safe once it is stopped") {
		t.Fatalf("exit code %d, want a refusal:\n%s", code, errs)
	}
	wantVerbs(t, "")
	return errs
}

// pasteTouch runs the touch command of a refusal on the node in the directory host.
func pasteTouch(t *testing.T, refusal string) {
	t.Helper()
	touch := regexp.MustCompile(`sudo (touch .*)`).FindStringSubmatch(refusal)
	if touch == nil || !strings.Contains(refusal, waitForReplacement) || strings.Contains(refusal, "systemctl") {
		t.Fatalf("want a wait and a touch, and no stop:\n%s", refusal)
	}
	if !strings.Contains(refusal, "unchanged apart from comments and formatting") { // the kubelet hashes the decoded pod
		t.Errorf("want the touch for a reformatted manifest too:\n%s", refusal)
	}
	if out, err := exec.Command("sh", "-c", strings.Replace(touch[1], "/etc/", "host/etc/", 1)).CombinedOutput(); err != nil {
		t.Fatalf("%s: %v: %s", touch[1], err, out)
	}
}

func TestTouchEndsTheRefusal(t *testing.T) {
	for name, c := range effort.FewOf(2, map[string]struct{ file, args string }{
		"the node":           {"api.yaml", ""},
		"one file":           {"api.yaml", namedCPUFile},
		"with --allow-loss":  {"api.yaml", "--allow-loss"},
		"a name with quotes": {"bob's $(api) pod.yaml", ""},
	}) {
		t.Run(name, func(t *testing.T) {
			n := withEmptyCPUFile(t)
			manifest := n.Others[apiManifest]
			delete(n.Others, apiManifest)
			n.Others[manifestDir+c.file] = manifest
			underSystemd(t, n)
			runAmongManifests(t, "host", "touch *")
			pasteTouch(t, refusalToStop(t, c.args))
			wantRepair(t, c.args)
		})
	}
}

// After the first touch, the backup has the times of a file that cp -p has just made.
func TestTouchEndsTheRefusalForABackup(t *testing.T) {
	n := withEmptyCPUFile(t)
	n.Others[apiManifest+".bak"] = n.Others[apiManifest]
	underSystemd(t, n)
	runAmongManifests(t, "host", "touch api.yaml.bak .")
	pasteTouch(t, refusalToStop(t, ""))
	pasteTouch(t, refusalToStop(t, ""))
	wantRepair(t, "")
}

func TestRefusalNamesOnlyItsOwnManifests(t *testing.T) {
	for name, c := range effort.FewOf(2, map[string]struct {
		command, named string
		hasTouch       bool
	}{
		"a backup that does not run":    {"touch *", "api.yaml", true},
		"a typo lets the backup win":    {"sed -i 's/metadata:/metadata;/' api.yaml", "api.yaml", true},
		"another container":             {"sed -i 's/name: app/name: main/' api.yaml", "api.yaml", false},
		"a new backup with an old time": {"cp -p api.yaml api.yaml.orig", "api.yaml.orig", true},
	}) {
		t.Run(name, func(t *testing.T) {
			n := withEmptyCPUFile(t)
			n.Others[manifestDir+"api.bak"] = n.Others[apiManifest]
			underSystemd(t, n)
			runAmongManifests(t, "host", c.command)
			refusal := refusalToStop(t, "")
			namesOneFile := strings.Count(refusal, waitForReplacement) == 1 && strings.Contains(refusal, manifestDir+c.named+" "+waitForReplacement)
			if !namesOneFile || strings.Contains(refusal, "touch") != c.hasTouch {
				t.Errorf("want only %s, with a touch command: %t\n%s", c.named, c.hasTouch, refusal)
			}
		})
	}
}

// Only a kubelet stops a static pod, so the pod runs on while the operator takes these steps.
func TestStepsForAStaticPodWithoutAKubelet(t *testing.T) {
	const back = "once the kubelet runs and the pod has stopped, move the manifest of static pod default/api-node-07 back"
	serviceNode(t, "failed failed", func(usual *fakenode.Node) { *usual = *withEmptyCPUFile(t) })
	runAmongManifests(t, "host", "touch api.yaml")
	saysInOrder(t, "verify --root host", " out of /etc/kubernetes/manifests/\n", "sudo ckpt fix", back)
	saysNot(t, "verify -o json --root host", "and wait until the pod")
	if err := os.Remove("host/" + apiManifest); err != nil {
		t.Fatal(err)
	}
	says(t, "fix --yes --root host", exitGood, "the kubelet stops static pods that have no valid manifest")
	wantVerbs(t, "start")
}

func TestWaitComesFirstIfAKubeletCanStopThePod(t *testing.T) {
	const wait = " out of /etc/kubernetes/manifests/, and wait until the pod has stopped\n"
	n := pinnedControlPlane(t)
	recordRequests(n)
	n.Release = "1.36"
	running, down := afterChange(t, n, "true"), t.TempDir()
	n.Write(down)
	copied := t.TempDir()
	n.Write(copied)
	if err := os.RemoveAll(copied + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	for name, question := range map[string]string{
		"a running kubelet":                   "--root " + running,
		"a kubelet that starts for the drain": "--set reservedSystemCPUs=0-3 --root " + down,
		"a copy of the node":                  copied,
	} {
		t.Run(name, func(t *testing.T) {
			saysInOrder(t, "verify --kubelet next "+question, wait)
			saysNot(t, "verify --kubelet next "+question, "once the kubelet runs")
		})
	}
}
