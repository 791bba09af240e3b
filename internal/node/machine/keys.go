package machine

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/go-json-experiment/json/jsontext"
)

// checkKeys refuses a description that says nothing, or something twice: Go
// would take the last, and fill in the rest. It is JSON, of an object or null.
func checkKeys(blob []byte) error {
	value := jsontext.Value(bytes.Clone(blob))
	err := value.Compact(jsontext.AllowDuplicateNames(false))
	if at, is := errors.AsType[*jsontext.SyntacticError](err); is && errors.Is(err, jsontext.ErrDuplicateName) {
		return fmt.Errorf("it has %q twice in one object", clip(at.JSONPointer.LastToken()))
	}
	if string(value) == "{}" || string(value) == "null" {
		return errors.New("it says nothing of a machine; ckpt debug machine -o json writes one")
	}
	return err
}

// checkOffline refuses CPUs that are off and that the machine cannot have. What
// ckpt debug machine writes does not list those that are off among the threads.
func (d description) checkOffline(nodes []describedNode, off map[int]bool) error {
	has := map[int]bool{}
	for _, n := range nodes {
		for _, c := range n.Cores {
			for _, cpu := range c.Threads {
				has[cpu] = true
			}
		}
	}
	for _, cpu := range slices.Sorted(maps.Keys(off)) {
		if cpu < 0 || cpu >= MaxCPUs || len(d.NUMA) == 0 && !has[cpu] {
			return fmt.Errorf("CPU %d is said to be off, and is no CPU of the machine", cpu)
		}
	}
	return nil
}
