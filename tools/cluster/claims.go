//go:build linux

package main

import (
	"errors"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"
)

// claimTrials tests what ckpt says of resource claims, with examples/dra-driver on a node. First no
// check may warn while claims come and go. Then each fault has to be named, and to have the
// effect that ckpt predicts.
func (c *cluster) claimTrials(checks int, seed uint64) error {
	// Only a directory can have containerd 1.6. For a version, there is no such program, and so no output.
	if version, _ := output(exec.Command(filepath.Join(c.containerd, "containerd"), "--version")); strings.Contains(version, " 1.6.") {
		return errors.New("containerd 1.6 ignores CDI devices: choose 1.7 or later with -containerd")
	}
	defer c.down()
	d, err := c.startDriverNode()
	if err != nil {
		return err
	}
	for _, trial := range []func() error{d.removeCDIFile, d.stopDriver, d.emptyCheckpoint} {
		if err := trial(); err != nil {
			return err
		}
	}
	return d.checkWhileClaimsChange(checks, seed)
}

// expectWarning requires that verify names a pod, with the finding of this code and no other about claims.
func (d *driverNode) expectWarning(code, pod string) error {
	findings, _ := d.output(claimNode, "ckpt", "verify", "-o", "jsonl")
	said, err := d.output(claimNode, "ckpt", "verify", "--strict")
	fmt.Print(said)
	isOnlyFinding := strings.Contains(findings, `"code":"`+code+`"`) && strings.Count(findings, `"code":"claim-`) == 1
	if err == nil || !isOnlyFinding || !strings.Contains(said, claimNode+"/"+pod) {
		return fmt.Errorf("expected just the warning %s about pod %s:\n%s", code, pod, findings)
	}
	return nil
}

func (d *driverNode) expectNoWarning() error {
	_, err := d.output(claimNode, "ckpt", "verify", "--strict")
	return err
}

// removeCDIFile expects that the container cannot restart, and that a new pod helps.
func (d *driverNode) removeCDIFile() error {
	const name = "cdi"
	if err := errors.Join(d.create(claimNode, podWithClaim(name)), d.expectNoWarning()); err != nil {
		return err
	}
	files, _ := filepath.Glob(d.onNode("run/cdi/*.json"))
	if len(files) != 1 {
		return fmt.Errorf("expected one CDI file, found %q", files)
	}
	if err := errors.Join(os.Remove(files[0]), d.expectWarning("claim-cdi-unresolvable", name)); err != nil {
		return err
	}
	if err := d.killContainer(name); err != nil {
		return err
	}
	if err := errors.Join(d.awaitEvent(name, "unresolvable CDI devices"), d.expectWarning("claim-cdi-unresolvable", name)); err != nil {
		return err
	}
	if err := d.deletePod(claimNode, name); err != nil {
		return err
	}
	if err := errors.Join(d.create(claimNode, podWithClaim(name)), d.expectNoWarning()); err != nil {
		return err
	}
	fmt.Println("ok: without its CDI file the container did not restart, and the recreated pod runs")
	return d.deletePod(claimNode, name)
}

// stopDriver expects that a pod terminates only once the driver is back. A driver that is killed leaves its sockets behind.
func (d *driverNode) stopDriver() error {
	const name, stuckFor = "stuck", 20 * time.Second
	const at = "namespaces/" + claimNode + "/pods/" + name
	for _, signal := range []string{"TERM", "KILL"} {
		if err := d.create(claimNode, podWithClaim(name)); err != nil {
			return err
		}
		if err := errors.Join(d.signalDriver(signal), d.expectWarning("claim-driver-gone", name)); err != nil {
			return err
		}
		if err := d.api("DELETE", at, object{"gracePeriodSeconds": 1}, nil); err != nil {
			return err
		}
		time.Sleep(stuckFor)
		if err := d.api("GET", at, nil, nil); err != nil {
			return fmt.Errorf("the pod should still be terminating: %w", err)
		}
		if err := errors.Join(d.expectWarning("claim-driver-gone", name), d.startDriver()); err != nil {
			return err
		}
		if err := errors.Join(d.deletePod(claimNode, name), d.expectNoWarning()); err != nil {
			return err
		}
		fmt.Printf("ok: after SIG%s the pod was terminating for %v, and ended when the driver was back\n", signal, stuckFor)
	}
	return nil
}

// emptyCheckpoint expects that the driver then prepares a device that is in use, which it has refused before.
//
// The warnings are checked before the second pod exists. The kubelet may ask the driver for that pod's device at any time,
// and the driver would prepare it as soon as its file is empty.
func (d *driverNode) emptyCheckpoint() error {
	const first, second = "first", "second"
	file := d.onNode("var/lib/kubelet/plugins", claimDriver, "claims")
	withoutClaims, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := d.create(claimNode, podWithClaim(first)); err != nil {
		return err
	}
	intact, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(file, nil, 0o600), d.expectWarning("claim-checkpoint-corrupt", first)); err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(file, withoutClaims, 0o600), d.expectWarning("claim-forgotten", first)); err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(file, intact, 0o600), d.claimSameDevice(second, first)); err != nil {
		return err
	}
	if err := errors.Join(d.awaitEvent(second, "is still in use"), d.expectNoWarning()); err != nil {
		return err
	}
	if err := errors.Join(os.WriteFile(file, withoutClaims, 0o600), d.resync(second), d.create(claimNode)); err != nil {
		return err
	}
	page, _ := d.output(claimNode, "ckpt", "explain")
	fmt.Print(page)
	fmt.Println("ok: with an empty checkpoint the driver prepared the same device for a second claim")
	return errors.Join(d.deletePod(claimNode, first), d.deletePod(claimNode, second), d.expectNoWarning())
}

func (d *driverNode) checkWhileClaimsChange(checks int, seed uint64) error {
	visits := startVisits(seed, d.visitWithClaim)
	defer visits.end()
	return visits.runChecks(os.Stdout, checks, checkKind{"of a node with claims", d.expectNoWarning})
}

// visitWithClaim creates a pod with a claim and deletes it, sometimes by force or before it runs.
func (d *driverNode) visitWithClaim(name string, r *rand.Rand) error {
	if err := d.send(claimNode, podWithClaim(name)); err != nil {
		return err
	}
	time.Sleep([]time.Duration{1, 2, 3, 5, 8}[r.IntN(5)] * time.Second)
	if r.IntN(3) > 0 {
		return d.deletePod(claimNode, name)
	}
	err := d.api("DELETE", "namespaces/"+claimNode+"/pods/"+name, object{"gracePeriodSeconds": 0}, nil)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
