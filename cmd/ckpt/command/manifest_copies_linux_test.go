package command

import (
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// runsInsteadOf returns the words of the note that says which of two files in the directory of manifests the kubelet runs.
func runsInsteadOf(file, other string) string {
	return "the kubelet runs /" + manifestDir + file + " instead of /" + manifestDir + other + ","
}

// A kubelet runs the last manifest by name that it accepts.
func TestPodWithSeveralManifests(t *testing.T) {
	const skips = "will skip the manifest /" + manifestDir
	for name, c := range map[string]struct {
		refers         map[string]bool // by the name of the file
		code           int
		want, unwanted string
	}{
		"only the backup refers":     {map[string]bool{"api.bak": true, "api.yaml": false}, exitGood, runsInsteadOf("api.yaml", "api.bak"), skips},
		"only a later backup refers": {map[string]bool{"api.yaml": false, "api.yaml.bak": true}, exitGood, runsInsteadOf("api.yaml", "api.yaml.bak"), skips},
		"only the manifest refers":   {map[string]bool{"api.yaml": true, "api.yaml.bak": false}, exitGood, skips + "api.yaml", refusesPod},
		"an earlier backup takes over": {map[string]bool{"api.bak": false, "api.yaml": true}, exitGood,
			runsInsteadOf("api.bak", "api.yaml"), refusesPod},
		"both refer":         {map[string]bool{"api.bak": true, "api.yaml": true}, exitBad, "api.yaml so that it refers to no API object", "api.bak"},
		"only backups exist": {map[string]bool{"api.bak": true, "api.old": true}, exitBad, "api.bak so that it refers to no API object", "api.old"},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			root := withReference(t, "1.33", nil, func(n *fakenode.Node) {
				texts := map[bool]string{true: n.Others[apiManifest], false: controlPlaneOf(t, "1.33").Others[apiManifest]}
				delete(n.Others, apiManifest)
				for file, refers := range c.refers {
					n.Others[manifestDir+file] = texts[refers]
				}
			})
			for _, node := range []string{"--root " + root, collected(t, root)} {
				says(t, "verify --kubelet next "+node, c.code, c.want)
				saysNot(t, "verify --kubelet next "+node, c.unwanted)
			}
		})
	}
}

// withBackup returns a node whose static pod has a second, equal manifest. The pod has an exclusive CPU, which it loses if it is replaced.
func withBackup(t *testing.T, backup string) *fakenode.Node {
	n := pinnedControlPlane(t)
	recordRequests(n)
	n.Others[manifestDir+backup] = n.Others[apiManifest]
	return n
}

func TestEditBesideABackup(t *testing.T) {
	for name, c := range map[string]struct {
		backup, old, replacement string
		newer                    string // the file that was written while the kubelet was down
		runs, other              string
		isReplaced               bool
	}{
		"another image":              {"api.bak", "image: app", "image: new", "api.yaml", "api.yaml", "api.bak", true},
		"another container":          {"api.bak", "name: app", "name: main", "api.yaml", "api.yaml", "api.bak", true},
		"a typo lets the backup win": {"api.bak", "metadata:", "metadata;", "api.yaml", "api.bak", "api.yaml", true},
		"a new copy wins":            {"api.yaml.old", "", "", "api.yaml.old", "api.yaml.old", "api.yaml", true},
		"a new copy does not win":    {"api.bak", "", "", "api.bak", "api.yaml", "api.bak", false},
		"the backup hides an edit":   {"api.yaml.bak", "name: app", "name: main", "api.yaml", "api.yaml.bak", "api.yaml", false},
		"the backup hides a typo":    {"api.yaml.bak", "metadata:", "metadata;", "api.yaml", "api.yaml.bak", "api.yaml", false},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, root := withBackup(t, c.backup), t.TempDir()
			editManifest(n, c.old, c.replacement)
			n.Write(root)
			setModTime(t, root+"/"+manifestDir+c.newer, time.Now().Add(time.Minute))
			if c.isReplaced {
				saysAlsoOfArchive(t, root, exitBad, "restart default/api-", "together with all backups", runsInsteadOf(c.runs, c.other))
			} else {
				saysAlsoOfArchive(t, root, exitGood, runsInsteadOf(c.runs, c.other))
			}
			if c.runs != c.newer {
				saysNot(t, "verify --root "+root, readsOnlyPart)
			}
		})
	}
}

const (
	lastStart     = "var/lib/kubelet/device-plugins/kubelet.sock" // a kubelet creates it when it starts
	ansibleBackup = "api.yaml.4711.2027-01-08@11:32:33~"
)

// afterTool returns the root of a node whose kubelet has stopped, after a shell command has run among its manifests. The kubelet
// started a minute after fakenode.LongAgo, and the pod 29 minutes later.
func afterTool(t *testing.T, backup, command string) (root string) {
	n, root := withBackup(t, backup), t.TempDir()
	n.Others[lastStart] = ""
	for name, record := range n.Others {
		n.Others[name] = withCreationTime(record, fakenode.LongAgo.Add(30*time.Minute))
	}
	n.Write(root)
	setModTime(t, root+"/"+manifestDir, fakenode.LongAgo)
	setModTime(t, root+"/"+lastStart, fakenode.LongAgo.Add(time.Minute))
	runAmongManifests(t, root, command)
	return root
}

func runAmongManifests(t *testing.T, root, command string) {
	time.Sleep(30 * time.Millisecond) // the change time of an inode cannot be set, and its clock is coarse
	tool := exec.Command("sh", "-c", command)
	tool.Dir = root + "/" + manifestDir
	if out, err := tool.CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// These tools leave the old modification time on a backup. They run while the kubelet is down.
func TestBackupWithAnOldTime(t *testing.T) {
	const edit = "'s/image: app/image: new/' api.yaml"
	for _, c := range []struct {
		backup, command string // the backup is older than the pod
		want            int
	}{
		{"api.bak", "sed -i.bak " + edit, exitBad},
		{"api.yaml.bak", "sed -i.bak " + edit, exitBad},
		{"api.bak", "cp -p api.yaml api.yaml.orig", exitBad},
		{"api.bak", "cp -p api.yaml " + ansibleBackup + " && sed -i " + edit, exitBad},
		{"api.bak", "mv api.bak api.yaml.bak", exitBad},
		{"api.bak", "cp -p api.yaml api.yaml.bak && sed -i.orig " + edit, exitBad},
		{"api.bak", "cp -p api.yaml api.old", exitGood},
		{"api.bak", "mv api.yaml .. && mv ../api.yaml .", exitGood},
		{"api.yaml.bak", "sed -i " + edit, exitGood},
		{"api.yaml.bak", "chmod 600 api.yaml.bak", exitGood},
		{"api.yaml.bak", "chmod 600 api* && touch .api.yaml.swp", exitGood},
		{"api.yaml.bak", "mv api* .. && mv ../api* .", exitGood},
	} {
		t.Run(c.command, func(t *testing.T) {
			t.Parallel()
			root := afterTool(t, c.backup, c.command)
			if c.want == exitBad {
				saysAlsoOfArchive(t, root, exitBad, "restart default/api-")
			} else {
				saysAlsoOfArchive(t, root, exitGood)
			}
		})
	}
}

// The kubelet has replaced the pod since the backups arrived, so their later chmod changes nothing.
func TestChmodOfBackupsThatAreOlderThanThePod(t *testing.T) {
	root := afterTool(t, "api.bak", "cp -p api.yaml api.yaml.bak && sed -i.orig 's/image: app/image: new/' api.yaml")
	for _, name := range []string{apiManifest, manifestDir} {
		setModTime(t, root+"/"+name, fakenode.LongAgo.Add(20*time.Minute))
	}
	runAmongManifests(t, root, "chmod 600 *")
	saysAlsoOfArchive(t, root, exitGood)
}

// In a copy of a node, the change times show only the order in which the files were copied.
func TestBackupInACopyIsNotNew(t *testing.T) {
	root := afterTool(t, "api.bak", "cp -p api.yaml api.yaml.orig")
	if err := os.RemoveAll(root + "/proc/self"); err != nil {
		t.Fatal(err)
	}
	says(t, "verify --root "+root, exitGood)
}

func TestNoteOnADatedBackup(t *testing.T) {
	root := t.TempDir()
	withBackup(t, ansibleBackup).Write(root)
	saysAlsoOfArchive(t, root, exitGood, runsInsteadOf(ansibleBackup, "api.yaml"), "moving any of these files can restart the pod")

	const path, reason = "/" + manifestDir + ansibleBackup, "yaml: line 7: did not find expected key"
	const err = path + ": couldn't parse as pod(" + reason + "), please check config file"
	_, out := runWithInput(logHeader+`"Could not process manifest file" err="`+err+`" path="`+path+`"`+"\n", "explain", "-", "--root", root)
	if !strings.Contains(out, reason) || !strings.Contains(out, path+" is a backup, move it out") {
		t.Errorf("want the reason, and a step that moves the backup:\n%s", out)
	}
}

// The pod runs from the backup. If an edit makes that file invalid, the kubelet replaces the pod with the one from api.yaml.
func TestEditMakesTheRunningBackupInvalid(t *testing.T) {
	for name, edit := range map[string][2]string{
		"bad syntax":  {"metadata:", "metadata;"},
		"a reference": {"spec: {", "spec: {serviceAccountName: api, "},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n, root := withBackup(t, "api.yaml.bak"), t.TempDir()
			n.Others[apiManifest+".bak"] = strings.Replace(n.Others[apiManifest], edit[0], edit[1], 1)
			n.Others[lastStart] = ""
			n.Write(root)
			setModTime(t, root+"/"+manifestDir, fakenode.LongAgo)
			setModTime(t, root+"/"+lastStart, fakenode.LongAgo.Add(time.Hour))
			saysAlsoOfArchive(t, root, exitGood, runsInsteadOf("api.yaml", "api.yaml.bak")) // the backup was always invalid
			setModTime(t, root+"/"+apiManifest+".bak", time.Now().Add(time.Minute))
			saysAlsoOfArchive(t, root, exitBad, "restart default/api-", runsInsteadOf("api.yaml", "api.yaml.bak"))
			setModTime(t, root+"/"+manifestDir, time.Now().Add(time.Minute))
			saysAlsoOfArchive(t, root, exitGood, runsInsteadOf("api.yaml", "api.yaml.bak")) // a bad edit was saved as a new file
		})
	}
}

func TestNotesOnManifestsAppearOnce(t *testing.T) {
	n, root := withBackup(t, "api.yaml.bak"), t.TempDir()
	n.Others[manifestDir+"db.yaml"] = "{"
	n.Write(root)
	notes := []string{runsInsteadOf("api.yaml.bak", "api.yaml"), "will skip the manifest /" + manifestDir + "db.yaml"}
	for _, flags := range [][]string{nil, {"--kubelet", "current,next"}} {
		args := append([]string{"verify", "--root", root}, flags...)
		_, text, _ := runCkpt(args...)
		_, asJSON, _ := runCkpt(append(args, "-o", "json")...)
		var answer struct{ Notes []string }
		decodeJSON(t, []byte(asJSON), &answer)
		for _, note := range notes {
			isInJSON := slices.ContainsFunc(answer.Notes, func(text string) bool { return strings.Contains(text, note) })
			if strings.Count(text, note) != 1 || strings.Count(asJSON, note) != 1 || !isInJSON {
				t.Errorf("%v: want %q once in the text, and once in the notes %q:\n%s", flags, note, answer.Notes, text)
			}
		}
	}
	n.Files[fakenode.CPUFile], root = []byte{}, t.TempDir()
	n.Write(root)
	says(t, "fix --yes --root "+root, exitGood, notes...)
}

// With fileCheckFrequency: 5m, the log can be silent about an invalid manifest for more than two minutes.
func TestRefusalOfAManifestThatIsStillInvalid(t *testing.T) {
	later := strings.ReplaceAll(logHeader, "09:00:00", "09:04:00") + `"Other"` + "\n"
	for _, c := range []struct {
		refused, invalid string
		want             int
	}{
		{"db.yaml", "db.yaml", exitBad},
		{"db.yaml", "other.yaml", exitGood},
		{"api.yaml.bak", "api.yaml.bak", exitBad},
	} {
		refusal := logHeader + `"Could not process manifest file" err="no name" path="/` + manifestDir + c.refused + `"` + "\n"
		root := withOldFile(t, c.invalid, "{")
		for _, node := range [][]string{{"--root", root}, {collected(t, root)}} {
			if code, out := runWithInput(refusal+later, append([]string{"explain", "-"}, node...)...); code != c.want {
				t.Errorf("with an invalid %s: exit code %d, want %d:\n%s", c.invalid, code, c.want, out)
			}
		}
	}
}
