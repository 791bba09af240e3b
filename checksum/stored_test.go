package checksum_test

import (
	"encoding/json"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checksum"
)

// The package comment advises UTC for times.
func TestOnlyTimeInUTCSurvivesStoring(t *testing.T) {
	for _, since := range []time.Time{time.Now(), time.Now().UTC()} {
		text, err := json.Marshal(since)
		if err != nil {
			t.Fatal(err)
		}
		var read time.Time
		if err := json.Unmarshal(text, &read); err != nil {
			t.Fatal(err)
		}
		if matches := checksum.New(since).Verify(read) == nil; matches != (since.Location() == time.UTC) {
			t.Errorf("%v: the checksum of the decoded time matches: %t", since, matches)
		}
	}
}

// The comment of Names advises these ways around its exceptions.
func TestRenamingEmbeddedAndUnnamedTypes(t *testing.T) {
	type Table struct{ Size int }
	type Old struct {
		Table
		Unnamed struct{ T Table }
	}
	want := checksum.New(Old{})
	{
		type Renamed struct{ Size int }
		type Table = Renamed
		type Named struct{ T Renamed }
		type New struct {
			Table
			Unnamed Named
		}
		names := checksum.Merge(
			checksum.Name[Renamed]("checksum_test.Table"),
			checksum.Name[Named]("struct { T checksum_test.Table }"),
			checksum.Name[New]("checksum_test.Old"),
		)
		if got, err := checksum.Sum(New{}, names); err != nil || got != want {
			t.Errorf("got %d, %v, want %d", got, err, want)
		}
	}
}
