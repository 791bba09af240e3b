package migrate

import (
	"errors"
	"io"
	"testing"
)

func TestErrorTypes(t *testing.T) {
	v3 := Next(First[int]("v2"), "v3", func(int) (int, error) { return 0, io.EOF }, nil)
	decode := func(version, text string) error {
		_, err := v3.Decode(Document{version, []byte(text)})
		return err
	}
	if e, ok := errors.AsType[*DecodeError](decode("v2", "{")); !ok || e.Version != "v2" {
		t.Errorf("bad JSON: %v", e)
	}
	if e, ok := errors.AsType[*StepError](decode("v2", "1")); !ok || e.From != "v2" || e.To != "v3" || !errors.Is(e, io.EOF) {
		t.Errorf("a failed step: %v", e)
	}
	if e, ok := errors.AsType[*NewerVersionError](decode("v10", "1")); !ok || e.Newest != "v3" {
		t.Errorf("a newer version: %v", e)
	}
	if e, ok := errors.AsType[*UnknownVersionError](decode("v1", "1")); !ok || e.Known[0] != "v2" {
		t.Errorf("an older version: %v", e)
	}
}
