package checkpoint_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
)

// In tests a state needs no disk.
func ExampleOpenIn() {
	store, err := filestore.Open(afero.NewMemMapFs(), "/driver")
	if err != nil {
		fmt.Println(err)
		return
	}
	type Claims struct{ Prepared map[string][]string }
	claims, err := checkpoint.OpenIn(store, "claims", &checkpoint.Options[Claims]{
		Observe: func(e checkpoint.Event) { fmt.Println(e) },
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	err = claims.Update(context.Background(), func(c *Claims) error {
		c.Prepared["claim-a"] = []string{"gpu-0"}
		return nil
	})
	fmt.Println("on disk:", err)
	c, err := claims.Load()
	fmt.Println(c.Prepared, err)
	// Output:
	// /driver/claims: there is no file, so the state starts empty; this is normal at the first use
	// on disk: <nil>
	// map[claim-a:[gpu-0]] <nil>
}

// OldClaim is the type main.Claim of the old program, whose name is part of the checksum.
type OldClaim struct{ Devices []string }

// An old program had the checksum of a Go value in its file.
func ExampleOptions_import() {
	store, err := filestore.Open(afero.NewMemMapFs(), "/driver")
	if err != nil {
		fmt.Println(err)
		return
	}
	err = store.Write("claims", []byte(`{"Claims":{"claim-a":{"Devices":["gpu-0"]}},"Checksum":1523253914}`))
	if err != nil {
		fmt.Println(err)
		return
	}

	type Claims struct{ Prepared map[string][]string }
	claims, err := checkpoint.OpenIn(store, "claims", &checkpoint.Options[Claims]{
		Import: func(file []byte) (now Claims, err error) {
			var old struct {
				Claims   map[string]OldClaim
				Checksum checksum.Checksum
			}
			if err := json.Unmarshal(file, &old); err != nil {
				return now, err
			}
			sum, err := checksum.Sum(old.Claims, checksum.Name[OldClaim]("main.Claim"))
			if err != nil {
				return now, err
			}
			if sum != old.Checksum {
				return now, errors.New("the checksum does not match")
			}
			now.Prepared = map[string][]string{}
			for uid, c := range old.Claims {
				now.Prepared[uid] = c.Devices
			}
			return now, nil
		},
	})
	if err != nil {
		fmt.Println(err)
		return
	}
	c, err := claims.Load()
	fmt.Println(c.Prepared, err)
	// Output:
	// map[claim-a:[gpu-0]] <nil>
}
