//go:build linux

package main

import (
	"bufio"
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"strings"
	"syscall"
	"time"
)

// boot is the part of a scenario from one power-on to the next.
type boot struct {
	numa, cores, mib, hugepages int
	script                      string
}

func parseScenario(text string) ([]boot, error) {
	var boots []boot
	for part := range strings.SplitSeq("\n"+text, "\n#boot") {
		hardware, script, _ := strings.Cut(part, "\n")
		b := boot{script: script}
		flags := flag.NewFlagSet("#boot", flag.ContinueOnError)
		flags.IntVar(&b.numa, "numa", 2, "NUMA nodes")
		flags.IntVar(&b.cores, "cores", 2, "cores per NUMA node, with two threads each")
		flags.IntVar(&b.mib, "mib", 2048, "memory per NUMA node")
		flags.IntVar(&b.hugepages, "hugepages", 128, "pages of 2 MiB in all")
		if err := flags.Parse(strings.Fields(hardware)); err != nil {
			return nil, err
		}
		if flags.NArg() > 0 {
			return nil, fmt.Errorf("#boot takes only flags, not %q", flags.Arg(0))
		}
		boots = append(boots, b)
	}
	return boots, nil
}

func (b boot) qemuArgs() []string {
	// With a thread per CPU, QEMU 7.2 makes the kernel panic in some boots.
	// In that QEMU, the instruction cmpxchg16b (cx16) can corrupt the flags register, which also makes the kernel panic.
	// With -icount, the guest's clock counts instructions, so a busy host causes no timeouts in it.
	args := fmt.Sprintf(`-accel tcg,thread=single -icount shift=0 -cpu Nehalem,-cx16 -smp sockets=%d,cores=%d,threads=2 -m %d
		-nodefaults -nic none -display none -no-reboot -device virtio-rng -serial file:console -serial stdio
		-kernel root/vmlinuz -initrd root/initrd.img
		-drive file=disk,format=raw,if=virtio,cache=unsafe -drive file=script,format=raw,if=virtio,readonly=on`, b.numa, b.cores, b.numa*b.mib)
	for n := range b.numa {
		args += fmt.Sprintf(" -object memory-backend-ram,id=m%[1]d,size=%[2]dM -numa node,nodeid=%[1]d,memdev=m%[1]d -numa cpu,node-id=%[1]d,socket-id=%[1]d", n, b.mib)
	}
	const faster = "norandmaps init_on_alloc=0 apparmor=0 selinux=0 cryptomgr.notests mitigations=off nowatchdog tsc=reliable no_timer_check systemd.setenv=GOMAXPROCS=2"
	return append(strings.Fields(args), "-append", fmt.Sprintf("root=/dev/vda rw console=ttyS0 quiet panic=-1 hugepages=%d %s", b.hugepages, faster))
}

// run boots the disk in dir and returns the cases that failed. It is an error if the
// script does not reach its end.
func (b boot) run(ctx context.Context, dir string, limit time.Duration) ([]error, error) {
	if err := os.WriteFile(dir+"/script", []byte(". /node.sh\n"+b.script+"\nshut_down\n"), 0o600); err != nil {
		return nil, err
	}
	ctx, powerOff := context.WithTimeout(ctx, limit)
	defer powerOff()
	qemu := exec.CommandContext(ctx, "qemu-system-x86_64", b.qemuArgs()...)
	qemu.Dir, qemu.Stderr = dir, os.Stderr
	serial, err := qemu.StdoutPipe()
	if err != nil {
		return nil, err
	}
	if err := qemu.Start(); err != nil {
		return nil, err
	}
	go keepAwake(ctx, qemu.Process)
	failures, err := follow(serial, os.Stdout)
	timedOut := ctx.Err()
	powerOff()
	_ = qemu.Wait() // it was killed
	if err != nil {
		console, _ := os.ReadFile(dir + "/console")
		err = fmt.Errorf("%w\n%s", errors.Join(err, timedOut), tail(console))
	}
	return failures, err
}

// keepAwake interrupts QEMU now and then until ctx ends. With -icount, QEMU 7.2 can otherwise sleep through the timers of
// an idle guest.
func keepAwake(ctx context.Context, qemu *os.Process) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(10 * time.Second):
			// These fail only if QEMU has ended, which run reports.
			_ = qemu.Signal(syscall.SIGSTOP)
			time.Sleep(10 * time.Millisecond) // SIGCONT would discard a SIGSTOP that is still pending
			_ = qemu.Signal(syscall.SIGCONT)
		}
	}
}

// follow copies the guest's output until it asks for the power to be cut.
func follow(serial io.Reader, out io.Writer) (failures []error, err error) {
	lines := bufio.NewScanner(serial)
	for lines.Scan() {
		line := lines.Text()
		if line == "POWER OFF" {
			return failures, nil
		}
		fmt.Fprintln(out, line)
		if strings.HasPrefix(line, "FAIL ") {
			failures = append(failures, errors.New(line))
		}
	}
	return failures, errors.Join(errors.New("the guest did not finish its script"), lines.Err())
}
