// Package checkpointtest tests programs that keep a checkpoint.State. [Crashes] simulates
// power cuts, [Faults] injects I/O errors, and [Files] checks that the files of earlier
// releases can still be read.
package checkpointtest

import (
	"fmt"
	"syscall"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/internal/testkit/crashfs"
	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

// Crashes runs prepare and then work on a disk in memory. Then it stops the machine, at
// every moment of work, and runs check on each disk that may be found after that; done
// says whether work had returned. So check also sees what a killed process leaves. It
// returns how many disks there were, and the first error.
//
// Whatever else the program writes should be on the same disk, such as CDI files. Use
// filestore.Open(disk, dir) and checkpoint.OpenIn, with an Observe that does not log.
func Crashes(prepare, work func(disk afero.Fs) error, check func(disk afero.Fs, done bool) error) (disks int, err error) {
	disk := crashfs.New()
	if err := prepare(disk); err != nil {
		return 0, fmt.Errorf("prepare: %w", err)
	}
	disk.Checkpoint()
	if err := work(disk); err != nil {
		return 0, fmt.Errorf("work: %w", err)
	}
	disk.Mark("done")
	// A real disk writes larger blocks, but then a small file would have one only.
	r := crashfs.Explore(disk, crashfs.AnySubset, crashfs.Outcomes{Block: 128}, func(img crashfs.Image) error {
		return check(img.FS, len(img.Acked) > 0)
	})
	if r.First != nil {
		err = fmt.Errorf("%d of %d disks are bad; the first: %v", r.Violations, r.Images, r.First)
	}
	return r.Images, err
}

// Faults runs prepare and then work on a new disk, with the first call of work to the
// disk failing, then with the second, and so on until none is left. After each it runs
// check on the disk, without faults, with what work has returned. It returns how often a
// call has failed, and the first error.
func Faults(prepare, work func(disk afero.Fs) error, check func(disk afero.Fs, err error) error) (faults int, err error) {
	for _, rule := range []faultfs.Rule{
		{Err: syscall.EIO}, {Err: syscall.EIO, After: true}, {Err: syscall.ENOSPC, To: -1},
	} {
		for rule.From = 1; ; rule.From++ {
			disk := faultfs.Wrap(crashfs.New())
			if err := prepare(disk); err != nil {
				return faults, fmt.Errorf("prepare: %w", err)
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
				return faults, fmt.Errorf("when %s of %q failed, and work returned %v: %w", failed.Call, failed.Path, result, err)
			}
		}
	}
	return faults, nil
}
