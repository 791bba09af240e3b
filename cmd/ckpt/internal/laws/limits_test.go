package laws

import (
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Law 7 for files that the generator does not make.
func TestLimits(t *testing.T) {
	devices := func(count int) string {
		return `{"Data":{"PodDeviceEntries":[{}` + strings.Repeat(",{}", count) + `]},"Checksum":1}`
	}
	cpus := func(pod string, containers int) string {
		var list []string
		for i := range containers {
			list = append(list, fmt.Sprintf(`"c%d":"%d"`, i, i+1))
		}
		return fmt.Sprintf(`{"policyName":"static","defaultCpuSet":"0","entries":{%q:{%s}},"checksum":1}`, pod, strings.Join(list, ","))
	}
	const cutShort, notDecoded = "search for the damage was cut short", "more entries than any node"
	for _, tt := range effort.Few(1, []struct {
		name       string
		kind       kubelet.Kind
		file, want string
	}{
		{"members in another order", kubelet.CPU,
			`{"checksum":1,"data":"{\"entries\":{\"p\":{\"c\":\"2\"}},\"defaultCpuSet\":\"0-1\"}","dataChecksum":1}`, "is corrupt"},
		{"too much work", kubelet.CPU, cpus("pod", 4000), cutShort},
		{"a large dump", kubelet.Device, devices(10_000), cutShort},
		{"a large tree", kubelet.Device, strings.TrimSuffix(devices(50_000), "}"), cutShort},
		{"a long file", kubelet.CPU, cpus("pod", 1) + strings.Repeat(" ", 3<<20), cutShort},
		{"a long list", kubelet.Device, devices(300_000), notDecoded},
		{"long paths", kubelet.CPU, cpus(strings.Repeat("p", 100_000), 1000), notDecoded},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			c := newTrial(t, tt.kind, input{blob: []byte(tt.file)})
			r := c.run("verify", c.file)
			c.require(r.code == 1 && strings.Contains(r.stdout, tt.want), 7, "the answer says "+tt.want, r)
		})
	}
}

// A file that is too large to decode is still known to be corrupt, and every command says that the search was cut short.
func TestHugeCorruptFile(t *testing.T) {
	effort.Long(t)
	var pods []string
	for i := range 130_000 {
		pods = append(pods, fmt.Sprintf(`"%06d":{"c":{"cpu":"1","memory":"1Gi"}}`, i))
	}
	c := newTrial(t, kubelet.Allocated, input{blob: []byte(`{"allocationEntries":{` + strings.Join(pods, ",") + `},"checksum":1}`)})
	for _, command := range []string{"verify", "explain", "fix"} {
		r := c.run(command, c.file)
		isComplete := strings.Contains(r.stdout, "is corrupt") && strings.Contains(r.stdout, "was cut short")
		c.require(r.code == 1 && isComplete, 7, "the answer names the fault and the limit", r)
	}
	r := c.run("fix", "--reseal", "--yes", c.file)
	c.require(r.code == 1 && strings.Contains(r.stdout, "cannot be resealed"), 7, "content that was not checked is not resealed", r)
}

// The limits leave room for the whole search in the files of a full node.
func TestFullNodeIsSearchedToTheEnd(t *testing.T) {
	effort.Long(t)
	for kind, name := range map[kubelet.Kind]string{kubelet.Memory: "1.29/static-110pods", kubelet.Device: "1.29/110pods"} {
		root := parse(must(os.ReadFile(testdata + "kubelets/" + string(kind) + "/" + name + ".json")))
		root.children[len(root.children)-1].set("1") // the checksum
		c := newTrial(t, kind, input{blob: []byte(root.String())})
		r := c.run("verify", c.file)
		c.require(r.code == 1 && !strings.Contains(r.stdout, "cut short"), 7, "the search ends by itself", r)
	}
}

// FuzzSearch runs the whole search for damage. The fuzzer's own changes mostly break the JSON, which ends the search early. So a
// file that is still valid also gets edits that keep it so.
func FuzzSearch(f *testing.F) {
	for _, kind := range sorted.Keys(fileNames) {
		samples := samplesByFormat(kind)
		for i, format := range sorted.Keys(samples) {
			f.Add(samples[format][len(samples[format])/2].blob, uint64(i))
		}
	}
	hints := kubelet.Hints{PodUIDs: []string{"922acc1f-d886-5cc8-b44f-9ca08bae216a"}, Containers: []string{"app", "sidecar"}}
	f.Fuzz(func(t *testing.T, blob []byte, seed uint64) {
		in, r := input{blob: blob}, rand.New(rand.NewPCG(seed, 0))
		if json.Valid(blob) {
			in.edit(r)
			if r.IntN(3) == 0 {
				in.resave(r)
			}
		}
		found := kubelet.Diagnose(t.Context(), in.blob, kubelet.DiagnoseOptions{Hints: hints})
		if v := kubelet.Judge(in.blob, kubelet.Options{}); len(found) == 0 && v.State == kubelet.StateCorrupt {
			t.Errorf("nothing is said about the corrupt file %q", in.blob)
		}
		for _, x := range found {
			if x.Text == "" {
				t.Errorf("%q has an explanation without a text: %+v", in.blob, x)
			}
		}
	})
}
