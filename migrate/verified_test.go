package migrate_test

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

// The old program makes only one of its two maps before it decodes.
func TestAdviceOnEmptyMapsSurvivesARollback(t *testing.T) {
	type state struct {
		Devices, Shared map[string]string `json:",omitempty"`
		Checksum        checksum.Checksum
	}
	var names checksum.Names
	written := state{Devices: map[string]string{}}
	if err := names.Seal(&written, &written.Checksum); err != nil {
		t.Fatal(err)
	}
	v1 := migrate.First[state]("v1")
	verify := func(s *state) error { return names.Verify(s, &s.Checksum) }
	if _, err := v1.Verified(verify).Encode(written); err == nil || !strings.Contains(err.Error(), "Version.Verified on times and empty maps") {
		t.Errorf("got %v, want an error that refers to the advice on empty maps", err)
	}

	docs, err := v1.Verified(func(s *state) error {
		if s.Devices == nil {
			s.Devices = map[string]string{}
		}
		return verify(s)
	}).Encode(written)
	if err != nil {
		t.Fatalf("the advice does not help: %v", err)
	}
	read := state{Devices: map[string]string{}}
	if err := json.Unmarshal(docs[0].JSON, &read); err != nil {
		t.Fatal(err)
	}
	if err := verify(&read); err != nil {
		t.Errorf("the old program rejects the file: %v", err)
	}
}
