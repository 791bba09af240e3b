package checkpointtest_test

import (
	"context"
	"errors"
	"fmt"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checkpoint/checkpointtest"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/migrate"
)

// Claims is the state of the program under test.
type Claims struct{ Devices map[string]string }

func openClaims(disk afero.Fs) (*checkpoint.State[Claims], error) {
	store, err := filestore.Open(disk, "/driver")
	if err != nil {
		return nil, err
	}
	return checkpoint.OpenIn(store, "claims", &checkpoint.Options[Claims]{Observe: func(checkpoint.Event) {}})
}

// addClaim is the work that is interrupted.
func addClaim(disk afero.Fs) error {
	state, err := openClaims(disk)
	if err != nil {
		return err
	}
	return state.Update(context.Background(), func(c *Claims) error {
		c.Devices["claim-a"] = "gpu-0"
		return nil
	})
}

// checkRestart requires that the state loads, and that it has the claim if addClaim had succeeded.
func checkRestart(disk afero.Fs, succeeded bool) error {
	state, err := openClaims(disk)
	if err != nil {
		return err
	}
	claims, err := state.Load()
	if err != nil {
		return err
	}
	if succeeded && claims.Devices["claim-a"] != "gpu-0" {
		return errors.New("the claim was lost")
	}
	return nil
}

// A program's first write is tested against a power cut at every point, and an I/O error in every operation.
func Example() {
	_, err := checkpointtest.Crashes(nil, addClaim, checkRestart)
	fmt.Println("power cuts:", err)

	_, err = checkpointtest.Faults(nil, addClaim, func(disk afero.Fs, workErr error) error {
		return checkRestart(disk, workErr == nil)
	})
	fmt.Println("I/O errors:", err)
	// Output:
	// power cuts: <nil>
	// I/O errors: <nil>
}

// The directory testdata/claims has a file of each version. The test adds the file of the newest version if it is missing, and
// checks that the file of each release still loads as the right value.
func ExampleValues() {
	type ClaimsV2 struct{ Prepared map[string]string }
	up := func(old Claims) (ClaimsV2, error) { return ClaimsV2{Prepared: old.Devices}, nil }
	down := func(now ClaimsV2) Claims { return Claims{Devices: now.Prepared} }
	options := checkpoint.Options[ClaimsV2]{Version: migrate.Next(migrate.First[Claims]("v1"), "v2", up, down)}

	err := checkpointtest.Files("testdata/claims", options, func(c *ClaimsV2) { c.Prepared["claim-a"] = "gpu-0" })
	fmt.Println("files:", err)

	values, err := checkpointtest.Values("testdata/claims", options)
	fmt.Println("values:", err)
	fmt.Printf("v1.json: %+v\n", values["v1.json"])
	fmt.Printf("v2.json: %+v\n", values["v2.json"])
	// Output:
	// files: <nil>
	// values: <nil>
	// v1.json: {Prepared:map[claim-a:gpu-0]}
	// v2.json: {Prepared:map[claim-a:gpu-0]}
}
