package command

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// A twoDeviceNode is the recording of a real node whose device file has the entries of two running pods.
type twoDeviceNode struct {
	original string
	texts    []string // the JSON of each entry
	dir      string
}

func newTwoDeviceNode(t *testing.T) twoDeviceNode {
	n := twoDeviceNode{dir: unpackNode(t, "../../../testdata/trials/3014-004-1/node.tar.gz")}
	n.original = contentOf(t, n.dir+deviceFileOfNode)
	n.texts = regexp.MustCompile(`\{"PodUID".*?"AllocResp":"[^"]*"\}`).FindAllString(n.original, -1)
	if len(n.texts) != 2 {
		t.Fatalf("want two entries in %s", n.original)
	}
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
		truncated := n.original[:length]
		if !strings.Contains(truncated, `"Checksum":`) {
			n.wantLeftAlone(t, truncated)
		} else if got := n.repair(t, truncated, exitGood, wroteDeviceFile); got != n.original {
			t.Errorf("the repair of %s is %s, want the original", truncated, got)
		}
	}
}

func TestDeviceFileWithNULBytes(t *testing.T) {
	n := newTwoDeviceNode(t)
	withNULs := func(from, to int) string {
		return n.original[:from] + strings.Repeat("\x00", to-from) + n.original[to:]
	}
	second, end := strings.Index(n.original, n.texts[1]), endOfEntries(n.original)
	n.wantLeftAlone(t, withNULs(second+15, second+45))
	n.wantLeftAlone(t, withNULs(end, len(n.original)))
}

func TestEditedDeviceFileIsLeftAlone(t *testing.T) {
	n := newTwoDeviceNode(t)
	edited := strings.Replace(n.original, ","+n.texts[1], "", 1)
	for _, damaged := range []string{
		edited,
		edited + "more text",
		"$ cat kubelet_internal_checkpoint\n" + edited,
		edited[:len(edited)-3],
	} {
		n.wantLeftAlone(t, damaged)
	}
}

func TestOtherFileIsRepairedBesideADeviceFileThatIsLeftAlone(t *testing.T) {
	n := newTwoDeviceNode(t)
	setContent(t, n.dir+"/var/lib/kubelet/"+fakenode.CPUFile, `{"poli`)
	setModTime(t, n.dir+"/var/lib/kubelet/"+fakenode.CPUFile, fakenode.LongAgo)
	n.wantLeftAlone(t, n.original[:strings.Index(n.original, n.texts[1])])
	says(t, "verify "+n.dir+"/var/lib/kubelet/"+fakenode.CPUFile, exitGood)
}

// Earlier versions of ckpt kept the entries of a truncated device file. The log is from such a version.
func TestSalvageByAnEarlierVersionIsUndone(t *testing.T) {
	const log = `{"time":"2027-01-04T22:00:41Z","files":[{"file":"device-plugins/kubelet_internal_checkpoint",` +
		`"why":"keep the entries that can still be read","basis":"the file cannot be repaired without a loss",` +
		`"was":"2aa970853610406773a48803481bcd8e704d424b9a970a732f1e4f7d4e3e8328",` +
		`"is":"c7a4c9b2d649bdc8cca95dea6987a1b6b4db064c82c9ff2c6c477ab97f0708de","cost":{"pods":null}}]}` + "\n"
	n := newTwoDeviceNode(t)
	truncated := n.original[:endOfEntries(n.original)]
	setContent(t, n.dir+deviceFileOfNode, truncated+`,"RegisteredDevices":{}},"Checksum":3336172354}`)
	setContent(t, n.dir+"/var/lib/kubelet/kubelet_internal_checkpoint.ckpt-backup-20270104T220041Z", truncated)
	setContent(t, n.dir+"/var/lib/kubelet/ckpt-fix.log", log)
	wantVerify(t, n.dir, exitBad, "this risk is accepted")
	says(t, "fix --undo --yes --root "+n.dir, exitGood, "Done: restored kubelet_internal_checkpoint")
	if got := contentOf(t, n.dir+deviceFileOfNode); got != truncated {
		t.Errorf("after the undo, the file has %s, want %s", got, truncated)
	}
}
