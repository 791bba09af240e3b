package node

import "testing"

func TestCgroupPath(t *testing.T) {
	for _, c := range []struct{ name, cgroupfs, systemd string }{
		{"/", "/", "/"},
		{"kube", "/kube", "/kube.slice"},
		{"/kube.slice/", "/kube.slice", "/kube.slice"},
		{"/kube-node_a", "/kube-node_a", "/kube.slice/kube-node_a.slice"},
		{"/system.slice/kubelet.service", "/system.slice/kubelet.service", "/kubelet.service.slice"},
	} {
		if got := Cgroupfs.Path(c.name); got != c.cgroupfs {
			t.Errorf("%s with cgroupfs: got %s, want %s", c.name, got, c.cgroupfs)
		}
		if got := Systemd.Path(c.name); got != c.systemd {
			t.Errorf("%s with systemd: got %s, want %s", c.name, got, c.systemd)
		}
	}
}
