package remedy

import (
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// Edit is one value in a damaged file that a Restore step sets back to what it was.
type Edit struct {
	Subject           string // whose value it is and what it means, with the UID of a pod
	Original, Damaged string
}

// Edits returns the values that a Restore step sets back, each as it is now and as it was before the damage. It returns
// none if a list of values cannot show the damage: it is in the name of a key, in a whole entry, in a secret, or in a value that
// prints the same before and after. [kubelet.Explanation.Text] describes such damage instead.
func (s *Step) Edits() (edits []Edit) {
	damage := s.Undone
	if damage.Kind == kubelet.KindKey {
		return nil
	}
	changes := s.Changes
	if damage.Kind == kubelet.KindValue && len(changes) == 0 {
		// Some files store their state in two formats, and s.Changes compares only one. The damage is in the other, so
		// take the value from the diagnosis. Old and New are swapped, because the step reverses the damage.
		// The diagnosis counts the file's wrapper "data" as a part of the path, and s.Changes does not.
		changes = []kubelet.Change{{Path: strings.TrimPrefix(damage.Path, "data."), Old: damage.New, New: damage.Old}}
	}
	for _, c := range changes {
		damaged, original := c.Old, c.New
		isWholeEntry := strings.Contains(damaged+original, "{")
		isSecret := strings.Contains(damaged+original, secret.Hidden)
		looksUnchanged := damaged == original // for example, binary data is shown only as its length
		if looksUnchanged || isWholeEntry || isSecret {
			return nil
		}
		edits = append(edits, Edit{
			Subject:  subjectOfPath(c.Path),
			Original: describeValue(c.Path, original),
			Damaged:  describeValue(c.Path, damaged),
		})
	}
	return edits
}

// describeValue returns a value of a state file for people. An amount of memory stays exact, because damage may
// change only its last digit.
func describeValue(path, value string) string {
	isAmountOfMemory := strings.Contains(path, ".memoryMap[") || strings.HasSuffix(path, ".size")
	switch {
	case value == "":
		return "none"
	case isAmountOfMemory:
		return value + " bytes"
	}
	return value
}

// subjects say in words what the values at some paths of a state file are. In a path, [*] matches any key. In a name, $1,
// $2 and so on stand for those keys and the path's other groups, in order.
var subjects = []struct {
	path *regexp.Regexp
	name string
}{
	{pathPattern(`checksum`), "the checksum"},
	{pathPattern(`entries[*][*]`), "the CPUs of container $2 in pod $1"},
	{pathPattern(`podEntries[*](?:\.cpuSet)?`), "the CPUs of pod $1"},
	{pathPattern(`entries[*][*]\[.*\]\.(\w+)`), "the memory $3 of container $2 in pod $1"},
	{pathPattern(`machineState[*]\.memoryMap[*]\.(\w+)`), "the $3 $2 of NUMA node $1"},
	{pathPattern(`machineState[*]\.(\w+)`), "the field $2 of NUMA node $1"},
	{pathPattern(`\w+[*](?:\.ContainerResources)?[*]\.(limit|request)s[*]`), "the $4 $3 of container $2 in pod $1"},
}

// pathPattern compiles expr, a regular expression that must match a whole path. In addition to the usual syntax, each [*]
// matches a quoted key in brackets, and captures the key.
func pathPattern(expr string) *regexp.Regexp {
	return regexp.MustCompile("^" + strings.ReplaceAll(expr, "[*]", `\["([^"]+)"\]`) + "$")
}

// subjectOfPath names the value at a path in a state file for people, such as "the CPUs of container app in pod
// UID". An unknown path is returned unchanged.
func subjectOfPath(path string) string {
	for _, s := range subjects {
		if s.path.MatchString(path) {
			return s.path.ReplaceAllString(path, s.name)
		}
	}
	return path
}
