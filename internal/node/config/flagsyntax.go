package config

import (
	"encoding/csv"
	"errors"
	"fmt"
	"net/netip"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/util/version"
)

// This file checks the values of flags that have a syntax of their own, and that matter only if the kubelet refuses them.

// parseVersionFlag parses the value of --version, and reports whether it makes the kubelet exit. A value such as
// v1.34.0-gke.1 does not: it sets the version that the kubelet reports, and must match binaryVersion up to the patch
// number. An empty binaryVersion matches any.
func parseVersionFlag(text, binaryVersion string) (exits bool, err error) {
	if text == "raw" {
		return true, nil
	}
	if !strings.HasPrefix(text, "v") {
		return strconv.ParseBool(text)
	}
	reported, err := version.ParseSemantic(text)
	if err != nil {
		return false, err
	}
	own, err := version.ParseSemantic(binaryVersion)
	ownIsKnown := err == nil
	if ownIsKnown && !slices.Equal(own.Components(), reported.Components()) {
		return false, fmt.Errorf("version %q must match major/minor/patch of default version %q", text, binaryVersion)
	}
	return false, nil
}

var leadingZeros = regexp.MustCompile(`\b0+(\d)`)

// isIP reports whether the kubelet accepts text as an IP address. Unlike package netip, the kubelet allows leading
// zeros, and refuses an IPv6 zone.
func isIP(text string) bool {
	address, err := netip.ParseAddr(leadingZeros.ReplaceAllString(text, "$1"))
	return err == nil && address.Zone() == ""
}

// checkCAdvisorValue returns the error for an invalid value of a flag that the kubelet inherits from cAdvisor. kind is
// "int", or else the value is a duration. These flags have the error texts of Go's package flag.
func checkCAdvisorValue(kind, text string) (err error) {
	if kind == "int" {
		_, err = strconv.ParseInt(text, 0, 64)
	} else {
		_, err = time.ParseDuration(text)
	}
	switch {
	case errors.Is(err, strconv.ErrRange):
		return errors.New("value out of range")
	case err != nil:
		return errors.New("parse error")
	}
	return nil
}

// splitList splits a list of strings, which pflag reads as a line of CSV.
func splitList(text string) ([]string, error) {
	if text == "" {
		return nil, nil
	}
	return csv.NewReader(strings.NewReader(text)).Read()
}

// checkVModule checks a list of PATTERN=LEVEL.
func checkVModule(text string) error {
	for item := range strings.SplitSeq(text, ",") {
		if item == "" {
			continue
		}
		pattern, level, _ := strings.Cut(item, "=")
		if pattern == "" || level == "" || strings.Contains(level, "=") {
			return fmt.Errorf("%q does not have the pattern=N format", item)
		}
		if _, err := strconv.ParseUint(level, 10, 31); err != nil {
			return fmt.Errorf("parsing verbosity in %q: %w", item, err)
		}
	}
	return nil
}

var taintEffects = []string{"NoSchedule", "PreferNoSchedule", "NoExecute"}

var (
	// labelWord matches the value of a label, or the part of its key after the prefix.
	labelWord    = regexp.MustCompile(`^[A-Za-z0-9]([-A-Za-z0-9_.]{0,61}[A-Za-z0-9])?$`)
	dnsSubdomain = regexp.MustCompile(`^[a-z0-9]([-a-z0-9]*[a-z0-9])?(\.[a-z0-9]([-a-z0-9]*[a-z0-9])?)*$`)
)

// IsQualifiedName reports whether text is [PREFIX/]NAME, as the key of a label or the name of a resource is. It does
// not call apimachinery's validation, because that would bring klog into every program that imports ckpt.
func IsQualifiedName(text string) bool {
	prefix, name, hasPrefix := strings.Cut(text, "/")
	if !hasPrefix {
		return labelWord.MatchString(text)
	}
	return IsDNSSubdomain(prefix) && labelWord.MatchString(name)
}

// IsDNSSubdomain reports whether text is valid as the name of an object such as a pod.
func IsDNSSubdomain(text string) bool {
	const maxLength = 253
	return len(text) <= maxLength && dnsSubdomain.MatchString(text)
}

// isLabel reports whether key and value are valid for a Kubernetes label or taint. The value may be empty.
func isLabel(key, value string) bool {
	return IsQualifiedName(key) && (value == "" || labelWord.MatchString(value))
}

// checkTaints returns the kubelet's error for an invalid value of --register-with-taints, which is a list of
// KEY[=VALUE]:EFFECT. An item with a final dash removes a taint, and needs no effect.
func checkTaints(text string) error {
	if text == "" {
		return nil
	}
	seen := map[string]bool{}
	for spec := range strings.SplitSeq(text, ",") {
		taint, removes := strings.CutSuffix(spec, "-")
		key, value, effect, hasEffect := splitTaint(taint)
		switch {
		case strings.Contains(effect, ":"):
			return fmt.Errorf("invalid taint spec: %v", taint)
		case hasEffect && !slices.Contains(taintEffects, effect):
			return fmt.Errorf("invalid taint effect: %v, unsupported taint effect", effect)
		case !isLabel(key, value): // the kubelet's own text depends on its release
			return rewordedError{fmt.Errorf("invalid taint spec: %v", taint)}
		case removes:
			continue
		case !hasEffect:
			return fmt.Errorf("invalid taint spec: %v", taint)
		case seen[key+":"+effect]:
			return rewordedError{fmt.Errorf("duplicated taints with the same key and effect: %v", taint)}
		}
		seen[key+":"+effect] = true
	}
	return nil
}

// splitTaint splits KEY[=VALUE]:EFFECT into its parts. Without a colon, the whole text is the key, even if it has an
// equals sign.
func splitTaint(taint string) (key, value, effect string, hasEffect bool) {
	keyAndValue, effect, hasEffect := strings.Cut(taint, ":")
	if !hasEffect {
		return taint, "", "", false
	}
	key, value, _ = strings.Cut(keyAndValue, "=")
	return key, value, effect, true
}
