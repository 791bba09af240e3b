package command

import (
	"compress/gzip"
	"context"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

const (
	logHeader  = `Mar 03 09:00:00 node-07 kubelet[900]: E0303 09:00:00.000000     900 kubelet.go:1704] `
	emptyState = logHeader + `"Failed to start ContainerManager" err="start cpu manager error: could not restore state from checkpoint: ` +
		`unexpected end of JSON input, please drain this node and delete the CPU manager checkpoint file \"/var/lib/kubelet/cpu_manager_state\""` + "\n"
	otherFailure = logHeader + `"command failed" err="failed to run Kubelet: invalid kubeconfig: token=hunter2Xq9 ` + "\x07\u202e\"\n"
	harmlessLine = logHeader + `"Failed to read data from checkpoint" err="checkpoint is not found"` + "\n"
	denial       = logHeader + `"Pod admission denied" pod="lab/db-0" message="Node didn't have enough resource: cpu, requested: 500, used: 1900, capacity: 2000"`
	noDriver     = logHeader + `"Failed to prepare dynamic resources" err="DRA driver d is not registered" pod="prod/dpdk-7x"`
	rejection    = "10s  Warning  SMTAlignmentError  pod/db-0  SMT Alignment Error: requested 3 cpus not multiple cpus per core = 2\n"
)

// runWithInput runs a command with text on standard input, and returns both of its outputs together.
func runWithInput(text string, args ...string) (code int, output string) {
	var out strings.Builder
	code = Run(Env{Stdin: strings.NewReader(text), Stdout: &out, Stderr: &out, Getenv: func(string) string { return "" }}, args)
	return code, out.String()
}

func TestLoginsInEventsAreMasked(t *testing.T) {
	explain := func(text string) string {
		const event = "10s Warning UnexpectedAdmissionError pod/db-0 Allocate failed due to rpc error: code = Unknown desc = "
		_, out := runWithInput(event+"open "+text+" failed, which is unexpected\n", "explain", "-", "--root", t.TempDir())
		return out
	}
	for _, login := range []string{
		"(scott/tiger@db)", "[app-user/tiger@db]", "app.user/tiger@db", "root:tiger@v1.2.db.local", "root:tiger@v1.2.3-db",
		"app.user/tiger@v1.2.3.db.local", "scott/tiger@db,web@sha256:abc",
	} {
		if out := explain(login); strings.Contains(out, "tiger") || !strings.Contains(out, "********@") {
			t.Errorf("the password in %s is not masked:\n%s", login, out)
		}
	}
	for _, name := range []string{
		"(registry.k8s.io/pause:3.10@sha256:abc)", "quay.io/web@sha256:abc,quay.io/db@sha256:def", "golang.org/x/tools@latest",
		"(k8s.io/client-go@v0.38.0-rc.0/rest/request.go:12)", "github.com/docker/docker@v28.0.1+incompatible",
	} {
		if out := explain(name); !strings.Contains(out, name) {
			t.Errorf("%s is masked:\n%s", name, out)
		}
	}
}

func toUTF16(text string) string {
	out := []byte{0xff, 0xfe}
	for _, unit := range utf16.Encode([]rune(text)) {
		out = append(out, byte(unit), byte(unit>>8))
	}
	return string(out)
}

func gzipped(text string) string {
	var out strings.Builder
	w := gzip.NewWriter(&out)
	_, _ = io.WriteString(w, text) // a Builder takes all
	_ = w.Close()
	return out.String()
}

// Ctrl-C ends a log that is being followed, but not its answer.
func TestExplainFollowedLog(t *testing.T) {
	root := t.TempDir()
	newFakeNode(t).Write(root)
	ctx, interrupt := context.WithCancel(t.Context())
	defer interrupt()
	wait, end := io.Pipe()
	defer end.Close()
	var out strings.Builder
	env := Env{Stdin: io.MultiReader(strings.NewReader(emptyState), &interruptReader{interrupt}, wait), Stdout: &out, Stderr: io.Discard,
		Getenv: func(string) string { return "" }}
	code := runUntil(ctx, env, []string{"explain", "-", "--root", root})
	if code != exitBad || !strings.Contains(out.String(), "empty or truncated") || !strings.Contains(out.String(), "will start") {
		t.Errorf("exit %d, want %d with the log's fault and the node's answer in\n%s", code, exitBad, &out)
	}
}

func TestExplainLog(t *testing.T) {
	noNode, healthy, broken := t.TempDir(), t.TempDir(), t.TempDir()
	n := newFakeNode(t)
	state := string(n.Files[fakenode.CPUFile])
	n.Write(healthy)
	running := t.TempDir()
	n.StartContainers()
	n.Write(running)
	n.Files[fakenode.CPUFile] = []byte{}
	n.Write(broken)
	truncated, _, _ := strings.Cut(state, `,"checksum"`)
	saved := filepath.Join(t.TempDir(), "kubelet.log")
	if err := os.WriteFile(saved, []byte(emptyState), 0o600); err != nil {
		t.Fatal(err)
	}
	const says = "the kubelet did not start: cpu_manager_state is empty or truncated."
	for name, c := range effort.FewOf(3, map[string]struct {
		text, args  string
		code        int
		want, never []string
	}{
		"alone":               {emptyState, "explain - --root " + noNode, exitBad, []string{says, "sudo ckpt verify", "was not checked"}, nil},
		"UTF-16":              {toUTF16(emptyState), "explain - --root " + noNode, exitBad, []string{says}, nil},
		"on its node":         {emptyState, "explain - --root " + broken, exitBad, []string{says, "will not start", "ckpt fix"}, []string{"ckpt verify", "has been fixed"}},
		"beside its node":     {"", "explain " + saved + " " + broken, exitBad, []string{says, "ckpt fix"}, nil},
		"outside --root":      {"", "explain " + saved + " --root " + broken, exitBad, []string{says, "ckpt fix"}, nil},
		"two logs":            {"", "explain " + saved + " " + saved + " --root " + healthy, exitBad, []string{says}, []string{"not exist"}},
		"compressed":          {gzipped(emptyState), "explain - --root " + noNode, exitBad, []string{says}, nil},
		"nothing":             {"", "explain - --root " + healthy, exitUndecided, []string{"before the pipe"}, []string{"lost power"}},
		"no entries":          {"-- No entries --\n", "explain - --root " + healthy, exitUndecided, []string{"no entries", "k3s"}, nil},
		"no reason":           {`level=error msg="Kubelet exited: exit status 1"`, "explain - --root " + noNode, exitUndecided, []string{"kubelet.log"}, nil},
		"cut":                 {logHeader + `"Failed to start ContainerManager" err="sta>`, "explain - --root " + noNode, exitUndecided, []string{"--no-pager"}, nil},
		"a pod that waited":   {noDriver, "explain - --root " + noNode, exitBad, []string{"had to wait"}, []string{"started later"}},
		"a pod that runs now": {noDriver, "explain - --root " + running, exitGood, []string{"started later"}, nil},
		"mended":              {emptyState, "explain - --root " + healthy, exitBad, []string{says, "will start", "has been fixed"}, nil},
		"a rejection":         {rejection, "explain - --root " + healthy, exitBad, []string{"pod db-0", "--fits POD.yaml --root " + healthy, "8,10,12"}, nil},
		"removing rejected pods": {denial + ` operation="add"`, "explain - --root " + noNode, exitBad,
			[]string{"kubectl delete pods -n lab --field-selector status.phase=Failed,metadata.name=db-0 "}, nil},
		"an error in its own row": {logHeader + `"Failed to prepare dynamic resources" err="no link: port 2" pod="lab/a"`, "explain - --root " + noNode, exitBad,
			[]string{"could not be prepared.\n  error  no link: port 2\n"}, []string{"kubectl delete"}},
		"a value of a configuration": {logHeader + `"command failed" err="failed to load Kubelet config file /k.yaml, error yaml: unknown anchor 'swordfish' referenced"`,
			"explain - --root " + noNode, exitBad, []string{"unknown anchor"}, []string{"swordfish"}},
		"a resize":         {denial + ` operation="resize"`, "explain - --root " + healthy, exitGood, []string{"no known error", "a resize was denied"}, nil},
		"perhaps a resize": {denial, "explain - --root " + healthy, exitUndecided, []string{"either rejected", "kubectl get pod db-0 -n lab"}, []string{"kubectl delete"}},
		"harmless":         {harmlessLine, "explain - --root " + noNode, exitUndecided, []string{"no known error", "which is normal"}, nil},
		"harmless, node":   {harmlessLine, "explain - --root " + healthy, exitGood, []string{"no known error", "will start"}, nil},
		"another reason": {otherFailure, "explain - --root " + healthy, exitUndecided,
			[]string{"ckpt does not know", "failed to run Kubelet"}, []string{"hunter2", "\x07", "\u202e"}},
		"as JSON":             {otherFailure, "explain - -o json --root " + noNode, exitUndecided, []string{"unknownError"}, []string{"hunter2", "\x07", "\u202e"}},
		"secrets":             {otherFailure, "explain - --show-secrets --root " + noNode, exitUndecided, []string{"hunter2"}, []string{"\x07", "\u202e"}},
		"a secret as a value": {"unknown flag: --token=hunter2Xq9\n", "explain - --root " + noNode, exitBad, []string{"does not know the flag"}, []string{"hunter2"}},
		"verify":              {emptyState, "verify -", exitUndecided, []string{"a log or a list of events", "ckpt explain -"}, nil},
		"--cpu":               {emptyState, "explain - --cpu 1", exitUsage, []string{"not a log"}, nil},

		"with a state file":   {emptyState + "$ cat cpu_manager_state\n" + state, "explain -", exitBad, []string{says, "8,10,12"}, nil},
		"truncated":           {truncated, "explain -", exitUndecided, []string{"truncated", "readable part", "8,10,12"}, nil},
		"truncated, prompted": {"$ cat cpu_manager_state\n" + truncated + "\n$ ", "explain -", exitUndecided, []string{"only the start of a state file (CPU manager state)", "8,10,12"}, nil},
		"truncated, as JSON":  {truncated, "explain - -o json", exitUndecided, []string{`"readable"`, "8,10,12"}, nil},
		"a reserved CPU":      {"", "explain --cpu 0 --root " + healthy, exitGood, []string{"strict-cpu-reservation"}, nil},
	}) {
		code, got := runWithInput(c.text, strings.Fields(c.args)...)
		if code != c.code {
			t.Errorf("%s: exit %d, want %d\n%s", name, code, c.code, got)
		}
		for _, want := range c.want {
			if !strings.Contains(got, want) {
				t.Errorf("%s: want %q in\n%s", name, want, got)
			}
		}
		for _, never := range c.never {
			if strings.Contains(got, never) {
				t.Errorf("%s: want no %q in\n%s", name, never, got)
			}
		}
	}

	_, text := runWithInput(emptyState+emptyState, "explain", "-", "-o", "json", "--root", broken)
	var got []struct {
		Log struct {
			Messages []struct {
				ID, Effect  string
				Count, Line int
				Values      map[string]string
			}
		}
		Node struct{ Outcome string }
	}
	if err := json.Unmarshal([]byte(text), &got); err != nil || len(got) != 1 || len(got[0].Log.Messages) != 1 {
		t.Fatalf("got %v, want one file with one message in\n%s", err, text)
	}
	m := got[0].Log.Messages[0]
	if m.ID != "file-truncated" || m.Effect != "stops" || m.Count != 2 || m.Line != 2 || m.Values["file"] != "cpu_manager_state" || got[0].Node.Outcome != "bad" {
		t.Errorf("got %+v, want file-truncated twice, on a bad node", got)
	}
}

func TestMaskedLogNamesTheFlagOnce(t *testing.T) {
	root := t.TempDir()
	if err := os.WriteFile(root+"/log", []byte(otherFailure), 0o600); err != nil {
		t.Fatal(err)
	}
	_, out, errs := run(0, nil, "explain", "log", "--root", root)
	if n := strings.Count(out+errs, "--show-secrets"); n != 1 {
		t.Errorf("--show-secrets is named %d times, want once:\n%s%s", n, out, errs)
	}
}
