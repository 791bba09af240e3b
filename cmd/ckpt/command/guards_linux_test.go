package command

import (
	"os"
	"strings"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/repair"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// fixForms are the arguments of each form of ckpt fix that repairs brokenNode.
var fixForms = map[string][]string{"node": nil, "file": {"/var/lib/kubelet/" + fakenode.CPUFile}}

// Between two starts of a failing kubelet, nothing listens. Without systemd, only the renewed socket shows the loop.
func TestFixDoesNotWriteBetweenTwoStarts(t *testing.T) {
	for form, paths := range effort.FewOf(1, fixForms) {
		t.Run(form, func(t *testing.T) {
			good := brokenNode(t)
			const socket = dir + "pod-resources/kubelet.sock"
			if err := syscall.Mknod(socket, syscall.S_IFSOCK|0o600, 0); err != nil {
				t.Fatal(err)
			}
			repair.HoldSignals()() // the runtime starts its signal handling outside of the bubble
			synctest.Test(t, func(t *testing.T) {
				failStart := func() {
					if err := os.Chtimes(socket, time.Time{}, time.Now()); err != nil {
						t.Error(err)
					}
				}
				failStart()
				defer time.AfterFunc(10*time.Second, failStart).Stop()
				args := []string{"fix", "--yes", "--root", "host", "--machine", "machine", "--kubelet", "1.36"}
				code, out, errs := run(0, nil, append(args, paths...)...)
				now, _ := os.ReadFile(dir + fakenode.CPUFile)
				if code != exitUndecided || string(now) == good || !strings.Contains(errs, "keeps failing") {
					t.Errorf("code %d, want 3 and no change: %s%s", code, out, errs)
				}
			})
		})
	}
}

// A write that cannot succeed must fail while the kubelet still runs.
func TestFixTriesWritesBeforeTheStop(t *testing.T) {
	for form, paths := range fixForms {
		t.Run(form, func(t *testing.T) {
			good := brokenNode(t)
			fakeUnit(t, "active running")
			if err := os.Mkdir(dir+"ckpt-fix.log", 0o700); err != nil {
				t.Fatal(err)
			}
			code, said, now := fixNode(t, paths...)
			if log, _ := os.ReadFile("log"); code != exitUndecided || now == good || len(log) > 0 {
				t.Errorf("code %d, systemctl was told %q; want 3, no stop and no change: %s", code, log, said)
			}
		})
	}
}
