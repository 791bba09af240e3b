package command

import (
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// collected returns the name of the archive of the node in dir.
func collected(t *testing.T, dir string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "node.tar.gz")
	if code, out, errs := run(0, nil, "collect", "--root", dir, file); code != exitGood {
		t.Fatalf("collect: exit code %d: %s%s", code, out, errs)
	}
	return file
}

// sameAnswer runs a command on a node and on its archive. They may differ in where a fix is run.
func sameAnswer(t *testing.T, dir, archive string, args ...string) {
	t.Helper()
	anywhere := strings.NewReplacer(" --root "+dir, "", dir, "", archive, "", ", run on the node: ", ": ", "on the node: ", "",
		"ckpt fix "+dir, "ckpt fix", "sudo ckpt fix", "ckpt fix", "sudo ckpt verify", "ckpt verify", "sudo ckpt explain", "ckpt explain")
	wantCode, want, _ := run(0, nil, slices.Concat(args, []string{dir})...)
	code, got, errs := run(0, nil, slices.Concat(args, []string{archive})...)
	if code != wantCode || anywhere.Replace(got) != anywhere.Replace(want) {
		t.Errorf("%s: exit code %d:\n%s%swant %d:\n%s", args, code, got, errs, wantCode, want)
	}
}

func TestCollectKeepsTheAnswer(t *testing.T) {
	for _, s := range effort.Sample(fakenode.Situations) {
		t.Run(s.Title, func(t *testing.T) {
			t.Parallel()
			dir := sharedTree(t, s)
			archive := collected(t, dir)
			args := []string{"verify", "--strict"}
			if strings.HasPrefix(s.Args, "-") {
				args = append(args, strings.Fields(s.Args)...)
			}
			sameAnswer(t, dir, archive, args...)
			sameAnswer(t, dir, archive, "explain")
		})
	}
}

func TestCollectLeavesOutSecrets(t *testing.T) {
	const secret = "hunter2"
	n, dir := newFakeNode(t), t.TempDir()
	n.LaunchWithFlags("--manifest-url-header=Authorization:"+secret, "staticPodURL: https://me:"+secret+"@host # "+secret)
	n.Config["staticPodURLHeader"] = map[string][]string{"Authorization": {secret}}
	n.Others["usr/lib/systemd/system/kubelet.service"] += "Environment=HTTPS_PROXY=" + secret + "\n"
	n.Others["var/lib/kubelet/kubeadm-flags.env"] += "TOKEN=" + secret + "\n"
	n.Others["usr/bin/kubelet"] = "\x00v1.37.2\x00" + secret
	id := strings.Repeat("a", 64)
	for _, name := range []string{"var/lib/kubelet/kubeconfig", "var/lib/kubelet/pki/kubelet.key", "etc/kubelet.d/notes", "proc/1/environ", "proc/1/cmdline",
		"var/lib/kubelet/plugins/x/checkpoint.json", "var/lib/kubelet/pods/" + fakenode.DPDKPod + "/containers/worker/1", "var/log/pods/prod_dpdk-7x_" + fakenode.DPDKPod + "/app/0.log"} {
		n.Others[name] = secret
	}
	n.Others["run/containerd/io.containerd.runtime.v2.task/k8s.io/"+id+"/config.json"] =
		`{"process":{"env":["A=` + secret + `"]},"annotations":{"io.kubernetes.cri.container-name":"planted","a":"` + secret + `"}}`
	for _, cgroup := range []string{"", "/kubepods", "/kubepods/pod" + fakenode.DPDKPod, "/kubepods/pod" + fakenode.DPDKPod + "/" + id} {
		for name, text := range map[string]string{"cgroup.events": "populated 1\n", "cgroup.procs": "1\n", "cgroup.controllers": "cpuset\n", "cpuset.cpus": "8\n"} {
			n.Others["sys/fs/cgroup"+cgroup+"/"+name] = text
		}
	}
	n.Write(dir)
	_, packed, _ := run(0, nil, "collect", "--root", dir)
	z, err := gzip.NewReader(strings.NewReader(packed))
	if err != nil {
		t.Fatal(err)
	}
	all, err := io.ReadAll(z)
	if err != nil || !bytes.Contains(all, []byte(`"planted"`)) {
		t.Errorf("the container was not collected: %v", err)
	}
	if at := bytes.Index(all, []byte(secret)); at >= 0 {
		t.Errorf("the archive has %q", all[at-80:at+len(secret)])
	}
	sameAnswer(t, dir, collected(t, dir), "verify")
}

func TestCollectRefuses(t *testing.T) {
	dir, newer := t.TempDir(), t.TempDir()
	newFakeNode(t).Write(dir)
	archive := collected(t, dir)
	if err := os.WriteFile(newer+"/ckpt-collect.json", []byte(`{"format":99}`), 0o600); err != nil {
		t.Fatal(err)
	}
	for want, args := range map[string][]string{
		"does not overwrite":  {"collect", "--root", dir, archive},
		"there is no kubelet": {"collect", "--root", t.TempDir(), archive + "2"},
		"to a terminal":       {"collect", "--root", dir, "-"},
		"has format 99":       {"verify", newer},
		"was not collected":   {"verify", archive, "--kubelet-flags=--root-dir=/data"},
	} {
		if code, out, errs := run(1000, nil, args...); code < exitUsage || !strings.Contains(out+errs, want) {
			t.Errorf("%s: exit code %d, want %q: %s%s", args, code, want, out, errs)
		}
	}
}

func TestNodeEqualsItsCollection(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.Files[fakenode.AllocatedFile] = n.Recorded("allocated/1.38/pod-web")
	n.Write(dir)
	if code, out, errs := run(0, nil, "diff", dir, collected(t, dir)); code != exitGood {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}

// Archives of format 1 stay readable, with their running containers. Never make this one anew.
func TestCollectFormat1(t *testing.T) {
	code, out, errs := run(0, nil, "verify", "testdata/collect-format-1.tar.gz")
	if code != exitBad || !strings.Contains(out, "prod/dpdk-7x") || !strings.Contains(out, "on the node: sudo ckpt fix\n") {
		t.Errorf("exit code %d: %s%s", code, out, errs)
	}
}

// Nothing but this step looks for a file of that name, so one that appears while collect writes is safe too.
func TestPublishNewNeverReplaces(t *testing.T) {
	dir := t.TempDir()
	draft, name := filepath.Join(dir, "draft"), filepath.Join(dir, "name")
	if err := errors.Join(os.WriteFile(draft, []byte("new"), 0o600), os.WriteFile(name, []byte("old"), 0o600)); err != nil {
		t.Fatal(err)
	}
	err := publishNew(draft, name)
	if content, _ := os.ReadFile(name); !errors.Is(err, os.ErrExist) || string(content) != "old" {
		t.Errorf("got %v and %q, want ErrExist and the old content", err, content)
	}
}
