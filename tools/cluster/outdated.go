//go:build linux

package main

import (
	"errors"
	"io/fs"
	"os"
)

// keepCopies reads the files that a trial later replaces with these older copies.
func (b *bench) keepCopies(q question) error {
	b.copies = map[string][]byte{}
	if q.Damage != outdated {
		return nil
	}
	for _, file := range q.Files {
		text, err := os.ReadFile(b.path(b.node, file))
		if err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		b.copies[file] = text
	}
	return nil
}

// damageFiles does to the state files what a question asks for.
func (op *operator) damageFiles(q question) (err error) {
	if q.Damage == forgotten {
		return op.startWithoutFiles(q)
	}
	for _, file := range q.Files {
		path := op.path(op.node, file)
		switch {
		case q.Damage != outdated:
			err = errors.Join(err, q.Damage.apply(path))
		case op.copies[file] == nil: // the kubelet had not written it yet
			err = errors.Join(err, remove(path))
		default:
			err = errors.Join(err, os.WriteFile(path, op.copies[file], 0))
		}
	}
	return err
}

// startWithoutFiles lets the kubelet write the files anew. What pods lose by that start is over before ckpt is asked, so
// it does not count. The exception is devices: a container goes on using them, although the kubelet has forgotten that.
func (op *operator) startWithoutFiles(q question) error {
	op.plugin.stop()
	if err := errors.Join(change(remove, q.Files...)(op.cluster, op.node), op.startKubelet(op.node)); err != nil {
		return err
	}
	if q.Plugin != "" {
		q.Plugin = pluginLate
	}
	if err := op.awaitAdmission(trialPlan{question: q}, op.serviceState()); err != nil {
		return err
	}
	now, err := op.steadyView()
	if err != nil {
		return err
	}
	for name, is := range now.held {
		if is.id == op.remaining.held[name].id {
			has := now.assigned[name]
			has.devices = op.remaining.assigned[name].devices
			now.assigned[name] = has
		}
	}
	op.remaining = now
	return nil
}
