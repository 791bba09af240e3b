package config

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
)

// Edited returns the command line with an edit applied to its flag. The edit sets the whole flag or one key of it, or
// removes that if its value is "null". What is left of the flag moves to the end of the line.
func (l Line) Edited(e Edit) Line {
	flag := e.Place.Flag
	removes := e.Value == "null"
	_, key, isKey := e.Place.Split(e.Field)
	switch {
	case e.Initial != "" && l.Flag(flag) == "":
		return l.withItems(flag, []string{e.Initial})
	case isKey && removes:
		return l.withItems(flag, l.KeptItems(flag, key))
	case isKey:
		return l.WithValue(flag, FlagPair(flag, key, e.Value))
	case removes:
		return l.Without(flag)
	}
	return l.withItems(flag, []string{FlagValue(flag, e.Value)})
}

// WithValue returns the line with flag=value at its end, and without the values that this overrides.
func (l Line) WithValue(flag, value string) Line {
	items := l.KeptItems(flag, value)
	if value != "" || items == nil {
		items = append(items, value)
	}
	return l.withItems(flag, items)
}

// HasItems reports whether the line gives a flag for a map or list at least one item.
func (l Line) HasItems(flag string) bool { return l.KeptItems(flag, "") != nil }

// KeptItems returns the items of a map or list that a new value leaves in place. For --kube-reserved=cpu=1,memory=1Gi, the value
// "cpu=2" leaves memory=1Gi, and so does the bare key "cpu". Other kinds of flags have no items.
func (l Line) KeptItems(flag, value string) (kept []string) {
	separator := itemSeparators[kindOf(flag)]
	if separator == "" {
		return nil
	}
	afterKey := FlagPair(flag, "", "") // "=" or "<"
	keyOf := func(item string) string {
		key, _, _ := strings.Cut(item, afterKey)
		return strings.TrimSpace(key)
	}
	newKeys := collections.MapSlice(strings.Split(value, separator), keyOf)
	for _, f := range l.Flags() {
		if !f.IsNamed(flag) {
			continue
		}
		for item := range strings.SplitSeq(f.Value, separator) {
			if item != "" && !slices.Contains(newKeys, keyOf(item)) {
				kept = append(kept, item)
			}
		}
	}
	return kept
}

// withItems returns the line with a flag set to exactly these items. Without any, the flag is removed.
func (l Line) withItems(flag string, items []string) Line {
	l = l.Without(flag)
	if len(items) == 0 {
		return l
	}
	value := strings.Join(items, itemSeparators[kindOf(flag)])
	if !TakesOnePair(flag) {
		return l.With(flag + "=" + value)
	}
	for pair := range strings.SplitSeq(value, ",") {
		l = l.With(flag + "=" + pair)
	}
	return l
}

// Flag returns a flag with its last value, such as "--max-pods=50", or "" if the line lacks the flag.
func (l Line) Flag(flag string) string {
	if value, given := LastValue(l.words, strings.TrimPrefix(flag, "--")); given {
		return flag + "=" + value
	}
	return ""
}

// Repeats reports whether the line has a flag more than once.
func (l Line) Repeats(flag string) bool {
	return len(slices.DeleteFunc(l.Flags(), func(f Flag) bool { return !f.IsNamed(flag) })) > 1
}

// TakesOnePair reports whether each occurrence of a flag must have exactly one KEY=VALUE, as with --cpu-manager-policy-options.
func TakesOnePair(flag string) bool { return kindOf(flag) == "pair" }

// LeavesFlagWithoutPair reports whether the edit empties a flag that must have a KEY=VALUE in this release.
func (e Edit) LeavesFlagWithoutPair(release string) bool {
	flag := flagTable().in(release).find(strings.TrimPrefix(e.Place.Flag, "--"))
	return flag.kind == "pair" && flag.field == e.Field && FlagValue(e.Place.Flag, e.Value) == ""
}

// itemSeparators has the kinds of flags whose values add up if the flag is repeated.
var itemSeparators = map[string]string{
	"gates": ",", "pair": ",", "pairs": ",", "thresholds": ",", "headers": ",", "labels": ",", "list": ",", "reserved-memory": ";",
}

// kindOf returns the kind of value of a flag such as "--max-pods", in the newest release that has the flag.
func kindOf(flag string) string {
	for _, r := range slices.Backward(flagTable()) {
		if "--"+r.name == flag {
			return r.kind
		}
	}
	return ""
}

// Without returns the command line without arg. If arg names a flag, such as "--max-pods", or is the value of one, the
// whole flag is removed with its value.
func (l Line) Without(arg string) Line {
	involvesArg := func(f Flag) bool { return f.IsNamed(arg) || slices.Contains(l.words[f.Start:f.End], arg) }
	rest := l.withoutFlags(involvesArg)
	rest.words = slices.DeleteFunc(rest.words, func(word string) bool { return word == arg }) // where it is no part of a flag
	return rest
}

// withoutFlags returns a copy of the line without the flags that match, and without their values.
func (l Line) withoutFlags(match func(Flag) bool) Line {
	l.words = slices.Clone(l.words)
	for _, f := range slices.Backward(l.Flags()) {
		if match(f) {
			l.words = slices.Delete(l.words, f.Start, f.End)
		}
	}
	return l
}

// Unquoted returns the line without the quotes around the values of a flag such as "--max-pods", and whether there were
// any. Such quotes reach the kubelet if no shell removes them, as with flags in the YAML file of k3s.
func (l Line) Unquoted(flag string) (_ Line, hadQuotes bool) {
	l.words = slices.Clone(l.words)
	for _, f := range l.Flags() {
		bare := strings.Trim(f.Value, `"'`)
		isQuoted := f.Value == `"`+bare+`"` || f.Value == `'`+bare+`'`
		if f.IsNamed(flag) && isQuoted {
			lastWord := &l.words[f.End-1] // either VALUE or --flag=VALUE
			*lastWord = strings.TrimSuffix(*lastWord, f.Value) + bare
			hadQuotes = true
		}
	}
	return l, hadQuotes
}

// Renamed returns a copy of the line in which each occurrence of flag is called newName instead. Both names include
// their dashes.
func (l Line) Renamed(flag, newName string) Line {
	l.words = slices.Clone(l.words)
	for _, f := range l.Flags() {
		if f.IsNamed(flag) {
			afterName := l.words[f.Start][len(flag):] // "=VALUE", or nothing
			l.words[f.Start] = newName + afterName
		}
	}
	return l
}

// IsNamed reports whether f is a flag such as "--max-pods", which may be written with underscores.
func (f Flag) IsNamed(flag string) bool { return "--"+f.Name == strings.ReplaceAll(flag, "_", "-") }
