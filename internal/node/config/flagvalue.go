package config

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/quantity"
)

// flagValue is the pflag.Value for one kubelet flag. It stores the parsed value by name in a map that all flags share.
type flagValue struct {
	row
	release       string
	binaryVersion string // "" if it is not known
	values        map[string]any
}

// String is empty: pflag requires the method, but no default value is ever shown.
func (v *flagValue) String() string { return "" }
func (v *flagValue) Type() string   { return v.kind }

// Set parses one value of the flag as the kubelet does, and stores it in v.values. A repeated flag adds to its map or
// list; otherwise the last one wins.
func (v *flagValue) Set(text string) error {
	switch v.kind {
	case "gates":
		return addPairs(v, strings.Split(text, ","), "=", "bool", parseGateValue)
	case "pair": // a single pair, whose value may contain commas
		return v.addTextPairs([]string{text}, "=")
	case "pairs":
		return v.addTextPairs(strings.Split(text, ","), "=")
	case "thresholds":
		return v.addTextPairs(strings.Split(text, ","), "<")
	case "headers":
		return v.addTextPairs(strings.Split(text, ","), ":")
	case "reserved-memory":
		return v.reserveMemory(text)
	case "int", "go-duration": // ckpt only validates these, and needs no value
		return checkCAdvisorValue(v.kind, text)
	}
	value, err := v.parse(text)
	if err == nil {
		v.values[v.name] = value
	}
	return err
}

// parse returns the value that a flag has after one more occurrence with this text. It handles the flags that take a
// single value or a list.
func (v *flagValue) parse(text string) (any, error) {
	switch v.kind {
	case "bool":
		return strconv.ParseBool(text)
	case "int32":
		return strconv.ParseInt(text, 0, 32)
	case "int64":
		return strconv.ParseInt(text, 0, 64)
	case "uint": // only --v, whose type VerbosityLevel takes a decimal number that is not negative and fits an int32
		return strconv.ParseUint(text, 10, 31)
	case "quantity":
		return quantity.Parse(text)
	case "duration":
		_, err := time.ParseDuration(text)
		return text, err
	case "ip":
		if !isIP(text) && text != "" {
			return nil, fmt.Errorf("%q is not a valid IP address", text)
		}
		return nil, nil // ckpt does not need the address
	case "version":
		return parseVersionFlag(text, v.binaryVersion)
	case "list":
		items, err := splitList(text)
		earlier, _ := v.values[v.name].([]string)
		return append(append([]string{}, earlier...), items...), err
	case "labels":
		earlier, _ := v.values[v.name].(string)
		return strings.TrimPrefix(earlier+","+text, ","), nil
	case "taints": // the flag replaces the taints of the files, and valid taints need no further check
		return []any{}, checkTaints(text)
	case "vmodule":
		// Later checks only ask whether the list of patterns is empty, so any list will do that is empty if text is.
		standIn := strings.Fields(text)
		return standIn, checkVModule(text)
	}
	return text, nil
}

// parseGateValue parses the value of one feature gate in --feature-gates, and fails with the kubelet's error.
func parseGateValue(gate, text string) (on bool, err error) {
	on, err = strconv.ParseBool(text)
	if err != nil {
		return false, fmt.Errorf("invalid value of %s: %s, err: %w", gate, text, err)
	}
	return on, nil
}

// addTextPairs splits each item of list into a key and a value at separator, and adds both to the flag's map of strings.
func (v *flagValue) addTextPairs(list []string, separator string) error {
	keepText := func(_, value string) (string, error) { return value, nil }
	return addPairs(v, list, separator, "string", keepText)
}

// addPairs splits each item of list into a key and a value at separator, converts the value with parse, and adds both
// to the flag's map. typeName names the value's type in errors.
func addPairs[T any](v *flagValue, list []string, separator, typeName string, parse func(key, value string) (T, error)) error {
	all, _ := v.values[v.name].(map[string]T)
	if all == nil {
		all = map[string]T{}
		v.values[v.name] = all
	}
	for _, pair := range list {
		if pair == "" && v.kind != "pair" { // a list may have empty items, but a flag for a single pair must have one
			continue
		}
		key, text, ok := strings.Cut(pair, separator)
		if !ok {
			return fmt.Errorf("malformed pair, expect string%s%s", separator, typeName)
		}
		key = strings.TrimSpace(key)
		value, err := parse(key, strings.TrimSpace(text))
		if err != nil {
			return err
		}
		all[key] = value
	}
	return nil
}

// reserveMemory parses a --reserved-memory value, such as 0:memory=1Gi,hugepages-2Mi=2Gi;1:memory=1Gi, and appends
// it to the flag's reservations.
func (v *flagValue) reserveMemory(text string) error {
	if text == "" {
		return nil // the kubelet keeps what its file says
	}
	// The errors must match the kubelet's, including the typing errors of older releases.
	expected, quantityWord, badQuantity := "expected", "quantity", "failed to parse the quantity: "
	if hasTypingErrors.Has(v.release) {
		expected, quantityWord, badQuantity = "exptected", "quantatity", "failed to parse the quantatity, expected quantatity, got "
	}
	all, _ := v.values[v.name].([]MemoryReservation)
	for item := range strings.SplitSeq(text, ";") {
		parts := strings.Split(item, ":")
		if len(parts) != 2 {
			return fmt.Errorf("the reserved memory has incorrect format, expected numaNodeID:type=quantity[,type=quantity...], got %s", item)
		}
		node, err := strconv.Atoi(parts[0])
		if err != nil {
			return fmt.Errorf("failed to convert the NUMA node ID, %s integer, got %s", expected, parts[0])
		}
		r := MemoryReservation{NUMANode: int32(node), Limits: map[string]string{}}
		for limit := range strings.SplitSeq(parts[1], ",") {
			pair := strings.Split(limit, "=")
			if len(pair) != 2 {
				return fmt.Errorf("the reserved limit has incorrect value, expected type=%s, got %s", quantityWord, limit)
			}
			if pair[0] != "memory" && !strings.HasPrefix(pair[0], "hugepages-") {
				return fmt.Errorf("memory type conversion error, unknown type: %q", pair[0])
			}
			if _, err := quantity.Parse(pair[1]); err != nil {
				return errors.New(badQuantity + pair[1])
			}
			r.Limits[pair[0]] = pair[1]
		}
		all = append(all, r)
	}
	v.values[v.name] = all
	return nil
}
