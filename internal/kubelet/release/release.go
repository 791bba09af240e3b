// Package release knows the releases of the kubelet and the feature gates that
// change how it reads its files. A release is one row.
package release

import (
	"slices"
	"strconv"
	"strings"
)

// Minor is a minor release of Kubernetes 1.x: 37 is 1.37.
type Minor int

func (m Minor) String() string { return "1." + strconv.Itoa(int(m)) }

// Parse returns the minor release of a Kubernetes version: 1.35, v1.35, 1.35.4 and v1.35.4-rc.1+build all give 35. It
// ignores whatever follows a second dot. It returns false unless the version starts with "1." or "v1.", and the next
// part is an integer that is not negative.
func Parse(version string) (m Minor, ok bool) {
	rest, ok := strings.CutPrefix(strings.TrimPrefix(version, "v"), "1.")
	if !ok {
		return 0, false
	}
	number, _, _ := strings.Cut(rest, ".")
	n, err := strconv.Atoi(number)
	return Minor(n), err == nil && n >= 0
}

// PatchOf returns the patch number of a version, such as 4 for v1.35.4-eks-1 or 1.35.4+k3s1. It returns false if the
// version has none.
func PatchOf(version string) (patch int, ok bool) {
	_, rest, _ := strings.Cut(version, ".")
	_, rest, ok = strings.Cut(rest, ".")
	if !ok {
		return 0, false
	}
	afterDigits := strings.TrimLeft(rest, "0123456789")
	patch, err := strconv.Atoi(strings.TrimSuffix(rest, afterDigits))
	return patch, err == nil
}

// Release is a minor release for which ckpt gives answers.
type Release struct {
	Minor
	// Patch is the patch release whose answers were recorded for the tests.
	Patch string
}

// All returns the releases for which ckpt gives answers, oldest first. The releases from 1.14 to 1.28 are not among them.
func All() []Release { return known }

// KnowUpTo hides the releases after newest. Tests use it so that adding a release does not change their goldens.
func KnowUpTo(newest Minor) {
	known = slices.DeleteFunc(slices.Clone(table), func(r Release) bool { return r.Minor > newest })
}

// known is table without the releases that KnowUpTo has hidden.
var known = table

var table = []Release{
	{13, "1.13.0"},
	{29, "1.29.6"},
	{30, "1.30.14"},
	{31, "1.31.14"},
	{32, "1.32.13"},
	{33, "1.33.13"},
	{34, "1.34.4"},
	{35, "1.35.4"},
	{36, "1.36.3"},
	{37, "1.37.2"},
	{38, "1.38.0"},
}
