package command

import (
	"bytes"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const headerWithSecret = "--manifest-url-header=Authorization:" + marker

// damagedInDocker writes a node to the directory "host". Its CPU file is damaged, and only a flag sets the static policy.
func damagedInDocker(t *testing.T) (cpuFile string, intact []byte) {
	n := madeHere(t)
	n.Others = map[string]string{}
	inDocker(n)
	delete(n.Config, "cpuManagerPolicy")
	intact = n.Files[fakenode.CPUFile]
	n.Files[fakenode.CPUFile] = append(bytes.Clone(intact), '}')
	n.Write("host")
	return filepath.Join("host/var/lib/kubelet", fakenode.CPUFile), intact
}

func TestCopiedKubeletFlagsGiveAWorkingFix(t *testing.T) {
	flags := []string{"--cpu-manager-policy=static", "--config=/var/lib/kubelet/config.yaml", headerWithSecret}
	plain := strings.Join(flags, " ")
	for title, value := range map[string]string{
		"variable":          `KUBELET_EXTRA_ARGS="` + plain + `"`,
		"unquoted variable": "KUBELET_EXTRA_ARGS=" + plain,
		"JSON":              toJSON(flags),
		"lines and tabs":    flags[0] + "\n\t" + flags[1],
		"wrapper":           "/opt/rke-tools/entrypoint.sh " + plain,
		"break in a value":  plain + " --node-labels='a=b,\n\tc=d'",
	} {
		t.Run(title, func(t *testing.T) {
			cpuFile, intact := damagedInDocker(t)
			code, out, errs := runCkpt("verify", "--root", "host", "--kubelet", "1.37", "--kubelet-flags", value)
			_, step, _ := strings.Cut(out, "sudo ckpt fix")
			step, _, _ = strings.Cut(step, "\n")
			args, err := config.SplitShellWords("fix --yes" + step)
			if code != exitBad || err != nil || !strings.Contains(step, "--root host") || strings.Contains(out+errs, marker[:4]) {
				t.Fatalf("exit code %d, want a bad answer with a fix and without the secret (%v):\n%s%s", code, err, out, errs)
			}
			code, out, errs = runCkpt(args...)
			if got, _ := os.ReadFile(cpuFile); code != exitGood || !bytes.Equal(got, intact) {
				t.Errorf("ckpt %q exits %d and leaves %s, want %s:\n%s%s", args, code, got, intact, out, errs)
			}
		})
	}
}

func TestEveryCommandRefusesUnreadableKubeletFlags(t *testing.T) {
	cpuFile, _ := damagedInDocker(t)
	damaged, _ := os.ReadFile(cpuFile)
	if err := os.WriteFile("loose", damaged, 0o600); err != nil {
		t.Fatal(err)
	}
	for command, want := range map[string]int{
		"verify --root host --write out": exitUsage, "verify loose": exitUsage, "explain loose": exitUsage,
		"explain --root host --show-secrets": exitUsage, "collect --root host out": exitUsage,
		"fix --root host --yes --kubelet 1.37": exitUsage,
		"fix --root host --undo":               exitUsage, "fix --root host --boot --kubelet 1.37": exitGood,
	} {
		for _, value := range []string{"/etc/default/kubelet", marker, headerWithSecret + ",--cpu-manager-policy=static"} {
			code, out, errs := runCkpt(append(strings.Fields(command), "--kubelet-flags", value)...)
			if code != want || out != "" || !strings.Contains(errs, "--kubelet-flags='--NAME=VALUE") || strings.Contains(errs, marker[:4]) {
				t.Errorf("ckpt %s with %s exits %d, want %d, the right form and no secret:\n%s%s", command, value, code, want, out, errs)
			}
			got, _ := os.ReadFile(cpuFile)
			if _, err := os.Stat("out"); err == nil || !bytes.Equal(got, damaged) {
				t.Fatalf("ckpt %s with %s has written a file", command, value)
			}
		}
	}
}

func TestLastKubeletFlagsCount(t *testing.T) {
	n := madeHere(t)
	n.Write("host")
	const note, good = "an earlier value is not read", " --kubelet-flags=--cpu-manager-policy=static"
	for _, earlier := range []string{"--cpu-manager-policy=none", "/etc/default/kubelet", headerWithSecret} {
		line := "verify --root host --kubelet-flags=" + earlier + good
		says(t, line, exitGood, note)
		saysNot(t, line, marker[:4])
	}
	says(t, "collect out --root host --kubelet-flags="+good, exitGood, note)
	saysNot(t, "verify --root host"+good+good, note)
	saysNot(t, "verify --root host --kubelet-flags="+headerWithSecret, note)
}
