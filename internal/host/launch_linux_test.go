package host

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"testing"
)

// An absolute link at the kubelet's directory means a path within the root, for sockets too.
func TestSocketWithinRoot(t *testing.T) {
	outside := plant(t, layer{"device-plugins/x": ""})
	root := plant(t, layer{"var/lib/x": "", outside + "/device-plugins/x": ""})
	if err := os.Symlink(outside, root+"/var/lib/kubelet"); err != nil {
		t.Fatal(err)
	}
	inside := filepath.Join(root, outside)
	for _, dir := range []string{outside, inside} {
		t.Chdir(dir)
		l, err := net.Listen("unix", "device-plugins/kubelet.sock")
		if err != nil {
			t.Fatal(err)
		}
		n, err := Read(t.Context(), Options{Root: root})
		l.Close()
		if err != nil {
			t.Fatal(err)
		}
		if n.Kubelet.Running != (dir == inside) || n.HostDir != inside {
			t.Errorf("with a socket in %s: running %v, directory %s", dir, n.Kubelet.Running, n.HostDir)
		}
	}
}

// The kubelet of a node in a container is not this machine's, also for a user who may not read /proc/PID/ns.
func TestKubeletOfAnotherNode(t *testing.T) {
	const container = "1 0 0:50 / / rw - overlay overlay rw\n"
	bound := func(dir string) string {
		return container + "2 1 8:1 " + dir + " /var/lib/kubelet rw - ext4 /dev/a rw\n"
	}
	for _, tt := range []struct {
		name, pids, mounts string
		linked, copied     bool // /var/lib/kubelet is a link to /data; /proc is not the kernel's
		ours               bool
	}{
		{name: "same mounts", pids: "77", mounts: "1 0 8:1 / / rw - ext4 /dev/a rw\n", ours: true},
		{name: "same mounts, and a link", pids: "77", mounts: "1 0 8:1 / / rw - ext4 /dev/a rw\n", linked: true, ours: true},
		{name: "container with our directory", pids: "77", mounts: bound("/var/lib/kubelet"), ours: true},
		{name: "container with the link's target", pids: "77", mounts: bound("/data"), linked: true, ours: true},
		{name: "mounts unknown", pids: "77", ours: true},
		{name: "a copy", pids: "77", mounts: container, copied: true, ours: true},
		{name: "own PID namespace", pids: "77\t201"},
		{name: "own root", pids: "77", mounts: container},
		{name: "own volume", pids: "77", mounts: bound("/var/lib/docker/volumes/v")},
	} {
		files := layer{"proc/77/status": "Name:\tkubelet\nNSpid:\t" + tt.pids + "\nNSpgid:\t77\n", "proc/77/mountinfo": tt.mounts}
		if tt.linked {
			maps.Copy(files, layer{"var/lib/kubelet/config.yaml": leftOut, "var/lib/kubelet/cpu_manager_state": leftOut,
				"var/lib/kubelet": "-> /data", "data/x": ""})
		}
		root, err := filepath.EvalSymlinks(plantLayers(t, booted, runs("x.scope", "/usr/bin/kubelet --config=/etc/k.yaml"), files))
		if err != nil {
			t.Fatal(err)
		}
		own := "1 0 8:1 / " + root + " rw - ext4 /dev/a rw\n"
		if !tt.copied {
			own += "2 1 0:5 / " + root + "/proc rw shared:2 - proc proc rw\n"
		}
		if err := os.WriteFile(root+"/proc/1/mountinfo", []byte(own), 0o600); err != nil {
			t.Fatal(err)
		}
		if ours := ReadLayout(Options{Root: root}).Process != nil; ours != tt.ours {
			t.Errorf("%s: the kubelet counts as the node's: %t, want %t", tt.name, ours, tt.ours)
		}
	}
}
