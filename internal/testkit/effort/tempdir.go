package effort

import (
	"os"
	"path/filepath"
)

// UseShortTempDir gives temporary directories a short path without symbolic links, for tests that listen on sockets or compare
// paths. A socket's path has room for about 100 bytes, and the TMPDIR of macOS takes half of them. If TMPDIR is too long, /tmp is
// used instead. Call UseShortTempDir after [UseTmpfs].
func UseShortTempDir() {
	const longest = len("/private/tmp") // which is /tmp on macOS
	for _, dir := range []string{os.TempDir(), "/tmp"} {
		if resolved, err := filepath.EvalSymlinks(dir); err == nil && len(resolved) <= longest {
			os.Setenv("TMPDIR", resolved)
			return
		}
	}
}
