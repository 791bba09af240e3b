package node

import (
	"path"
	"slices"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// The kubelet's default directory, and where kubeadm puts its configuration and flags.
const (
	StateDir     = "/var/lib/kubelet"
	ConfigFile   = StateDir + "/config.yaml"
	KubeadmFlags = StateDir + "/kubeadm-flags.env"
)

// DeviceFile is the one state file outside the kubelet's directory. Its path does not depend on --root-dir.
const DeviceFile = StateDir + "/device-plugins/" + startup.DeviceCheckpoint

// DevicePluginSocket is the socket at which device plugins register with the kubelet. The path is relative to StateDir,
// whatever --root-dir is.
const DevicePluginSocket = "device-plugins/kubelet.sock"

// Layout describes how a node launches its kubelet, and where the kubelet keeps its files. All paths are as seen on the
// node.
type Layout struct {
	Distribution string // "" for a node that needs no special handling
	Dir          string // the directory of the state files

	// Service is the systemd unit that runs the kubelet; "": none was found.
	Service string
	// Mask is the file that masks Service, so that systemd does not start it; "": none.
	Mask string
	// ManualStop tells the operator how to stop the kubelet. It is set only if ckpt cannot do that safely.
	ManualStop string

	// Args are the kubelet's own arguments at its next start, without any wrapper.
	Args   Args
	Origin Origin
	// FlagList is the key under which the distribution's YAML files list flags; "": none.
	FlagList string
	// Unused are lists of flags in those files that do not reach the kubelet.
	Unused []UnusedArgs
	// Omitted are optional configuration files that may exist on the node although a copy of the node lacks them.
	Omitted []string
	// Vendor is how this distribution's kubelet differs from the upstream one.
	Vendor config.Vendor
	// Process is the kubelet that runs now; nil: none was seen.
	Process *Process

	// Kubeconfig is the file with which the kubelet reaches the API server; "": none was found.
	Kubeconfig string
	// RuntimeSocket is the container runtime's socket, and RuntimeDir is containerd's state
	// directory; "": not configured, or not found.
	RuntimeSocket, RuntimeDir string

	// Deleted are the state files that the node deletes when it starts the kubelet.
	Deleted []Deletion
	// Copied lists the files or directories that the node copies into the kubelet's directory of drop-ins at each start.
	// It maps each destination to its source.
	Copied map[string]string
	// GatedDropIns is set if the node gives its kubelet drop-ins only from some release on.
	GatedDropIns *GatedDropIns
	// Generated are patterns for the files that the node regenerates. GeneratedFrom is what an operator must edit
	// instead of those files, such as "the machine configuration".
	Generated     []string
	GeneratedFrom string
}

// UnusedArgs is a list of flags, under Key in the YAML file File, that does not reach the kubelet. Either Key is
// misspelt, or the file ReplacedBy sets the same key again.
type UnusedArgs struct{ File, Key, ReplacedBy string }

// GatedDropIns is a directory of configuration drop-ins that the node gives only to kubelets of the release From or
// newer.
type GatedDropIns struct{ Dir, From string }

// Origin says where the kubelet's command line was found: in its service, in its process, or nowhere.
type Origin string

// The origins of a command line.
const (
	// Presumed means that the command line comes from neither a service nor a process. Unless the user has given the
	// kubelet's flags, kubeadm's defaults are assumed.
	Presumed    Origin = ""
	FromService Origin = "service"
	// FromProcess means that the command line is that of the running kubelet. The next start may use another.
	FromProcess Origin = "process"
)

// Arg is one argument of a command line and the file in which it is written. File is empty if no file has it.
type Arg struct{ Text, File string }

// Args is a command line without its program.
type Args []Arg

// Strings returns the text of each argument.
func (a Args) Strings() (words []string) {
	for _, arg := range a {
		words = append(words, arg.Text)
	}
	return words
}

// Process is a running kubelet.
type Process struct {
	// Started is when the process started. Ready is when it created its socket, by which time it had started its managers.
	// Both are zero if the kubelet was not seen to be ready. Older archives may have Started alone.
	Started, Ready time.Time
	// Current is set if it has the binary and the arguments that the next start will have.
	Current bool
}

// Deletion is a state file that is deleted before the kubelet reads it.
type Deletion struct {
	Name string // the base name, or AnyStateFile
	By   string // such as "ExecStartPre"
	File string // the file that contains the command; "" if the deletion is built in
	When When
}

// IsByTalos reports whether the deletion is a part of the check that Talos makes at boot, and after a change of the kubelet's
// settings.
func (d Deletion) IsByTalos() bool { return d.When == OnPolicyChange || d.When == IfUnfit }

// AnyStateFile is the Name of a Deletion by a command whose files cannot be identified. Its condition is Maybe.
const AnyStateFile = "*"

// When says under which condition the node deletes a state file before it starts the kubelet.
type When string

// The conditions of a deletion.
const (
	Always When = "always"
	// OnPolicyChange means that the file is deleted if it was written under another policy than the configured one.
	OnPolicyChange When = "policy-change"
	// IfUnfit means that the file is deleted if it does not decode, or does not match the configuration or the machine.
	IfUnfit When = "unfit"
	// Maybe means that a script decides, and ckpt cannot predict the result.
	Maybe When = "maybe"
)

// FlagFile returns the file in which to edit a flag such as "--reserved-cpus", or "" if no file is known. flag may also be a
// stray argument that the kubelet refuses. In order of preference, the result is:
//  1. the last file that sets the flag;
//  2. the file that has an argument with exactly this text;
//  3. the last file that sets any flag.
func (l *Layout) FlagFile(flag string) string {
	lastFileWithFlags := ""
	for _, f := range slices.Backward(config.SplitFlags(l.Args.Strings())) {
		file := l.Args[f.End-1].File // the file that has the flag's value
		if f.IsNamed(flag) && file != "" {
			return file
		}
		if lastFileWithFlags == "" {
			lastFileWithFlags = file
		}
	}
	if i := slices.IndexFunc(l.Args, func(a Arg) bool { return a.Text == flag }); i >= 0 && l.Args[i].File != "" {
		return l.Args[i].File
	}
	return lastFileWithFlags
}

// IsTalos reports whether the node runs Talos Linux.
func (l *Layout) IsTalos() bool { return l.Distribution == "Talos" }

// LacksExtraArgs reports whether the flags of a kubelet on Talos are unknown. Only its container shows them, and Talos removes
// that whenever the kubelet exits.
func (l *Layout) LacksExtraArgs() bool { return l.IsTalos() && len(l.Omitted) > 0 }

// PassExtraArgs is the next step if [Layout.LacksExtraArgs] matters to an answer.
const PassExtraArgs = "look up the kubelet's extraArgs in the machine configuration, " +
	"and add them to each ckpt command as --kubelet-flags='--NAME=VALUE' (or --kubelet-flags='' if there are none)"

// RepairOnTalos points to the steps for repairing a state file on Talos.
const RepairOnTalos = "From Talos 1.13 on, talosctl debug runs ckpt without a kubelet. " +
	"Before you change or restart the kubelet, read \"Repair a file on Talos\" in ckpt's docs/distributions.md"

// UsesKubeadm reports whether the kubelet gets arguments from one of kubeadm's files.
func (l *Layout) UsesKubeadm() bool {
	return slices.ContainsFunc(l.Args, func(a Arg) bool { return a.File == KubeadmFlags || path.Base(a.File) == "10-kubeadm.conf" })
}

// IsGenerated reports whether the node overwrites a file, so that an edit does not last.
func (l *Layout) IsGenerated(file string) bool {
	return slices.ContainsFunc(l.Generated, func(pattern string) bool {
		ok, _ := path.Match(pattern, file)
		return ok
	})
}

// IsUnitFile reports whether a path is that of a systemd service or of one of its drop-ins. systemd reads those files only at a
// reload, but reads an EnvironmentFile= at each start.
func IsUnitFile(file string) bool {
	isDropIn := strings.HasSuffix(path.Dir(file), "service.d") && path.Ext(file) == ".conf"
	return strings.Contains(file, "/systemd/") && (isDropIn || path.Ext(file) == ".service")
}

// MayBeReadByShell reports whether a file with flags may be a script, or a snap's file of arguments. It is false for units, for
// YAML, and for the usual names of a unit's environment files.
func MayBeReadByShell(file string) bool {
	isYAML := path.Ext(file) == ".yaml" || path.Ext(file) == ".yml"
	isEnvironmentFile := path.Ext(file) == ".env" || path.Dir(file) == "/etc/default" || path.Dir(file) == "/etc/sysconfig"
	return file != "" && !IsUnitFile(file) && !isYAML && !isEnvironmentFile
}

// BrokenLink is a directory that the kubelet needs, and whose path leads through a symbolic link to a target that does not exist.
// The zero value means that there is no such directory.
type BrokenLink struct{ Dir, Target string }

func (l BrokenLink) String() string {
	return l.Dir + " leads through a symbolic link to " + l.Target + ", which does not exist"
}
