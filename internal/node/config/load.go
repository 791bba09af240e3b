package config

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/spf13/pflag"
	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/recent"
)

// Source is the command line and the files from which a kubelet loads its configuration.
type Source struct {
	Line Line
	// Main is the configuration file, or nil if there is none. If Part is set, the file need not declare its kind and
	// apiVersion.
	Main *File
	Part bool
	// Dir is the directory of drop-in files, or nil. DropIns are its files, in the order in which they are merged.
	Dir     *File
	DropIns []File
	Vendor  Vendor
	// Versions are the known full versions of kubelets, such as v1.32.2. They matter because some feature gates exist
	// only from a certain patch release on. If several belong to one release, the first is used.
	Versions []string
	// Installed is the version of the kubelet that the command line was written for, or "" if that is not known.
	Installed string

	// changes override the files and flags; see [Source.Change].
	changes []change
}

// File is a configuration file, or a directory of such files.
type File struct {
	Name  string
	Bytes []byte
	// Err is Go's error text if the file cannot be read, such as "open /x: no such file or directory".
	Err string
}

// Config returns the configuration that kubelets load from the flags, the file and the drop-ins. The files of s must not change
// afterwards.
func (s Source) Config() PerRelease {
	return loadedConfigs.Get(s, func(s Source) PerRelease {
		return loadPerRelease(func(l *loader) error { return l.load(s) })
	})
}

var loadedConfigs recent.Results[Source, PerRelease]

// refusalOf converts an error in loading a configuration to the kubelet's refusal to start. The types that err wraps say which
// flag, file or field is at fault, and whether the text is ckpt's own wording instead of the kubelet's.
func refusalOf(err error) Refusal {
	fault := Fault{Text: err.Error()}
	if flag, ok := errors.AsType[*pflag.NotExistError](err); ok {
		fault.Path = "--" + flag.GetSpecifiedName()
	}
	if arg, ok := errors.AsType[argError](err); ok {
		fault.Arg = arg.word
	}
	if file, ok := errors.AsType[fileError](err); ok {
		fault.File = file.file.Name
		fault.Reason = explainDecodeError(file.file, file)
	}
	if value, ok := errors.AsType[valueError](err); ok {
		fault.Path = strings.Join(value.path, ".")
		fault.Better = value.better
	}
	_, isReworded := errors.AsType[rewordedError](err)
	return Refusal{Lines: []string{fault.Text}, Faults: []Fault{fault}, Own: isReworded}
}

// fileError is an error of the kubelet, with the configuration file that causes it.
type fileError struct {
	file File
	error
}

func (e fileError) Unwrap() error { return e.error }

// rootCause returns the innermost error that err wraps.
func rootCause(err error) error {
	for errors.Unwrap(err) != nil {
		err = errors.Unwrap(err)
	}
	return err
}

// rewordedError marks an error whose text is ckpt's own. The kubelet fails as well, but logs other words.
type rewordedError struct{ error }

func (e rewordedError) Unwrap() error { return e.error }

// loader is the kubelet of one release while it loads its configuration.
type loader struct {
	release   string
	version   string          // the full version, such as v1.32.2, or "" if only the release is known
	flagGates map[string]bool // the feature gates of the command line
	vendor    Vendor
	config    Config
}

// load builds the loader's configuration from a source in the order of cmd/kubelet/app/server.go: flags, the file,
// drop-ins, and the flags again. It returns the error with which the kubelet fails to load them. Invalid feature gates
// are no error here, but are recorded in the configuration's Refusals.
//
// It also applies the changes from [Source.Change] and, at the very end, the vendor's patches.
func (l *loader) load(s Source) error {
	l.version = fullVersionOf(l.release, s.Versions)
	l.vendor = s.Vendor
	defer s.Vendor.applyPatches(&l.config, l.release) // last, because each decoding replaces l.config
	// A flag --version=vX must match the kubelet binary. That is checked only for the installed version, because an
	// upgrade would also update the flag.
	binaryVersion := ""
	if l.version == s.Installed {
		binaryVersion = s.Installed
	}
	s.Line = s.lineWithoutRemovedThresholds()
	upstreamLine := s.Line.withoutFlags(func(f Flag) bool { return slices.Contains(s.Vendor.Flags, f.Name) })
	flags, err := upstreamLine.parseFlags(l.release, binaryVersion)
	if err != nil {
		return err
	}
	l.flagGates, _ = flags["feature-gates"].(map[string]bool)
	l.checkGates(badGates, l.flagGates)
	mainChanges, otherChanges := s.splitChanges()
	if err := l.loadFiles(&s, mainChanges); err != nil {
		return err
	}
	if err := l.applyFlags(flags); err != nil {
		return err
	}
	if err := l.applyOverrides(otherChanges, &s); err != nil {
		return err
	}
	// The labels are stored only to be validated. That is skipped for OpenShift's kubelet, which allows more labels.
	if isOpenShift := s.Vendor.AnyGate; !isOpenShift { // only OpenShift sets AnyGate
		l.config.labels, _ = flags["node-labels"].(string)
	}
	if l.config.EvictionHard == nil {
		l.config.EvictionHard = map[string]string{} // no thresholds, since the default ones come only with a main file
	}
	l.checkGates(badGates, l.config.FeatureGates)
	return nil
}

// fullVersionOf returns the first of versions that belongs to a release such as "1.32" and has a patch number, or "".
func fullVersionOf(minor string, versions []string) string {
	for _, version := range versions {
		if _, hasPatch := release.PatchOf(version); hasPatch && sameRelease(version, minor) {
			return version
		}
	}
	return ""
}

// loadFiles sets the loader's configuration to the defaults, overridden by the main file and then by the drop-ins of s.
// mainChanges are applied as if they were written in the main file.
func (l *loader) loadFiles(s *Source, mainChanges []change) error {
	l.config.setDefaults(l.release, nil) // without feature gates, since those of the flags apply later
	if s.Main != nil {
		kindIsOptional := s.Part
		if err := l.loadMain(s.Main, kindIsOptional); err != nil {
			return fmt.Errorf("failed to load kubelet config file, path: %s, error: failed to load Kubelet config file %s, error %w",
				s.Main.Name, s.Main.Name, fileError{*s.Main, err})
		}
		if err := l.applyChanges(mainChanges); err != nil {
			return err
		}
		l.completeMain(s.Main.Name)
	}
	if s.Dir != nil {
		if err := l.mergeDropIns(s.Dir, s.DropIns); err != nil {
			return fmt.Errorf("failed to merge kubelet configs: %w", err)
		}
	}
	return nil
}

// applyOverrides applies changes to the configuration after the files and flags of s were loaded, so that the changes
// win over both. A field that a change removes gets its default again.
func (l *loader) applyOverrides(changes []change, s *Source) error {
	withThresholds := collections.MapSlice(changes, func(c change) change { return l.withDefaultThresholds(c, s) })
	if err := l.applyChanges(withThresholds); err != nil {
		return err
	}
	// A kubelet treats a zero in some fields of a file as unset, and uses the default. A zero in a flag stays zero. So
	// a zero is dropped only if no flag sets the field.
	for _, c := range changes {
		if field := strings.Join(c.path, "."); s.Place(field).Flag == "" {
			l.config.dropZeros(field)
		}
	}
	removesField := slices.ContainsFunc(changes, func(c change) bool { return c.value == nil })
	changesGates := slices.ContainsFunc(changes, func(c change) bool { return c.path[0] == "featureGates" })
	if removesField || changesGates { // some defaults depend on feature gates
		l.setDefaults()
	}
	if changesGates {
		// All refusals so far are about feature gates, because any other error ends the loading. The change may have corrected
		// those gates, so check them anew: the flag's gates here, and those of the final configuration in the caller.
		l.config.Refusals = nil
		l.checkGates(badGates, l.flagGates)
	}
	return nil
}

const thresholdsFlag = "--eviction-hard"

// lineWithoutRemovedThresholds returns the command line without the hard eviction thresholds that the source's changes remove. The
// flag goes with its last threshold, so that those of the files or the defaults apply again.
func (s *Source) lineWithoutRemovedThresholds() Line {
	line := s.Line
	if !line.HasItems(thresholdsFlag) { // an empty flag turns all thresholds off on purpose, so it stays
		return line
	}
	for _, c := range s.changes {
		if c.path[0] != "evictionHard" || len(c.path) == 1 {
			continue
		}
		if c.value != nil { // this threshold keeps the flag in use
			return s.Line
		}
		line = line.withItems(thresholdsFlag, line.KeptItems(thresholdsFlag, c.path[1]))
	}
	return line
}

// DropsThresholdsFlag reports whether the source's changes remove the last threshold of --eviction-hard.
func (s *Source) DropsThresholdsFlag() bool {
	return s.Line.Flag(thresholdsFlag) != "" && s.lineWithoutRemovedThresholds().Flag(thresholdsFlag) == ""
}

// withDefaultThresholds turns the removal of evictionHard, or of a key of it, into a change to the default. A kubelet fills in
// the default thresholds only when it loads its main file, so setDefaults does not bring them back.
func (l *loader) withDefaultThresholds(c change, s *Source) change {
	if c.value != nil || c.path[0] != "evictionHard" || s.Main == nil {
		return c
	}
	mainOnly := Source{Main: s.Main, Part: s.Part, changes: []change{c}}
	defaults := mainOnly.Config().In(l.release).EvictionHard
	if len(c.path) == 1 {
		c.value = defaults
		return c
	}
	key := c.path[1]
	flagStays := s.Line.Flag(thresholdsFlag) != "" // a flag with other keys hides all defaults
	if threshold, hasDefault := defaults[key]; hasDefault && !flagStays {
		c.value = threshold
	}
	return c
}

// completeFields finishes a configuration that has only fields, and no files or flags to load: it fills in the defaults
// and checks the feature gates.
func (l *loader) completeFields() {
	l.config.setDefaults(l.release, l.config.FeatureGates)
	l.config.setEvictionDefaults(l.release)
	l.checkGates(badGates, l.config.FeatureGates)
}

// The texts that the kubelet puts before an error in its feature gates. It uses badGatesInFile while it fills in the
// defaults of a file, and badGates at all other points.
const (
	badGates       = "failed to set feature gates from initial flags-based config: "
	badGatesInFile = "failed to merge global and in-flight KubeletConfiguration while setting defaults, error: "
)

// checkGates adds a refusal to the loader's configuration if the kubelet rejects these feature gates. The kubelet
// checks its gates at several points, and prefix is the start of its error at this one.
func (l *loader) checkGates(prefix string, configured map[string]bool) {
	if len(l.config.Refusals) > 0 { // the kubelet has stopped at an earlier check
		return
	}
	version := cmp.Or(l.version, l.release) // some gates exist only from a certain patch on
	refusal, ok := validateGates(version, prefix, l.vendor.upstreamGates(l.release, configured))
	if ok {
		return
	}
	refusal.Panics = prefix == badGatesInFile // at that point the kubelet crashes instead of returning the error
	l.config.Refusals = append(l.config.Refusals, refusal)
}

// setDefaults fills in the defaults after a file was decoded. Some defaults depend on the feature gates, so it combines
// the gates of the files with those of --feature-gates. Some releases validate the gates at this point of their start.
// For such a release, setDefaults also records a refusal if a gate is invalid.
func (l *loader) setDefaults() {
	gates := mergeMaps(l.flagGates, l.config.FeatureGates) // at this point the files win over the flag
	for _, all := range []string{"AllAlpha", "AllBeta"} {  // for these two alone, the flag wins over the files
		if on, given := l.flagGates[all]; given {
			gates[all] = on
		}
	}
	if checksGatesInDefaults.Has(l.release) {
		l.checkGates(badGatesInFile, gates)
	}
	l.config.setDefaults(l.release, gates)
}

// loadMain decodes the main configuration file into the loader's configuration. With kindIsOptional, the
// file need not declare its kind and apiVersion. A duplicate key is not an error, but is recorded in l.config.Strict.
func (l *loader) loadMain(f *File, kindIsOptional bool) error {
	if err := f.checkReadable("kubelet"); err != nil {
		return err
	}
	if err := l.decodeMain(f, kindIsOptional); err != nil {
		return fmt.Errorf("failed to decode: %w", err)
	}
	return nil
}

// decodeMain is the part of loadMain whose errors the kubelet reports as "failed to decode".
func (l *loader) decodeMain(f *File, kindIsOptional bool) error {
	doc, err := toJSON(f.Bytes)
	if err != nil {
		return err
	}
	if !kindIsOptional {
		if err := l.checkKind(doc, f.Bytes); err != nil {
			return err
		}
	}
	l.config.Strict = f.duplicateKeyErrors()
	if err := l.decode(doc); err != nil {
		return l.withBadValue(err, doc, kjson.UnmarshalCaseSensitivePreserveInts)
	}
	return nil
}

// completeMain finishes loading the main configuration file, whose path is file. It fills in the defaults, and makes a relative
// podLogsDir absolute, starting from the directory of that file.
func (l *loader) completeMain(file string) {
	c := &l.config
	c.dropZeros(zeroIsDefault...)
	// serializeImagePulls is true by default, unless the file asks for parallel pulls.
	parallelPulls := setting{value: c.fields["maxParallelImagePulls"]}.number()
	if c.fields["serializeImagePulls"] == nil && parallelPulls > 1 {
		c.fields["serializeImagePulls"] = false
	}
	if dir, _ := c.fields["podLogsDir"].(string); dir != "" && !path.IsAbs(dir) {
		c.fields["podLogsDir"] = path.Join("/", path.Dir(file), dir)
	}
	l.setDefaults()
	c.setEvictionDefaults(l.release)
}
