package command

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"io"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// unpackEdited returns a gzipped tar archive without its compression. edit may change the content of each member.
func unpackEdited(t *testing.T, packed string, edit func(name string, content []byte) []byte) []byte {
	t.Helper()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	z, err := gzip.NewReader(strings.NewReader(packed))
	must(err)
	var edited bytes.Buffer
	r, w := tar.NewReader(z), tar.NewWriter(&edited)
	for h, err := r.Next(); err != io.EOF; h, err = r.Next() {
		must(err)
		content, err := io.ReadAll(r)
		must(err)
		content = edit(h.Name, content)
		h.Size = int64(len(content))
		must(w.WriteHeader(h))
		_, err = w.Write(content)
		must(err)
	}
	must(w.Close())
	return edited.Bytes()
}

// withLaunchFacts collects a node, and overwrites members of "launch" in its ckpt-collect.json with those of a JSON object.
func withLaunchFacts(t *testing.T, n *fakenode.Node, members string) (archive string) {
	t.Helper()
	dir := t.TempDir()
	n.Write(dir)
	_, packed, _ := run(0, nil, "collect", "--root", dir)
	edited := unpackEdited(t, packed, func(name string, content []byte) []byte {
		if !strings.HasSuffix(name, "/ckpt-collect.json") {
			return content
		}
		var manifest map[string]any
		if err := json.Unmarshal(content, &manifest); err != nil {
			t.Fatal(err)
		}
		launch := manifest["facts"].(map[string]any)["launch"].(map[string]any)
		if err := json.Unmarshal([]byte(members), &launch); err != nil {
			t.Fatal(err)
		}
		content, _ = json.Marshal(manifest)
		return content
	})
	archive = filepath.Join(t.TempDir(), "node.tar")
	if err := os.WriteFile(archive, edited, 0o600); err != nil {
		t.Fatal(err)
	}
	return archive
}

func TestArchiveChoosesNoAdvice(t *testing.T) {
	toNone := func(n *fakenode.Node) { n.Config["cpuManagerPolicy"] = "none" }
	emptied := func(n *fakenode.Node) { n.Files[fakenode.CPUFile] = nil }
	oddPod := func(n *fakenode.Node) { n.Pods[fakenode.CachePod] = "prod_x; sudo chosen" }
	const deletion = `"Deleted":[{"Name":"cpu_manager_state","By":"sudo chosen","File":"/x; sudo chosen","When":`
	instruction := regexp.MustCompile(`(?m)^  (fix|then|next) .*chosen`)
	for name, tt := range effort.FewOf(2, map[string]struct {
		change       nodeChange
		facts, flags string
		code         int
	}{
		"next step":        {nil, `{"Gaps":[{"Part":"configuration","Reason":"it is locked","Next":"sudo chosen"}]}`, "", 3},
		"reason of a gap":  {emptied, `{"Gaps":[{"Part":"configuration","Reason":"sudo chosen"}]}`, "", 1},
		"unknown part":     {nil, `{"Gaps":[{"Part":"newer","Reason":"it is locked"}]}`, "", 3},
		"harmless part":    {nil, `{"Gaps":[{"Part":"runtime","Reason":"it is locked"}]}`, "", 3},
		"unknown constant": {nil, `{` + deletion + `"newer"}]}`, "", 3},
		"deleting file":    {nil, `{` + deletion + `"always"}]}`, "", 1},
		"node name":        {nil, `{"Hostname":"--selector=chosen"}`, "--set cpuManagerPolicy=none", 1},
		"pod name":         {func(n *fakenode.Node) { toNone(n); oddPod(n) }, `{}`, "", 1},
		"service":          {nil, `{"Service":"--root=/chosen","Mask":"/etc/x"}`, "", 1},
		"generated file":   {toNone, `{"Generated":["/var/lib/kubelet/*"],"GeneratedFrom":"sudo chosen"}`, "", 1},
	}) {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			n := launched(t, nil)
			if tt.change != nil {
				tt.change(n)
			}
			code, out, errs := run(0, nil, append([]string{"verify", withLaunchFacts(t, n, tt.facts)}, strings.Fields(tt.flags)...)...)
			if code != tt.code || instruction.MatchString(out) {
				t.Errorf("exit code %d, want %d and no instruction from the archive:\n%s%s", code, tt.code, out, errs)
			}
		})
	}
}
