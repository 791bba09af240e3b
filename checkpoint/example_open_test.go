package checkpoint_test

import (
	"context"
	"fmt"
	"log"
	"os"
	"path/filepath"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/migrate"
)

// A driver records a claim, and finds it again after a restart.
func ExampleOpen() {
	dir, err := os.MkdirTemp("", "driver")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "claims")

	type Claims struct{ Prepared map[string][]string }
	claims, err := checkpoint.Open[Claims](path, nil)
	if err != nil {
		log.Fatal(err)
	}
	err = claims.Update(context.Background(), func(c *Claims) error {
		c.Prepared["claim-a"] = []string{"gpu-0"} // the maps of a State are never nil
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}

	afterRestart, err := checkpoint.Open[Claims](path, nil)
	if err != nil {
		log.Fatal(err)
	}
	c, err := afterRestart.Load()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(c.Prepared)
	// Output:
	// map[claim-a:[gpu-0]]
}

// Release 2 of a driver renames a field. It reads the file of release 1, and writes a file that release 1 can read after a rollback.
func ExampleOptions_version() {
	dir, err := os.MkdirTemp("", "driver")
	if err != nil {
		log.Fatal(err)
	}
	defer os.RemoveAll(dir)
	path := filepath.Join(dir, "claims")

	type ClaimsV1 struct{ Devices map[string]string }
	release1, err := checkpoint.Open[ClaimsV1](path, nil) // the default version is "v1"
	if err != nil {
		log.Fatal(err)
	}
	err = release1.Update(context.Background(), func(c *ClaimsV1) error {
		c.Devices["claim-a"] = "gpu-0"
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}

	type ClaimsV2 struct{ Prepared map[string]string }
	up := func(old ClaimsV1) (ClaimsV2, error) { return ClaimsV2{Prepared: old.Devices}, nil }
	down := func(now ClaimsV2) ClaimsV1 { return ClaimsV1{Devices: now.Prepared} }
	release2, err := checkpoint.Open(path, &checkpoint.Options[ClaimsV2]{
		Version: migrate.Next(migrate.First[ClaimsV1]("v1"), "v2", up, down),
	})
	if err != nil {
		log.Fatal(err)
	}
	err = release2.Update(context.Background(), func(c *ClaimsV2) error {
		fmt.Printf("after the upgrade: %+v\n", *c)
		c.Prepared["claim-b"] = "gpu-1"
		return nil
	})
	if err != nil {
		log.Fatal(err)
	}

	c, err := release1.Load()
	if err != nil {
		log.Fatal(err)
	}
	fmt.Printf("after a rollback: %+v\n", c)
	// Output:
	// after the upgrade: {Prepared:map[claim-a:gpu-0]}
	// after a rollback: {Devices:map[claim-a:gpu-0 claim-b:gpu-1]}
}
