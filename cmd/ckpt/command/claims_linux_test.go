package command

import (
	"encoding/binary"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// socketDir returns a directory whose path leaves room for those of sockets below it.
func socketDir(t *testing.T) string {
	dir, err := os.MkdirTemp("", "n")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}

func listenAt(t *testing.T, socket string) *net.UnixListener {
	t.Helper()
	if err := os.MkdirAll(filepath.Dir(socket), 0o755); err != nil {
		t.Fatal(err)
	}
	l, err := net.ListenUnix("unix", &net.UnixAddr{Name: socket})
	if err != nil {
		t.Fatal(err)
	}
	l.SetUnlinkOnClose(false)
	t.Cleanup(func() { l.Close() })
	return l
}

// serveGRPC answers every call at a socket with one message.
func serveGRPC(t *testing.T, socket string, message []byte) {
	serveHTTP2(t, socket, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Grpc-Status", "0")
		w.Write(append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...))
	})
}

func serveHTTP2(t *testing.T, socket string, handler http.HandlerFunc) {
	s := &http.Server{Protocols: new(http.Protocols), Handler: handler}
	s.Protocols.SetUnencryptedHTTP2(true)
	go s.Serve(listenAt(t, socket))
	t.Cleanup(func() { s.Close() })
}

func protoField(number protowire.Number, value []byte) []byte {
	return protowire.AppendBytes(protowire.AppendTag(nil, number, protowire.BytesType), value)
}

const (
	claimSpec       = "run/cdi/gpu-c1.yaml"
	claimCheckpoint = "var/lib/kubelet/plugins/gpu.example.com/checkpoint.json"
	emptyCheckpoint = `{"kind":"Checkpoint","apiVersion":"checkpoint.internal.example.com/v1"}`
)

// addClaim gives prod/dpdk-7x a claim, with the files of a healthy driver.
func addClaim(n *fakenode.Node) {
	n.StartContainers()
	removeClaims(n, fakenode.CachePod, fakenode.UPFPod)
	device := kubelet.ClaimDevice{PoolName: "node-07", DeviceName: "gpu-0", CDIDeviceIDs: []string{"example.com/gpu=c1-0"}}
	n.Encode("dra_manager_state", &kubelet.DRAState{ClaimInfoStateList: []kubelet.Claim{{ClaimUID: "c1", Namespace: "prod", ClaimName: "accel",
		PodUIDs: kubelet.NameSet{fakenode.DPDKPod: {}}, DriverState: map[string]kubelet.DriverState{"gpu.example.com": {Devices: []kubelet.ClaimDevice{device}}}}}})
	n.Others[claimSpec] = "cdiVersion: 0.6.0\nkind: example.com/gpu\ndevices:\n- name: c1-0\n  containerEdits: {env: [TOKEN=hunter2]}\n"
	n.Others[claimCheckpoint] = strings.Replace(emptyCheckpoint, "}", `,"preparedClaims":[{"uid":"c1"}]}`, 1)
	n.Others["var/lib/kubelet/plugins_registry/.keep"] = ""
}

func TestClaims(t *testing.T) {
	const usualSocket = "/plugins/gpu.example.com/dra.sock"
	listening := func(t *testing.T, dir string) { listenAt(t, dir+usualSocket) }
	absent := func(*testing.T, string) {}
	registeredAs := func(name string) func(*testing.T, string) {
		return func(t *testing.T, dir string) {
			serveGRPC(t, dir+"/plugins_registry/dra-3q2-reg.sock", slices.Concat(protoField(1, []byte("DRAPlugin")), protoField(2, []byte(name))))
		}
	}
	unchanged := func(map[string]string) {}
	moveSpec := func(files map[string]string, to string) { files[to] = files[claimSpec]; delete(files, claimSpec) }
	for name, tt := range effort.FewOf(3, map[string]struct {
		change  func(files map[string]string)
		driver  func(t *testing.T, kubeletDir string)
		row     string // of explain: checkpoint, socket, CDI
		warning string
	}{
		"healthy":       {unchanged, listening, "prepared listening defined", ""},
		"static CDI":    {func(f map[string]string) { moveSpec(f, "etc/cdi/gpu.json") }, listening, "prepared listening defined", ""},
		"hashed socket": {unchanged, registeredAs("gpu.example.com"), "prepared listening defined", ""},
		"configured CDI directory": {func(f map[string]string) {
			moveSpec(f, "var/cdi/gpu.yaml")
			f["etc/containerd/config.toml"] = `cdi_spec_dirs = ["/var/cdi"]`
		}, listening, "prepared listening defined", ""},
		"default CDI directory by its other path": {func(f map[string]string) { f["etc/containerd/config.toml"] = `cdi_spec_dirs = ["/var/run/cdi/"]` },
			listening, "prepared listening defined", ""},
		"replaced CDI directories": {func(f map[string]string) { f["etc/containerd/config.toml"] = `cdi_spec_dirs = ["/var/cdi"]` },
			listening, "prepared listening undefined", "/run/cdi, which is not among the container runtime's cdi_spec_dirs"},
		"no CDI directory": {func(f map[string]string) { delete(f, claimSpec) }, listening, "prepared listening undefined",
			"no CDI file defines example.com/gpu=c1-0"},
		"ignored extension": {func(f map[string]string) { moveSpec(f, "run/cdi/gpu.yml") }, listening, "prepared listening undefined", "no CDI file"},
		"empty CDI file":    {func(f map[string]string) { f[claimSpec] = "" }, listening, "prepared listening undefined", "/run/cdi/gpu-c1.yaml is not valid"},
		"two CDI files": {func(f map[string]string) { f["run/cdi/copy.yaml"] = f[claimSpec] }, listening, "prepared listening conflicting",
			"/run/cdi/copy.yaml and /run/cdi/gpu-c1.yaml each define"},
		"two CDI files, and one elsewhere": {func(f map[string]string) { f["etc/cdi/a.yaml"], f["etc/cdi/b.yaml"] = f[claimSpec], f[claimSpec] },
			listening, "prepared listening conflicting", "/etc/cdi/a.yaml and /etc/cdi/b.yaml each define"},
		"stopped driver":      {unchanged, absent, "prepared missing defined", "gpu.example.com, which has no socket"},
		"only another driver": {unchanged, registeredAs("nic.example.com"), "prepared missing defined", "which has no socket"},
		"killed driver": {unchanged, func(t *testing.T, dir string) { listenAt(t, dir+usualSocket).Close() }, "prepared stale defined",
			"which does not listen"},
		"forgotten":      {func(f map[string]string) { f[claimCheckpoint] = emptyCheckpoint }, listening, "missing listening defined", "missing from the checkpoint"},
		"truncated file": {func(f map[string]string) { f[claimCheckpoint] = "" }, listening, "corrupt listening defined", "is corrupt"},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, dir := newFakeNode(t), socketDir(t)
			addClaim(n)
			tt.change(n.Others)
			n.Write(dir)
			listenAsKubelet(t, dir+"/var/lib/kubelet")
			tt.driver(t, dir+"/var/lib/kubelet")

			code, said, _ := runCkpt("verify", "--strict", "--root", dir)
			warns := regexp.MustCompile(`warning +prod/dpdk-7x .*prod/accel.*` + regexp.QuoteMeta(tt.warning)).MatchString(said)
			if wantWarning := tt.warning != ""; warns != wantWarning || (code == exitBad) != wantWarning {
				t.Errorf("exit code %d, want the warning %q:\n%s", code, tt.warning, said)
			}
			source := dir
			if len(name)%effort.Every(4) == 0 { // a sample, since collecting takes longer
				source = collected(t, dir)
			}
			_, page, _ := runCkpt("explain", source)
			if !strings.Contains(page, tt.warning) || !strings.Contains(strings.Join(strings.Fields(page), " "), "gpu.example.com prepared "+tt.row) {
				t.Errorf("explain %s lacks the warning %q or the row %q:\n%s", source, tt.warning, tt.row, page)
			}
		})
	}
}

// These leave no trace in dra_manager_state.
func TestWhatOnlyTheDriverShows(t *testing.T) {
	const usualDir = "/var/lib/kubelet"
	for name, tt := range effort.FewOf(2, map[string]struct {
		change  func(t *testing.T, n *fakenode.Node, dir string)
		finding string
	}{
		"emptied": {func(_ *testing.T, n *fakenode.Node, _ string) { n.Encode("dra_manager_state", new(kubelet.DRAState)) }, "claim-dropped"},
		"deleted": {func(_ *testing.T, n *fakenode.Node, _ string) { delete(n.Files, "dra_manager_state") }, "claim-dropped"},
		"another root": {func(t *testing.T, n *fakenode.Node, dir string) {
			n.Others["data/plugins_registry/.keep"] = ""
			n.Others["etc/systemd/system/kubelet.service"] = "[Service]\nExecStart=/usr/bin/kubelet --root-dir=/data --config=" + usualDir + "/config.yaml\n"
			listenAt(t, dir+usualDir+"/plugins_registry/gpu.example.com-reg.sock")
		}, "claim-driver-unwatched"},
	}) {
		n, dir := newFakeNode(t), socketDir(t)
		addClaim(n)
		tt.change(t, n, dir)
		n.Write(dir)
		listenAsKubelet(t, dir+usualDir)
		listenAt(t, dir+usualDir+"/plugins/gpu.example.com/dra.sock")
		for _, source := range []string{dir, collected(t, dir)} {
			if code, said, _ := runCkpt("verify", "--strict", "-o", "json", source); code != exitBad || !strings.Contains(said, tt.finding) {
				t.Errorf("%s: exit code %d, want the finding %s:\n%s", name, code, tt.finding, said)
			}
		}
	}
}

func TestOversizedCDIFileIsNamed(t *testing.T) {
	n, dir := newFakeNode(t), t.TempDir()
	addClaim(n)
	n.Others[claimSpec] += strings.Repeat("#", 1<<20)
	n.Write(dir)
	if _, said, _ := runCkpt("verify", "--root", dir); !strings.Contains(said, "not checked against /"+claimSpec) || strings.Contains(said, "no CDI file") {
		t.Errorf("want a note on the file, and no warning that it is missing:\n%s", said)
	}
}

// What a copy has left out, or a boot has not brought back yet, is no fault of a claim.
func TestClaimsWithoutEvidence(t *testing.T) {
	for name, removed := range map[string][]string{
		"a copy without /run": {"run/cdi", "proc/self"},
		"after a boot":        {"run/cdi", "run/containers", "sys/fs/cgroup/kubepods.slice"},
	} {
		n, dir := newFakeNode(t), t.TempDir()
		addClaim(n)
		n.Others["sys/fs/cgroup/cgroup.procs"] = "1\n"
		n.Write(dir)
		for _, path := range removed {
			os.RemoveAll(filepath.Join(dir, path))
		}
		if _, said, _ := runCkpt("verify", "--root", dir); !saysItStarts.MatchString(said) || strings.Contains(said, "prod/accel") {
			t.Errorf("%s: want no word of the claim:\n%s", name, said)
		}
	}
}

func TestIdleConnectionToDriver(t *testing.T) {
	for version, hangs := range map[string]bool{"v1.34.1": true, "v1.34.2": false, "v1.34.10": false, "v1.35.0": false} {
		n, dir := newFakeNode(t), socketDir(t)
		n.UseFilesOf("1.36", "1.29/static-3pods")
		n.StartContainers()
		giveClaim(n, "gpu.example.com")
		n.Others["usr/bin/kubelet"] = "\x00" + version + "\x00"
		n.Write(dir)
		listenAsKubelet(t, dir+"/var/lib/kubelet")
		listenAt(t, dir+"/var/lib/kubelet/plugins/gpu.example.com/dra.sock")
		listenAt(t, dir+"/var/lib/kubelet/plugins_registry/gpu.example.com-reg.sock")
		if _, out, _ := runCkpt("verify", "--root", dir); strings.Contains(out, "30 idle minutes") != hangs {
			t.Errorf("%s: want a note on the idle connection: %t\n%s", version, hangs, out)
		}
	}
}
