package checkpoint_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

type sealedClaims struct {
	Claims   map[string]string `json:",omitempty"`
	Pods     map[string]sealedPod
	Checksum checksum.Checksum
}

type sealedPod struct {
	Tags map[string]string `json:",omitempty"`
}

var sealedV1 = migrate.First[sealedClaims]("v1").Sealed(nil, func(c *sealedClaims) *checksum.Checksum { return &c.Checksum })

// readSealed is a program that makes its map before it decodes, as the kubelet does.
func readSealed(t *testing.T, data []byte) sealedClaims {
	t.Helper()
	c := sealedClaims{Claims: map[string]string{}}
	must(t, json.Unmarshal(data, &c))
	stored := c.Checksum
	c.Checksum = 0
	must(t, stored.Verify(&c))
	return c
}

func TestNewestVersionIsSealed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "claims")
	options := &checkpoint.Options[sealedClaims]{Version: sealedV1}
	s := open(t, path, options)
	must(t, s.Update(t.Context(), func(c *sealedClaims) error {
		c.Claims["a"] = "gpu-0" // the empty value has its maps
		*c = sealedClaims{Pods: map[string]sealedPod{"web": {}}}
		return nil
	}))
	written := readFile(t, path)
	var versions struct{ V1 json.RawMessage }
	must(t, json.Unmarshal(written, &versions))
	readSealed(t, versions.V1)

	for _, s := range []*checkpoint.State[sealedClaims]{s, open(t, path, options)} {
		wantMaps := func(c *sealedClaims) error {
			if c.Claims == nil || c.Pods["web"].Tags == nil {
				t.Errorf("a map is nil in %#v", c)
			}
			return nil
		}
		must(t, s.Update(t.Context(), wantMaps))
		c, err := s.Load()
		must(t, errors.Join(err, wantMaps(&c)))
		if now := readFile(t, path); !bytes.Equal(now, written) {
			t.Errorf("the value has not changed, but the file has:\n was %s\nnow %s", written, now)
		}
	}

	options.Version = sealedV1.Sealed(checksum.Name[sealedClaims]("state.Other"), func(c *sealedClaims) *checksum.Checksum { return &c.Checksum })
	if _, err := open(t, path, options).Load(); !errors.Is(err, checkpoint.ErrIncompatible) {
		t.Errorf("with a wrong type name: got %v, want ErrIncompatible", err)
	}
}

func TestSealingChangesNoValueOfTheCaller(t *testing.T) {
	version := migrate.First[*sealedClaims]("v1").Sealed(nil, func(c **sealedClaims) *checksum.Checksum { return &(*c).Checksum })
	s := open(t, filepath.Join(t.TempDir(), "claims"), &checkpoint.Options[*sealedClaims]{Version: version})
	mine := &sealedClaims{Pods: map[string]sealedPod{"web": {}}}
	must(t, s.Update(t.Context(), func(c **sealedClaims) error { *c = mine; return nil }))
	if mine.Checksum != 0 || mine.Claims != nil || mine.Pods["web"].Tags != nil {
		t.Errorf("the caller's value is now %#v", mine)
	}
}

// A State takes over a file in the kubelet's style as docs/switch.md describes, and keeps it readable for the old program.
func TestImportAndExportOfASealedVersion(t *testing.T) {
	v2 := migrate.Next(sealedV1, "v2",
		func(c sealedClaims) (claimsV1, error) { return claimsV1{c.Claims}, nil },
		func(c claimsV1) sealedClaims { return sealedClaims{Claims: c.Claims} })
	options := &checkpoint.Options[claimsV1]{
		Version: v2,
		Observe: func(checkpoint.Event) {},
		Import:  func(file []byte) (claimsV1, error) { return v2.Decode(migrate.Document{Version: "v1", JSON: file}) },
		Export: func(c claimsV1) ([]byte, error) {
			doc, err := v2.EncodeAs("v1", c)
			return doc.JSON, err
		},
	}
	path := filepath.Join(t.TempDir(), "claims")
	for _, claim := range []string{"before the upgrade", "after the rollback"} {
		old := sealedClaims{Claims: map[string]string{claim: "gpu-0"}}
		old.Checksum = checksum.New(&old)
		file, err := json.Marshal(old)
		must(t, errors.Join(err, os.WriteFile(path, file, 0o600)))

		s := open(t, path, options)
		must(t, s.Update(t.Context(), func(c *claimsV1) error { c.Claims["new"] = "gpu-1"; return nil }))
		if got := readSealed(t, readFile(t, path)).Claims; len(got) != 2 || got[claim] != "gpu-0" {
			t.Errorf("the old program reads %v", got)
		}
		must(t, s.Update(t.Context(), func(c *claimsV1) error { clear(c.Claims); return nil }))
		readSealed(t, readFile(t, path))
	}
}

func TestStateIsReadAfterAFormIsSet(t *testing.T) {
	setsNil := sealedV1.Sealed(nil, func(c *sealedClaims) *checksum.Checksum {
		if len(c.Claims) == 0 {
			c.Claims = nil
		}
		return &c.Checksum
	})
	path := filepath.Join(t.TempDir(), "claims")
	for i, version := range []migrate.Version[sealedClaims]{sealedV1, setsNil, sealedV1} {
		s := open(t, path, &checkpoint.Options[sealedClaims]{Version: version})
		must(t, s.Update(t.Context(), func(c *sealedClaims) error {
			if len(c.Pods) != i {
				t.Errorf("release %d reads the pods %v", i, c.Pods)
			}
			c.Pods[strconv.Itoa(i)] = sealedPod{}
			return nil
		}))
	}
}
