package migrate_test

import (
	"encoding/json"
	"fmt"
	"hash/fnv"
	"log"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

// V1 is the checkpoint of release 1 of a program.
type V1 struct {
	Devices  map[string]string `json:",omitempty"`
	Checksum checksum.Checksum
}

// makeMaps must be called before a checksum is computed. Release 1 makes its map before it decodes.
// So if the JSON omits the map, release 1 expects the checksum of an empty map, not that of nil.
func (c *V1) makeMaps() {
	if c.Devices == nil {
		c.Devices = map[string]string{}
	}
}

// V2 adds a field to the checksum, so release 1 rejects its files.
type V2 struct {
	Devices  map[string]string
	Shared   map[string]bool
	Checksum checksum.Checksum
}

// V3 contains a whole V1 for release 1, and has a second checksum of everything.
type V3 struct {
	V1
	Shared       map[string]bool
	FullChecksum checksum.Checksum
}

// Releases 1 and 2 both called their type Checkpoint, and that name is part of the checksum.
var names = checksum.Merge(checksum.Name[V1]("migrate_test.Checkpoint"), checksum.Name[V2]("migrate_test.Checkpoint"))

// upgrade reads a file of any version, and returns it as V3.
func upgrade(file []byte) (upgraded []byte, from string, err error) {
	v1 := migrate.First[V1]("v1").
		Sealed(names, func(c *V1) *checksum.Checksum {
			c.makeMaps()
			return &c.Checksum
		})
	v2 := migrate.Next(v1, "v2", func(c V1) (V2, error) { return V2{Devices: c.Devices}, nil }, nil).
		Sealed(names, func(c *V2) *checksum.Checksum { return &c.Checksum })
	v3 := migrate.Next(v2, "v3", func(c V2) (V3, error) { return V3{V1: V1{Devices: c.Devices}, Shared: c.Shared}, nil }, nil).
		Verified(func(c *V3) error {
			c.makeMaps()
			return names.Verify(c, &c.FullChecksum)
		})

	doc, err := v3.Detect(file)
	if err != nil {
		return nil, "", err
	}
	c, err := v3.Decode(doc)
	if err != nil {
		return nil, "", err
	}

	c.makeMaps()
	// The full checksum covers the checksum for release 1, so it is set last.
	if err := names.Seal(&c.V1, &c.Checksum); err != nil {
		return nil, "", err
	}
	if err := names.Seal(&c, &c.FullChecksum); err != nil {
		return nil, "", err
	}
	// Unlike json.Marshal, Encode checks that the file can be read back.
	encoded, err := v3.Encode(c)
	if err != nil {
		return nil, "", err
	}
	return encoded[0].JSON, doc.Version, nil
}

// A checkpoint in the kubelet's style migrates from V1 to V2 to V3, although the older types have
// been renamed. Release 3 reads all three versions, and writes a file that release 1 still accepts.
func ExampleVersion_Detect() {
	for _, file := range []string{
		`{"Devices":{"a":"gpu-0"},"Checksum":821907850}`,
		`{"Devices":{"a":"gpu-0"},"Shared":{"a":true},"Checksum":774047272}`,
		`{"Checksum":311702468}`, // no devices
		`{"Devices":null,"Shared":null,"Checksum":3436153217}`,
	} {
		upgraded, from, err := upgrade([]byte(file))
		if err != nil {
			log.Fatal(err)
		}
		_, to, err := upgrade(upgraded)
		if err != nil {
			log.Fatal(err)
		}
		fmt.Printf("release 1 accepts %s: %v, and as %s: %v\n", from, release1Accepts([]byte(file)), to, release1Accepts(upgraded))
	}
	// Output:
	// release 1 accepts v1: true, and as v3: true
	// release 1 accepts v2: false, and as v3: true
	// release 1 accepts v1: true, and as v3: true
	// release 1 accepts v2: false, and as v3: true
}

// release1Accepts is the old program, which decodes and computes its checksum as the kubelet does.
func release1Accepts(file []byte) bool {
	type Checkpoint V1
	c := Checkpoint{Devices: map[string]string{}}
	err := json.Unmarshal(file, &c)
	stored := c.Checksum
	c.Checksum = 0
	hash := fnv.New32a()
	fmt.Fprint(hash, dump.ForHash(&c))
	return err == nil && stored == checksum.Checksum(hash.Sum32())
}
