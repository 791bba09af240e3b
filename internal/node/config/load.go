package config

import (
	"cmp"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"sync"

	"github.com/spf13/pflag"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Source is what a kubelet gets its configuration from.
type Source struct {
	Line Line
	// Main is the configuration file; nil: there is none. If it is a Part, it need
	// not say what it is.
	Main *File
	Part bool
	// Dir is the directory of drop-in files, if there is one, and DropIns are
	// those, in the order in which they are merged.
	Dir     *File
	DropIns []File
	Vendor  Vendor
	// Versions are the full versions of kubelets, such as v1.32.2, as far as they are known:
	// some feature gates exist only from a patch release on. The first of a release counts.
	Versions []string

	changes []change
}

// File is a file of configuration, or a directory of them.
type File struct {
	Name  string
	Bytes []byte
	// Err is why it cannot be read, as Go words it: "open /x: no such file or
	// directory".
	Err string
}

// Config is what kubelets are configured with. Its own fields are those of the
// newest release.
func (s Source) Config() Config {
	recent.Lock()
	defer recent.Unlock()
	for i := range recent.all {
		if r := &recent.all[i]; r.config.read != nil && reflect.DeepEqual(r.source, s) {
			return r.config
		}
	}
	c := lazily(func(l *loader) error { return l.load(s) })
	recent.all[recent.next] = loaded{s, c}
	recent.next = (recent.next + 1) % len(recent.all)
	return c
}

// recent are a few that were loaded: most nodes of a cluster are configured alike.
var recent struct {
	sync.Mutex
	all  [8]loaded
	next int
}

type loaded struct {
	source Source
	config Config
}

// Parse reads a KubeletConfiguration in JSON, as if it were all that a kubelet is
// configured with. The error is that of the newest release.
func Parse(doc []byte) (Config, error) { return ParseEdited(doc, func(*Config) {}) }

// ParseEdited is Parse with an edit of what each release decodes, before defaults are filled in.
func ParseEdited(doc []byte, edit func(*Config)) (Config, error) {
	c := lazily(func(l *loader) error {
		if err := l.decode(doc); err != nil {
			return err
		}
		edit(&l.c)
		l.complete()
		return nil
	})
	if c.Unreadable {
		return c, fmt.Errorf("kubelet configuration: %s", c.Refusals[0].Lines[0])
	}
	return c, nil
}

// lazily returns a Config that load reads once for each release that is asked for.
func lazily(load func(*loader) error) Config {
	var mu sync.Mutex
	known := map[string]Config{}
	read := func(release string) Config {
		mu.Lock()
		defer mu.Unlock()
		if _, is := known[release]; !is {
			l := loader{release: release}
			if err := load(&l); err != nil {
				_, own := errors.AsType[ownError](err)
				fault := Fault{Text: err.Error()}
				if flag, is := errors.AsType[*pflag.NotExistError](err); is {
					fault.Path = "--" + flag.GetSpecifiedName()
				}
				if arg, is := errors.AsType[argError](err); is {
					fault.Arg = arg.word
				}
				if file, is := errors.AsType[fileError](err); is {
					fault.File, fault.Reason = file.name, innermost(file).Error()
				}
				if _, is := errors.AsType[noKind](err); is {
					fault.Path = "kind"
				}
				l.c.Refusals = append(l.c.Refusals, Refusal{Lines: []string{fault.Text}, Faults: []Fault{fault}, Own: own})
				l.c.Unreadable = true
			}
			l.c.Version = l.version
			known[release] = l.c
		}
		return known[release]
	}
	releases := kubelet.Releases()
	c := read(releases[len(releases)-1].Name)
	c.read = read
	return c
}

// fileError is about one file.
type fileError struct {
	name string
	error
}

func (e fileError) Unwrap() error { return e.error }

// innermost returns the first cause of err.
func innermost(err error) error {
	for next := errors.Unwrap(err); next != nil; next = errors.Unwrap(err) {
		err = next
	}
	return err
}

// ownError is worded here; the kubelet ends as well, with other words.
type ownError struct{ error }

func (e ownError) Unwrap() error { return e.error }

// loader is the kubelet of one release while it loads its configuration.
type loader struct {
	release string
	version string          // as Config.Version
	gates   map[string]bool // of the command line
	vendor  Vendor
	c       Config
}

// load goes the way of cmd/kubelet/app/server.go.
func (l *loader) load(s Source) error {
	for _, v := range slices.Backward(s.Versions) {
		if _, full := release.PatchOf(v); full && sameRelease(v, l.release) {
			l.version = v
		}
	}
	l.vendor = s.Vendor
	defer func() { l.c.Reserved = s.Vendor.Reserved }()
	flags, err := s.Vendor.upstreamLine(s.Line).read(l.release)
	if err != nil {
		return err
	}
	l.gates, _ = flags["feature-gates"].(map[string]bool)
	l.checkGates(badGates, l.gates)
	l.c.setDefaults(l.release, nil) // the gates of the flags come later
	if s.Main != nil {
		if err := l.loadMain(s.Main, s.Part); err != nil {
			return fmt.Errorf("failed to load kubelet config file, path: %s, error: failed to load Kubelet config file %s, error %w", s.Main.Name, s.Main.Name, fileError{s.Main.Name, err})
		}
	}
	if s.Dir != nil {
		if err := l.merge(s.Dir, s.DropIns); err != nil {
			return fmt.Errorf("failed to merge kubelet configs: %w", err)
		}
	}
	if err := l.override(flags); err != nil {
		return err
	}
	if len(s.changes) > 0 {
		if err := l.change(s.changes); err != nil {
			return err
		}
		if slices.ContainsFunc(s.changes, func(c change) bool { return c.path[0] == "featureGates" }) {
			l.c.Refusals = nil // those of the file may be gone
			l.checkGates(badGates, l.gates)
		}
	}
	if l.c.EvictionHard == nil {
		l.c.EvictionHard = map[string]string{} // the defaults were for the file alone
	}
	l.checkGates(badGates, l.c.FeatureGates)
	return nil
}

// complete is load for a configuration of which only the fields are known.
func (l *loader) complete() {
	l.c.setDefaults(l.release, l.c.FeatureGates)
	l.c.loaded(l.release)
	l.checkGates(badGates, l.c.FeatureGates)
}

const (
	badGates       = "failed to set feature gates from initial flags-based config: "
	badGatesInFile = "failed to merge global and in-flight KubeletConfiguration while setting defaults, error: "
)

// checkGates notes why gates are refused, once: those that are bad in a file are
// bad in all that comes of it.
func (l *loader) checkGates(prefix string, set map[string]bool) {
	if len(l.c.Refusals) > 0 {
		return
	}
	if r, ok := refuseGates(cmp.Or(l.version, l.release), prefix, l.vendor.upstreamGates(l.release, set)); !ok {
		r.Panics = prefix == badGatesInFile
		l.c.Refusals = append(l.c.Refusals, r)
	}
}

// setDefaults is what follows on the decoding of files.
func (l *loader) setDefaults() {
	gates := over(l.gates, l.c.FeatureGates)
	for _, all := range []string{"AllAlpha", "AllBeta"} { // which change no gate that is set
		if on, given := l.gates[all]; given {
			gates[all] = on
		}
	}
	if looksAtGates.Has(l.release) {
		l.checkGates(badGatesInFile, gates)
	}
	l.c.setDefaults(l.release, gates)
}

func (l *loader) loadMain(f *File, part bool) error {
	if err := f.readable("kubelet"); err != nil {
		return err
	}
	doc, err := toJSON(f.Bytes)
	if err == nil && !part {
		err = l.checkKind(doc, f.Bytes)
	}
	if err == nil {
		l.c.Strict = f.twice()
		err = l.decode(doc)
	}
	if err != nil {
		return fmt.Errorf("failed to decode: %w", err)
	}
	l.setDefaults()
	l.c.loaded(l.release)
	return nil
}
