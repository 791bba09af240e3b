package main

import (
	"context"
	"errors"
	"fmt"
	"reflect"
	"testing"

	"github.com/spf13/afero"
	resourceapi "k8s.io/api/resource/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/dynamic-resource-allocation/kubeletplugin"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/filestore"
)

// start is the driver of a node after a restart.
func start(disk afero.Fs, node string) (*driver, error) {
	state, err := filestore.Open(disk, "/plugin")
	if err != nil {
		return nil, err
	}
	cdiDir, err := filestore.Open(disk, "/cdi")
	if err != nil {
		return nil, err
	}
	return newDriver(context.Background(), node, state, cdiDir)
}

// on runs something with the driver of node-1.
func on(do func(*driver) error) func(afero.Fs) error {
	return func(disk afero.Fs) error {
		d, err := start(disk, "node-1")
		if err == nil {
			err = do(d)
		}
		return err
	}
}

func prepare(uid types.UID, device string) func(*driver) error {
	return func(d *driver) error {
		c := &resourceapi.ResourceClaim{ObjectMeta: metav1.ObjectMeta{UID: uid, Namespace: "ns", Name: "claim-" + string(uid)}}
		c.Status.Allocation = &resourceapi.AllocationResult{Devices: resourceapi.DeviceAllocationResult{
			Results: []resourceapi.DeviceRequestAllocationResult{{Driver: driverName, Pool: "node-1", Device: device, Request: "gpu"}},
		}}
		results, err := d.PrepareResourceClaims(context.Background(), []*resourceapi.ResourceClaim{c})
		if r := results[uid]; err == nil && r.Err == nil && r.Devices[0].DeviceName != device {
			return fmt.Errorf("got %v", r.Devices)
		}
		return errors.Join(err, results[uid].Err)
	}
}

func unprepare(uid types.UID) func(*driver) error {
	return func(d *driver) error {
		results, err := d.UnprepareResourceClaims(context.Background(), []kubeletplugin.NamespacedObject{{UID: uid}})
		return errors.Join(err, results[uid])
	}
}

// held checks that the driver knows of claim a, or does not, and that the CDI files agree.
func held(d *driver, want bool) error {
	c, err := d.claims.Load()
	if err != nil {
		return err
	}
	files, err := d.cdi.claims()
	if _, ok := c.Claims["a"]; err != nil || ok != want || (files["a"] != nil) != want {
		return fmt.Errorf("claims are %v, CDI files %v, %w", c, files, err)
	}
	if err := prepare("b", "gpu-0")(d); (err != nil) != want {
		return fmt.Errorf("lending the same device again: %w", err)
	}
	return nil
}

// Whenever the driver or its machine dies, it either has the claim and keeps the device, or
// it does not, and the kubelet's next call ends what was begun.
func TestCrashes(t *testing.T) {
	nothing := func(afero.Fs) error { return nil }
	for _, test := range []struct {
		name         string
		before, work func(afero.Fs) error
		again        func(*driver) error
		held         bool
	}{
		{"prepare", nothing, on(prepare("a", "gpu-0")), prepare("a", "gpu-0"), true},
		{"unprepare", on(prepare("a", "gpu-0")), on(unprepare("a")), unprepare("a"), false},
	} {
		n, err := checkpointtest.Crashes(test.before, test.work, func(disk afero.Fs, done bool) error {
			d, err := start(disk, "node-1")
			if err != nil {
				return err
			}
			if !done {
				if err := test.again(d); err != nil {
					return err
				}
			}
			return held(d, test.held)
		})
		t.Logf("%s: %d crashes", test.name, n)
		if err != nil {
			t.Errorf("%s: want no error, got %v", test.name, err)
		}
	}
}

// What happens to the state file, and what the driver makes of it.
func TestStateFile(t *testing.T) {
	const file = "/plugin/claims"
	for name, test := range map[string]struct {
		happens func(afero.Fs) error
		node    string
		held    bool
	}{
		"nothing":           {func(afero.Fs) error { return nil }, "node-1", true},
		"missing":           {func(disk afero.Fs) error { return disk.Remove(file) }, "node-1", true},
		"corrupt":           {func(disk afero.Fs) error { return afero.WriteFile(disk, file, []byte("?"), 0o600) }, "node-1", true},
		"from another node": {func(disk afero.Fs) error { return disk.RemoveAll("/cdi") }, "node-2", false},
	} {
		disk := afero.NewMemMapFs()
		err := on(prepare("a", "gpu-0"))(disk)
		if err == nil {
			err = test.happens(disk)
		}
		var d *driver
		if err == nil {
			d, err = start(disk, test.node)
		}
		if err == nil {
			err = held(d, test.held)
		}
		if err != nil {
			t.Errorf("%s: want no error, got %v", name, err)
		}
	}
}

// Release 1 knows the claims of release 2, and the other way round.
func TestUpgradeAndRollBack(t *testing.T) {
	disk := afero.NewMemMapFs()
	store, err := filestore.Open(disk, "/plugin")
	if err != nil {
		t.Fatal(err)
	}
	old, err := checkpoint.OpenIn[claimsV1](store, "claims", nil)
	if err == nil {
		err = old.Update(t.Context(), func(c *claimsV1) error { c.Claims["a"] = []string{"gpu-0"}; return nil })
	}
	if err == nil {
		err = on(prepare("c", "gpu-1"))(disk)
	}
	if err != nil {
		t.Fatal(err)
	}
	c, err := old.Load()
	if want := map[string][]string{"a": {"gpu-0"}, "c": {"gpu-1"}}; err != nil || !reflect.DeepEqual(c.Claims, want) {
		t.Errorf("after a roll-back: %v, %v", c, err)
	}
}

func TestFiles(t *testing.T) {
	err := checkpointtest.Files("testdata/claims", options, func(c *claims) {
		c.Node = "node-1"
		c.Claims["a"] = claim{Name: "ns/claim-a", Devices: []string{"gpu-0"}}
	})
	if err != nil {
		t.Error(err)
	}
}
