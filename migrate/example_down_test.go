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

// A checkpoint goes back from V3 to V2 to V1 for a rollback. Each down function seals its result under the type's old name.
func ExampleVersion_Encode() {
	oldNames := checksum.Merge(checksum.Name[StateV1]("migrate_test.State"), checksum.Name[StateV2]("migrate_test.State"))
	must := func(err error) {
		if err != nil {
			log.Fatal(err)
		}
	}

	v1 := migrate.First[StateV1]("v1").
		Verified(func(s *StateV1) error { return oldNames.Verify(s, &s.Checksum) })
	v2 := migrate.Next(v1, "v2",
		func(s StateV1) (StateV2, error) { return StateV2{Devices: []string{s.Device}}, nil },
		func(s StateV2) (old StateV1) {
			if len(s.Devices) > 0 {
				old.Device = s.Devices[0] // V1 has room for only one device
			}
			must(oldNames.Seal(&old, &old.Checksum))
			return old
		}).
		Verified(func(s *StateV2) error { return oldNames.Verify(s, &s.Checksum) })
	v3 := migrate.Next(v2, "v3",
		func(s StateV2) (State, error) { return State{Devices: s.Devices}, nil },
		func(s State) StateV2 {
			old := StateV2{Devices: s.Devices}
			must(oldNames.Seal(&old, &old.Checksum))
			return old
		}).
		Verified(func(s *State) error { return oldNames.Verify(s, &s.Checksum) })

	state := State{Devices: []string{"gpu-0"}, Owner: "web-0"}
	must(oldNames.Seal(&state, &state.Checksum))

	// Encode returns a version and the one before it, so going back two versions takes two calls.
	docs, err := v3.Encode(state)
	must(err)
	asV2, err := v2.Decode(docs[1])
	must(err)
	older, err := v2.Encode(asV2)
	must(err)
	for _, doc := range append(docs, older[1]) {
		fmt.Printf("%s %s\n", doc.Version, doc.JSON)
	}
	// Output:
	// v3 {"Devices":["gpu-0"],"Owner":"web-0","Checksum":2570748103}
	// v2 {"Devices":["gpu-0"],"Checksum":285174149}
	// v1 {"Device":"gpu-0","Checksum":1421155362}
}
