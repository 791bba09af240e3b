package command

import (
	"bytes"
	"encoding/json"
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

const wroteDeviceFile = "Done: wrote kubelet_internal_checkpoint"

// repair returns what ckpt fix --allow-loss makes of a damaged device file.
func (n twoDeviceNode) repair(t *testing.T, damaged string, wantCode int, wantTexts ...string) string {
	t.Helper()
	setContent(t, n.dir+deviceFileOfNode, damaged)
	setModTime(t, n.dir+deviceFileOfNode, fakenode.LongAgo) // ckpt waits after a recent write
	says(t, "fix --yes --allow-loss "+n.dir, wantCode, wantTexts...)
	if err := os.RemoveAll(n.dir + "/var/lib/kubelet/ckpt-fix.log"); err != nil { // so that no accepted loss carries over
		t.Fatal(err)
	}
	return contentOf(t, n.dir+deviceFileOfNode)
}

// wantSalvage requires a repair that keeps all entries, and no registered devices.
func (n twoDeviceNode) wantSalvage(t *testing.T, damaged string) {
	t.Helper()
	got, _, err := kubelet.ReadDevices([]byte(n.repair(t, damaged, exitGood, wroteDeviceFile)))
	want := &kubelet.DeviceState{PodDeviceEntries: n.entries, RegisteredDevices: map[string][]string{}}
	if diff := cmp.Diff(want, got); err != nil || diff != "" {
		t.Errorf("the repair of %q differs (-want +got), with the error %v:\n%s", damaged, err, diff)
	}
}

func (n twoDeviceNode) wantLeftAlone(t *testing.T, damaged string) {
	t.Helper()
	if got := n.repair(t, damaged, exitBad); got != damaged {
		t.Errorf("fix has replaced %q with %s", damaged, got)
	}
}

// endOfEntries returns the length of a device file up to and including the bracket that closes its list of entries.
func endOfEntries(text string) int { return strings.Index(text, `,"RegisteredDevices"`) }

func TestDeviceFileOfEveryLength(t *testing.T) {
	n := newTwoDeviceNode(t)
	for length := 1; length < len(n.original); length += effort.Every(1) {
		switch truncated := n.original[:length]; {
		case strings.Contains(truncated, `"Checksum":`):
			if got := n.repair(t, truncated, exitGood, wroteDeviceFile); got != n.original {
				t.Errorf("the repair of %s is %s, want the original", truncated, got)
			}
		case length >= endOfEntries(n.original):
			n.wantSalvage(t, truncated)
		default:
			n.wantLeftAlone(t, truncated)
		}
	}
}

func TestDeviceFileWithNULBytes(t *testing.T) {
	n := newTwoDeviceNode(t)
	withNULs := func(from, to int) string {
		return n.original[:from] + strings.Repeat("\x00", to-from) + n.original[to:]
	}
	first, second, end := strings.Index(n.original, n.texts[0]), strings.Index(n.original, n.texts[1]), endOfEntries(n.original)
	n.wantLeftAlone(t, withNULs(first+15, first+45))
	n.wantLeftAlone(t, withNULs(second+15, second+45))
	n.wantLeftAlone(t, withNULs(second-1, end-1))
	n.wantLeftAlone(t, withNULs(end-1, len(n.original)))
	n.wantSalvage(t, withNULs(end, len(n.original)))
	n.wantSalvage(t, withNULs(end+25, end+55))
	n.wantSalvage(t, withNULs(len(n.original)-6, len(n.original)))
}

func TestEditedDeviceFileIsLeftAlone(t *testing.T) {
	n := newTwoDeviceNode(t)
	edited := strings.Replace(n.original, ","+n.texts[1], "", 1)
	withoutResponse := regexp.MustCompile(`,"AllocResp":"[^"]*"`).ReplaceAllString(n.original, "")
	for _, damaged := range []string{
		edited,
		edited + "more text",
		"$ cat kubelet_internal_checkpoint\n" + edited,
		edited[:len(edited)-3],
		strings.Replace(edited, `"Checksum":`, `"checksum" : `, 1) + "more text",
		strings.Replace(edited, `},"Checksum"`, `,"Checksum"`, 1),
		withoutResponse[:endOfEntries(withoutResponse)],
	} {
		n.wantLeftAlone(t, damaged)
	}
}

// No running pod on this node requests a device, so fix would replace a truncated file with an empty one.
func TestDeviceFileWithWrongChecksumIsNotEmptied(t *testing.T) {
	const corrupt = `{"Data":{"PodDeviceEntries":[],"RegisteredDevices":{}},"Checksum":12345}`
	dir := unpackNode(t, "../../../testdata/trials/1229-008-2/node.tar.gz")
	rewriteFile(t, dir+deviceFileOfNode, func(string) string { return corrupt })
	says(t, "fix --yes --allow-loss "+dir, exitBad)
	if got := contentOf(t, dir+deviceFileOfNode); got != corrupt {
		t.Errorf("fix has written %s", got)
	}
}

func TestSalvageKeepsAnEmptyResponseOfAPlugin(t *testing.T) {
	n := newTwoDeviceNode(t)
	second := regexp.MustCompile(`"AllocResp":"[^"]*"`).ReplaceAllString(n.texts[1], `"AllocResp":""`)
	text := strings.Replace(n.original, n.texts[1], second, 1)
	n.entries[1].AllocResp = []byte{}
	n.wantSalvage(t, text[:endOfEntries(text)])
}

func TestSalvageOfIndentedDeviceFile(t *testing.T) {
	n := newTwoDeviceNode(t)
	var indented bytes.Buffer
	if err := json.Indent(&indented, []byte(n.original), "", "  "); err != nil {
		t.Fatal(err)
	}
	truncated, _, _ := strings.Cut(indented.String(), "RegisteredDevices")
	n.wantSalvage(t, truncated)
}

func TestOtherFileIsRepairedBesideADeviceFileThatIsLeftAlone(t *testing.T) {
	n := newTwoDeviceNode(t)
	setContent(t, n.dir+"/var/lib/kubelet/"+fakenode.CPUFile, `{"poli`)
	setModTime(t, n.dir+"/var/lib/kubelet/"+fakenode.CPUFile, fakenode.LongAgo)
	n.wantLeftAlone(t, n.original[:strings.Index(n.original, n.texts[1])])
	says(t, "verify "+n.dir+"/var/lib/kubelet/"+fakenode.CPUFile, exitGood)
}

// In this recording, the running kubelet has reported its devices. Without a repair of its memory file, it rejected a pod.
func TestSalvageKeepsReportedDevicesInTheSimulation(t *testing.T) {
	dir := unpackNode(t, "../../../testdata/trials/7599-018-1/node.tar.gz")
	rewriteFile(t, dir+deviceFileOfNode, func(text string) string { return text[:endOfEntries(text)] })
	says(t, "fix --yes --allow-loss "+dir, exitGood, "Done: wrote memory_manager_state and kubelet_internal_checkpoint")
}
