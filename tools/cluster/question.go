//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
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

	Manifest manifestChange `json:"manifest,omitempty"`
	Reboot   reboot         `json:"reboot,omitzero"`
	Edit     handEdit       `json:"edit,omitzero"`
	// Named says that ckpt fix is given the paths of Files.
	Named bool `json:"named,omitempty"`
	// Paused says that a crashing kubelet is held in the middle of its start while ckpt is asked.
	Paused bool `json:"paused,omitempty"`
	// Edited says that Set is in the configuration before ckpt is asked.
	Edited bool `json:"edited,omitempty"`
	// Running says that the kubelet is not stopped for the edit or the damage.
	Running bool `json:"running,omitempty"`
	// Follow says that the operator takes ckpt's advice. Otherwise the kubelet is started
	// whatever the answer, which shows whether an alarm was true.
	Follow bool `json:"follow,omitempty"`
	// BlocksDrain says that a disruption budget makes an advised drain fail.
	BlocksDrain bool `json:"blocksDrain,omitempty"`
}

type trialKind string

// The package comment explains each kind.
const (
	restartTrial     trialKind = "restart"
	reconfigureTrial trialKind = "reconfigure"
	upgradeTrial     trialKind = "upgrade"
	damageTrial      trialKind = "damage"
	fixTrial         trialKind = "fix"
	policyTrial      trialKind = "policy"
	editTrial        trialKind = "edit"
	rebootTrial      trialKind = "reboot"
	manifestTrial    trialKind = "manifest"
	resizeTrial      trialKind = "resize"
	resealTrial      trialKind = "reseal"
	loopTrial        trialKind = "loop"
)

// runsFix reports whether the operator runs ckpt fix whatever ckpt verify has said.
func (k trialKind) runsFix() bool { return k == fixTrial || k == resealTrial }

// isLast reports whether the node is unfit for more trials afterwards: its files may not be as a kubelet would
// have written them, or its workloads were planned for another machine or configuration.
func (k trialKind) isLast() bool {
	return slices.Contains([]trialKind{damageTrial, fixTrial, policyTrial, rebootTrial, resizeTrial, resealTrial, loopTrial}, k)
}

// changesFirst reports whether something happens to the node before ckpt is asked.
func (q question) changesFirst() bool {
	return q.Edited || q.Damage != "" || q.Manifest != "" || q.Kind == rebootTrial || q.Kind == resealTrial
}

// isEverydayChange reports whether the question is about an upgrade, or a setting that ckpt claims to judge.
func (q question) isEverydayChange() bool {
	_, movesManifests := q.Set[manifestsField]
	return !movesManifests && slices.Contains([]trialKind{reconfigureTrial, editTrial, upgradeTrial}, q.Kind)
}

func (q question) String() string {
	words := slices.Concat([]string{q.Release, string(q.Kind), q.NextRelease}, q.settings(), q.Files,
		[]string{string(q.Damage), string(q.Edit.Change), string(q.Manifest), string(q.Reboot.Hardware)})
	notes := map[string]bool{
		"edited first": q.Edited, "kubelet running": q.Running, "advice taken": q.Follow,
		"files named": q.Named, "kubelet paused": q.Paused, "drain blocked": q.BlocksDrain,
		"API server down": q.Reboot.APIDown, "ckpt-boot": q.Reboot.Fix, "plugin " + string(q.Plugin): q.Plugin != "",
	}
	for _, note := range slices.Sorted(maps.Keys(notes)) {
		if notes[note] {
			words = append(words, "("+note+")")
		}
	}
	return strings.Join(slices.DeleteFunc(words, func(word string) bool { return word == "" }), " ")
}

// flags put the question to ckpt verify.
func (q question) flags() (flags []string) {
	if q.NextVersion != "" {
		flags = append(flags, "--kubelet", q.NextVersion)
	}
	if q.Edited {
		return flags
	}
	for _, setting := range q.settings() {
		flags = append(flags, "--set", setting)
	}
	return flags
}

// settings returns Set as FIELD=VALUE.
func (q question) settings() (settings []string) {
	for _, field := range slices.Sorted(maps.Keys(q.Set)) {
		value, isText := q.Set[field].(string)
		if !isText {
			text, _ := json.Marshal(q.Set[field]) // it is made of JSON's types
			value = string(text)
		}
		settings = append(settings, field+"="+value)
	}
	return settings
}

// damage is what happens to a state file.
type damage string

const (
	deleted      damage = "deleted"
	emptied      damage = "emptied"
	truncated    damage = "truncated"
	digitChanged damage = "digit-changed"
	commaLost    damage = "comma-lost"
	outdated     damage = "outdated"  // a copy from before the youngest pods is put back
	forgotten    damage = "forgotten" // the file is deleted, and the kubelet has started without it
)

// apply damages a file. See damageFiles for the kinds of damage that leave a valid file.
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
	if d == commaLost {
		return os.WriteFile(path, bytes.Replace(text, []byte(","), nil, 1), 0)
	}
	at := bytes.LastIndexAny(text, "0123456789") // in most files, of the checksum
	if at < 0 {
		return fmt.Errorf("%s has no digit", path)
	}
	text[at] ^= 1
	return os.WriteFile(path, text, 0)
}
