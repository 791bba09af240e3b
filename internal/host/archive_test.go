package host

import (
	"archive/tar"
	"bytes"
	"fmt"
	"io"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
)

// pack makes a tar archive of files, with their names as text.
func pack(t *testing.T, names ...string) []byte {
	t.Helper()
	var b bytes.Buffer
	w := tar.NewWriter(&b)
	for _, name := range names {
		h := &tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o600, Size: int64(len(name))}
		if strings.HasSuffix(name, "/") {
			h = &tar.Header{Name: name, Typeflag: tar.TypeDir, Mode: 0o700}
		}
		if err := w.WriteHeader(h); err != nil {
			t.Fatal(err)
		}
		if h.Size > 0 {
			if _, err := io.WriteString(w, name); err != nil {
				t.Fatal(err)
			}
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	return b.Bytes()
}

const state = "/var/lib/kubelet/cpu_manager_state"

// TestInArchive: each node is found once, wherever its directory is, with all its files.
func TestInArchive(t *testing.T) {
	for _, tt := range []struct {
		name  string
		files []string
		want  string
	}{
		{"one", []string{"./var/lib/kubelet/cpu_manager_state", "./etc/hostname"}, "/"},
		{"several", []string{"a/etc/hostname", "a" + state, "b" + state, "b/etc/hostname"}, "/a /b"},
		{"deeper", []string{"x/y/a/etc/hostname", "x/y/a" + state, "x/y/b" + state, "x/y/b/etc/hostname"}, "/x/y/a /x/y/b"},
		{"mixed", []string{"a" + state, "b" + state, "a/etc/hostname", "b/etc/hostname"}, "/a /b"},
		{"copies of the kubelet's directory", []string{"a/config.yaml", "a/cpu_manager_state", "b/cpu_manager_state", "b/config.yaml"}, "/a /b"},
		{"without files", []string{"a/var/lib/kubelet/"}, "/a"},
		{"a node in a node", []string{"a/run/c/var/lib/kubelet/config.yaml", "a/run/c" + state, "a" + state}, "/a"},
		{"the same, packed apart", []string{"a" + state, "b" + state, "a/run/c" + state}, "/a /b"},
		{"configuration of something else", []string{"a/etc/x/config.yaml", "a" + state, "b/etc/x/config.yaml"}, "/a error"},
		{"names that lead out", []string{"../../a" + state, "b/../../../c" + state}, "/a /c"},
		{"very deep", []string{"1/2/3/4/5/6/a" + state}, "/1/2/3/4/5/6/a"},
		{"state files only", []string{"a/cpu_manager_state", "a/old/cpu_manager_state", "b/device-plugins/kubelet_internal_checkpoint", "c" + state}, "/a /b /c"},
		{"a state file beside nodes", []string{"cpu_manager_state", "a" + state, "b" + state}, "/a /b error"},
		{"archives beside nodes", []string{"a" + state, "x/y/b.tar (1).gz", "._b.tgz"}, "/a error"},
		{"another root directory", []string{"a/data/kubelet/cpu_manager_state", "a/var/lib/kubelet/"}, "/a"},
		{"packed on macOS", []string{"a" + state, "__MACOSX/a/var/lib/kubelet/._x"}, "/a"},
		{"no node", []string{"a/notes", "readme"}, "error"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			var found []string
			for w, err := range NodesInArchive(Options{}, bytes.NewReader(pack(t, tt.files...))) {
				if err != nil {
					found = append(found, "error")
					continue
				}
				found = append(found, w.Root)
				files := &input.Reader{Archive: w.Archive, Root: w.Root}
				for _, name := range tt.files {
					if at := path.Clean("/" + name); isWithin(at, w.Root) {
						if _, err := files.ReadFile(strings.TrimPrefix(at, strings.TrimSuffix(w.Root, "/")), nil); err != nil && !strings.HasSuffix(name, "/") {
							t.Error(err)
						}
					}
				}
			}
			if got := strings.Join(found, " "); got != tt.want {
				t.Errorf("found %q, want %q", got, tt.want)
			}
		})
	}
}

// TestArchivesInARow: tar archives one behind the other are all read, as cat joins them.
func TestArchivesInARow(t *testing.T) {
	one := pack(t, "a"+state)
	n := 0
	for _, err := range NodesInArchive(Options{}, bytes.NewReader(slices.Concat(one, make([]byte, 10<<9), one))) {
		if n++; err != nil {
			t.Error(err)
		}
	}
	if n != 2 {
		t.Errorf("%d nodes, want 2", n)
	}
}

// TestBadArchive: what is wrong is said, behind the nodes that are whole.
func TestBadArchive(t *testing.T) {
	whole := pack(t, "a"+state, "b"+state, "c"+state)
	big := strings.Repeat("x", maxWaiting)
	var late bytes.Buffer
	w := tar.NewWriter(&late)
	for i, name := range []string{"a" + state, "b" + state, "a/etc/hostname"} {
		text := big[:[]int{1, maxWaiting, 1}[i]]
		if err := w.WriteHeader(&tar.Header{Name: name, Size: int64(len(text)), Typeflag: tar.TypeReg}); err != nil {
			t.Fatal(err)
		}
		if _, err := io.WriteString(w, text); err != nil {
			t.Fatal(err)
		}
	}
	if err := w.Close(); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		name, want string
		blob       []byte
	}{
		{"truncated", "/a /b unexpected EOF", whole[:len(whole)-1024-512+5]},
		{"cut between files", "/a /b unexpected EOF", whole[:len(whole)-1024]},
		{"followed by other data", "/a /b /c the archive is followed", slices.Concat(whole, []byte("x"))},
		{"followed by no node", "/a /b /c no node", slices.Concat(whole, pack(t, "d/etc/hostname"))},
		{"damaged", "/a archive/tar: invalid tar header", slices.Concat(whole[:2048], bytes.Repeat([]byte("x"), 512))},
		{"late", `/a /b "/a/etc/hostname" comes long after`, late.Bytes()},
		{"blocked", `/a "/a/var/lib/kubelet/cpu_manager_state/x/config.yaml" cannot be unpacked`, pack(t, "a"+state, "a"+state+"/x/config.yaml")},
	} {
		var got []string
		for w, err := range NodesInArchive(Options{}, bytes.NewReader(tt.blob)) {
			if err != nil {
				got = append(got, err.Error())
			} else {
				got = append(got, w.Root)
			}
		}
		if got := strings.Join(got, " "); !strings.HasPrefix(got, tt.want) {
			t.Errorf("%s: %s, want %s", tt.name, got, tt.want)
		}
	}
}

// TestHugeFile: a state file that is too large is not taken for a missing one.
func TestHugeFile(t *testing.T) {
	const size = maxState + 1
	var head bytes.Buffer
	w := tar.NewWriter(&head)
	if err := w.WriteHeader(&tar.Header{Name: "a" + state, Size: size, Typeflag: tar.TypeReg}); err != nil {
		t.Fatal(err)
	}
	for one, err := range NodesInArchive(Options{}, io.MultiReader(&head, io.LimitReader(zeros{}, size+511+1024))) {
		if err != nil {
			t.Fatal(err)
		}
		n, err := Read(t.Context(), one)
		if err != nil {
			t.Fatal(err)
		}
		want := "is too large"
		if why := fmt.Sprint(n.Gaps.File("cpu_manager_state")); !strings.Contains(why, want) {
			t.Errorf("%q does not say that it %s", why, want)
		}
		return
	}
	t.Error("no node was found")
}

type zeros struct{}

func (zeros) Read(p []byte) (int, error) {
	clear(p)
	return len(p), nil
}

// TestSos: a report of sos lacks the kubelet, but lists its package.
func TestSos(t *testing.T) {
	for list, line := range map[string]string{
		"installed-debs": "ii  kubectl 1.35.1-1.1 amd64 x\nii  kubelet        1.36.3-1.1   amd64  Node agent for Kubernetes clusters\n",
		"installed-rpms": "kubectl-1.35.1-150500.1.1.x86_64    Mon\nkubelet-1.36.3-150500.1.1.x86_64       Mon Dec 21 04:00:00 2026\n",
	} {
		n, err := Read(t.Context(), Options{Root: plant(t, map[string]string{"var/lib/kubelet/cpu_manager_state": "", list: line})})
		if err != nil {
			t.Fatal(err)
		}
		if want := (node.Kubelet{Release: "1.36", Version: "v1.36.3"}); n.Kubelet != want {
			t.Errorf("%s: the kubelet is %+v, want %+v", list, n.Kubelet, want)
		}
	}
}

// TestHugeNode: a node that is too large does not hide the next one.
func TestHugeNode(t *testing.T) {
	var parts []io.Reader
	for i := range maxHeld>>20 + 10 {
		var head bytes.Buffer
		if err := tar.NewWriter(&head).WriteHeader(&tar.Header{Name: fmt.Sprint("all/a/etc/x/cpu_manager_state.", i), Size: 1 << 20}); err != nil {
			t.Fatal(err)
		}
		parts = append(parts, &head, io.LimitReader(zeros{}, 1<<20))
	}
	parts = append(parts, bytes.NewReader(pack(t, "all/a"+state, "all/b"+state)))
	got := ""
	for w, err := range NodesInArchive(Options{}, io.MultiReader(parts...)) {
		got += fmt.Sprintln(w.Root, err)
	}
	if got != " \"/all/a/etc/x\" was skipped: the limit for a node is 64 MiB\n/all/a <nil>\n/all/b <nil>\n" {
		t.Error(got)
	}
}

// In a node that does not fit into memory, bulk becomes a gap and small files stay.
func TestBulkyNode(t *testing.T) {
	first := pack(t, "a/data/kubelet/cpu_manager_state", "a/opt/args", "a/etc/hostname")
	parts := []io.Reader{bytes.NewReader(first[:len(first)-1024])}
	for i := range 100 {
		var head bytes.Buffer
		if err := tar.NewWriter(&head).WriteHeader(&tar.Header{Name: fmt.Sprint("a/usr/share/", i), Size: 1 << 20}); err != nil {
			t.Fatal(err)
		}
		parts = append(parts, &head, io.LimitReader(zeros{}, 1<<20))
	}
	var found []string
	for w, err := range NodesInArchive(Options{}, io.MultiReader(append(parts, bytes.NewReader(pack(t, "a"+state)))...)) {
		if found = append(found, w.Root); err != nil {
			t.Fatal(err)
		}
		files := &input.Reader{Archive: w.Archive, Root: w.Root}
		_, small := files.ReadFile("/opt/args", nil)
		_, bulk := files.ReadFile("/usr/share/0", nil)
		if small != nil || !input.IsGap(bulk) || w.Archive.Held() > maxWaiting+maxOrdinary {
			t.Errorf("%v; %v; %d bytes are held", small, bulk, w.Archive.Held())
		}
	}
	if !slices.Equal(found, []string{"/a"}) {
		t.Error(found)
	}
}
