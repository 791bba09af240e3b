package command

import (
	"bytes"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	apiManifest   = manifestDir + "api.yaml"
	referenceGate = "PreventStaticPodAPIReferences"
	refusesPod    = "will stop default/api-"
	readsOnlyPart = "ckpt has checked only a part"
)

// controlPlaneOf returns a node of this release on which only a static API server runs, without exclusive CPUs.
func controlPlaneOf(t *testing.T, release string) *fakenode.Node {
	n := newFakeNode(t)
	n.MakeIdle()
	n.Release = release
	delete(n.Config, "memoryManagerPolicy")
	delete(n.Config, "reservedMemory")
	delete(n.Config, "cpuManagerPolicy")
	n.Pods = map[string]string{apiServerUID: "default_api-" + n.Name}
	n.Encode(fakenode.CPUFile, &kubelet.CPUState{PolicyName: "static", Entries: map[string]map[string]string{apiServerUID: {"app": "0-15"}}})
	n.StartContainers()
	n.Files = map[string][]byte{fakenode.DeviceFile: n.Files[fakenode.DeviceFile]}
	addManifest(n, "api", 1)
	return n
}

func editManifest(n *fakenode.Node, old, replacement string) {
	n.Others[apiManifest] = strings.Replace(n.Others[apiManifest], old, replacement, 1)
}

// withReference returns the root of a node whose static pod has a Secret volume. gates are its feature gates.
func withReference(t *testing.T, release string, gates map[string]bool, changes ...func(*fakenode.Node)) string {
	n, root := controlPlaneOf(t, release), socketDir(t)
	n.Config["featureGates"] = gates
	editManifest(n, "spec: {", "spec: {volumes: [{name: keys, secret: {secretName: swordfish}}], ")
	for _, change := range changes {
		change(n)
	}
	n.Write(root)
	return root
}

func TestStaticPodThatRefersToAnAPIObject(t *testing.T) {
	off := map[string]bool{referenceGate: false}
	for name, c := range map[string]struct {
		release string
		gates   map[string]bool
		flags   string
		code    int
	}{
		"before the gate":     {"1.33", nil, "", exitGood},
		"upgrade":             {"1.33", nil, "--kubelet next", exitBad},
		"upgrade, gate off":   {"1.33", nil, "--kubelet next --set featureGates." + referenceGate + "=false", exitGood},
		"binary was replaced": {"1.34", nil, "", exitBad},
		"gate off":            {"1.35", off, "--kubelet next", exitGood},
		"all beta gates off":  {"1.34", map[string]bool{"AllBeta": false}, "", exitGood},
		"gate is turned on":   {"1.35", off, "--set featureGates." + referenceGate + "=true", exitBad},
		"gate is removed":     {"1.36", off, "--kubelet next", exitBad},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := withReference(t, c.release, c.gates)
			for _, node := range []string{"--root " + root, collected(t, root)} {
				line := "verify " + c.flags + " " + node
				if c.code == exitGood {
					says(t, line, exitGood)
					continue
				}
				says(t, line, exitBad, "default/api-", "spec.volumes[0].secret", "api.yaml so that it refers to no API object")
				saysNot(t, line, "which is normal")
				saysNot(t, line+" -o json", "swordfish")
			}
		})
	}
}

func TestManifestIsCorrectedBeforeItsGateIsRemoved(t *testing.T) {
	off := map[string]bool{referenceGate: false}
	for _, root := range []string{withReference(t, "1.36", off), withReference(t, "1.37", off, reboot)} {
		_, out, _ := run(0, nil, "verify", "--kubelet", "1.37", "--root", root)
		correction, removal := strings.Index(out, "api.yaml so that"), strings.Index(out, "remove "+referenceGate)
		if correction < 0 || removal < correction {
			t.Errorf("want a step for the manifest, and then one for the gate:\n%s", out)
		}
	}
}

// No pod can be stopped after a reboot, so the manifest must not keep the kubelet down.
func TestReferenceAfterAReboot(t *testing.T) {
	saysAlsoOfArchive(t, withReference(t, "1.34", nil, reboot), exitGood, "will skip the manifest /"+apiManifest, "spec.volumes[0].secret")
}

func TestRunningKubeletHasAcceptedAReference(t *testing.T) {
	root := withReference(t, "1.35", nil)
	listenAsKubelet(t, root+"/var/lib/kubelet")
	says(t, "verify --root "+root, exitGood)
	says(t, "verify --kubelet next "+collected(t, root), exitBad, refusesPod)
	setModTime(t, root+"/usr/bin/kubelet", time.Now().Add(time.Minute))
	saysAlsoOfArchive(t, root, exitBad, refusesPod)
}

// writeEdited writes the node, and makes its manifests newer than its pods.
func writeEdited(t *testing.T, n *fakenode.Node) (root string) {
	root = socketDir(t)
	n.Write(root)
	for name := range n.Others {
		if strings.HasPrefix(name, manifestDir) {
			setModTime(t, root+"/"+name, time.Now().Add(time.Minute))
		}
	}
	return root
}

func TestMistakeInAManifest(t *testing.T) {
	for _, c := range []struct{ old, replacement, why string }{
		{"image: app", "image: app, volumeMounts: [{name: audit, mountPath: /a}]", `names the volume "audit"`},
		{"image: app", "image: app, env: [{name: A, value: 4}]", "spec.containers[0].env[0].value must be a string"},
		{"spec: {", "spec: {volumes: [{name: a}, {name: a}], ", "spec.volumes[1] has the same name as an earlier volume"},
		{"name: api", "name: API", "metadata.name is not a valid name"},
		{"name: api", "", "metadata.name is missing"},
	} {
		t.Run(c.why, func(t *testing.T) {
			t.Parallel()
			n := controlPlaneOf(t, "1.35")
			editManifest(n, c.old, c.replacement)
			n.Others[manifestDir+"control.yaml"] = n.Others[apiManifest] // so that the file's name gives no hint
			delete(n.Others, apiManifest)
			root := writeEdited(t, n)
			says(t, "verify --root "+root, exitBad, c.why)
			saysAlsoOfArchive(t, root, exitBad, refusesPod, "control.yaml is invalid")
		})
	}
}

func TestMistakeInTheManifestOfAnotherPod(t *testing.T) {
	n := controlPlaneOf(t, "1.35")
	delete(n.Others, apiManifest)
	n.Others[manifestDir+"proxy.yaml"] = "apiVersion: v1\nkind: Pod\nmetadata: {name: proxy}\nspec: {containers: [{name: api}]}"
	saysAlsoOfArchive(t, writeEdited(t, n), exitGood, "the kubelet stops static pods", "will skip the manifest /"+manifestDir+"proxy.yaml")
}

func TestNoteOnUnreadManifests(t *testing.T) {
	n := controlPlaneOf(t, "1.35")
	editManifest(n, "spec: {", "spec: {hostNetwrok: true, ")
	addManifest(n, "new", 1)
	root := writeEdited(t, n)
	saysAlsoOfArchive(t, root, exitGood, "/"+apiManifest, "/"+manifestDir+"new.yaml", readsOnlyPart)

	if err := os.Remove(root + "/" + manifestDir + "new.yaml"); err != nil {
		t.Fatal(err)
	}
	setModTime(t, root+"/"+apiManifest, time.Unix(1, 0)) // older than its pod
	saysNot(t, "verify --root "+root, readsOnlyPart)

	setModTime(t, root+"/"+apiManifest, time.Now().Add(time.Minute))
	listenAsKubelet(t, root+"/var/lib/kubelet")
	saysNot(t, "verify --root "+root, readsOnlyPart)
}

func TestWhoseManifestAnEmptyFileWas(t *testing.T) {
	for _, c := range []struct {
		file         string
		isDirChanged bool
		code         int
	}{
		{"kube-vip.yaml", true, exitGood},
		{"api-proxy.yaml", true, exitGood},
		{"10-api-pod.yaml", true, exitBad},
		{"control.yaml", false, exitBad},
	} {
		n := controlPlaneOf(t, "1.35")
		delete(n.Others, apiManifest)
		n.Others[manifestDir+c.file] = ""
		root, changed := writeEdited(t, n), time.Unix(1, 0)
		if c.isDirChanged {
			changed = time.Now().Add(time.Minute)
		}
		setModTime(t, root+"/"+manifestDir, changed)
		saysAlsoOfArchive(t, root, c.code, map[int]string{exitGood: "the kubelet stops static pods", exitBad: c.file + " is invalid"}[c.code])
	}
}

func TestOldCopyWithAMistakeWasNoManifest(t *testing.T) {
	n, root := controlPlaneOf(t, "1.35"), socketDir(t)
	editManifest(n, "image: app", "image: 4")
	n.Others[apiManifest+".orig"] = n.Others[apiManifest]
	delete(n.Others, apiManifest)
	n.Write(root)
	setModTime(t, root+"/"+apiManifest+".orig", time.Unix(1, 0)) // older than the pod
	saysAlsoOfArchive(t, root, exitGood, "the kubelet stops static pods")
}

func TestBackupWithAReferenceDoesNotBlockARepair(t *testing.T) {
	n, root := pinnedControlPlane(t), t.TempDir()
	n.Others[manifestDir+"api.bak"] = strings.Replace(n.Others[apiManifest], "spec: {", "spec: {serviceAccountName: api, ", 1)
	n.Files[fakenode.CPUFile] = []byte{}
	n.Write(root)
	says(t, "fix --yes --root "+root, exitGood, "wrote cpu_manager_state")
}

// withOldFile returns the root of a node whose running kubelet has started with one more file among its manifests.
func withOldFile(t *testing.T, name, text string) (root string) {
	n, root := controlPlaneOf(t, "1.35"), socketDir(t)
	n.Others[manifestDir+name] = text
	n.Write(root)
	setModTime(t, root+"/"+manifestDir+name, fakenode.LongAgo)
	listenAsKubelet(t, root+"/var/lib/kubelet")
	return root
}

func TestNoteOnAManifestWhosePodIsGone(t *testing.T) {
	const pod = "apiVersion: v1\nkind: Pod\nmetadata: {name: db}\nspec:\n  containers: [{name: db, image: db}]\n"
	commentedOut := "#" + strings.ReplaceAll(pod, "\n", "\r\n#")
	for title, c := range map[string]struct {
		file, text string
		notes      int
	}{
		"a typo":              {"db.yaml", strings.Replace(pod, "metadata:", "metadata;", 1), 1},
		"a mistake":           {"db.yml", strings.Replace(pod, ", image: db", "", 1), 1},
		"a reference":         {"db.yaml", pod + "  serviceAccountName: db", 1},
		"two reasons":         {"db.yaml", pod + "  resourceClaims: [{name: a}]", 1},
		"empty":               {"db.json", "", 1},
		"a backup":            {"db.yaml.bak", pod + "\t{", 0},
		"commented out":       {"db.yaml", commentedOut, 0},
		"comments with a BOM": {"db.yaml", "\ufeff" + commentedOut, 0},
	} {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			root := withOldFile(t, c.file, c.text)
			for _, node := range [][]string{{"--root", root}, {collected(t, root)}} {
				code, out, _ := runCkpt(append([]string{"verify"}, node...)...)
				if code != exitGood || strings.Count(out, manifestDir+c.file) != c.notes {
					t.Errorf("exit code %d, want 0 and %d notes on %s:\n%s", code, c.notes, c.file, out)
				}
			}
		})
	}
}

func TestSkippedFileStaysMasked(t *testing.T) {
	const password = "walnut" // it looks like any word
	for _, text := range []string{
		"apiVersion: v1\nkind: Secret\nstringData: {password: walnut}",
		"walnut",
		"- walnut",
		"kind: walnut",
		"kind: [walnut]",
		"password: *walnut",
		"password: {{ walnut }}",
		"password: !!int walnut",
		`password: !!float "walnut of type: nut"`,
		"null: {password: walnut}",
		"~: walnut",
		`{"password": walnut}`,
		"apiVersion: v1\nkind: Pod\nmetadata: {name: db}\nspec: {containers: [{name: db, image: db, env: [walnut], args: walnut}]}",
	} {
		t.Run(text, func(t *testing.T) {
			t.Parallel()
			root := withOldFile(t, "values.yaml", text)
			saysAlsoOfArchive(t, root, exitGood, "will skip the manifest /"+manifestDir+"values.yaml")
			for _, command := range []string{"verify", "verify -o json", "explain", "fix --dry-run"} {
				saysNot(t, command+" --root "+root, password)
			}
			if bytes.Contains(readAll(t, gunzip(t, collected(t, root))), []byte(password)) {
				t.Error("the archive has the password")
			}
		})
	}
}

func TestMistakeInAManifestAndItsBackup(t *testing.T) {
	n := controlPlaneOf(t, "1.35")
	editManifest(n, "spec: {", "spec: {volumes: [{name: a}, {name: a}], ")
	n.Others[apiManifest+".bak"] = n.Others[apiManifest]
	root := writeEdited(t, n)
	says(t, "verify --root "+root, exitBad, "correct /"+apiManifest+"\n")
	saysNot(t, "verify --root "+root, ".bak")
}

// The pod ran from its backup, so the running kubelet has not accepted the reference.
func TestBackupHasJustGotAReferenceToo(t *testing.T) {
	root := withReference(t, "1.35", nil, func(n *fakenode.Node) { n.Others[manifestDir+"api.bak"] = n.Others[apiManifest] })
	listenAsKubelet(t, root+"/var/lib/kubelet")
	setModTime(t, root+"/"+manifestDir+"api.bak", time.Now().Add(time.Minute))
	says(t, "verify --root "+root, exitBad, refusesPod)
}
