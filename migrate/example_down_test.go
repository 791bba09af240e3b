package migrate_test

import (
	"fmt"
	"log"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

// Each release called its type State. Release 3 has renamed the two older types.
type (
	StateV1 struct {
		Device   string
		Checksum checksum.Checksum
	}
	StateV2 struct {
		Devices  []string
		Checksum checksum.Checksum
	}
	State struct {
		Devices  []string
		Owner    string
		Checksum checksum.Checksum
	}
)

// A file of release 1 migrates from V1 to V3, and back for a rollback. Sealed computes each checksum under the type's old name.
func ExampleVersion_EncodeAs() {
	oldNames := checksum.Merge(checksum.Name[StateV1]("migrate_test.State"), checksum.Name[StateV2]("migrate_test.State"))

	v1 := migrate.First[StateV1]("v1").
		Sealed(oldNames, func(s *StateV1) *checksum.Checksum { return &s.Checksum })
	v2 := migrate.Next(v1, "v2",
		func(s StateV1) (StateV2, error) { return StateV2{Devices: []string{s.Device}}, nil },
		func(s StateV2) (old StateV1) {
			if len(s.Devices) > 0 {
				old.Device = s.Devices[0] // V1 has room for only one device
			}
			return old
		}).
		Sealed(oldNames, func(s *StateV2) *checksum.Checksum { return &s.Checksum })
	v3 := migrate.Next(v2, "v3",
		func(s StateV2) (State, error) { return State{Devices: s.Devices}, nil },
		func(s State) StateV2 { return StateV2{Devices: s.Devices} }).
		Sealed(oldNames, func(s *State) *checksum.Checksum { return &s.Checksum })

	doc, err := v3.Detect([]byte(`{"Device":"gpu-0","Checksum":1421155362}`))
	if err != nil {
		log.Fatal(err)
	}
	state, err := v3.Decode(doc)
	if err != nil {
		log.Fatal(err)
	}
	state.Owner = "web-0"

	for _, version := range v3.Names() {
		doc, err := v3.EncodeAs(version, state)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s\n", doc.Version, doc.JSON)
	}
	// Output:
	// v3 {"Devices":["gpu-0"],"Owner":"web-0","Checksum":2570748103}
	// v2 {"Devices":["gpu-0"],"Checksum":285174149}
	// v1 {"Device":"gpu-0","Checksum":1421155362}
}
