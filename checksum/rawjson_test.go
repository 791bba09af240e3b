package checksum_test

import (
	"encoding/json"
	"errors"
	"testing"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/checksum"
)

type (
	withRaw      struct{ Config json.RawMessage }
	embeddingRaw struct{ json.RawMessage }
	noteAndRaw   struct {
		Note   string
		Config json.RawMessage
	}
	generic[T any] struct{ Data T }
)

var rawValue = json.RawMessage(`{"mtu":9000}`)

// rawSamples has the checksums that dump.ForHash and hash/fnv gave under Go 1.26.3.
var rawSamples = map[string]struct {
	value   any
	inGo126 checksum.Checksum
}{
	"alone":           {rawValue, 1809614625},
	"field":           {&withRaw{rawValue}, 4165948666},
	"nil field":       {withRaw{}, 1482750251},
	"embedded":        {embeddingRaw{rawValue}, 1969642304},
	"entries":         {map[string][]*json.RawMessage{"a": {&rawValue, nil}}, 59503498},
	"in an interface": {[]any{1, rawValue}, 3478240846},
	"unnamed struct": {struct {
		Inner struct{ Config json.RawMessage }
	}{}, 2866613707},
	"type argument":       {generic[map[string]json.RawMessage]{}, 3802894243},
	"unnamed in argument": {generic[struct{ Config json.RawMessage }]{}, 80321879},
	"names in a string":   {noteAndRaw{"(jsontext.Value) and (json.RawMessage)", rawValue}, 3422530627},
}

var rawNames = map[string]checksum.Names{
	"no name":  nil,
	"old name": checksum.Name[json.RawMessage]("json.RawMessage"),
	"new name": checksum.Name[json.RawMessage]("jsontext.Value"),
}

func TestVerifyAcceptsBothNamesOfRawJSON(t *testing.T) {
	for title, sample := range rawSamples {
		for _, stored := range []checksum.Checksum{sample.inGo126, checksum.New(sample.value)} {
			if err := stored.Verify(sample.value); err != nil {
				t.Errorf("%s: Checksum.Verify rejects %d: %v", title, stored, err)
			}
			for given, names := range rawNames {
				if sum := stored; names.Verify(sample.value, &sum) != nil || sum != stored {
					t.Errorf("%s, %s: Names.Verify rejects or changes %d", title, given, stored)
				}
			}
		}
		wrong := sample.inGo126 + 1
		want := checksum.CorruptCheckpointError{ActualCS: uint64(checksum.New(sample.value)), ExpectedCS: uint64(wrong)}
		for _, err := range []error{wrong.Verify(sample.value), checksum.Names(nil).Verify(sample.value, &wrong)} {
			if got, ok := errors.AsType[*checksum.CorruptCheckpointError](err); !ok || *got != want {
				t.Errorf("%s: a wrong checksum gives %#v, want %#v", title, err, want)
			}
		}
	}
}

func TestWritingRawJSON(t *testing.T) {
	for title, sample := range rawSamples {
		if text, err := checksum.Dump(sample.value, nil); err != nil || text != dump.ForHash(sample.value) {
			t.Errorf("%s: got %s, %v, want %s", title, text, err, dump.ForHash(sample.value))
		}
		if sum, err := checksum.Sum(sample.value, rawNames["old name"]); err != nil || sum != sample.inGo126 {
			t.Errorf("%s: with the old name, got %d, %v, want %d", title, sum, err, sample.inGo126)
		}
	}
}

// Commit 46847dca wrote this checksum. It has the old name for the field, and the new name in the text of the unnamed structs.
func TestVerifyAcceptsMixedNamesOfRawJSON(t *testing.T) {
	stored := checksum.Checksum(2920596391)
	if err := rawNames["old name"].Verify(rawSamples["unnamed struct"].value, &stored); err != nil {
		t.Error(err)
	}
}

func TestVerifyRejectsAStringWithTheOtherName(t *testing.T) {
	stored := checksum.New(noteAndRaw{Note: "json.RawMessage"})
	changed := noteAndRaw{Note: "jsontext.Value"}
	if stored.Verify(changed) == nil || rawNames["old name"].Verify(changed, &stored) == nil {
		t.Error("the changed string is accepted")
	}
}

func TestMismatchWithoutRawJSONCostsOneSum(t *testing.T) {
	value, wrong := benchMemory(20), checksum.Checksum(1)
	for name, c := range map[string]struct{ sum, verify func() }{
		"Checksum": {func() { checksum.New(value) }, func() { _ = wrong.Verify(value) }},
		"Names":    {func() { _, _ = checksum.Sum(value, knownNames) }, func() { _ = knownNames.Verify(value, &wrong) }},
	} {
		if ofSum, ofVerify := testing.AllocsPerRun(5, c.sum), testing.AllocsPerRun(5, c.verify); ofVerify > 1.5*ofSum {
			t.Errorf("%s.Verify allocates %v times, and one sum %v times", name, ofVerify, ofSum)
		}
	}
}
