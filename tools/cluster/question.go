//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
)

// question is what a trial does to a node, and asks ckpt about.
type question struct {
	Kind    trialKind `json:"kind"`
	Release string    `json:"release"`
	// NextRelease starts instead, and NextVersion is its full version.
	NextRelease string       `json:"nextRelease,omitempty"`
	NextVersion string       `json:"nextVersion,omitempty"`
	Set         object       `json:"set,omitempty"` // fields of the configuration
	Files       []string     `json:"files,omitempty"`
	Damage      damage       `json:"damage,omitempty"` // to these files
	Plugin      pluginReturn `json:"plugin,omitempty"`
}

type trialKind string

const (
	restartTrial     trialKind = "restart"
	reconfigureTrial trialKind = "reconfigure"
	upgradeTrial     trialKind = "upgrade"
	damageTrial      trialKind = "damage"
	fixTrial         trialKind = "fix"
)

// flags put the question to ckpt verify.
func (q question) flags() (flags []string) {
	if q.NextVersion != "" {
		flags = append(flags, "--kubelet", q.NextVersion)
	}
	for _, field := range slices.Sorted(maps.Keys(q.Set)) {
		value, isText := q.Set[field].(string)
		if !isText {
			text, _ := json.Marshal(q.Set[field]) // it is made of JSON's types
			value = string(text)
		}
		flags = append(flags, "--set", field+"="+value)
	}
	return flags
}

// damage is what happens to a state file.
type damage string

const (
	deleted      damage = "deleted"
	emptied      damage = "emptied"
	truncated    damage = "truncated"
	digitChanged damage = "digit-changed"
)

func (d damage) apply(path string) error {
	switch d {
	case deleted:
		return remove(path)
	case emptied:
		return os.Truncate(path, 0)
	case truncated:
		return truncate(path)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	at := bytes.LastIndexAny(text, "0123456789") // in most files, of the checksum
	if at < 0 {
		return fmt.Errorf("%s has no digit", path)
	}
	text[at] ^= 1
	return os.WriteFile(path, text, 0)
}
