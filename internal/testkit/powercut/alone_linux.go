package powercut

import (
	"bytes"
	"os"
	"os/exec"
	"syscall"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Alone reports whether this process has mounts that no other sees. If not, it runs
// the test in one that has, and the test is over. A process that copies the mounts of
// the machine, as each start of a container does, would keep a disk in use that has no
// power, and Restart would find it as dead as before.
func Alone(t *testing.T) bool {
	t.Helper()
	effort.Mounts(t)
	const role = "CKPT_TEST_POWERCUT"
	if os.Getenv(role) != "" {
		return true
	}
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command(self, "-test.v", "-test.run", "^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), role+"=1")
	cmd.SysProcAttr = &syscall.SysProcAttr{Unshareflags: syscall.CLONE_NEWNS}
	var out bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &out
	if err := cmd.Start(); err != nil {
		t.Skipf("no mounts of its own: %v", err)
	}
	err = cmd.Wait()
	switch {
	case err != nil:
		t.Errorf("%v\n%s", err, &out)
	case bytes.Contains(out.Bytes(), []byte("--- SKIP")):
		t.Skipf("%s", &out)
	default:
		t.Logf("%s", &out)
	}
	return false
}
