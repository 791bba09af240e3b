package config

import (
	"cmp"
	"slices"
	"strings"
	"unicode"
)

// This file has the conditions from which the rules in rules.go are built.

// A condition is a statement about a setting.
type condition func(setting) bool

// bound is the type of a limit for a number or a duration.
type bound interface{ ~int | ~int64 | ~float64 }

// all returns the condition that every one of the conditions is met.
func all(conditions ...condition) condition {
	return func(s setting) bool {
		for _, isMet := range conditions {
			if !isMet(s) {
				return false
			}
		}
		return true
	}
}

// not returns the opposite of a condition.
func not(c condition) condition { return func(s setting) bool { return !c(s) } }

// of returns a condition that tests c on another field of the same configuration, instead of on the field of the rule.
func of(field string, c condition) condition {
	return func(s setting) bool { return c(s.sibling(field)) }
}

// is returns the condition that the setting equals one of the values.
func is(values ...string) condition {
	return func(s setting) bool { return slices.Contains(values, s.text()) }
}

// has returns the condition that the setting is a list that contains item.
func has(item string) condition {
	return func(s setting) bool { return slices.Contains(s.items(), any(item)) }
}

// gateOn returns the condition that a feature gate is on, whatever the setting's value.
func gateOn(gate string) condition { return func(s setting) bool { return s.GateOn(gate) } }

// gateOff returns the condition that a feature gate is off, whatever the setting's value.
func gateOff(gate string) condition { return not(gateOn(gate)) }

// below returns the condition that the setting's number is less than least.
func below[T bound](least T) condition {
	return func(s setting) bool { return s.number() < float64(least) }
}

// above returns the condition that the setting's number is greater than most.
func above[T bound](most T) condition {
	return func(s setting) bool { return s.number() > float64(most) }
}

// outside returns the condition that a number is less than least or greater than most.
func outside[T bound](least, most T) condition {
	return func(s setting) bool { return s.number() < float64(least) || s.number() > float64(most) }
}

// lessThan returns the condition that the setting's number is less than that of another field.
func lessThan(field string) condition {
	return func(s setting) bool { return s.number() < s.sibling(field).number() }
}

// greaterThan returns the condition that the setting's number is greater than that of another field.
func greaterThan(field string) condition {
	return func(s setting) bool { return s.number() > s.sibling(field).number() }
}

// isSet reports whether the value is other than zero, false or empty.
func isSet(s setting) bool {
	switch v := s.value.(type) {
	case bool:
		return v
	case []any:
		return len(v) > 0
	case map[string]any:
		return len(v) > 0
	case string:
		_, isDuration := s.duration()
		isZeroDuration := isDuration && s.number() == 0
		return v != "" && !isZeroDuration
	}
	return s.number() != 0
}

// onCgroupV1 reports whether the machine has cgroup v1, whatever the setting's value.
func onCgroupV1(s setting) bool { return s.cgroupV1 }

// withoutQOS reports whether cgroupsPerQOS is off in the configuration that s belongs to.
func withoutQOS(s setting) bool { return !isSet(s.sibling("cgroupsPerQOS")) }

// hasGracePeriod reports whether the configuration gives ordinary or critical pods any time to end at a shutdown of the node.
func hasGracePeriod(s setting) bool {
	return s.sibling(grace).number() > 0 || s.sibling(criticalGrace).number() > 0
}

// isWholeBlocks reports whether a number of user IDs is a multiple of 65536, as the kubelet demands.
func isWholeBlocks(s setting) bool { return int64(s.number())%idBlock == 0 }

// isPreviousRelease reports whether the value names the minor release before the kubelet's own.
func isPreviousRelease(s setting) bool { return s.text() == previousRelease(s) }

// hasReservedLabels reports whether --node-labels has a key that a kubelet may not set.
func hasReservedLabels(s setting) bool { return len(reservedLabels(s)) > 0 }

// isFraction reports whether the value is greater than 0 and at most 1.
func isFraction(s setting) bool { return s.number() > 0 && s.number() <= 1 }

// isRepeated reports whether s, an item of a list, equals an earlier item of that list.
func isRepeated(s setting) bool {
	// s.value is only the one item. Looking up the item's own field again gives the whole list.
	list := s.sibling(s.field).items()
	earlier := list[:s.index]
	return slices.Contains(earlier, s.value)
}

// isBeyondASCII reports whether the value has a character that is not ASCII.
func isBeyondASCII(s setting) bool {
	return strings.ContainsFunc(s.text(), func(r rune) bool { return r > unicode.MaxASCII })
}

// isBadTaint reports whether an item of registerWithTaints has an invalid key, value or effect. The effect is optional.
func isBadTaint(s setting) bool {
	// A missing effect is allowed, so any valid effect stands in for it.
	effect := cmp.Or(s.member("effect"), taintEffects[0])
	return !isLabel(s.member("key"), s.member("value")) || !slices.Contains(taintEffects, effect)
}
