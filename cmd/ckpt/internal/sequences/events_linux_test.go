package sequences

import (
	"bytes"
	"encoding/json"
	"fmt"
	"os"
	"regexp"
	"strings"
)

// fault says how a file's content came about.
type fault struct {
	from file
	// restorable is set for damage to the syntax, which leaves the content and the checksums as they were.
	restorable bool
	edit       *edit
}

// edit is a change that an operator makes by hand.
type edit struct {
	title, file  string
	replacements [][2]string
	effect       effect
}

type effect int

const (
	harmless     effect = iota
	risky               // takes something from a running container
	inconsistent        // no kubelet starts with it
)

var edits = []edit{
	{"remove a deleted pod", cpuFile, [][2]string{{`,"` + gonePod + `":{"batch":"9"}`, ""}, {`-15"`, `-15,9"`}}, harmless},
	{"move a container", cpuFile, [][2]string{{"8,10,12", "8,10,13"}, {"11,13-15", "11-12,14-15"}}, risky},
	{"assign a shared CPU", cpuFile, [][2]string{{`"sidecar":"4"`, `"sidecar":"1"`}}, inconsistent},
	{"rename a container", memoryFile, [][2]string{{`"sidecar"`, `"sidecat"`}}, risky},
	{"assign another GPU", deviceFile, [][2]string{{`["GPU-4"]`, `["GPU-5"]`}}, risky},
}

var checksums = regexp.MustCompile(`(hecksum": ?)\d+`)

// editFile edits one or both halves of a file, and returns the file's name.
func (n *node) editFile() string {
	e := pick(n, edits...)
	old := n.readFiles()[e.file]
	const separator = `,"data":`
	parts := strings.SplitN(old.text, separator, 2)
	chosen := []int{0}
	if len(parts) == 2 {
		chosen = pick(n, []int{0}, []int{1}, []int{0, 1})
	}
	for _, half := range chosen {
		quote := []string{`"`, `\"`}[half]
		for _, r := range e.replacements {
			from, to := strings.ReplaceAll(r[0], `"`, quote), strings.ReplaceAll(r[1], `"`, quote)
			if !strings.Contains(parts[half], from) {
				return e.file
			}
			parts[half] = strings.Replace(parts[half], from, to, 1)
		}
	}
	text := strings.Join(parts, separator)
	n.t.Logf("edit halves %v of %s: %s", chosen, e.file, e.title)
	var indented bytes.Buffer
	if n.oneIn(4) && json.Indent(&indented, []byte(text), "", "  ") == nil {
		n.t.Log("indent the file, as jq does")
		text = indented.String() + "\n"
	}
	if n.oneIn(5) {
		n.t.Log("set its checksums to 0")
		text = checksums.ReplaceAllString(text, "${1}0")
	}
	n.spoil(e.file, file{true, text}, fault{from: old, edit: &e})
	return e.file
}

var firstComma = regexp.MustCompile(`,(\s*"(defaultCpuSet|machineState|RegisteredDevices)")`)

func (n *node) damage(name string) {
	old := n.readFiles()[name]
	if !json.Valid([]byte(old.text)) {
		return
	}
	type damage struct {
		title      string
		result     file
		restorable bool
	}
	choices := []damage{
		{"append a brace to", file{true, old.text + "}"}, true},
		{"add a comma to", file{true, strings.Replace(old.text, "}", ",}", 1)}, true},
		{"remove a comma from", file{true, firstComma.ReplaceAllString(old.text, "$1")}, true},
	}
	if n.oneIn(3) {
		choices = []damage{{"delete", file{}, false}, {"empty", file{true, ""}, false}, {"truncate", file{true, old.text[:40]}, false}}
	}
	d := pick(n, choices...)
	n.t.Log(d.title, name)
	n.spoil(name, d.result, fault{from: old, restorable: d.restorable})
}

func (n *node) spoil(name string, result file, how fault) {
	n.faults[result] = how
	n.write(name, result)
	n.letTimePass()
}

// legible returns a file without the damage to its syntax, as a person would still read it.
func (n *node) legible(f file) file {
	if how := n.faults[f]; how.restorable {
		return how.from
	}
	return f
}

func (n *node) shrinkMemory() {
	n.t.Log("NUMA node 1 loses 4 KiB")
	n.memoryKiB -= 4
	n.must(os.WriteFile(root+"/sys/devices/system/node/node1/meminfo", fmt.Appendf(nil, "Node 1 MemTotal: %d kB\n", n.memoryKiB), 0o644))
}

// saveState has a running kubelet overwrite a file with what it has in memory.
func (n *node) saveState(name string) {
	if n.unit == running && n.isHealthy(name, n.loaded[name]) {
		n.t.Log("the kubelet writes", name)
		n.write(name, n.loaded[name])
	}
}
