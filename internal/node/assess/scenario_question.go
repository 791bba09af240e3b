package assess

import (
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Options say what exactly is asked about a node, and how suggested commands have to be written to reach it.
type Options struct {
	// Settings are the user's --set changes, as field=value. The snapshot's Config includes them, but the node does not.
	Settings []string
	// File is the base name of the only state file that is asked about, or "" for all files.
	File string
	// Strict makes a result with a warning bad.
	Strict bool
	// Brief leaves out the report and the notes, which a table of many nodes shows only
	// for mismatches.
	Brief bool
	// Copied is set if ckpt reads a copy of the node, so that ckpt fix has to be run elsewhere. Several is set if the
	// node is one of many. Commands are then printed without "on the node".
	Copied, Several bool
	// Dir is set if the user has named a directory with the node's files, or a file in it.
	Dir   *NamedDir
	Flags NodeFlags
	// PodList is the value of --pods. That flag is not part of Flags or Question.
	PodList string
	// Versions are the values of --kubelet as the user typed them, which may be with a patch number.
	Versions []string
	// Question is the ckpt command line that the user ran, or "" if it cannot be repeated.
	Question string

	// endsFix is set for the answer with which ckpt fix ends. The user has just decided about its losses, and the kubelet
	// may already have started, so that answer offers no way to avoid them.
	endsFix bool
	// plansFix is set for all answers that ckpt fix prints.
	plansFix bool
	// plansLoss is set for the answer above the plan of ckpt fix --allow-loss. That plan names the harm of a repair itself.
	plansLoss bool
	// assumesPrerequisites leaves out the problems of unmet prerequisites; see [Result.WithPrerequisitesMet].
	assumesPrerequisites bool
	// editsOnlySource keeps the advice from overriding a generated file on the node.
	editsOnlySource bool
}

// NodeFlags are the flags with which a suggested command reads the same node.
type NodeFlags struct {
	// Local are the flags that name paths on this machine, such as --root, with a space before each.
	Local string
	// Kubelet is the masked value of --kubelet-flags, or nil if the user has not given that flag.
	Kubelet *config.Line
	// GatesAndOnly are --gates and --only, with a space before each.
	GatesAndOnly string

	// assumesDefaults is set if ckpt has found no configuration file, and the user has not said that there is none.
	assumesDefaults bool
}

// String returns the flags quoted for a shell, with a space before each.
func (f NodeFlags) String() string {
	if f.Kubelet == nil {
		return f.Local + f.GatesAndOnly
	}
	if f.assumesDefaults && len(f.Kubelet.Args()) == 0 { // the steps remove the last flag, and an empty value needs this confirmation
		f.Local += " --config ''"
	}
	return f.Local + " --kubelet-flags " + termtext.ShellWord(f.Kubelet.String()) + f.GatesAndOnly
}

// NamedDir says how to run ckpt fix on a node's directory that the user has given as a PATH.
type NamedDir struct {
	// Path is the node's root directory. File is the path of the state file that is asked about, or "".
	Path, File string
	// Flags are like NodeFlags.Local, but without --root.
	Flags string
	Sudo  bool
}

// canFixNamedDir reports whether the user has named a directory that is neither a running system nor a report about one.
func (s *Scenario) canFixNamedDir() bool {
	return s.Dir != nil && !s.Node.Live && !s.Node.Collected && !s.Node.SOS
}

// isCopy reports whether ckpt reads a copy of the node's files, or one of several nodes, so that commands must be
// run elsewhere.
func (o *Options) isCopy() bool { return o.Copied || o.Several }

// lacksLiveEvidence reports whether ckpt reads a copy that shows less than the node itself would. That is true of every
// copy, except an archive that ckpt collect has made on a running node.
func (s *Scenario) lacksLiveEvidence() bool {
	isCollectedFromLiveNode := s.Node.Collected && s.Node.Live
	return s.isCopy() && !isCollectedFromLiveNode
}

// needsConfigFlag reports whether the gap g is a configuration file that is not in its usual place, so that the user has
// to name it with --config.
func (s *Scenario) needsConfigFlag(g *gap.Gap) bool {
	return g.Part == gap.Config && g.Path == node.ConfigFile && !s.Copied
}

// nodeShowsMore reports whether ckpt would find more evidence if it ran on the node itself.
func (s *Scenario) nodeShowsMore() bool {
	isPartialCopy := s.Copied && s.lacksLiveEvidence() // such as an sos report
	isNotRunningSystem := !s.Node.Live                 // such as a disk that is given with --root, which is not Copied
	return isPartialCopy || isNotRunningSystem
}

// asksAbout reports whether the user sets or removes any of the fields with --set.
func (o *Options) asksAbout(fields ...string) bool {
	return slices.ContainsFunc(fields, func(field string) bool { return len(o.settingsOf(field)) > 0 })
}

// asksAboutFile reports whether the question covers a state file.
func (o *Options) asksAboutFile(file string) bool { return o.File == "" || o.File == file }

// settingsOf returns the --set changes that give a field a value, or remove it.
func (o *Options) settingsOf(field string) []string {
	return filter(o.Settings, func(setting string) bool {
		// setsField does not count field=null as a match, so the second condition adds that removal.
		return setsField(setting, field) || strings.HasPrefix(setting, field+"=")
	})
}

// setsField reports whether setting, a --set change, gives field a value. It may name the field itself, its flag, the
// map that the field is a key of, or a key within the field. Removing a field with "null" does not count.
func setsField(setting, field string) bool {
	if isRemoval(setting) {
		return false
	}
	name, value, _ := strings.Cut(setting, "=")
	group, key, _ := strings.Cut(field, ".") // "kubeReserved" and "cpu" for kubeReserved.cpu; key is "" for maxPods
	namesGroupOrFlag := name == group || "--"+name == config.FlagFor(field)
	// A value for the whole map, such as kubeReserved={"cpu":"1"}, counts only if it mentions the key. An empty key
	// always matches.
	setsWithGroup := namesGroupOrFlag && strings.Contains(value, key)
	setsKeyWithinField := key == "" && strings.HasPrefix(name, field+".")
	return name == field || setsWithGroup || setsKeyWithinField
}

// isRemoval reports whether a --set change is field=null, which removes the field.
func isRemoval(setting string) bool {
	_, value, _ := strings.Cut(setting, "=")
	return value == "null"
}
