package migrate_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/migrate"
)

func TestEncodeNamesTimesAsACauseOfAMismatch(t *testing.T) {
	type lease struct {
		Since    time.Time
		Checksum checksum.Checksum
	}
	var names checksum.Names
	value := lease{Since: time.Now()}
	if err := names.Seal(&value, &value.Checksum); err != nil {
		t.Fatal(err)
	}
	v1 := migrate.First[lease]("v1").Verified(func(l *lease) error { return names.Verify(l, &l.Checksum) })
	if _, err := v1.Encode(value); !strings.Contains(fmt.Sprint(err), "Version.Verified on times") {
		t.Errorf("got %v, want an error that refers to the advice on times", err)
	}
}
