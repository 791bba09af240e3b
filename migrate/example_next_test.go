package migrate_test

import (
	"fmt"
	"log"

	"github.com/kubeckpt/ckpt/migrate"
)

// In v2, a claim can have several devices. v1 has room only for the first.
func ExampleNext() {
	type ClaimV1 struct{ Device string }
	type ClaimV2 struct{ Devices []string }
	up := func(old ClaimV1) (ClaimV2, error) { return ClaimV2{Devices: []string{old.Device}}, nil }
	down := func(now ClaimV2) ClaimV1 {
		if len(now.Devices) == 0 {
			return ClaimV1{}
		}
		return ClaimV1{Device: now.Devices[0]}
	}
	v2 := migrate.Next(migrate.First[ClaimV1]("v1"), "v2", up, down)

	// A checkpoint.State makes the next two calls itself, if you set its Options.Version to v2.
	claim, err := v2.Decode(migrate.Document{Version: "v1", JSON: []byte(`{"Device":"gpu-0"}`)})
	if err != nil {
		log.Fatal(err)
	}
	claim.Devices = append(claim.Devices, "gpu-1")
	docs, err := v2.Encode(claim)
	if err != nil {
		log.Fatal(err)
	}
	for _, doc := range docs {
		fmt.Printf("%s: %s\n", doc.Version, doc.JSON)
	}
	// Output:
	// v2: {"Devices":["gpu-0","gpu-1"]}
	// v1: {"Device":"gpu-0"}
}
