package command

import (
	"bytes"
	"encoding/base64"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	nodeconfig "github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const marker = "k9Xw2mQv7LpZ"

// showsMarker looks for half of the marker in any case, and for all of it in base64 at any alignment, and as a list of bytes.
func showsMarker(text string) bool {
	forms := []string{strings.Trim(fmt.Sprint([]byte(marker)), "[]")}
	for shift := range 3 {
		encoded := base64.StdEncoding.EncodeToString(append(make([]byte, shift), marker...))
		forms = append(forms, encoded[4:len(encoded)-4])
	}
	lower, lowerMarker := strings.ToLower(text), strings.ToLower(marker)
	return strings.Contains(lower, lowerMarker[:6]) || strings.Contains(lower, lowerMarker[6:]) ||
		slices.ContainsFunc(forms, func(form string) bool { return strings.Contains(text, form) })
}

// The ways in which each kind of file carries a secret, written as @.
var (
	inFlags = []string{" --manifest-url-header=Authorization:@", " --manifest-url-header=Authorization:Bearer @", " --vendor-token @",
		" -storage-driver-password=@", " --node-labels=a=@", " --max-pods @", " --kube-reserved=cpu=1,key=@", " --root-dir A=@"}
	inLines = []string{"\nHTTPS_PROXY=http://ops:@@proxy\n", "\n# the token is @\n", "\nEnvironment=TOKEN=@\n", "\n@\n",
		"\nExecStart=\nExecStart=TOKEN=@ /usr/bin/kubelet\n", "\nEnvironmentFile=/etc/x TOKEN=@\n"}
	inYAML = []string{"\nstaticPodURLHeader:\n  Authorization:\n  - Bearer @\n", "\nstaticPodURLHeader: {\"A: @\": []}\n", "\ntoken: @\n",
		"\nstaticPodURL: https://ops:@@host\n", "\nproviderID: @\n", "\nmaxPods: @\n", "\nx: *@\n", " @\n", "\n@: 1\n"}
	inJSON = []string{`"token":"@",`, `"env":["TOKEN=@"],`, `"staticPodURLHeader":{"Authorization":["Bearer @"]},`, `"syncFrequency":"@",`}
)

// plant returns a file with the marker in it, and the marker's offset. A careless one may go anywhere.
func plant(random *rand.Rand, name, text string, careless bool) (string, int) {
	at, carrier := len(text), oneOf(random, inLines)
	switch {
	case careless && random.IntN(3) == 0:
		at, carrier = random.IntN(len(text)+1), " TOKEN=@ "
	case strings.HasPrefix(text, "{") && careless && random.IntN(3) == 0:
		at = random.IntN(2) * len(text)
	case strings.HasPrefix(text, `{"`):
		at, carrier = 1, oneOf(random, inJSON[:len(inJSON)-1])
		if careless {
			carrier = oneOf(random, inJSON)
		}
	case !careless:
		carrier = "\n# @\n"
	case strings.HasSuffix(name, ".yaml") || strings.HasPrefix(text, "apiVersion"):
		carrier = oneOf(random, inYAML)
	case strings.Contains(text, "--") && random.IntN(3) > 0:
		at, carrier = len(strings.TrimRight(text, "\"\n")), oneOf(random, inFlags)
	}
	before, after, _ := strings.Cut(carrier, "@")
	return text[:at] + before + marker + after + text[at:], at + len(before)
}

// breakSyntax removes or inserts one character of syntax near the marker, which starts at offset at, or truncates the text behind it.
func breakSyntax(random *rand.Rand, text string, at int) string {
	const syntax = "\"'\\\n :,={}[]#-"
	var places []int
	for i := max(0, at-40); i < min(len(text), at+len(marker)+40); i++ {
		if strings.IndexByte(syntax, text[i]) >= 0 {
			places = append(places, i)
		}
	}
	if places == nil || random.IntN(8) == 0 {
		return text[:at+len(marker)]
	}
	i := oneOf(random, places)
	return oneOf(random, []string{text, text[:i] + text[i+1:], text[:i] + string(oneOf(random, []byte(syntax))) + text[i:]})
}

// plantEverywhere puts the marker into each text below dir, and breaks one of them. Only the node's name is kept by design, and
// only the kernel writes /sys and /proc.
func plantEverywhere(t *testing.T, random *rand.Rand, dir string) (broken string) {
	t.Helper()
	var names, decisive []string
	err := fs.WalkDir(os.DirFS(dir), ".", func(name string, e fs.DirEntry, err error) error {
		isKernels := strings.HasPrefix(name, "sys/") || strings.HasPrefix(name, "proc/")
		if err == nil && e.Type().IsRegular() && !isKernels && name != "etc/hostname" {
			names = append(names, name)
			if info, _ := e.Info(); info.Size() > 0 && !strings.Contains(name, "containers/") {
				decisive = append(decisive, name)
			}
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	victim := oneOf(random, append(decisive, oneOf(random, names)))
	for _, name := range names {
		file := filepath.Join(dir, name)
		content, err := os.ReadFile(file)
		if err != nil {
			t.Fatal(err)
		}
		text, at := plant(random, name, string(content), name == victim)
		if name == victim {
			text = breakSyntax(random, text, at)
			broken = fmt.Sprintf("%s: %q", name, text[max(0, at-80):min(len(text), at+80)])
		}
		if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), os.Chtimes(file, fakenode.LongAgo, fakenode.LongAgo)); err != nil {
			t.Fatal(err)
		}
	}
	return broken
}

// withSecretsInMessages gives the marker to a container, by a device plugin and in its pod's spec.
func withSecretsInMessages(n *fakenode.Node) {
	if devices, _, err := kubelet.ReadDevices(n.Files[fakenode.DeviceFile]); err == nil && len(devices.PodDeviceEntries) > 0 {
		devices.PodDeviceEntries[0].AllocResp = []byte("\x0a\x11\x0a\x01K\x12\x0c" + marker)
		n.Encode(fakenode.DeviceFile, devices)
	}
	pod := kubepod.NewPod()
	meta, container := pod.Add("ObjectMeta"), pod.Add("Spec").Append("Containers")
	meta.SetText("UID", "pod-1")
	meta.SetText("SelfLink", marker)
	container.SetText("Name", "app")
	container.SetText("WorkingDir", marker)
	container.Append("Env").SetText("Value", marker)
	list := base64.StdEncoding.EncodeToString(kubepod.Encode([]*kubepod.Object{pod}))
	unsigned := fmt.Appendf(nil, `{"version":"v2","data":"{\"podList\":\"%s\"}","checksum":1}`, list)
	sum := kubelet.Judge(unsigned, kubelet.Options{FileName: fakenode.AllocatedFile}).Checksums[0].Computed
	n.Others["var/lib/kubelet/copy/allocated_pods_state"] = string(bytes.Replace(unsigned, []byte(":1}"), fmt.Appendf(nil, ":%d}", sum), 1))
}

func withUnit(unit, line string, files map[string]string) nodeChange {
	return func(n *fakenode.Node) {
		delete(n.Others, kubeletUnit)
		n.Others["etc/systemd/system/"+unit+".service"] = "[Service]\n" + line
		maps.Copy(n.Others, files)
	}
}

// distributionNodes has a node for each way of launching a kubelet.
func distributionNodes() (all []fakenode.Situation) {
	const config, stamp = "--config=/var/lib/kubelet/config.yaml", "\x00v1.37.2\x00"
	const header = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	withEnvFile := func(file, marker string) nodeChange {
		return withUnit("kubelet", "EnvironmentFile=/"+file+"\nExecStart=/usr/bin/kubelet $ARGS", map[string]string{file: `ARGS="` + config + "\"\n", marker: "\n"})
	}
	for name, change := range map[string]nodeChange{
		"kubeadm":      func(n *fakenode.Node) { addUnit(n) },
		"GKE":          withEnvFile("etc/default/kubelet", "home/kubernetes/kubelet-config.yaml"),
		"EKS":          withEnvFile("etc/eks/kubelet/environment", "etc/eks/release"),
		"Bottlerocket": withFiles(map[string]string{"etc/os-release": "ID=bottlerocket"}),
		"OpenShift":    withUnit("kubelet", "ExecStart=/w /usr/bin/kubelet", map[string]string{"etc/os-release": "ID=rhcos", "w": "#!/bin/sh\nexec \"$@\" " + config}),
		"StarlingX":    onStarlingX,
		"Talos":        onTalos("v1.15.0"),
		"k3s":          onRancher("k3s"),
		"RKE2":         onRancher("rke2"),
		"k0s":          withUnit("k0sworker", "ExecStart=/opt/k0s worker --kubelet-root-dir=/var/lib/kubelet", map[string]string{"opt/k0s": "\x00v1.37.2+k0s\x00", "run/k0s/kubelet/config.yaml": header}),
		"MicroK8s": withUnit("snap.microk8s.daemon-kubelite", "ExecStart=/usr/bin/snap run microk8s.daemon-kubelite",
			map[string]string{"snap/microk8s/current/kubelite": stamp, "var/snap/microk8s/current/args/kubelet": config}),
		"Canonical Kubernetes": withUnit("snap.k8s.kubelet", "ExecStart=/usr/bin/snap run k8s.kubelet",
			map[string]string{"snap/k8s/current/bin/kubelet": stamp, "var/snap/k8s/common/args/kubelet": config}),
	} {
		all = append(all, fakenode.Situation{Title: name, Make: func(n *fakenode.Node) {
			*n = *launched(n.T, nil)
			n.Others["etc/kubernetes/manifests/db.yaml"] = "kind: Pod\n"
			n.Config["staticPodPath"] = "/etc/kubernetes/manifests"
			withSecretsInMessages(n)
			change(n)
		}})
	}
	slices.SortFunc(all, func(a, b fakenode.Situation) int { return strings.Compare(a.Title, b.Title) })
	return all
}

// nodeCommands returns each command in each output form for the node in dir. clean is the node without markers.
func nodeCommands(s fakenode.Situation, dir, clean string) (lines [][]string) {
	for _, form := range []string{"text", "json", "jsonl", "tsv", "npd", "prom"} {
		lines = append(lines, s.CommandLine(dir, "verify", "--strict", "-o", form))
	}
	lines = append(lines, []string{"verify", "--steps", "--root", dir}, []string{"verify", clean, dir})
	for _, form := range textOrJSON {
		lines = append(lines, []string{"explain", "-o", form, dir}, []string{"explain", "-o", form, "--fits", "cpu=1", dir},
			[]string{"fix", "-o", form, "--dry-run", "--root", dir}, []string{"diff", "-o", form, clean, dir})
	}
	return lines
}

// fileCommands is nodeCommands for one state file.
func fileCommands(file, clean string) [][]string {
	lines := [][]string{{"debug", "state", "--as", "1.37", file}, {"verify", "-o", "tsv", file}, {"verify", "-o", "prom", file},
		{"fix", "--dry-run", "--reseal", "-o", "json", file}, {"migrate", "--dry-run", "--json", "--kubelet", "1.35", file}}
	for _, form := range textOrJSON {
		lines = append(lines, []string{"verify", "-o", form, file}, []string{"explain", "-o", form, file}, []string{"fix", "-o", form, "--dry-run", file},
			[]string{"diff", "-o", form, clean, file}, []string{"debug", "dump", "-o", form, file})
	}
	return lines
}

// checkArchive collects the node in dir, and looks for the marker in the result. planted says where it is.
func checkArchive(t *testing.T, dir, planted string, flags ...string) {
	t.Helper()
	code, packed, errs := run(0, nil, append([]string{"collect", "--root", dir}, flags...)...)
	if code == exitGood {
		errs += string(unpackEdited(t, packed, func(_ string, content []byte) []byte { return content }))
	}
	if showsMarker(errs) {
		t.Errorf("with %s\ncollect gives away the marker: %s", planted, lineWithMarker(errs))
	}
}

// forEachRound runs a property on each node, with more effort several times, and each time with its own seed.
func forEachRound(t *testing.T, nodes []fakenode.Situation, property func(*testing.T, fakenode.Situation, *rand.Rand)) {
	for _, s := range effort.Few(2, nodes) {
		for round := range max(1, effort.Times(1)/4) {
			t.Run(fmt.Sprint(s.Title, " ", round), func(t *testing.T) {
				t.Parallel()
				property(t, s, rand.New(rand.NewPCG(uint64(crc32.ChecksumIEEE([]byte(s.Title))), uint64(round))))
			})
		}
	}
}

// No command shows a secret, and no archive has one, wherever it is written and however the syntax around it is broken.
func TestSecretsStayOnTheNode(t *testing.T) {
	nodes := slices.Concat(effort.Sample(distributionNodes()), effort.Sample(fakenode.Situations))
	forEachRound(t, nodes, func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		n, dir, clean := newFakeNode(t), t.TempDir(), t.TempDir()
		s.Make(n)
		n.Write(dir)
		n.Write(clean)
		broken := plantEverywhere(t, random, dir)
		lines := nodeCommands(s, dir, clean)
		for _, name := range []string{fakenode.CPUFile, fakenode.MemoryFile, fakenode.DeviceFile, fakenode.AllocatedFile, "dra_manager_state", "copy/allocated_pods_state"} {
			lines = append(lines, fileCommands(dir+"/var/lib/kubelet/"+name, clean+"/var/lib/kubelet/"+name)...)
		}
		checkArchive(t, dir, broken)
		if name, _, _ := strings.Cut(broken, ":"); kubelet.KindOfName(name) != "" { // whose keys and values an answer shows
			if err := os.WriteFile(filepath.Join(dir, name), readAll(t, openFile(t, filepath.Join(clean, name))), 0o600); err != nil {
				t.Fatal(err)
			}
		}
		for _, args := range sample(random, lines, 4) {
			if _, out, errs := run(0, nil, args...); showsMarker(out + errs) {
				t.Errorf("with %s\n%q shows the marker: %s", broken, args, lineWithMarker(out+errs))
			}
		}
	})
}

func lineWithMarker(text string) string {
	for line := range strings.Lines(text) {
		if showsMarker(line) {
			return fmt.Sprintf("%.300q", strings.Trim(line, "\x00 \t"))
		}
	}
	return ""
}

func TestShowSecrets(t *testing.T) {
	n, dir := launched(t, nil), t.TempDir()
	withFlags(marker)(n)
	n.Write(dir)
	for flag, want := range map[string]string{"--show-secrets=false": "unknown command ********", "--show-secrets": "unknown command " + marker} {
		if code, out, errs := run(0, nil, "verify", "--root", dir, flag); code != exitBad || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want 1 and %q:\n%s%s", flag, code, want, out, errs)
		}
	}
}

// An answer with a mask says once how to see the text, and the mask is not taken for data.
func TestMasksAreExplained(t *testing.T) {
	for policy, want := range map[string]int{marker: 1, "statik": 0} {
		n, dir := newFakeNode(t), t.TempDir()
		n.Config["cpuManagerPolicy"] = policy
		n.Write(dir)
		for _, command := range []string{"verify", "explain", "fix"} {
			_, out, errs := run(0, nil, command, "--root", dir)
			if all := out + errs; strings.Count(all, "--show-secrets") != want || min(strings.Count(all, "REDACTED-"), 1) != want {
				t.Errorf("%s with the policy %s: got %s, want %d masks and notes", command, policy, all, want)
			}
		}
	}
}

// A suggested command repeats --kubelet-flags masked, and still means the same.
func TestKubeletFlagsAreMasked(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], '}')
	n.Write(dir)
	const config = "--config=/var/lib/kubelet/config.yaml"
	flags := config + " --manifest-url-header 'Authorization:Bearer " + marker + "'"
	_, want, _ := run(0, nil, "verify", "--root", dir, "--kubelet-flags", flags)
	_, hint, _ := strings.Cut(want, "sudo ckpt fix")
	hint, _, _ = strings.Cut(hint, "\n")
	args, err := nodeconfig.SplitShellWords("verify" + hint)
	if _, got, _ := run(0, nil, args...); err != nil || got != want || !strings.Contains(hint, config) || showsMarker(want) {
		t.Errorf("got %s (%v), want %s, with %s and without the marker", got, err, want, config)
	}
	checkArchive(t, dir, flags, "--kubelet-flags", flags)
	for _, flags := range effort.Few(2, []string{"--max-pods " + marker, marker + " " + marker, "--token='" + marker}) {
		for _, command := range []string{"verify -o json", "fix"} {
			if _, out, errs := run(0, nil, append(strings.Fields(command), "--root", dir, "--kubelet-flags", flags)...); showsMarker(out + errs) {
				t.Errorf("%s with %s shows the marker: %s", command, flags, lineWithMarker(out+errs))
			}
		}
	}
}
