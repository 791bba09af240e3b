package config

import (
	"cmp"
	"encoding/json"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// NewLine returns the command line with these arguments.
func NewLine(args []string) Line { return Line{words: args}.withPaths() }

// Args returns the arguments of the line.
func (l Line) Args() []string { return slices.Clone(l.words) }

// Flag is one flag of a command line.
type Flag struct {
	Name, Value string // the name has no leading dashes
	// args[Start:End] are the words of the flag in the command line args. There are two if the value is a separate word.
	Start, End int
}

// SplitFlags finds the long flags in a kubelet's arguments, whatever its release. A flag
// that no known release has takes the next argument, unless that starts with a dash.
func SplitFlags(args []string) (flags []Flag) {
	for i := 0; i < len(args); i++ {
		word, isFlag := strings.CutPrefix(args[i], "--")
		if !isFlag {
			continue
		}
		name, value, hasOwnValue := strings.Cut(word, "=")
		f := Flag{Name: strings.ReplaceAll(name, "_", "-"), Value: value, Start: i}
		row := f.tableRow()
		isKnown := row.name != ""
		mayTakeNext := !hasOwnValue && !row.valueIsOptional() && i+1 < len(args)
		if mayTakeNext && (isKnown || !strings.HasPrefix(args[i+1], "-")) {
			i++
			f.Value = args[i]
		}
		f.End = i + 1
		flags = append(flags, f)
	}
	return flags
}

// tableRow returns the flag's row in flagTable; zero if no release has the flag.
func (f Flag) tableRow() row { return flagTable().find(f.Name) }

// Upstream reports whether the flag exists in any known release of the upstream kubelet, as opposed to only in a vendor's.
func (f Flag) Upstream() bool { return f.tableRow().name != "" }

// Simulated reports whether the flag sets a field that ckpt simulates.
func (f Flag) Simulated() bool { return f.tableRow().field != "" && f.tableRow().class == Modelled }

// FlagFor returns the flag, such as "--system-reserved", that sets a field or a key in it, such as
// "systemReserved.cpu". It returns "" if there is no such flag.
func FlagFor(field string) string {
	for _, row := range flagTable() {
		if row.sets(field) {
			return "--" + row.name
		}
	}
	return ""
}

// FlagValue converts the YAML value of a field to the syntax of the flag that sets the field. For example:
//   - The map {cpu: 1, memory: 1Gi} becomes cpu=1,memory=1Gi.
//   - The list [pods, kube-reserved] becomes pods,kube-reserved.
//   - The reserved memory [{numaNode: 0, limits: {memory: 1Gi}}] becomes 0:memory=1Gi.
//   - The taints [{key: a, value: b, effect: NoSchedule}] become a=b:NoSchedule.
//
// Other values are returned unchanged.
func FlagValue(flag, value string) string {
	fields, _ := Fields([]byte("value: " + value)) // parse the value as YAML, as the only field of a document
	var mapping map[string]json.RawMessage
	var list []string
	var objects []listItem
	switch {
	case json.Unmarshal(fields["value"], &mapping) == nil:
		return flagPairs(flag, mapping)
	case json.Unmarshal(fields["value"], &list) == nil:
		return strings.Join(list, ",")
	case json.Unmarshal(fields["value"], &objects) == nil:
		items := collections.MapSlice(objects, func(item listItem) string { return item.inFlag(flag) })
		return strings.Join(items, cmp.Or(itemSeparators[kindOf(flag)], ","))
	}
	return value
}

// listItem is an item of registerWithTaints, logging.vmodule or reservedMemory. These are the lists of objects that have a flag.
type listItem struct {
	Key, Value, Effect string

	FilePattern string
	Verbosity   int

	NUMANode int
	Limits   map[string]json.RawMessage
}

// inFlag returns the item in the syntax of the flag.
func (item listItem) inFlag(flag string) string {
	switch kindOf(flag) {
	case "taints":
		return strings.TrimSuffix(item.Key+"="+item.Value, "=") + ":" + item.Effect
	case "vmodule":
		return fmt.Sprintf("%s=%d", item.FilePattern, item.Verbosity)
	}
	return fmt.Sprintf("%d:%s", item.NUMANode, flagPairs(flag, item.Limits))
}

// flagPairs formats a map as a flag takes it, such as "cpu=1,memory=1Gi". The keys are sorted.
func flagPairs(flag string, values map[string]json.RawMessage) string {
	var pairs []string
	for key, raw := range sorted.All(values) {
		pairs = append(pairs, FlagPair(flag, key, strings.Trim(string(raw), `"`)))
	}
	return strings.Join(pairs, ",")
}

// FlagPair returns "key=value", or "key<value" for a flag that takes eviction thresholds.
func FlagPair(flag, key, value string) string {
	if flagTable().find(strings.TrimPrefix(flag, "--")).kind == "thresholds" {
		return key + "<" + value
	}
	return key + "=" + value
}

// Flags returns the long flags of the line.
func (l Line) Flags() []Flag { return SplitFlags(l.words) }

// LastValue returns the value that args last give to a flag, named without dashes.
func LastValue(args []string, name string) (value string, given bool) {
	for _, f := range SplitFlags(args) {
		if f.Name == name {
			value, given = f.Value, true
		}
	}
	return value, given
}

// BoolFlagsBefore returns the boolean flags that are followed by word as a separate argument, if word is "true" or
// "false". That is a common mistake: a boolean flag takes a value only after an equals sign.
func (l Line) BoolFlagsBefore(word string) (flags []string) {
	if word != "true" && word != "false" {
		return nil
	}
	for _, f := range l.Flags() {
		isBareBool := f.tableRow().kind == "bool" && f.Value == ""
		isFollowedByWord := f.End < len(l.words) && l.words[f.End] == word
		if isBareBool && isFollowedByWord {
			flags = append(flags, l.words[f.Start])
		}
	}
	return flags
}

// Position locates a word in a command line without quoting the word, which may be a secret.
type Position struct {
	// Flag is the long flag that the word belongs to, or else the last flag before the word. It is "" if there is none.
	Flag string
	// Occurrence says which occurrence of a repeated Flag is meant, counting from 1. It is 0 if the flag occurs only
	// once.
	Occurrence int
	// After is 1 for the first word after Flag and its value, 2 for the second, and so on. It is 0 if the word belongs
	// to the flag.
	After int
}

// Positions returns each position at which the line has a word. A position is relative to the last flag up to there,
// such as "the first word after the second --node-labels". That lets a message point to a word without quoting it,
// since the word may be secret.
func (l Line) Positions(word string) (all []Position) {
	remaining := l.Flags()
	total, seen := map[string]int{}, map[string]int{} // how often each flag occurs: in the whole line, and so far
	for _, f := range remaining {
		total[f.Name]++
	}
	var position Position // of the latest flag
	flagEnd := 0          // the index of the first word after that flag and its value
	for i, current := range l.words {
		if startsFlag := len(remaining) > 0 && remaining[0].Start == i; startsFlag {
			flag := remaining[0]
			remaining = remaining[1:]
			seen[flag.Name]++
			position, flagEnd = Position{Flag: "--" + flag.Name}, flag.End
			if total[flag.Name] > 1 {
				position.Occurrence = seen[flag.Name]
			}
		}
		if current == word {
			position.After = max(0, i+1-flagEnd) // 0 within the flag, 1 for the first word after it
			all = append(all, position)
		}
	}
	return all
}

// RuntimeEndpoint returns the container runtime's endpoint, or "" if it is not configured.
func (s *Source) RuntimeEndpoint() string {
	endpoint, _ := s.textSetting("container-runtime-endpoint", "containerRuntimeEndpoint")
	return endpoint
}

// StaticPodPath returns the file or directory with the manifests of static pods, or "" if it is not configured. A
// relative path in a configuration file starts from the directory of the main file.
func (s *Source) StaticPodPath() string {
	podPath, fromFile := s.textSetting("pod-manifest-path", "staticPodPath")
	if fromFile && !path.IsAbs(podPath) && s.Main != nil {
		return path.Join(path.Dir(s.Main.Name), podPath)
	}
	return podPath
}

// HasStaticPodURL reports whether the kubelet also gets static pods over HTTP.
func (s *Source) HasStaticPodURL() bool {
	url, _ := s.textSetting("manifest-url", "staticPodURL")
	return url != ""
}

// textSetting returns the value of a string setting, which has both a flag (named without dashes) and a field. The flag
// wins, and otherwise the last file that gives the field a non-empty string. fromFile says that the value came from a
// file. The value is "" if nothing sets it.
func (s *Source) textSetting(flag, field string) (value string, fromFile bool) {
	if value, given := LastValue(s.Line.words, flag); given {
		return value, false
	}
	for _, f := range slices.Backward(s.Files()) {
		if !strings.Contains(string(f.Bytes), field) { // to save decoding the file
			continue
		}
		fields, _ := Fields(f.Bytes) // none, if the file is malformed
		err := json.Unmarshal(fields[field], &value)
		if err == nil && value != "" {
			return value, true
		}
	}
	return "", false
}

// Files returns the configuration file and the drop-ins, in the order in which they apply.
func (s *Source) Files() []File {
	if s.Main == nil {
		return s.DropIns
	}
	return append([]File{*s.Main}, s.DropIns...)
}

// Sets reports whether a flag or a file sets a top-level field.
func (s *Source) Sets(field string) bool {
	return s.Place(field).Flag != "" || slices.ContainsFunc(s.Files(), func(f File) bool { return f.setsField(field, "") })
}

// Fields returns the top-level fields of a YAML or JSON document. It fails for one that is malformed, or too large to
// convert.
func Fields(blob []byte) (fields map[string]json.RawMessage, err error) {
	doc, err := toJSON(blob)
	if err == nil {
		err = json.Unmarshal(doc, &fields)
	}
	return fields, err
}
