package machine

import (
	"bytes"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// checkMembers returns an error for what Go's decoder would accept silently: an empty description, a duplicate key,
// and a null in a list of numbers, which would count as 0. blob must be a JSON object or null.
func checkMembers(blob []byte) error {
	dec := jsontext.NewDecoder(bytes.NewReader(blob), jsontext.AllowDuplicateNames(true))
	keys := map[int][]string{} // of the latest object at each depth
	for {
		token, err := dec.ReadToken()
		if err == io.EOF {
			break
		}
		if err != nil {
			return err
		}
		depth := dec.StackDepth()
		enclosing, tokensSoFar := dec.StackIndex(depth)
		isKey := enclosing == '{' && tokensSoFar%2 == 1 // keys and values alternate
		isNullInList := enclosing == '[' && token.Kind() == 'n'
		switch {
		case token.Kind() == '{':
			keys[depth] = nil
		case isKey: // Go's decoder ignores the case of keys
			key := token.String()
			if slices.ContainsFunc(keys[depth], func(other string) bool { return strings.EqualFold(key, other) }) {
				return fmt.Errorf("key %q appears twice in one object", termtext.Clip(key))
			}
			keys[depth] = append(keys[depth], key)
		case isNullInList:
			path := slices.Collect(dec.StackPointer().Tokens())
			isHugepagesOfNode := len(path) == 2 && path[0] == "hugepages" // there, null means that a NUMA node has none
			if !isHugepagesOfNode {
				return fmt.Errorf("field %q is null: give a value, or leave it out", strings.Join(path, "."))
			}
		}
	}
	const topLevel = 1
	if len(keys[topLevel]) == 0 {
		return errors.New("it has no fields; write a description with ckpt debug machine -o json")
	}
	return nil
}

// checkOffline returns an error if a CPU that is listed as offline cannot exist. If the nodes were generated from counts
// such as "sockets", the CPU must be one of theirs. If the description lists the nodes, any valid CPU number will do,
// because ckpt debug machine leaves offline CPUs out of the nodes.
func (d description) checkOffline(nodes []describedNode, offline map[int]bool) error {
	limit := d.cpuLimit(nodes)
	for _, cpu := range sorted.Keys(offline) {
		if cpu < 0 || cpu >= limit {
			return fmt.Errorf("CPU %d is listed as offline, but the machine has no such CPU", cpu)
		}
	}
	return nil
}

// cpuLimit returns the number that all CPUs of the described machine are below. nodes is the result of d.listNodes.
func (d description) cpuLimit(nodes []describedNode) int {
	if listsNodes := len(d.NUMA) > 0; listsNodes {
		return MaxCPUs
	}
	generated := 0 // these CPUs are numbered from 0, without gaps
	for _, n := range nodes {
		generated += len(n.Cores) * countOrOne(d.ThreadsPerCore)
	}
	return generated
}
