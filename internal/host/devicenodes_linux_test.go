package host

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"reflect"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/podresources"
)

// Only a running kubelet knows where free devices are, so an archive has to keep what it said.
func TestCollectKeepsDeviceNodes(t *testing.T) {
	const deviceOnNode1 = "\x0a\x0e\x0a\x03x/y\x12\x01a\x1a\x04\x0a\x02\x08\x01"
	root := plantLayers(t, plainUnit, booted, layer{
		"var/lib/kubelet/pod-resources/x": "",
		// The kubelet is asked only if a plugin has registered.
		"var/lib/kubelet/device-plugins/kubelet_internal_checkpoint": `{"Data":{"PodDeviceEntries":null,"RegisteredDevices":{"x/y":["a"]}},"Checksum":0}`,
	})
	t.Chdir(root) // the path of a socket has to be short
	listener, err := net.Listen("unix", "var/lib/kubelet/"+podresources.Socket)
	if err != nil {
		t.Fatal(err)
	}
	kubelet := &http.Server{Protocols: new(http.Protocols), Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "application/grpc")
		w.Write(append([]byte{0, 0, 0, 0, byte(len(deviceOnNode1))}, deviceOnNode1...))
		w.Header().Set(http.TrailerPrefix+"Grpc-Status", "0")
	})}
	kubelet.Protocols.SetUnencryptedHTTP2(true)
	go kubelet.Serve(listener)
	c, err := Collect(t.Context(), Options{Root: "."})
	kubelet.Close()
	if err != nil {
		t.Fatal(err)
	}
	archive := filepath.Join(t.TempDir(), "node.tar.gz")
	if err := os.WriteFile(archive, c.Archive, 0o600); err != nil {
		t.Fatal(err)
	}
	opts, err := FindPlaces(Options{}, nil, []string{archive}).Only(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	opts.Whole = true
	snap, err := Read(t.Context(), opts)
	if err != nil {
		t.Fatal(err)
	}
	got, err := map[string]map[string][]int(snap.DeviceNodes), snap.DeviceNodesErr
	if want := map[string]map[string][]int{"x/y": {"a": {1}}}; err != nil || !reflect.DeepEqual(got, want) {
		t.Errorf("got %v, %v; want %v", got, err, want)
	}
}
