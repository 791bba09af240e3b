package migrate_test

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

func TestEncodeOfAnEmptyAndANilMap(t *testing.T) {
	type state struct {
		Devices, Shared map[string]string `json:",omitempty"`
		Checksum        checksum.Checksum
	}
	var names checksum.Names
	v1 := migrate.First[state]("v1").Verified(func(s *state) error { return names.Verify(s, &s.Checksum) })
	write := func(s state) error {
		if err := names.Seal(&s, &s.Checksum); err != nil {
			t.Fatal(err)
		}
		_, err := v1.Encode(s)
		return err
	}
	if err := write(state{Devices: map[string]string{}}); err == nil || !strings.Contains(err.Error(), "omitempty to nil") {
		t.Errorf("got %v, want the advice to set the empty map to nil", err)
	}
	if err := write(state{}); err != nil {
		t.Errorf("the advice does not help: %v", err)
	}
}
