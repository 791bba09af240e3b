package command

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestCollectReplacesPublicAddresses(t *testing.T) {
	const v4, v6 = "44.0.0.7", "2620:4860:7::8888"
	for title, change := range map[string]func(*fakenode.Node){
		"flags": func(n *fakenode.Node) {
			n.LaunchWithFlags("--node-ip="+v4+","+v6+" --address "+v6+" --cluster-dns="+v4+" --manifest-url=http://"+v4+":80/", "")
		},
		"an invalid flag": func(n *fakenode.Node) { n.LaunchWithFlags("--address="+v4+"/24", "") },
		"configuration": func(n *fakenode.Node) {
			n.LaunchWithFlags("", "# "+v4+"\npodCIDR: "+v4+"/24")
			n.Config["address"], n.Config["healthzBindAddress"], n.Config["clusterDNS"] = v6, v4, []string{v4, v6}
		},
		"the node's name": func(n *fakenode.Node) { n.Name, n.Pods[fakenode.CachePod] = v4, "prod_cache-"+v4 },
		"a state file":    func(n *fakenode.Node) { addDeviceAt(n, v4) },
		"a damaged state file": func(n *fakenode.Node) {
			addDeviceAt(n, v4)
			n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], "\nroot@"+v4+":~$"...)
		},
	} {
		t.Run(title, func(t *testing.T) {
			n, dir := newFakeNode(t), t.TempDir()
			change(n)
			n.Write(dir)
			archive := collected(t, dir)
			content := readAll(t, gunzip(t, archive))
			devices, _, _ := kubelet.ReadDevices([]byte(contentOf(t, unpackNode(t, archive)+"/var/lib/kubelet/"+fakenode.DeviceFile)))
			for _, entry := range devices.PodDeviceEntries {
				content = append(content, entry.AllocResp...)
			}
			if bytes.Contains(content, []byte(v4)) || bytes.Contains(content, []byte(v6)) {
				t.Error("the archive has a public address")
			}
			for _, command := range []string{"verify", "explain"} {
				wantCode, want, _ := runCkpt(command, dir)
				want, _, _ = strings.Cut(strings.ReplaceAll(want, v4, "203.0.113.1"), "\n")
				code, got, errs := runCkpt(command, archive)
				if code != wantCode || !strings.HasPrefix(got, want) || strings.Contains(got, fakenode.CachePod) {
					t.Errorf("%s: exit code %d, want %d, the names of pods, and %q:\n%s", command, code, wantCode, want, got+errs)
				}
			}
		})
	}
}

// The groups of an IPv6 address look like generated words. If only some are masked, the rest still names the network.
func TestCollectTreatsAnIPv6AddressAsAWhole(t *testing.T) {
	for address, want := range map[string]string{
		"2600:1901:0:1234::a":                    "2001:db8::1",
		"2600:1f18::7":                           "2001:db8::1",
		"2600:1F18:4a3:6902:9c1e:77ab:12cd:34ef": "2001:db8::1",
		"fd00:10:96::a":                          "fd00:10:96::a",
	} {
		n, dir := newFakeNode(t), t.TempDir()
		n.LaunchWithFlags("--node-ip="+address+" --manifest-url=http://["+address+"]:80/", "# was "+address+".\npodCIDR: "+address+"/80")
		n.Config["clusterDNS"] = []string{address}
		n.Write(dir)
		content := string(readAll(t, gunzip(t, collected(t, dir))))
		for _, text := range []string{"--node-ip=" + want, "[" + want + "]:80", want + ".\n", want + "/80"} {
			if !strings.Contains(content, text) {
				t.Errorf("%s: the archive lacks %q", address, text)
			}
		}
		if strings.Contains(content, "2600:") {
			t.Errorf("%s: the archive has a part of the address", address)
		}
	}
}

// addDeviceAt gives the node a device whose ID and mount have an address, as a camera on the network has.
func addDeviceAt(n *fakenode.Node, address string) {
	const resource = "example.com/camera"
	mount := protoField(2, slices.Concat(protoField(1, []byte("/camera")), protoField(2, []byte("/mnt/"+address))))
	n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{resource: {address}},
		PodDeviceEntries: []kubelet.DeviceEntry{{PodUID: fakenode.CachePod, ContainerName: "app", ResourceName: resource,
			DeviceIDs: kubelet.DevicesPerNUMA{0: {address}}, AllocResp: mount}}})
}

func TestDamagedManifestIsNotQuoted(t *testing.T) {
	for secret, manifest := range map[string]string{
		"hunter2":          `{"format":4,"facts":{"booted":"hunter2"}}`,
		"swordfish":        `{"format":4,"facts":{"outage":"swordfish"}}`,
		"44.0.0.7":         `{"format":4,"facts":{"pods":{"Pods":[{"Containers":[{"CPUs":"44.0.0.7"}]}]}}}`,
		"4111111111111111": `{"format":4111111111111111.5}`,
		"Zq8xKv31LmPw7RtY": `{"format":4,"Zq8xKv31LmPw7RtY":1}`,
	} {
		dir := t.TempDir()
		setContent(t, dir+"/ckpt-collect.json", manifest)
		code, out, errs := runCkpt("verify", "--root", dir)
		if code != exitUndecided || !strings.Contains(out+errs, "is damaged") || strings.Contains(out+errs, secret) {
			t.Errorf("%s: exit code %d, want an error without the value:\n%s", manifest, code, out+errs)
		}
	}
}
