package command

import (
	"encoding/json"
	"maps"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
)

// migrateDir changes to a new directory with a copy of the example node in "node". files maps further paths to their content.
func migrateDir(t *testing.T, files map[string]string) {
	t.Helper()
	example, err := filepath.Abs(exampleNode)
	if err != nil {
		t.Fatal(err)
	}
	t.Chdir(socketDir(t))
	if err := os.CopyFS("node", os.DirFS(example)); err != nil {
		t.Fatal(err)
	}
	for path, content := range files {
		putScript(t, path, content)
	}
}

func recordedFile(t *testing.T, name string) string {
	return contentOf(t, "../../../testdata/kubelets/"+name)
}

// stateBelow returns the content of the files below dir, without backups and logs.
func stateBelow(t *testing.T, dir string) map[string]string {
	t.Helper()
	files := map[string]string{}
	err := filepath.WalkDir(dir, func(path string, entry os.DirEntry, err error) error {
		if err == nil && entry.Type().IsRegular() && !strings.Contains(entry.Name(), "ckpt") {
			files[path] = contentOf(t, path)
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	return files
}

func TestCommandsAgreeOnWhatAPathIs(t *testing.T) {
	memory := contentOf(t, "../../../examples/valid/memory_manager_state")
	migrateDir(t, map[string]string{
		"file.json": memory, "plain/memory_manager_state": memory, "loose/copy.json": memory, "empty": "",
		"quoted":       strings.Replace(memory, `ments":3`, `ments":"3"`, 1),
		"node.tar.gz":  contentOf(t, exampleArchive),
		"journal.json": strings.Repeat(contentOf(t, "../testdata/released/250bc055/journal.json"), 2),
		"kubelet.log": `E0101 10:00:00.000000 12 kubelet.go:1511] "Failed to start ContainerManager" err="start cpu manager error: ` +
			`could not restore state from checkpoint: checkpoint is corrupted"` + "\n",
	})
	const onNode, migrated = "kubelet 1.34 will not start", "node/var/lib/kubelet/memory_manager_state: memory/v1 → memory/v3"
	for _, tt := range []struct {
		path, verify, fix, migrate string
		code                       int // of migrate
	}{
		{"file.json", "file.json is valid", "file.json: nothing to fix", "file.json: memory/v1 → memory/v3", exitGood},
		{"plain", "plain/memory_manager_state is valid", "plain/memory_manager_state: nothing to fix", "plain/memory_manager_state: memory/v1 →", exitGood},
		{"loose", "loose/copy.json is valid", "loose/copy.json: nothing to fix", "loose/copy.json: memory/v1 →", exitGood},
		{"node/var/lib/kubelet", onNode, onNode, "\n" + migrated, exitGood},
		{"node", onNode, onNode, "\n" + migrated, exitGood},
		{"node.tar.gz", "kubelet 1.34 will start", "is an archive", "is an archive", exitUsage},
		{"kubelet.log", "is a log", "is a log", "is a log", exitUndecided},
		{"journal.json", "is a log", "is a log", "is a log", exitUndecided},
		{"quoted", "is damaged", "undo this damage", "is damaged", exitBad},
		{"empty", "empty is empty.", "the file is empty", "the file is empty", exitBad},
		{"missing", "does not exist", "does not exist", "does not exist", exitUndecided},
	} {
		for command, want := range map[string]string{"verify": tt.verify, "fix --dry-run": tt.fix, "migrate --kubelet 1.37 --dry-run": tt.migrate} {
			code, out, errs := runCkpt(append(strings.Fields(command), tt.path)...)
			if !strings.Contains(out+errs, want) || (strings.HasPrefix(command, "migrate") && code != tt.code) {
				t.Errorf("%s %s: exit code %d, want %q in:\n%s%s", command, tt.path, code, want, out, errs)
			}
		}
	}
	if _, out, errs := runCkpt("migrate", "--kubelet", "next", "--dry-run", "node"); !strings.Contains(out, "as kubelet 1.35 writes it") {
		t.Errorf("the release after the node's 1.34 was not chosen:\n%s%s", out, errs)
	}
}

func TestUndoTakesEveryPathOfAMigration(t *testing.T) {
	const kubeletDir, deviceFile = "node/var/lib/kubelet", "/device-plugins/kubelet_internal_checkpoint"
	cpu, pods := recordedFile(t, "cpu/1.37/static-3pods.json"), recordedFile(t, "allocated/1.33/1pod.json")
	devices := recordedFile(t, "device/1.29/12-numa-nodes.json") + "\n" // a migration drops the newline
	files := map[string]string{"loose/copy.json": cpu, "flat/kubelet_internal_checkpoint": devices, "bare/config.yaml": "kind: KubeletConfiguration\n"}
	for _, dir := range []string{"plain", "bare", kubeletDir} {
		files[dir+"/cpu_manager_state"], files[dir+"/allocated_pods_state"], files[dir+deviceFile] = cpu, pods, devices
	}
	for _, path := range []string{
		"loose", "loose/copy.json", "flat", "bare", "plain", "plain/device-plugins", "plain" + deviceFile, "plain/allocated_pods_state",
		"node", kubeletDir, kubeletDir + deviceFile, kubeletDir + "/device-plugins", kubeletDir + "/allocated_pods_state",
	} {
		t.Run(strings.ReplaceAll(path, "/", " "), func(t *testing.T) {
			migrateDir(t, files)
			before := stateBelow(t, ".")
			code, out, errs := runCkpt("migrate", "--kubelet", "1.32", "--in-place", path)
			if code != exitGood || !strings.HasSuffix(out, "run: ckpt fix --undo "+path+"\n") || maps.Equal(before, stateBelow(t, ".")) {
				t.Fatalf("migrate: exit code %d, want a change and the command that undoes it:\n%s%s", code, out, errs)
			}
			code, out, errs = runCkpt("fix", "--undo", "--yes", path)
			if code != exitGood || !strings.HasPrefix(out, "The last migration") || strings.Contains(out, "last fix") {
				t.Errorf("undo: exit code %d, want the undo of a migration:\n%s%s", code, out, errs)
			}
			if !maps.Equal(before, stateBelow(t, ".")) {
				t.Errorf("the undo has not restored the files:\n%s", out)
			}
		})
	}
}

// The kubelet's directory is where the node's unit says, and a link on the way does not lead out of the node.
func TestMigrateFindsTheFilesOfANode(t *testing.T) {
	v2, v4 := recordedFile(t, "cpu/1.29/static-3pods.json"), recordedFile(t, "cpu/1.37/static-3pods.json")
	migrateDir(t, map[string]string{
		"node/disk/kubelet/cpu_manager_state":     v2,
		"node/etc/systemd/system/kubelet.service": "[Service]\nExecStart=/usr/bin/kubelet --root-dir=/data\n",
	})
	if err := os.Symlink("/disk/kubelet", "node/data"); err != nil {
		t.Fatal(err)
	}
	want := stateBelow(t, ".")
	want["node/disk/kubelet/cpu_manager_state"] = v4
	if code, out, errs := runCkpt("migrate", "--kubelet", "1.37", "--in-place", "node"); code != exitGood || !maps.Equal(want, stateBelow(t, ".")) {
		t.Errorf("exit code %d, want only the file below --root-dir to change:\n%s%s", code, out, errs)
	}
}

func TestMigrateRefusesOnceUnderARunningKubelet(t *testing.T) {
	migrateDir(t, nil)
	listenAt(t, "node/var/lib/kubelet/pod-resources/kubelet.sock")
	before := stateBelow(t, ".")
	for _, flags := range []string{"--in-place", "--in-place --dry-run"} {
		code, out, errs := runCkpt(strings.Fields("migrate --kubelet 1.37 node " + flags)...)
		if code != exitUndecided || strings.Count(out+errs, "stop it first") != 1 || strings.Contains(out+errs, `\x0a`) || strings.Contains(out, "_state") {
			t.Errorf("%s: exit code %d, want one plain refusal:\n%s%s", flags, code, out, errs)
		}
	}
	if _, out, _ := runCkpt("migrate", "--kubelet", "1.37", "--in-place", "--json", "node"); strings.Count(out, `"error": "a kubelet listens`) != 2 {
		t.Errorf("each file of the JSON must have the error:\n%s", out)
	}
	if code, out, errs := runCkpt("migrate", "--kubelet", "1.37", "--dry-run", "node"); code != exitGood {
		t.Errorf("a dry run without a destination has exit code %d:\n%s%s", code, out, errs)
	}
	if !maps.Equal(before, stateBelow(t, ".")) {
		t.Error("a file has changed")
	}
}

func TestDryRunChecksTheOutput(t *testing.T) {
	v2, v4 := recordedFile(t, "cpu/1.29/static-3pods.json"), recordedFile(t, "cpu/1.37/static-3pods.json")
	migrateDir(t, map[string]string{"source": v2, "mktemp": "", "älter (1)": "old"})
	if err := os.Symlink("node/var/lib/kubelet/memory_manager_state", "link"); err != nil {
		t.Fatal(err)
	}
	for _, tt := range []struct {
		out     string
		code    int
		says    string
		backups int
	}{
		{"a b", exitGood, "→ cpu/v4", 0},
		{".hidden", exitGood, "→ cpu/v4", 0},
		{"mktemp", exitGood, "→ cpu/v4", 0},
		{"älter (1)", exitGood, "→ cpu/v4", 1},
		{"nodir/x", exitUndecided, `the directory "nodir" does not exist`, 0},
		{"node", exitUndecided, "is a directory", 0},
		{"source", exitUsage, "is the file itself", 0},
		{"node/var/lib/kubelet/memory_manager_state", exitUsage, "expects its memory file", 0},
		{"kubelet_internal_checkpoint", exitUsage, "expects its device file", 0},
		{"link", exitUsage, "expects its memory file", 0},
	} {
		want := stateBelow(t, ".")
		for _, dryRun := range []string{"--dry-run=true", "--dry-run=false"} {
			code, out, errs := runCkpt("migrate", "--kubelet", "1.37", dryRun, "-o", tt.out, "source")
			if dryRun == "--dry-run=false" && tt.code == exitGood {
				want[tt.out] = v4
			}
			if code != tt.code || !strings.Contains(out+errs, tt.says) || !maps.Equal(want, stateBelow(t, ".")) {
				t.Errorf("%s -o %q: exit code %d, want %d and %q, or the wrong files were written:\n%s%s", dryRun, tt.out, code, tt.code, tt.says, out, errs)
			}
		}
		backups, _ := filepath.Glob(tt.out + ".ckpt-backup-*")
		if len(backups) != tt.backups || (tt.backups > 0 && contentOf(t, backups[0]) != "old") {
			t.Errorf("-o %q has the backups %q, want %d with the old content", tt.out, backups, tt.backups)
		}
	}
}

func TestMigrateWarnsOfAResultThatStopsTheKubelet(t *testing.T) {
	cpuFile := func(shared, ofContainer, ofPod string) string {
		state := kubelet.CPUState{PolicyName: "static", DefaultCPUSet: shared, Entries: map[string]map[string]string{"pod": {"app": ofContainer}}}
		if ofPod != "" {
			state.PodEntries = map[string]string{"pod": ofPod}
		}
		blob, err := kubelet.Encode(&state, "1.37", map[string]bool{kubelet.GatePodLevelResourceManagers: true})
		if err != nil {
			t.Fatal(err)
		}
		return string(blob)
	}
	const none, may = "no kubelet will start with the result", "kubelet 1.35 may not start with the result"
	for name, tt := range map[string]struct {
		source, warning string
		code            int
	}{
		"a healthy file":               {cpuFile("0-1,4-7", "2-3", ""), "", exitGood},
		"a loss that leaves all CPUs":  {cpuFile("0-1,4-7", "2-3", "2-3"), "", exitGood},
		"a pod's spare CPUs are lost":  {cpuFile("0-1,6-7", "2-3", "2-5"), may, exitBad},
		"the highest CPUs are lost":    {cpuFile("0-3", "4-5", "4-7"), may, exitBad},
		"the source lacks CPUs":        {cpuFile("0-1,6-7", "2-3", ""), may, exitGood},
		"the source has a CPU twice":   {cpuFile("0-7", "2-3", ""), none, exitGood},
		"a pod's spare memory is lost": {contentOf(t, "../../../examples/format-v2/memory_manager_state"), none, exitBad},
	} {
		t.Run(name, func(t *testing.T) {
			source := filepath.Join(t.TempDir(), "source")
			if err := os.WriteFile(source, []byte(tt.source), 0o600); err != nil {
				t.Fatal(err)
			}
			args := []string{"migrate", "--kubelet", "1.35", "--allow-loss", source}
			code, out, errs := runCkpt(append(args, "--dry-run")...)
			if code != tt.code || !strings.Contains(out, tt.warning) || strings.Contains(out, "start with") != (tt.warning != "") {
				t.Errorf("exit code %d, want %d and the warning %q:\n%s%s", code, tt.code, tt.warning, out, errs)
			}
			var summary migrateSummary
			code, out, _ = runCkpt(append(args, "--in-place", "--json")...)
			if err := json.Unmarshal([]byte(out), &summary); err != nil || code != tt.code || summary.Files[0].Warning != tt.warning || !summary.Files[0].Written {
				t.Errorf("exit code %d and error %v, want %d, a write and the warning %q:\n%s", code, err, tt.code, tt.warning, out)
			}
		})
	}
}

// ckpt's own line breaks stay, also where an error is not the last output. Those in the user's text are escaped.
func TestErrorsOfSeveralLinesStayLegible(t *testing.T) {
	migrateDir(t, nil)
	if err := os.RemoveAll("node/sys"); err != nil {
		t.Fatal(err)
	}
	if _, _, errs := runCkpt("fix", "--boot", "--root", "node"); !strings.Contains(errs, "\nnext: ") || strings.Contains(errs, `\x0a`) {
		t.Errorf("fix --boot does not print its error in lines:\n%s", errs)
	}
	for _, command := range []string{"verify node --write", "fix --boot --root", "migrate --kubelet 1.37 node/var/lib/kubelet/cpu_manager_state -o"} {
		if _, out, errs := runCkpt(append(strings.Fields(command), "a\nforged/b")...); errs == "" || strings.Contains(out+errs, "\nforged") {
			t.Errorf("%s: want an error in which the path has no line of its own:\n%s%s", command, out, errs)
		}
	}
}

// Two errors of the kubelet have a second line.
func TestErrorsOfTheKubeletFitInARow(t *testing.T) {
	const oldFile = "../../../testdata/kubelets/cpu/1.13/v1-static-default-only.json"
	for _, args := range [][]string{
		{"verify", "--steps", exampleNode, "--kubelet-flags", "--node-labels=node-role.kubernetes.io/worker=x"},
		{"explain", "--kubelet", "1.13", "--policy", "none", oldFile},
		{"migrate", "--kubelet", "1.13", "--policy", "none", "--dry-run", oldFile},
	} {
		if code, out, errs := runCkpt(args...); code != exitBad || strings.Contains(out+errs, `\x0a`) {
			t.Errorf("%q: exit code %d, want 1 and no escaped line break:\n%s%s", args, code, out, errs)
		}
	}
}
