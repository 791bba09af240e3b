package command

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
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

func TestCollectReplacesAnIPv6AddressWithAZone(t *testing.T) {
	const address = "2600:1f18:4a3:6902::7%ens5"
	n, dir := newFakeNode(t), t.TempDir()
	n.LaunchWithFlags("--node-ip="+address+" --manifest-url=http://["+address+"]:80/", "# "+address)
	n.Config["address"], n.Config["clusterDNS"] = address, []string{address}
	addDeviceAt(n, address)
	n.Files[fakenode.CPUFile] = append(n.Files[fakenode.CPUFile], "\nping "+address...)
	n.Write(dir)
	archive := collected(t, dir)
	content := string(readAll(t, gunzip(t, archive)))
	for _, part := range []string{"2600:", ":1f18", ":6902:"} {
		if strings.Contains(content, part) {
			t.Errorf("the archive has %q", part)
		}
	}
	sameCodes(t, dir, archive)
}

// sameCodes checks that a node and its archive get the same findings and kinds of steps.
func sameCodes(t *testing.T, dir, archive string) {
	t.Helper()
	codes := func(input string) string {
		code, out, errs := runCkpt("verify", "-o", "json", input)
		return fmt.Sprint(code, regexp.MustCompile(`"(code|kind|state|outcome)": "[^"]*"`).FindAllString(out, -1), errs)
	}
	if got, want := codes(archive), codes(dir); got != want {
		t.Errorf("the archive has %s\nwant %s", got, want)
	}
}

func TestDeviceFileWithACutChecksumKeepsItsAdvice(t *testing.T) {
	for id, stays := range map[string]bool{"3-1.2.3.4": true, "44.0.0.7": false} {
		n, dir := newFakeNode(t), t.TempDir()
		n.StartContainers()
		addDeviceAt(n, id)
		n.Files[fakenode.DeviceFile] = n.Files[fakenode.DeviceFile][:len(n.Files[fakenode.DeviceFile])-3]
		n.Write(dir)
		archive := collected(t, dir)
		if has := bytes.Contains(readAll(t, gunzip(t, archive)), []byte(id)); has != stays {
			t.Errorf("the archive has %s: %t, want %t", id, has, stays)
		}
		sameCodes(t, dir, archive)
	}
}

// nodeNamed returns a node with a static pod and a claim, which both have the node's name in them.
func nodeNamed(t *testing.T, name string) *fakenode.Node {
	n := pinnedControlPlane(t)
	n.Name, n.Pods[apiServerUID] = name, "default_api-"+name
	giveClaim(n, "gpu.example.com", kubelet.ClaimDevice{PoolName: name, DeviceName: "gpu-0"})
	return n
}

func TestCollectReplacesTheAddressInTheNodesName(t *testing.T) {
	const claims = "dra_manager_state"
	changes := map[string]func(n *fakenode.Node){
		"healthy":         func(*fakenode.Node) {},
		"empty CPU file":  func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = []byte{} },
		"edited manifest": func(n *fakenode.Node) { addManifest(n, "api", 64) },
		"flags": func(n *fakenode.Node) {
			n.LaunchWithFlags("--hostname-override="+strings.ToUpper(n.Name)+" --cert-dir=/etc/"+n.Name+" --node-ip=44.7.8.9", "# "+n.Name)
			n.Name = "localhost"
		},
		"edited claims": func(n *fakenode.Node) {
			n.Files[claims] = bytes.Replace(n.Files[claims], []byte("gpu-0"), []byte("gpu-1"), 1)
		},
		"cut checksum":  func(n *fakenode.Node) { n.Files[claims] = n.Files[claims][:len(n.Files[claims])-3] },
		"pasted prompt": func(n *fakenode.Node) { n.Files[claims] = append(n.Files[claims], "\nroot@"+n.Name+":~#"...) },
		"backup": func(n *fakenode.Node) {
			n.Others["var/lib/kubelet/"+claims+".bak"], n.Files[claims] = string(n.Files[claims]), []byte("{")
		},
		"pods of 1.38": func(n *fakenode.Node) {
			pod := kubepod.NewPod()
			meta := pod.Add("ObjectMeta")
			meta.SetText("UID", apiServerUID)
			meta.SetText("Namespace", "default")
			meta.SetText("Name", "api-"+n.Name)
			pod.Add("Spec").Append("Containers").SetText("Name", "app")
			list := base64.StdEncoding.EncodeToString(kubepod.Encode([]*kubepod.Object{pod}))
			unsigned := fmt.Appendf(nil, `{"version":"v2","data":"{\"podList\":\"%s\"}","checksum":1}`, list)
			n.Release, n.Files[fakenode.AllocatedFile] = "1.38", withOtherChecksums(fakenode.AllocatedFile, unsigned, true)
		},
	}
	for name, substitute := range map[string]string{"ip-44-7-8-9": "ip-203-0-113-1", "master1.44.7.8.9.nip.io": "master1.203.0.113.1.nip.io"} {
		for title, change := range changes {
			t.Run(title, func(t *testing.T) {
				t.Parallel()
				n, dir := nodeNamed(t, name), t.TempDir()
				change(n)
				n.Write(dir)
				archive := collected(t, dir)
				wantNoAddress(t, archive)
				sameCodes(t, dir, archive)
				_, want, _ := runCkpt("explain", dir)
				_, got, _ := runCkpt("explain", archive)
				zeroed := strings.NewReplacer("44-7-8-9", "00-0-0-0", "44.7.8.9", "00.0.0.0").Replace(name) // as in the encoded pods of 1.38
				if strings.Count(got, substitute)+strings.Count(got, zeroed) != strings.Count(want, name) {
					t.Errorf("the archive's answer is\n%s\nwant %s wherever the node's has its name:\n%s", got, substitute, want)
				}
			})
		}
	}
}

func TestCollectReplacesTheAddressInEachNameOfTheNode(t *testing.T) {
	for host, listed := range map[string]string{"worker-1": "ip-44-7-8-9.ec2.internal", "ip-44-7-8-9": "worker-1"} {
		n, archive := newPodNode(t, podNeeds{pinned: true}), t.TempDir()+"/node.tar.gz"
		n.Name = listed
		flags := n.write(true)
		setContent(t, flags[1]+"/etc/hostname", host)
		says(t, "collect "+strings.Join(flags, " ")+" "+archive, exitGood)
		wantNoAddress(t, archive)
		says(t, "verify --strict "+archive, exitGood)
	}
}

// wantNoAddress checks that 44.7.8.9 is in no name or content of the archive, nor in its encoded pods.
func wantNoAddress(t *testing.T, archive string) {
	t.Helper()
	content := readAll(t, gunzip(t, archive))
	for _, list := range regexp.MustCompile(`podList\\":\\"([^\\]*)`).FindAllSubmatch(content, -1) {
		content, _ = base64.StdEncoding.AppendDecode(content, list[1])
	}
	if found := regexp.MustCompile(`[[:print:]]*44[-.]7[-.]8[-.]9`).Find(content); found != nil {
		t.Errorf("the archive has %q", found)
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

func TestCommandWithASubstituteNameGetsANote(t *testing.T) {
	const note, drains = "use the node's real name", "verify --set cpuManagerPolicy=none "
	write := func(name string) (root string) {
		root = t.TempDir()
		nodeNamed(t, name).Write(root)
		return root
	}
	private := collected(t, write("ip-10-0-7-8"))
	for _, name := range []string{"ip-44-7-8-9", "master1.44.7.8.9.nip.io", "2a01-4f8--7.sslip.io"} {
		archive := collected(t, write(name))
		for _, line := range []string{drains + archive, drains + "-o json " + archive, drains + archive + " " + private} {
			if _, out, _ := runCkpt(strings.Fields(line)...); strings.Count(out, note) != 1 {
				t.Errorf("%s: want one note on the name:\n%s", line, out)
			}
		}
		saysNot(t, "verify "+archive, note)
	}
	saysNot(t, drains+private, note)
	saysNot(t, drains+"--root "+write("ip-203-0-113-1"), note)
}
