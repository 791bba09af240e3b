package host

import (
	"archive/tar"
	"archive/zip"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"maps"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/klauspost/compress/zstd"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

func gzipped(content string) string {
	var b strings.Builder
	z := gzip.NewWriter(&b)
	z.Write([]byte(content))
	z.Close()
	return b.String()
}

func zipped(name string) string {
	var b strings.Builder
	z := zip.NewWriter(&b)
	z.Create(name)
	z.Close()
	return b.String()
}

// tarred packs files with their content.
func tarred(files layer) string {
	var b strings.Builder
	w := tar.NewWriter(&b)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		w.WriteHeader(&tar.Header{Name: name, Mode: 0o600, Size: int64(len(files[name]))})
		w.Write([]byte(files[name]))
	}
	w.Close()
	return b.String()
}

const appleDouble = "\x00\x05\x16\x07\x00\x02\x00\x00Mac OS X        \x00\x02"

// Beside a node, a file is read as an archive, reported, or surely has no node. That holds in an archive too.
func TestNothingIsPassedOver(t *testing.T) {
	packed := gzipped(string(pack(t, "b"+state)))
	compressor, _ := zstd.NewWriter(nil, zstd.WithEncoderConcurrency(1), zstd.WithWindowSize(1<<10))
	for name, c := range map[string]struct{ content, want string }{
		"b.tar (1).gz":           {packed, "node"},
		"rack/7/attachment":      {packed, "node"},
		".hidden/.b":             {zipped("b" + state), "node"},
		"empty.tar (1).gz":       {"", "error"},
		"twice.gz":               {gzipped(packed), "error"},
		"b.7z":                   {"7z\xbc\xaf\x27\x1c\x00\x04", "error"},
		"cpu_manager_state.bak":  {"{}", "error"},
		"kubelet.log.gz":         {gzipped("I0102 started"), ""},
		"logs/kubelet.zst":       {string(compressor.EncodeAll([]byte("I0102 started"), nil)), ""},
		"report.docx":            {zipped("[Content_Types].xml"), ""},
		"b.tar.gz.sha256":        {"0123", ""},
		"._b.tar.gz":             {appleDouble, ""},
		".git/objects/b.tar":     {packed, ""},
		"checkpoints/docs/a.txt": {"text", ""},
	} {
		files := layer{"a" + state: "{}", name: c.content}
		for _, outer := range []bool{false, true} {
			want := strings.TrimSpace("node " + c.want)
			if outer {
				files = layer{"all.tar": tarred(files)}
				want = strings.Replace(want, "node node", "node error", 1) // an archive inside an archive is not read
			}
			var got []string
			for place := range FindPlaces(Options{}, nil, []string{plant(t, files)}).All {
				got = append(got, map[bool]string{true: "node", false: "error"}[place.Err == nil])
			}
			slices.Sort(got)
			slices.Reverse(got)
			if strings.Join(got, " ") != want {
				t.Errorf("%s, in an archive: %t: got %v, want %s", name, outer, got, want)
			}
		}
	}
}

func TestArchiveInArchiveIsCounted(t *testing.T) {
	packed := gzipped(string(pack(t, "b"+state)))
	for dir, inner := range map[string]string{
		"a":              "lib/attachment",
		"var/tmp/a":      "var/tmp/attachment",
		"usr/share/x/a":  "usr/share/x/attachment",
		"var/tmp/copied": "run/b.tar.gz", // with var and run, the top looks like a system
	} {
		var nodes, counted int
		for _, err := range NodesInArchive(Options{}, strings.NewReader(tarred(layer{dir + state: "{}", inner: packed}))) {
			if err == nil {
				nodes++
			} else if errors.Is(err, errNested) {
				counted++
			}
		}
		if nodes != 1 || counted != 1 {
			t.Errorf("%s beside %s: got %d nodes and %d unread archives, want one of each", inner, dir, nodes, counted)
		}
	}
}

func TestLinksBesideNodes(t *testing.T) {
	dir := plant(t, layer{"in/a" + state: "{}", "in/docs/a.txt": "", "elsewhere/b.tar": ""})
	for target, wantsError := range map[string]bool{"docs": false, "..": false, "../elsewhere": true, "missing": true} {
		link := filepath.Join(dir, "in/link")
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
		_, err := FindPlaces(Options{}, nil, []string{filepath.Dir(link)}).Only(t.Context())
		if (err != nil) != wantsError {
			t.Errorf("link to %s: got %v, want an error: %t", target, err, wantsError)
		}
		os.Remove(link)
	}
}

func TestNodesBelowSingleFiles(t *testing.T) {
	dir := filepath.ToSlash(plant(t, layer{"cpu_manager_state": "{}", "b.tgz": "", "old/cpu_manager_state": "{}", "x/y/c" + state: "{}"}))
	want := []string{dir, dir + "/b.tgz", dir + "/x/y/c" + node.StateDir}
	if got := WithNodesBelow(Options{}, []string{dir}).Paths; !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

var withDropIn = layer{
	"etc/systemd/system/kubelet.service": "[Service]\nExecStart=/usr/bin/kubelet --config=/etc/k.yaml --config-dir=/etc/k.d\n",
	"etc/k.yaml":                         configHead,
	"etc/k.d/10.conf":                    configHead + "cpuManagerPolicy: static\n",
	state[1:]:                            "{}",
}

func readPacked(t *testing.T, layers ...layer) *node.Snapshot {
	t.Helper()
	files := layer{}
	for _, l := range layers {
		maps.Copy(files, l)
	}
	for opts, err := range NodesInArchive(Options{}, strings.NewReader(tarred(files))) {
		if err != nil {
			t.Fatal(err)
		}
		snap, err := Read(t.Context(), opts)
		if err != nil {
			t.Fatal(err)
		}
		return snap
	}
	return nil
}

// configOutcome is the policy, why the configuration is unknown, or why the kubelet refuses it.
func configOutcome(snap *node.Snapshot) string {
	if g := snap.Gaps.Find(gap.Config); g != nil {
		return "unknown: " + g.Err.Error()
	}
	own := snap.InstalledSettings()
	if own.Unreadable {
		return "refused: " + own.Refusals[0].Faults[0].Reason
	}
	return own.CPUManagerPolicy
}

func TestUntidyConfiguration(t *testing.T) {
	all := layer{}
	for name := range withDropIn {
		all[path.Join(path.Dir(name), "._"+path.Base(name))] = appleDouble
	}
	one := layer{"etc/k.d/._10.conf": appleDouble}
	half := configHead + strings.Repeat("# a comment\n", config.MaxSize/20)
	aliases := fmt.Sprintf("%sa: &a %s\nb: [%s]\n", configHead, strings.Repeat("x", 5000), strings.Repeat("*a,", 5000))
	for name, c := range map[string]struct {
		files           layer
		want, inArchive string
	}{
		"packed on a Mac":     {files: all, want: "static"},
		"one companion":       {files: one, want: "refused: it is a metadata file that macOS", inArchive: "unknown: \"/etc/k.d/._10.conf\" is metadata of macOS"},
		"byte order mark":     {files: layer{"etc/k.yaml": "\ufeff" + configHead}, want: "static"},
		"UTF-16 without mark": {files: layer{"etc/k.yaml": "a\x00:\x00"}, want: "refused: it was saved as UTF-16"},
		"1GB": {files: layer{"etc/k.yaml": configHead + "reservedMemory: [{limits: {a: 1, memory: 1GB}}]"},
			want: `refused: reservedMemory[0].limits.memory: "1GB" is not an amount`},
		"long file":     {files: layer{"etc/k.yaml": half + half}, want: `unknown: "/etc/k.yaml" is too large`},
		"aliases":       {files: layer{"etc/k.d/20.conf": aliases}, want: `unknown: "/etc/k.d/20.conf" is too large`},
		"many drop-ins": {files: layer{"etc/k.d/2.conf": half, "etc/k.d/3.conf": half, "etc/k.d/4.conf": half}, want: `unknown: "/etc/k.d/4.conf" was not read`},
	} {
		if got := configOutcome(readLayers(t, withDropIn, c.files)); !strings.HasPrefix(got, c.want) {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
		want := cmp.Or(c.inArchive, c.want)
		if got := configOutcome(readPacked(t, withDropIn, c.files)); !strings.HasPrefix(got, want) {
			t.Errorf("%s, in an archive: got %s, want %s", name, got, want)
		}
	}
}

func TestTarOfLiveSys(t *testing.T) {
	files := layer{state[1:]: "{}", "proc/cpuinfo": "processor : 0\n", "proc/meminfo": "MemTotal: 1024 kB\n"}
	for name, content := range (layer{"cpu/online": "0\n", "cpu/cpu0/topology/core_id": "0\n", "cpu/cpu0/topology/physical_package_id": "0\n",
		"node/node0/cpulist": "0\n", "node/node0/meminfo": "Node 0 MemTotal: 1024 kB\n",
		"node/node0/hugepages/hugepages-2048kB/nr_hugepages": "0\n", "node/node0/hugepages/._hugepages-2048kB": appleDouble}) {
		files["sys/devices/system/"+name] = content + string(make([]byte, 4096-len(content)))
	}
	snap := readPacked(t, files)
	if g := snap.Gaps.Find(gap.Machine, gap.Cores, gap.Memory); g != nil || snap.Machine.CPUs != 1 {
		t.Errorf("got %d CPUs and the gap %v, want one CPU and no gap", snap.Machine.CPUs, g)
	}
	g := readPacked(t, files, layer{"proc/cpuinfo": "", "proc/meminfo": ""}).Gaps.Find(gap.Machine)
	if !strings.Contains(fmt.Sprint(g), "when tar copies") {
		t.Errorf("with an empty /proc, got the gap %v, want one that names tar", g)
	}
}

func TestListsFromPowerShell(t *testing.T) {
	inUTF16 := func(ascii string) string { return "\xff\xfe" + strings.Join(strings.Split(ascii, ""), "\x00") + "\x00" }
	opts := Options{Pods: "/pods", Containers: "/containers", Machine: "-", Pipes: input.Pipes{"-": input.NewPipe(strings.NewReader("\ufeff" + `{"sockets":2}`))}}
	opts.Root = plant(t, layer{state[1:]: "{}", "pods": inUTF16(`{"metadata":{"namespace":"prod","name":"db","uid":"u"}}`),
		"containers": inUTF16(`{"containers":[{"id":"c"}]}`)})
	snap, err := Read(t.Context(), opts)
	if err != nil || snap.Pods["u"].Name != "db" || len(snap.Input.Containers) != 1 || snap.Machine.Sockets != 2 {
		t.Errorf("got error %v, want pod db, one container and two sockets", err)
	}
}

// FuzzArchiveMember puts any bytes beside a node, which must still be found.
func FuzzArchiveMember(f *testing.F) {
	for _, seed := range []string{"", appleDouble, zipped("mimetype"), gzipped(tarred(withDropIn)), "\xfd7zXZ\x00"} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, content string) {
		nodes := 0
		for _, err := range NodesInArchive(Options{}, bytes.NewBufferString(tarred(layer{"0": content, "a" + state: "{}"}))) {
			if err == nil {
				nodes++
			}
		}
		if nodes != 1 {
			t.Errorf("found %d nodes, want 1", nodes)
		}
	})
}
