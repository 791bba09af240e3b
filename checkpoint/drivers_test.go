package checkpoint_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/filestore"
	"github.com/kubeckpt/ckpt/migrate"
)

// This file has small drivers with the file layouts of real ones, each before and after it adopted a State.

// uids is the claims that a driver has prepared.
type uids map[string]bool

func (u uids) sorted() []string { return slices.Sorted(maps.Keys(u)) }

func uidsOf(list ...string) uids {
	u := uids{}
	for _, uid := range list {
		u[uid] = true
	}
	return u
}

// A driver is one release of a program. Each call is a new process.
type driver interface {
	load(afero.Fs) (uids, error)
	update(afero.Fs, func(uids)) error
}

// An oldDriver has no State. Its encode gets the file that is replaced.
type oldDriver struct {
	decode func(file []byte) (uids, error)
	encode func(claims uids, replaced []byte) ([]byte, error)
}

func (d oldDriver) load(disk afero.Fs) (uids, error) {
	file, err := afero.ReadFile(disk, dir+"/claims")
	if errors.Is(err, fs.ErrNotExist) {
		return uids{}, nil
	}
	if err != nil {
		return nil, err
	}
	return d.decode(file)
}

func (d oldDriver) update(disk afero.Fs, change func(uids)) error {
	claims, err := d.load(disk)
	if err != nil {
		return err
	}
	change(claims)
	store, err := filestore.Open(disk, dir)
	if err != nil {
		return err
	}
	return store.Update(context.Background(), "claims", func(old []byte) ([]byte, error) { return d.encode(claims, old) })
}

// A portedDriver keeps its claims in a State.
type portedDriver[T any] struct {
	options checkpoint.Options[T]
	claims  func(T) uids
}

func (d portedDriver[T]) load(disk afero.Fs) (uids, error) {
	s, err := openOn(disk, d.options)
	if err != nil {
		return nil, err
	}
	value, err := s.Load()
	return d.claims(value), err
}

func (d portedDriver[T]) update(disk afero.Fs, change func(uids)) error {
	s, err := openOn(disk, d.options)
	if err != nil {
		return err
	}
	return s.Update(context.Background(), func(value *T) error { change(d.claims(*value)); return nil })
}

type portedClaims struct {
	Claims uids `json:"claims"`
}

// portWithExport reuses the old driver's code for Import and Export.
func portWithExport(old oldDriver, version string) portedDriver[portedClaims] {
	return portedDriver[portedClaims]{
		claims: func(c portedClaims) uids { return c.Claims },
		options: checkpoint.Options[portedClaims]{
			Version: migrate.First[portedClaims](version),
			Import: func(file []byte) (portedClaims, error) {
				claims, err := old.decode(file)
				return portedClaims{claims}, err
			},
			Export: func(c portedClaims) ([]byte, error) { return old.encode(c.Claims, nil) },
		},
	}
}

// objectFile is a Kubernetes object without a checksum, as dra-example-driver writes it.
type objectFile struct {
	Kind       string        `json:"kind"`
	APIVersion string        `json:"apiVersion"`
	Prepared   []objectClaim `json:"preparedClaims,omitempty"`
}

type objectClaim struct {
	UID string `json:"uid"`
}

var objectDriver = oldDriver{
	decode: func(file []byte) (uids, error) {
		var f objectFile
		err := json.Unmarshal(file, &f)
		claims := uids{}
		for _, c := range f.Prepared {
			claims[c.UID] = true
		}
		return claims, err
	},
	encode: func(claims uids, _ []byte) ([]byte, error) {
		f := objectFile{Kind: "Checkpoint", APIVersion: "checkpoint.example.com/v1"}
		for _, uid := range claims.sorted() {
			f.Prepared = append(f.Prepared, objectClaim{uid})
		}
		return json.MarshalIndent(f, "", "  ")
	},
}

// preservingDriver has the same file, but keeps the members that it does not know, as values of type V.
func preservingDriver[V any]() oldDriver {
	return oldDriver{objectDriver.decode, func(claims uids, replaced []byte) ([]byte, error) {
		members := map[string]V{}
		_ = json.Unmarshal(replaced, &members) // there may be no file
		delete(members, "preparedClaims")
		file, err := objectDriver.encode(claims, nil)
		if err := errors.Join(err, json.Unmarshal(file, &members)); err != nil {
			return nil, err
		}
		return json.Marshal(members)
	}}
}

// valueSumDriver has a checksum of a Go value, and both of its members have names that a State uses too.
var valueSumDriver = oldDriver{
	decode: func(file []byte) (uids, error) {
		var f struct {
			Checksum checksum.Checksum
			V1       []string
		}
		if err := json.Unmarshal(file, &f); err != nil {
			return nil, err
		}
		return uidsOf(f.V1...), f.Checksum.Verify(f.V1)
	},
	encode: func(claims uids, _ []byte) ([]byte, error) {
		return json.Marshal(map[string]any{"checksum": checksum.New(claims.sorted()), "v1": claims.sorted()})
	},
}

// twoSumsFile has one checksum for v1 and another within v2, as NVIDIA's drivers write it.
type twoSumsFile struct {
	Checksum checksum.Checksum `json:"checksum"`
	V1       *portedClaims     `json:"v1,omitempty"`
	V2       *summedClaims     `json:"v2,omitempty"`
}

type summedClaims struct {
	Checksum checksum.Checksum `json:"checksum"`
	Claims   uids              `json:"claims"`
	Phase    string            `json:"phase,omitempty"` // v1 lacks this field
}

func sumOfJSON(v any) checksum.Checksum {
	text, err := json.Marshal(v)
	if err != nil {
		panic(err)
	}
	return checksum.New(text)
}

// twoSumsDriver returns the release that knows v2, or the one before it.
func twoSumsDriver(knowsV2 bool) oldDriver {
	return oldDriver{
		decode: func(file []byte) (uids, error) {
			var f twoSumsFile
			if err := json.Unmarshal(file, &f); err != nil {
				return nil, err
			}
			if f.V1 == nil || f.Checksum != sumOfJSON(twoSumsFile{V1: f.V1}) {
				return nil, fmt.Errorf("v1 is corrupt in %s", file)
			}
			if !knowsV2 || f.V2 == nil {
				return f.V1.Claims, nil
			}
			if f.V2.Checksum != sumOfJSON(summedClaims{Claims: f.V2.Claims, Phase: f.V2.Phase}) {
				return nil, fmt.Errorf("v2 is corrupt in %s", file)
			}
			return f.V2.Claims, nil
		},
		encode: func(claims uids, _ []byte) ([]byte, error) {
			f := twoSumsFile{V1: &portedClaims{claims}}
			f.Checksum = sumOfJSON(f)
			if knowsV2 {
				f.V2 = &summedClaims{Checksum: sumOfJSON(summedClaims{Claims: claims}), Claims: claims}
			}
			return json.Marshal(f)
		},
	}
}

var twoSumsVersion = migrate.Next(migrate.First[portedClaims]("v1"), "v2",
	func(old portedClaims) (summedClaims, error) { return summedClaims{Claims: old.Claims}, nil },
	func(now summedClaims) portedClaims { return portedClaims{now.Claims} })

var twoSumsPort = portedDriver[summedClaims]{
	options: checkpoint.Options[summedClaims]{Version: twoSumsVersion.Checksummed()},
	claims:  func(c summedClaims) uids { return c.Claims },
}

type thirdClaims struct {
	Prepared uids
	Phase    string
}

// thirdVersionPort adds a version to twoSumsPort, as docs/switch.md describes. Its Export returns only checksum and v1.
var thirdVersionPort = portedDriver[thirdClaims]{
	claims: func(c thirdClaims) uids { return c.Prepared },
	options: checkpoint.Options[thirdClaims]{
		Version: migrate.Next(twoSumsVersion.Checksummed(), "v3",
			func(old summedClaims) (thirdClaims, error) { return thirdClaims{old.Claims, old.Phase}, nil },
			func(now thirdClaims) summedClaims { return summedClaims{Claims: now.Prepared, Phase: now.Phase} }),
		Import: func(file []byte) (thirdClaims, error) {
			var f twoSumsFile
			if err := json.Unmarshal(file, &f); err != nil {
				return thirdClaims{}, err
			}
			claims, err := twoSumsDriver(true).decode(file)
			if f.V2 == nil {
				return thirdClaims{Prepared: claims}, err
			}
			return thirdClaims{claims, f.V2.Phase}, err
		},
		Export: func(c thirdClaims) ([]byte, error) { return twoSumsDriver(false).encode(c.Prepared, nil) },
	},
}

// adoptions pairs each old driver with its port.
var adoptions = []struct {
	name      string
	old, port driver
}{
	{"object", objectDriver, portWithExport(objectDriver, "v1")},
	{"object that keeps raw members", preservingDriver[json.RawMessage](), portWithExport(objectDriver, "v1")},
	{"object that keeps decoded members", preservingDriver[any](), portWithExport(objectDriver, "v1")},
	{"checksum of a value", valueSumDriver, portWithExport(valueSumDriver, "v2")},
	{"two checksums", twoSumsDriver(true), twoSumsPort},
	{"two checksums, two releases back", twoSumsDriver(false), twoSumsPort},
	{"two checksums, exported", twoSumsDriver(true), portWithExport(twoSumsDriver(true), "v3")},
	{"two checksums, third version", twoSumsDriver(true), thirdVersionPort},
	{"two checksums, third version, back to v1", twoSumsDriver(false), thirdVersionPort},
}
