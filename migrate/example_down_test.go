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
		Devices  map[string]string `json:",omitempty"` // by pod
		Checksum checksum.Checksum
	}
	StateV2 struct {
		Devices  map[string][]string `json:",omitempty"`
		Checksum checksum.Checksum
	}
	State struct {
		Devices  map[string][]string `json:",omitempty"`
		Driver   string
		Checksum checksum.Checksum
	}
)

// makeIfNil sets the form of a map with the tag omitempty. Like the kubelet, each release makes its maps before it decodes. So it
// expects the checksum of an empty map, not that of nil.
func makeIfNil[M ~map[K]V, K comparable, V any](m *M) {
	if *m == nil {
		*m = M{}
	}
}

func upToStateV2(s StateV1) (StateV2, error) {
	devices := map[string][]string{}
	for pod, device := range s.Devices {
		devices[pod] = []string{device}
	}
	return StateV2{Devices: devices}, nil
}

func downToStateV1(s StateV2) StateV1 {
	first := map[string]string{}
	for pod, devices := range s.Devices {
		if len(devices) > 0 {
			first[pod] = devices[0] // V1 has room for only one device
		}
	}
	return StateV1{Devices: first}
}

func stateVersions() migrate.Version[State] {
	oldNames := checksum.Merge(checksum.Name[StateV1]("migrate_test.State"), checksum.Name[StateV2]("migrate_test.State"))

	v1 := migrate.First[StateV1]("v1").Sealed(oldNames, func(s *StateV1) *checksum.Checksum {
		makeIfNil(&s.Devices)
		return &s.Checksum
	})
	v2 := migrate.Next(v1, "v2", upToStateV2, downToStateV1).Sealed(oldNames, func(s *StateV2) *checksum.Checksum {
		makeIfNil(&s.Devices)
		return &s.Checksum
	})
	up := func(s StateV2) (State, error) { return State{Devices: s.Devices}, nil }
	down := func(s State) StateV2 { return StateV2{Devices: s.Devices} }
	return migrate.Next(v2, "v3", up, down).Sealed(oldNames, func(s *State) *checksum.Checksum {
		makeIfNil(&s.Devices)
		return &s.Checksum
	})
}

// A file of release 1 migrates from V1 to V3, and back for a rollback. Sealed computes each checksum under the type's old name.
func ExampleVersion_EncodeAs() {
	v3 := stateVersions()
	doc, err := v3.Detect([]byte(`{"Devices":{"web-0":"gpu-0"},"Checksum":2342153915}`))
	if err != nil {
		log.Fatal(err)
	}
	state, err := v3.Decode(doc)
	if err != nil {
		log.Fatal(err)
	}
	state.Driver = "gpu"

	for _, version := range v3.Names() {
		doc, err := v3.EncodeAs(version, state)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("%s %s\n", doc.Version, doc.JSON)
	}
	// Output:
	// v3 {"Devices":{"web-0":["gpu-0"]},"Driver":"gpu","Checksum":1473992693}
	// v2 {"Devices":{"web-0":["gpu-0"]},"Checksum":1959752663}
	// v1 {"Devices":{"web-0":"gpu-0"},"Checksum":2342153915}
}
