package command

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A twoDeviceNode is the recording of a real node whose device file has the entries of two running pods.
type twoDeviceNode struct {
	original string
	entries  []kubelet.DeviceEntry
	texts    []string // the JSON of each entry
	dir      string
}

func newTwoDeviceNode(t *testing.T) twoDeviceNode {
	n := twoDeviceNode{dir: unpackNode(t, "../../../testdata/trials/3014-004-1/node.tar.gz")}
	n.original = contentOf(t, n.dir+deviceFileOfNode)
	n.texts = regexp.MustCompile(`\{"PodUID".*?"AllocResp":"[^"]*"\}`).FindAllString(n.original, -1)
	state, _, err := kubelet.ReadDevices([]byte(n.original))
	if err != nil || len(n.texts) != 2 {
		t.Fatalf("want two entries in %s: %v", n.original, err)
	}
	n.entries = state.PodDeviceEntries
	return n
}

// repair returns what ckpt fix makes of a damaged device file.
func (n twoDeviceNode) repair(t *testing.T, damaged string) string {
	t.Helper()
	setContent(t, n.dir+deviceFileOfNode, damaged)
	setModTime(t, n.dir+deviceFileOfNode, fakenode.LongAgo) // ckpt waits after a recent write
	says(t, "fix --yes --allow-loss "+n.dir, exitGood, "Done: wrote kubelet_internal_checkpoint")
	if err := os.Remove(n.dir + "/var/lib/kubelet/ckpt-fix.log"); err != nil { // so that no accepted loss carries over
		t.Fatal(err)
	}
	return contentOf(t, n.dir+deviceFileOfNode)
}

// wantSalvage requires a repair that keeps just these entries, and no registered devices.
func (n twoDeviceNode) wantSalvage(t *testing.T, damaged string, entries []kubelet.DeviceEntry) {
	t.Helper()
	got, _, err := kubelet.ReadDevices([]byte(n.repair(t, damaged)))
	want := &kubelet.DeviceState{PodDeviceEntries: entries, RegisteredDevices: map[string][]string{}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("the repair of %s differs (-want +got), with the error %v:\n%s", damaged, err, diff)
	}
}

func TestDeviceFileOfEveryLength(t *testing.T) {
	n := newTwoDeviceNode(t)
	for length := 1; length < len(n.original); length += effort.Every(1) {
		truncated := n.original[:length]
		if strings.Contains(truncated, `"Checksum":`) {
			if got := n.repair(t, truncated); got != n.original {
				t.Errorf("the repair of %s is %s, want the original", truncated, got)
			}
			continue
		}
		var whole []kubelet.DeviceEntry
		for i, text := range n.texts {
			if strings.Contains(truncated, text) {
				whole = append(whole, n.entries[i])
			}
		}
		n.wantSalvage(t, truncated, whole)
	}
}

func TestSalvageOfCorruptDeviceFile(t *testing.T) {
	n := newTwoDeviceNode(t)
	second := n.texts[1]
	n.wantSalvage(t, strings.Replace(n.original, ","+second, "", 1), n.entries[:1])
	n.wantSalvage(t, strings.Replace(n.original, n.texts[0]+",", "", 1), n.entries[1:])

	// The wrong checksum keeps ckpt from restoring the original.
	withSecond := func(entry string) string {
		start, _, _ := strings.Cut(strings.Replace(n.original, second, entry, 1), `"Checksum":`)
		return start + `"Checksum":12345}`
	}
	for _, member := range []string{`"PodUID":"[^"]*",`, `"ContainerName":"[^"]*",`, `"ResourceName":"[^"]*",`,
		`"DeviceIDs":\{[^}]*\},`, `,"AllocResp":"[^"]*"`} {
		n.wantSalvage(t, withSecond(regexp.MustCompile(member).ReplaceAllString(second, "")), n.entries[:1])
	}

	// A plugin's response may be empty.
	n.entries[1].AllocResp = []byte{}
	n.wantSalvage(t, withSecond(regexp.MustCompile(`"AllocResp":"[^"]*"`).ReplaceAllString(second, `"AllocResp":""`)), n.entries)
}

// In these recordings, the running kubelet has reported its devices.
func TestSalvageKeepsReportedDevicesInTheSimulation(t *testing.T) {
	withoutLastEntry := func(trial string) (dir string) {
		dir = unpackNode(t, "../../../testdata/trials/"+trial+"/node.tar.gz")
		rewriteFile(t, dir+deviceFileOfNode, func(text string) string {
			return text[:strings.LastIndex(text, `,{"PodUID"`)] + text[strings.Index(text, `],"RegisteredDevices"`):]
		})
		return dir
	}
	// Without a repair of its memory file, the real kubelet rejected a pod.
	says(t, "fix --yes --allow-loss "+withoutLastEntry("7599-018-1"), exitGood,
		"Done: wrote memory_manager_state and kubelet_internal_checkpoint")
	// The pod that loses its entry can get a free device.
	says(t, "fix --yes --allow-loss "+withoutLastEntry("1229-037-1"), exitGood,
		"may reject node-2/no-image-1b-p2t6t, which has no running app container")
}
