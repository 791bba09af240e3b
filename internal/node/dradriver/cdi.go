package dradriver

import (
	"errors"
	"regexp"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// Definition says whether the container runtime finds a CDI device. JSON output uses these values.
type Definition string

// The definitions.
const (
	DefinitionUnknown Definition = ""
	Defined           Definition = "defined"
	Undefined         Definition = "undefined"
	// Conflicting is a device that two files of one directory define. The runtime uses neither.
	Conflicting Definition = "conflicting"
)

// CDIDevice is a CDI device of a claim, and the files that define it. If the device is undefined, these files are in a
// directory that the runtime does not read.
type CDIDevice struct {
	ID         string     `json:"id"` // vendor/class=name
	Definition Definition `json:"definition,omitempty"`
	Files      []string   `json:"files,omitempty"`
}

// ReadCDISpec returns the sorted IDs of the devices that a CDI file defines, such as nvidia.com/gpu=0.
//
// The error [yamldoc.ErrTooLarge] means that ckpt has not parsed the file, so its devices are unknown. Any other error means that
// the file is invalid, so the container runtime ignores it. The runtime's checks are stricter, so it may also ignore a file that
// is accepted here.
func ReadCDISpec(blob []byte) (ids []string, err error) {
	var spec struct {
		Version string `json:"cdiVersion"`
		Kind    string `json:"kind"`
		Devices []struct {
			Name string `json:"name"`
		} `json:"devices"`
	}
	// Check the size first, because YAML aliases can expand enormously. Every CDI file is parsed as YAML.
	if _, err := yamldoc.ExpandedYAMLSize(blob); err != nil {
		return nil, err
	}
	if err := yaml.Unmarshal(blob, &spec); err != nil {
		return nil, err
	}
	if spec.Version == "" || spec.Kind == "" || len(spec.Devices) == 0 {
		return nil, errors.New("it lacks cdiVersion, kind or devices")
	}
	for _, d := range spec.Devices {
		ids = append(ids, spec.Kind+"="+d.Name)
	}
	ids = sorted.Unique(ids)
	if len(ids) < len(spec.Devices) {
		return nil, errors.New("it defines a device twice")
	}
	return ids, nil
}

// CDIDirectory is one directory of CDI files. It maps each device ID to the files there that define the device.
type CDIDirectory map[string][]string

// FindCDIDevice looks up a CDI device ID in the container runtime's directories, and returns whether and in which files
// it is defined. Two definitions in one directory are a conflict, whatever the other directories have. If several
// directories define the device once each, the result names only the file in the first of them.
//
// allFilesRead says whether dirs cover every CDI file. Only then is a device that was not found known to be undefined.
func FindCDIDevice(id string, dirs []CDIDirectory, allFilesRead bool) CDIDevice {
	var firstDefinition []string
	for _, dir := range dirs {
		files := dir[id]
		if len(files) > 1 {
			return CDIDevice{ID: id, Definition: Conflicting, Files: files}
		}
		if len(files) == 1 && firstDefinition == nil {
			firstDefinition = files
		}
	}
	switch {
	case firstDefinition != nil:
		return CDIDevice{ID: id, Definition: Defined, Files: firstDefinition}
	case allFilesRead:
		return CDIDevice{ID: id, Definition: Undefined}
	}
	return CDIDevice{ID: id, Definition: DefinitionUnknown}
}

var (
	specDirsSetting = regexp.MustCompile(`(?m)^[^#\n]*\bcdi_spec_dirs["']?\s*=\s*\[([^\]]*)`)
	quotedPath      = regexp.MustCompile(`["'](/[^"'\n]*)["']`)
)

// CDIDirsIn returns the directories that a configuration file of containerd or CRI-O names for CDI files.
func CDIDirsIn(toml []byte) (dirs []string) {
	// setting[1] is the text between the brackets of cdi_spec_dirs = [...], and dir[1] is a path in it, without its quotes.
	for _, setting := range specDirsSetting.FindAllSubmatch(toml, -1) {
		for _, dir := range quotedPath.FindAllSubmatch(setting[1], -1) {
			dirs = append(dirs, string(dir[1]))
		}
	}
	return dirs
}
