// Package checkpointtest tests programs that keep a checkpoint.State. [Crashes] simulates
// power cuts, [Faults] injects I/O errors, and [Files] checks that the files of earlier
// releases can still be read. [Values] shows what those files load as.
package checkpointtest

import (
	"fmt"
	"log/slog"
	"syscall"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// mostDisks is about the most states of a small disk that Crashes checks.
const mostDisks = 10_000

// Crashes simulates a power cut at every point of work. It runs prepare and then work on an in-memory disk. Then it calls check for
// each state in which a power cut could have left the disk. These states include those that a killed process leaves. The argument
// done says whether work had returned before the power cut. If prepare is nil, work starts with an empty disk.
//
// Writes that were not synced may be lost, torn or replaced by garbage. A power cut never changes a synced byte that no later write or
// truncation has touched.
//
// Crashes stops at the first error of check. Its error then shows the operations of work, the moment of the power cut, what was not
// synced, and the start and end of each file. Crashes also returns the number of disk states that it checked.
//
// The number of possible states multiplies with each file that is not synced. If there may be more than 10,000 states, Crashes checks
// a sample of them, and says so in a warning to log/slog, which go test -v shows. The limit is lower if the disk holds more than a few
// kilobytes. The sample is the same in each run. For every point of work, it has the states in which all and none of the unsynced
// changes have survived, and states in which just one of the newest changes is lost or torn.
//
// Open the state with filestore.Open(disk, dir) and checkpoint.OpenIn, and set Options.Observe to a function that does not log. Put
// any other files that the program writes, such as CDI files, on the same disk.
//
// The disk gives the results of package os on Linux, with these exceptions:
//   - It has only regular files and directories. It has no links, sockets, owners, times, file locks or mount points.
//   - It stores permissions, but does not enforce them. It has no umask, and no setuid, setgid or sticky bit.
//   - It cleans each path as [path.Clean] does, so "file/" and "missing/../file" both name the file. Relative paths start at "/".
//   - It knows only the open flags of package os. Data becomes durable through Sync or O_SYNC.
//   - A rename between two directories is not atomic. Until both are synced, a power cut may leave both names, or neither.
//   - It lists a directory in the order of the names, which a real disk does not.
//   - It has no sparse files, so a hole in a file takes memory.
func Crashes(prepare, work func(disk afero.Fs) error, check func(disk afero.Fs, done bool) error) (disks int, err error) {
	disk := crashfs.New()
	if err := prepareDisk(disk, prepare); err != nil {
		return 0, err
	}
	disk.Checkpoint()
	if err := work(disk); err != nil {
		return 0, fmt.Errorf("work: %w", err)
	}
	disk.Mark("done")
	// A real disk has larger blocks. Small blocks let even a small file be written in part.
	r := crashfs.Explore(disk, crashfs.AnySubset, crashfs.Outcomes{Block: 128, Budget: mostDisks}, func(img crashfs.Image) error {
		return check(img.FS, len(img.Acked) > 0)
	})
	if r.First != nil {
		return r.Images, fmt.Errorf("disk state %d failed the check: %v", r.Images, r.First)
	}
	if r.Sampled {
		slog.Warn("checkpointtest.Crashes checked only a sample of the disk states, because there are too many", "checked", r.Images)
	}
	return r.Images, nil
}

// Faults injects I/O errors into work. Each run calls prepare and then work on a new in-memory disk. If prepare is nil, work starts
// with an empty disk. The disk has the same limits as that of [Crashes]. In the first run no operation fails, and work must succeed.
// Then each disk operation of work fails in turn, in three ways:
//   - The operation fails with EIO, and has no effect.
//   - The operation takes effect, but still reports EIO.
//   - The disk is full and stays full: the operation and all later ones fail with ENOSPC. So even work that retries can fail.
//
// After each run with a fault, Faults calls check with the disk, which works normally again, and with the error that work returned.
//
// Faults returns the number of runs in which an operation failed, and the first error.
//
// Neither Faults nor [Crashes] detects that work ignores an error of Sync, because that does harm only if a power cut follows.
func Faults(prepare, work func(disk afero.Fs) error, check func(disk afero.Fs, err error) error) (faults int, err error) {
	healthy := crashfs.New()
	if err := prepareDisk(healthy, prepare); err != nil {
		return 0, err
	}
	if err := work(healthy); err != nil {
		return 0, fmt.Errorf("work fails without a fault: %w", err)
	}
	for _, fault := range []struct {
		rule faultfs.Rule
		how  string
	}{
		{faultfs.Rule{Err: syscall.EIO}, "failed with EIO and had no effect"},
		{faultfs.Rule{Err: syscall.EIO, After: true}, "took effect but reported EIO"},
		{faultfs.Rule{Err: syscall.ENOSPC, To: -1}, "and all later operations failed with ENOSPC"},
	} {
		rule := fault.rule
		for rule.From = 1; ; rule.From++ {
			disk := faultfs.Wrap(crashfs.New())
			if err := prepareDisk(disk, prepare); err != nil {
				return faults, err
			}
			before := len(disk.Calls())
			disk.Inject(rule)
			result := work(disk)
			if disk.Fired() == 0 {
				break
			}
			faults++
			disk.Clear()
			if err := check(disk, result); err != nil {
				failed := disk.Calls()[before+rule.From-1]
				return faults, fmt.Errorf("when %s of %q %s, and work returned %v: %w", failed.Call, failed.Path, fault.how, result, err)
			}
		}
	}
	return faults, nil
}

func prepareDisk(disk afero.Fs, prepare func(afero.Fs) error) error {
	if prepare == nil {
		return nil
	}
	if err := prepare(disk); err != nil {
		return fmt.Errorf("prepare: %w", err)
	}
	return nil
}
