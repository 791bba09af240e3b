package command

import (
	"net"
	"os"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// migrate writes only while the kubelet is down, and never stops or starts it.
func TestWriteBesideKubelet(t *testing.T) {
	const file = dir + "cpu_manager_state"
	for _, line := range effort.Few(1, []string{
		"migrate --kubelet 1.37 --in-place " + dir,
		"migrate --kubelet 1.37 -o " + file + " copy",
	}) {
		for state, want := range map[string]int{"listens": exitUndecided, "listens, file is a link": exitUndecided,
			"active running": exitUndecided, "activating auto-restart": exitUndecided, "failed failed": exitGood} {
			t.Run(strings.Fields(line)[0]+" "+state, func(t *testing.T) {
				check := func(err error) {
					t.Helper()
					if err != nil {
						t.Fatal(err)
					}
				}
				good := []byte(brokenNode(t))
				check(os.WriteFile("copy", good, 0o600))
				check(os.WriteFile(file, good, 0o600))
				if strings.HasSuffix(state, "link") {
					check(os.Rename(file, "host/var/lib/moved"))
					check(os.Symlink("../moved", file))
				}
				if fakeUnit(t, state); strings.HasPrefix(state, "listens") {
					check(os.WriteFile("state", nil, 0o600)) // systemd has no such unit
					l, err := net.Listen("unix", dir+"pod-resources/kubelet.sock")
					check(err)
					defer l.Close()
				}
				before, _ := os.ReadFile(file)
				code, out, errs := run(0, nil, strings.Fields(line)...)
				after, _ := os.ReadFile(file)
				calls, _ := os.ReadFile("log")
				written := string(before) != string(after)
				if code != want || written != (want == exitGood) || len(calls) > 0 || written == strings.Contains(errs, "the new files; stop") {
					t.Errorf("%s: code %d, written %t, systemctl was told %q: %s%s", line, code, written, calls, out, errs)
				}
			})
		}
	}
}
