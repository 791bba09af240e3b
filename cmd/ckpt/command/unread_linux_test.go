package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestDirectoryThatIsABrokenLink(t *testing.T) {
	withBrokenLink := func(dir string) (root string) {
		n := newPodNode(t, podNeeds{pinned: true})
		n.Others["etc/kubelet.yaml"] = toJSON(n.Config)
		n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/etc/kubelet.yaml\n"
		root = n.write(false)[1]
		if err := errors.Join(os.RemoveAll(root+dir), os.Symlink("/mnt/disk/kubelet", root+dir)); err != nil {
			t.Fatal(err)
		}
		return root
	}
	for _, dir := range []string{"/var/lib/kubelet/plugins", "/var/lib/kubelet/device-plugins", "/var/lib/kubelet"} {
		root := withBrokenLink(dir)
		saysAlsoOfArchive(t, root, exitBad, "will not start", dir+" leads through a symbolic link", "bring back /mnt/disk/kubelet")
		says(t, "verify -o prom --root "+root, exitBad, `ckpt_preflight_starts{release="1.36"} 0`)
		says(t, "fix --yes --allow-loss --root "+root, exitBad, "bring back /mnt/disk/kubelet")
	}

	kubeadm := withBrokenLink("/var/lib/kubelet") // the configuration is behind the link too
	setContent(t, kubeadm+"/"+kubeletUnit, "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n")
	saysAlsoOfArchive(t, kubeadm, exitBad, "will not start: /var/lib/kubelet leads through")
	saysNot(t, "verify --root "+kubeadm, "--root-dir")

	copied := withBrokenLink("/var/lib/kubelet")
	if err := os.RemoveAll(copied + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	says(t, "verify --root "+copied, exitUndecided, "symbolic link")
}

func TestInvalidManifestOfARunningPod(t *testing.T) {
	const api = manifestDir + "api.yaml"
	valid := pinnedControlPlane(t).Others[api]
	for name, c := range map[string]struct {
		file, text string
		code       int
		want       string
	}{
		"not YAML":          {api, valid + "\n\t{", exitBad, "api.yaml is invalid"},
		"another kind":      {manifestDir + "10-control", strings.Replace(valid, "Pod", "Pud", 1), exitBad, "10-control is invalid"},
		"empty":             {api, "", exitBad, "api.yaml is invalid"},
		"with a secret":     {api, valid + "\npassword: *hunter2\n", exitBad, "api.yaml is invalid"},
		"deleted":           {manifestDir + "README", "Put manifests here.", exitGood, "the kubelet stops static pods"},
		"unrelated":         {manifestDir + "kustomization.yaml", "resources: []\n", exitGood, "the kubelet stops static pods"},
		"commented out":     {api, "#" + strings.ReplaceAll(valid, "\n", "\n#"), exitGood, "the kubelet stops static pods"},
		"in an archive":     {manifestDir + "api.tar", "api.yaml\x00" + valid, exitGood, "the kubelet stops static pods"},
		"that of a new pod": {manifestDir + "new.yaml", "metadata: {name: new", exitGood, "the kubelet stops static pods"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, root := pinnedControlPlane(t), t.TempDir()
			delete(n.Others, api)
			n.Others[c.file] = c.text
			n.Write(root)
			setModTime(t, root+"/"+c.file, time.Now().Add(time.Minute))
			saysAlsoOfArchive(t, root, c.code, c.want)
			saysNot(t, "verify -o json --root "+root, "hunter2")
		})
	}

	n, root := pinnedControlPlane(t), socketDir(t)
	n.Others[api+".bak"] = valid + "\n\t{"
	n.Write(root)
	says(t, "verify --root "+root, exitGood)

	// A kubelet that has started with the manifest, and still runs the pod, knows better than ckpt.
	listenAsKubelet(t, root+"/var/lib/kubelet")
	setContent(t, root+"/"+api, valid+"\n\t{")
	setModTime(t, root+"/"+api, fakenode.LongAgo)
	says(t, "verify --root "+root, exitGood)
	setModTime(t, root+"/"+api, time.Now().Add(time.Minute))
	says(t, "verify --root "+root, exitBad, "api.yaml is invalid")
}

func TestOldEmptyFileIsNoPodsManifest(t *testing.T) {
	n, root := pinnedControlPlane(t), t.TempDir()
	delete(n.Others, manifestDir+"api.yaml")
	n.Others[manifestDir+"other.yaml"] = ""
	n.Write(root)
	setModTime(t, root+"/"+manifestDir+"other.yaml", time.Unix(1, 0))
	says(t, "verify --root "+root, exitGood, "the kubelet stops static pods")
}

func TestArchiveHasNoTextOfAnInvalidManifest(t *testing.T) {
	n, root := pinnedControlPlane(t), t.TempDir()
	n.Others[manifestDir+"api.yaml"] = "kind: swordfish\n"
	n.Write(root)
	says(t, "verify --root "+root, exitBad, "expected a Pod")
	archive := collected(t, root)
	says(t, "verify "+archive, exitBad, "api.yaml is invalid")
	saysNot(t, "verify -o json "+archive, "swordfish")
}

func TestHarmlessInputReachesNoLimit(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["staticPodPath"] = "/" + manifestDir
	for i, size := range []int{3 << 20, 3 << 19, 3 << 19} {
		n.Others[fmt.Sprint(manifestDir, "snapshot.db", i)] = strings.Repeat("a:\x00", size/3)
	}
	n.Others[kubeletUnit] = "[Service]\nExecStartPre=/opt/hook\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml\n"
	n.Others["opt/hook"] = "#!/bin/sh\n" + strings.Repeat("egrep -q a /etc/x\n", 60)
	n.Others["usr/bin/egrep"] = "#!/bin/sh\nexec grep -E \"$@\"\n"
	saysAlsoOfArchive(t, n.write(false)[1], exitGood)
}

func TestHookThatRunsItself(t *testing.T) {
	const asRoot = `if [ "$(id -u)" != 0 ]; then exec sudo /opt/hook "$@"; fi` + "\n"
	for title, c := range map[string]struct {
		script string
		code   int
		want   string
	}{
		"as root":                {asRoot + "rm -f /tmp/lock\n", exitGood, ""},
		"through another script": {"sh /opt/helper\n", exitGood, ""},
		"with more arguments":    {`[ "$1" = locked ] || bash /opt/hook locked "$@"` + "\n", exitGood, ""},
		"and deletes a file":     {asRoot + "rm -f /var/lib/kubelet/cpu_manager_state\n", exitUndecided, "may delete cpu_manager_state"},
		"to delete a file":       {`[ -n "$1" ] || /opt/hook /var/lib/kubelet/cpu_manager_state` + "\nrm -f $1\n", exitUndecided, "may delete"},
	} {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{pinned: true})
			n.Others[kubeletUnit] = "[Service]\nExecStartPre=/opt/hook\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml $ARGS\n"
			n.Others["opt/hook"], n.Others["opt/helper"] = "#!/bin/sh\n"+c.script, "/opt/hook\n"
			saysAlsoOfArchive(t, n.write(false)[1], c.code, c.want)
			if c.code == exitGood {
				n.Files[fakenode.CPUFile] = []byte{}
				says(t, "fix --yes"+n.flags(), exitGood)
			}
		})
	}
}

func TestStepsEndAlthoughAnInputIsPastALimit(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["staticPodPath"], n.kubeletRuns = "/"+manifestDir, true
	n.Others[manifestDir+"a.yaml"] = strings.Repeat("#", 3<<20)
	says(t, "verify --set cpuManagerPolicy=none --root "+n.write(false)[1], exitBad, "never exits 0")
}

func TestInputPastALimit(t *testing.T) {
	repeated := func(n *podNode, count int, pattern, text string) {
		for i := range count {
			n.Others[fmt.Sprintf(pattern, i)] = text
		}
	}
	withHook := func(n *podNode, script string) {
		n.Others[kubeletUnit] = "[Service]\nExecStartPre=/opt/hook\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml $ARGS\n"
		n.Others["opt/hook"] = "#!/bin/sh\n" + script
	}
	comment := "#" + strings.Repeat("x", 1<<20) + "\n"
	for limit, change := range map[string]func(*podNode){
		"the limit is 256":   func(n *podNode) { repeated(n, 257, manifestDir+"%d.yaml", "") },
		"the limit is 2 MiB": func(n *podNode) { n.Others[manifestDir+"a.yaml"] = strings.Repeat(comment, 2) },
		"the limit for all manifests of static pods is 2 MiB": func(n *podNode) { repeated(n, 3, manifestDir+"%d.yaml", comment) },
		"more than 100 containers": func(n *podNode) {
			n.Others[manifestDir+"a.yaml"] = "kind: Pod\nspec:\n  containers:\n" + strings.Repeat("  - name: a\n", 101)
		},
		"the limit for all backups": func(n *podNode) {
			repeated(n, 3, "var/lib/kubelet/cpu_manager_state.ckpt-backup-%d", strings.Repeat(comment, 9))
		},
		"the limit is 1 MiB": func(n *podNode) { withHook(n, comment) },
		"may delete files": func(n *podNode) { // the hook cannot change the flags
			withHook(n, comment)
			n.Others[kubeletUnit] = strings.Replace(n.Others[kubeletUnit], " $ARGS", "", 1)
		},
		"32 wrappers and scripts": func(n *podNode) { withHook(n, strings.Repeat("nice /bin/true\n", 40)) },
		"the limit for a script":  func(n *podNode) { withHook(n, "a=12345678\n"+strings.Repeat("a=$a$a\n", 20)) },
		"may delete": func(n *podNode) {
			withHook(n, "rm -f /var/lib/kubelet/{"+strings.Repeat("other,", 40)+"cpu_manager_state}\n")
		},
		"more than 100 services": func(n *podNode) {
			withHook(n, "")
			repeated(n, 100, "etc/systemd/system/kubex%d.service", "[Service]\nExecStart=/bin/true\n")
		},
	} {
		t.Run(limit, func(t *testing.T) {
			t.Parallel()
			n := newPodNode(t, podNeeds{pinned: true})
			n.Config["staticPodPath"] = "/" + manifestDir
			change(n)
			root := n.write(false)[1]
			saysAlsoOfArchive(t, root, exitUndecided, limit)
			says(t, "fix --yes --root "+root, exitUndecided, limit)
		})
	}
}

func TestLimitHidesNoProblemAndBlocksNoRepair(t *testing.T) {
	n := newPodNode(t, podNeeds{pinned: true})
	n.Config["staticPodPath"] = "/" + manifestDir
	n.Others[manifestDir+"a.yaml"] = strings.Repeat("#", 3<<20)
	intact := string(n.Files[fakenode.CPUFile])
	n.Files[fakenode.CPUFile] = []byte{}
	root := n.write(false)[1]
	says(t, "verify --root "+root, exitBad, "will not start", "the limit is 2 MiB")
	says(t, "fix --yes --root "+root, exitUndecided, "the limit is 2 MiB")
	if got := contentOf(t, root+namedCPUFile); got != intact {
		t.Errorf("the CPU file is %q, want %q", got, intact)
	}
}

func TestListOfPodsPastItsLimit(t *testing.T) {
	effort.Long(t)
	t.Parallel()
	var containers, pods []string
	for i := range 100 {
		containers = append(containers, fmt.Sprintf(`{"name":"c%d"}`, i))
	}
	for i := range 6000 {
		pods = append(pods, fmt.Sprintf(`{"kind":"Pod","metadata":{"namespace":"a","name":"p%[1]d","uid":"%[1]d"},"spec":{"containers":[%[2]s]}}`,
			i, strings.Join(containers, ",")))
	}
	list := t.TempDir() + "/pods.json"
	setContent(t, list, `{"kind":"List","items":[`+strings.Join(pods, ",")+"]}")
	says(t, "verify --pods "+list+newPodNode(t, podNeeds{}).flags(), exitUndecided, "the limit for their specs is 64 MiB", "--field-selector")
}

func TestPodLevelResourcesAreInvalidOnlyFor135AndLater(t *testing.T) {
	const api = manifestDir + "api.yaml"
	n, root := pinnedControlPlane(t), t.TempDir()
	n.Others[api] = strings.Replace(n.Others[api], "spec: {", "spec: {resources: {limits: {example.com/gpu: 1}}, ", 1)
	n.Others["usr/bin/kubelet"] = "\x00v1.34.3\x00"
	n.Write(root)
	for _, place := range []string{root, collected(t, root)} {
		for releases, want := range map[string]int{"1.34": 0, "1.35": 1, "1.34,1.35": 1, "1.35,1.36": 2} {
			_, out, errs := runCkpt("verify", place, "--kubelet", releases, "-o", "json")
			var answer struct {
				Answers []struct{ Causes []string }
			}
			if err := json.Unmarshal([]byte(out), &answer); err != nil {
				t.Fatal(err, errs)
			}
			refusals := 0
			for _, a := range answer.Answers {
				refusals += strings.Count(strings.Join(a.Causes, "\n"), "api.yaml is invalid")
			}
			if refusals != want {
				t.Errorf("%s of %s: %d releases refuse the manifest, want %d:\n%q", releases, place, refusals, want, answer)
			}
		}
	}
}

func TestEveryItemOfALongListIsChecked(t *testing.T) {
	n := newPodNode(t, podNeeds{})
	var taints []any
	for i := range 1000 {
		taints = append(taints, map[string]string{"key": fmt.Sprint("key", i), "effect": "NoSchedule"})
	}
	n.Config["registerWithTaints"] = taints
	says(t, "verify"+n.flags(), exitGood)
	n.Config["registerWithTaints"] = append(taints, map[string]string{"key": "last", "effect": "Never"})
	says(t, "verify"+n.flags(), exitBad, "will not start")
}
