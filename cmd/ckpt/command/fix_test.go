package command

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// contents are the state files of a node.
func contents(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	for _, pattern := range []string{"*_state", "device-plugins/*"} {
		files, err := filepath.Glob(filepath.Join(dir, "var/lib/kubelet", pattern))
		if err != nil {
			t.Fatal(err)
		}
		for _, file := range files {
			blob, err := os.ReadFile(file)
			if err != nil && !errors.Is(err, syscall.EISDIR) {
				t.Fatal(err)
			}
			fmt.Fprintf(&all, "%s %s\n", file, blob)
		}
	}
	return all.String()
}

// TestFixDoesWhatVerifySays: where ckpt verify says "sudo ckpt fix", the kubelet starts
// after that, and all files are back after --undo. Where it says something else, nothing
// is written. What fix says is in testdata/fix.txt.
func TestFixDoesWhatVerifySays(t *testing.T) {
	advice := regexp.MustCompile(`(?m)^  (?:fix|then) +(.*)$`)
	backup := regexp.MustCompile(`backup-\d+T\d+Z(-\d+)?`)
	all := goldenTranscript(t, "testdata/fix.txt", func(t *testing.T, s fakenode.Situation) string {
		if s.Args != "" {
			return ""
		}
		dir := s.Tree(t, runCkpt)
		_, said, _ := run(0, nil, "verify", "--root", dir)
		steps := advice.FindAllStringSubmatch(said, -1)
		own := slices.ContainsFunc(steps, func(step []string) bool { return strings.HasPrefix(step[1], "sudo ckpt fix") }) ||
			strings.Contains(said, "offline on purpose, do this instead: sudo ckpt fix")
		before := contents(t, dir)
		args := []string{"fix", "--root", dir, "--yes"}
		if strings.Contains(said, "--allow-loss") {
			if code, out, errs := run(0, nil, args...); code != exitBad || contents(t, dir) != before || !strings.HasPrefix(out, said) {
				t.Errorf("%s: without --allow-loss, exit code %d: %s%s", s.Title, code, out, errs)
			}
			args = append(args, "--allow-loss")
		}
		code, out, errs := run(0, nil, args...)
		if !own {
			if strings.Contains(errs, "give --kubelet") {
				return "" // for which verify answers once for each release
			}
			if contents(t, dir) != before || !strings.HasPrefix(out, said) {
				t.Errorf("%s: exit code %d: %s%s", s.Title, code, out, errs)
			}
			return ""
		}
		clean := strings.ReplaceAll(strings.ReplaceAll(backup.ReplaceAllString(out+errs, "backup-TIME"), " --root "+dir, ""), dir, "")
		session := fmt.Sprintf("# %s: exit code %d\n$ sudo ckpt %s\n%s\n", s.Title, code, strings.ReplaceAll(strings.Join(args, " "), " --root "+dir, ""), clean)
		now, out, _ := run(0, nil, "verify", "--root", dir)
		if slices.Contains(args, "--allow-loss") && code == exitGood { // which is said until a kubelet has started
			if now != exitBad || !strings.Contains(out, " should start, but ") || !strings.Contains(out, "accepted") {
				t.Errorf("%s: after a loss, verify says %s", s.Title, out)
			}
			now = exitGood
		}
		if now != code || len(steps) == 1 && now != exitGood && !strings.Contains(said, "once it starts, the kubelet ") {
			t.Errorf("%s: exit code %d, then verify ends with %d: %s", s.Title, code, now, out)
		}
		if code, _, errs := run(0, nil, "fix", "--root", dir, "--undo", "--yes"); code != exitGood || contents(t, dir) != before {
			t.Errorf("%s: undone with exit code %d: %s", s.Title, code, errs)
		}
		return session
	})
	if fixed := strings.Count(all, "\n$ sudo ckpt fix"); fixed < 12/effort.Every(4) {
		t.Errorf("only %d nodes were fixed", fixed)
	}
}

// A loss that no change of the plan causes is named before anything is written, and stays in the answer.
func TestFixNamesUnsolvedLoss(t *testing.T) {
	for flag, damage := range map[string]func(*fakenode.Node){"--yes": fakenode.EditCPUNumber, "--allow-loss": func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }} {
		dir := fakenode.Situation{Make: func(n *fakenode.Node) {
			damage(n)
			delete(n.Files, "dra_manager_state")
		}}.Tree(t, runCkpt)
		code, out, errs := run(0, nil, "fix", "--yes", flag, "--root", dir)
		plan, result, _ := strings.Cut(out, " should start, but ")
		namesLoss := regexp.MustCompile(`impact +not solved by this fix: once (it|the kubelet) starts, .*dra_manager_state`).MatchString(plan)
		if code != exitBad || !namesLoss || !strings.Contains(result, "dra_manager_state") {
			t.Errorf("%s: exit code %d: %s%s", flag, code, out, errs)
		}
	}
}

// The plan names the damaged value, and never quotes a device plugin's response.
func TestRestoreIsWorded(t *testing.T) {
	for _, test := range effort.Few(2, []struct{ file, old, damaged, want string }{
		{fakenode.CPUFile, `"static"`, `"statid"`, "policyName changed from static to statid\n"},
		{fakenode.CPUFile, fakenode.UPFPod, "4" + fakenode.UPFPod[1:], `undo this damage: the UID of a pod changed from "` + fakenode.UPFPod + `" to "4` + fakenode.UPFPod[1:]},
		{fakenode.MemoryFile, `"free":6442450944`, `"free":7442450944`, "the free hugepages-1Gi of NUMA node 0 changed from 6 GiB to 6.93 GiB\n"},
		{fakenode.MemoryFile, `"size":4294967296`, `"size":4294967297`, "the memory of container main in pod prod/upf-0 back from 4294967297 to 4294967296 bytes\n"},
		{fakenode.MemoryFile, `"cells"`, `"dells"`, `undo this damage: the name "cells" in machineState["0"] was changed to "dells"`},
		{"dra_manager_state", "claim-1", "claim-7", ".ClaimName changed from claim-1 to claim-7\n"},
		{fakenode.DeviceFile, "nvidia.com", "nvidib.com", `ResourceName changed from nvidia.com/gpu to nvidib.com/gpu`},
		{fakenode.DeviceFile, `"AllocResp":"C`, `"AllocResp":"D`, "AllocResp was changed\n"},
	}) {
		var response string
		dir := fakenode.Situation{Make: func(n *fakenode.Node) {
			n.UseFilesOf("1.36", "1.29/static-3pods")
			_, response, _ = strings.Cut(string(n.Files[fakenode.DeviceFile]), `"AllocResp":"`)
			n.Files[test.file] = bytes.Replace(n.Files[test.file], []byte(test.old), []byte(test.damaged), 1)
		}}.Tree(t, runCkpt)
		_, text, _ := run(0, nil, "fix", "--dry-run", "--root", dir)
		_, data, _ := run(0, nil, "fix", "--yes", "-o", "json", "--root", dir)
		log, err := os.ReadFile(filepath.Join(dir, "var/lib/kubelet", rewrite.Log))
		if err != nil || !strings.Contains(text, test.want) || strings.Contains(text+data+string(log), response[1:20]) {
			t.Errorf("fix of %s: error %v, plan and log\n%s%s\nwant %q, and no plugin's response", test.damaged, err, text, log, test.want)
		}
	}
}
