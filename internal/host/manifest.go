package host

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/host/manifest"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// manifestFile marks the root of a collected node.
const manifestFile = "/ckpt-collect.json"

// recordOrReplay returns a fact about the node. Normally it calls read, and stores the result in fact, which is a field
// of r.facts. ckpt collect then packs that result instead of the files that read opens. For a node that comes from ckpt
// collect, recordOrReplay returns the packed result without calling read.
func recordOrReplay[T any](r *reader, fact *T, read func() T) T {
	if r.snap.Collected {
		return *fact
	}
	// The tap records files for the archive of ckpt collect. It is off during read, so that those files are not packed.
	recorder := r.files.root.Tap
	r.files.root.Tap = nil
	*fact = read()
	r.files.root.Tap = recorder
	return *fact
}

// readManifest loads ckpt-collect.json if the root has that file, which means that the node is the output of ckpt collect.
// From then on, r answers from the facts and files that were collected. It does nothing on a running system.
func (r *reader) readManifest() error {
	// A running system is read as it is, even if it has a manifest. An empty root means this machine, and any other running
	// system shows itself by its /proc/1.
	if r.opts.Root == "" || !exists(r.files.root, manifestFile) || isDir(r.files.root, "/proc/1") {
		return nil
	}
	c, err := r.files.root.ReadFile(manifestFile, nil)
	if err != nil {
		return err
	}
	m, err := manifest.Decode(c.Bytes)
	if err == nil {
		err = m.Facts.Check()
	}
	if err != nil {
		return fmt.Errorf("%s %w", manifestFile[1:], err)
	}
	m.Facts.Launch.Sanitise()                     // the archive may come from anybody
	m.Facts.Launch = r.maskLaunch(m.Facts.Launch) // an older ckpt masked less
	m.Facts.Credentials.Dir = secret.Path(m.Facts.Credentials.Dir)
	m.Facts.Credentials.MissingKubeconfig = secret.Path(m.Facts.Credentials.MissingKubeconfig)
	for _, files := range [][]node.BadFile{m.Facts.Credentials.BadFiles, m.Facts.UserNamespaces.BadFiles} {
		for i := range files {
			files[i].Path = secret.Path(files[i].Path)
		}
	}
	for file, checkpoint := range m.Facts.Drivers {
		m.Facts.Drivers[file] = r.opts.maskDriver(checkpoint, checkpoint.Driver)
	}
	r.snap.Collected = true
	r.facts = m.Facts
	r.files.root.Tap = &m.Index    // the index knows which files were missing or unreadable on the node
	r.files.root.IsMidUpdate = nil // nothing writes to a collected node
	for _, name := range m.Masked {
		r.addNote("ckpt collect has masked possible secrets in %s", secret.Path(name))
	}
	return nil
}
