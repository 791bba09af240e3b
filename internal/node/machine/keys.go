package machine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// checkKeys returns an error for a description that is empty or has a duplicate key, both of which Go's decoder would
// accept silently. blob must be a JSON object or null.
func checkKeys(blob []byte) error {
	value := jsontext.Value(bytes.Clone(blob))
	err := value.Compact(jsontext.AllowDuplicateNames(false))
	if at, is := errors.AsType[*jsontext.SyntacticError](err); is && errors.Is(err, jsontext.ErrDuplicateName) {
		return fmt.Errorf("it has %q twice in one object", shortenForError(at.JSONPointer.LastToken()))
	}
	if string(value) == "{}" || string(value) == "null" {
		return errors.New("it says nothing of a machine; ckpt debug machine -o json writes one")
	}
	return err
}

// checkOffline returns an error for an offline CPU whose number is out of range or, in the regular form, not among the
// machine's threads. Listed nodes need not include their offline CPUs, because ckpt debug machine leaves them out.
func (d description) checkOffline(nodes []describedNode, offline map[int]bool) error {
	has := map[int]bool{}
	for _, n := range nodes {
		for _, c := range n.Cores {
			for _, cpu := range c.Threads {
				has[cpu] = true
			}
		}
	}
	for _, cpu := range slices.Sorted(maps.Keys(offline)) {
		notInRegular := len(d.NUMA) == 0 && !has[cpu]
		if cpu < 0 || cpu >= MaxCPUs || notInRegular {
			return fmt.Errorf("CPU %d is said to be off, and is no CPU of the machine", cpu)
		}
	}
	return nil
}
