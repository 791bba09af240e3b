package command

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

func withoutChecksum(file []byte) []byte {
	return regexp.MustCompile(`(?i)(checksum":)\d+`).ReplaceAll(file, []byte("${1}0"))
}

// editedExample returns the path of a copy of an example, in which the first old is replaced.
func editedExample(t *testing.T, example, old, new string) string {
	content, err := os.ReadFile("../../../examples/" + example)
	if err != nil || !strings.Contains(string(content), old) {
		t.Fatalf("%s lacks %q: %v", example, old, err)
	}
	path := filepath.Join(t.TempDir(), "edited")
	if err := os.WriteFile(path, []byte(strings.Replace(string(content), old, new, 1)), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// For each format without its checksum, migrate needs consent exactly if verify calls the file corrupt for the target.
func TestMissingChecksumNeedsConsentIfTheTargetRefusesIt(t *testing.T) {
	recorded, _ := filepath.Glob("../../../testdata/kubelets/*/*/*.json")
	byFormat := map[string][]byte{}
	for _, path := range recorded {
		blob, _ := os.ReadFile(path)
		if v := kubelet.Judge(blob, kubelet.Options{}); v.State == kubelet.StateOK {
			byFormat[v.Format] = withoutChecksum(blob)
		}
	}
	refused, migrated := 0, 0
	for format, blob := range effort.FewOf(16, byFormat) {
		for _, release := range []string{"1.29", "1.32", "1.35", "1.36", "1.37"} {
			target := kubelet.Judge(blob, kubelet.Options{Releases: []string{release}})
			code, out := runWithInput(string(blob), "migrate", "--kubelet", release, "--dry-run", "-")
			switch {
			case target.State == kubelet.StateCorrupt && code == exitGood:
				t.Errorf("%s gets a checksum for %s: %s", format, release, out)
			case target.State == kubelet.StateCorrupt:
				refused++
			case target.State == kubelet.StateUnsigned && strings.Contains(out, "--reseal"):
				t.Errorf("%s needs a checksum although %s accepts it: %s", format, release, out)
			case code == exitGood:
				migrated++
			}
		}
	}
	if refused < 10 || migrated < 5 {
		t.Errorf("only %d files were refused, and %d migrated", refused, migrated)
	}
}

func TestEditIsMigratedAfterConsent(t *testing.T) {
	file := editedExample(t, "valid/memory_manager_state", `"checksum":2540336787`, `"checksum":0`)
	migrate := "migrate --kubelet 1.34 --dry-run " + file
	says(t, migrate, exitBad, "the checksum is missing", "ckpt fix --reseal "+file)
	says(t, migrate+" --json", exitBad, "ckpt fix --reseal "+file)
	says(t, migrate+" --allow-loss", exitGood)
	says(t, "migrate --kubelet 1.37 --dry-run "+file, exitGood)
	says(t, "fix --reseal --yes "+file, exitGood)
	says(t, migrate, exitGood)
}

func TestRefusalGivesCauseAndStep(t *testing.T) {
	quoted := editedExample(t, "cpu-v2/cpu_manager_state", ":680579558", `:"680579558"`)
	olderCopy := editedExample(t, "cpu-v4/cpu_manager_state", "sidecar", "proxy")
	unsigned := editedExample(t, "valid/memory_manager_state", `"checksum":2540336787`, `"checksum":0`)
	const gated = "../../../examples/format-v2/memory_manager_state"
	for _, c := range []struct{ file, release, cause, fix string }{
		{gated, "1.37", "only with the feature gate PodLevelResourceManagers", "add --gates PodLevelResourceManagers=true"},
		{quoted, "1.37", "the value of checksum was put in quotes", "ckpt fix " + quoted},
		{olderCopy, "1.34", "changed from sidecar to proxy", "ckpt fix " + olderCopy},
		{unsigned, "1.34", "the checksum was removed", "sudo ckpt fix"},
	} {
		code, out, _ := runCkpt("migrate", "--kubelet", c.release, "-o", filepath.Join(t.TempDir(), "new"), c.file)
		rows := regexp.MustCompile(`(?s)\n  cause +[^\n]*` + regexp.QuoteMeta(c.cause) + `.*\n  fix +[^\n]*` + regexp.QuoteMeta(c.fix))
		unwanted := regexp.MustCompile(`\n  (before|after) |\[[a-z-]+\]|1\.29|Go struct`)
		if code != exitBad || !rows.MatchString(out) || unwanted.MatchString(out) {
			t.Errorf("exit code %d; want the cause %q and the step %q:\n%s", code, c.cause, c.fix, out)
		}
	}
	if _, out, _ := runCkpt("migrate", "--kubelet", "1.37", "--dry-run", unsigned); strings.Contains(out, "1.29") {
		t.Errorf("the answer quotes another release:\n%s", out)
	}
}

func TestFormatNeedsNoKind(t *testing.T) {
	const memory, cpu = " ../../../examples/valid/memory_manager_state", " ../../../examples/cpu-v2/cpu_manager_state"
	says(t, "migrate --dry-run --format v3"+memory, exitGood, "memory/v1 → memory/v3")
	says(t, "migrate --dry-run --format V4"+cpu, exitGood, "cpu/v2 → cpu/v4")
	says(t, "migrate --dry-run --format v4"+memory, exitUsage, "one of memory/v1, memory/v2, memory/v3\n")
	says(t, "migrate --dry-run --format v3 ../../../README.md", exitUndecided, "not a state file")
	says(t, "migrate --to v3"+memory, exitUsage, "--format v3")
	says(t, "migrate --kubelet v3"+memory, exitUsage, "--format v3")
}

func TestDiffListsAnEditOfTheCopyForOlderKubelets(t *testing.T) {
	const example = "cpu-v4/cpu_manager_state"
	diff := "diff ../../../examples/" + example + " "
	says(t, diff+editedExample(t, example, "sidecar", "proxy"), exitBad, "container proxy: CPUs none → 4")
	says(t, diff+editedExample(t, example, `"checksum":687863861`, `"checksum":5`), exitBad, "differ, but not in their assignments")
}

func TestRefusalDoesNotContradictItself(t *testing.T) {
	newerCopy := editedExample(t, "format-v3/memory_manager_state", `\"sidecar`, `\"proxy`)
	says(t, "migrate --dry-run --kubelet 1.35 "+newerCopy, exitBad, "migrated, because its copy for newer kubelets is corrupt")
	for _, conversion := range []string{
		"v1 ../../../examples/cpu-v2/cpu_manager_state", "v2 ../../../testdata/kubelets/cpu/1.13/v1-static-6ctr.json",
	} {
		says(t, "migrate --dry-run --format "+conversion, exitUndecided, "needs a list of the node's containers", "--containers")
	}
	root := t.TempDir()
	newFakeNode(t).Write(root)
	says(t, "migrate --dry-run --kubelet 1.30 "+root, exitBad, "kubelet 1.30 uses the file name pod_status_manager_state")
}
