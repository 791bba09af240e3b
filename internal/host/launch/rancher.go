package launch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// k3s and RKE2 share the code that starts the kubelet.

// startsRancher reports whether c runs a server or agent of k3s or RKE2.
func startsRancher(c command) bool {
	return (c.baseName() == "k3s" || c.baseName() == "rke2") && (c.hasArg("server") || c.hasArg("agent"))
}

// rancherDropIns are the releases in which k3s and RKE2 write their defaults to a drop-in, instead of passing flags.
var rancherDropIns = kubelet.Span{From: "1.32"}

// rancherCopies maps a kubelet flag to the drop-in into which k3s and RKE2 copy the file or directory that the flag names.
var rancherCopies = map[string]string{"config": "10-cli-config.conf", "config-dir": "20-cli-config-dir"}

// rancherDefaults returns the name of the drop-in to which program, k3s or rke2, writes its defaults.
func rancherDefaults(program string) string { return "00-" + program + "-defaults.conf" }

// rancherFlagList is the setting of k3s and RKE2 that lists flags for the kubelet. It is both a flag and a key in their files.
const rancherFlagList = "kubelet-arg"

// flagListAdvice tells an operator where to change a setting if k3s or RKE2 uses no drop-ins: in the kubelet-arg list
// of its configuration file.
func flagListAdvice(file string) string { return flagListAdvicePrefix + file }

const flagListAdvicePrefix = rancherFlagList + " in "

// dropInAdvice tells an operator where to change a setting if k3s or RKE2 reads drop-ins from dir.
func dropInAdvice(dir string) string {
	return "a drop-in of your own in " + dir + " (a *.conf file with apiVersion and kind)"
}

// RancherWrites reports whether name is one of the files that k3s or RKE2 itself writes into the kubelet's drop-in
// directory.
func RancherWrites(name string) bool {
	written := []string{rancherDefaults("k3s"), rancherDefaults("rke2"), rancherCopies["config"], rancherCopies["config-dir"]}
	return slices.Contains(written, name)
}

// readRancher sets the kubelet's version, arguments and drop-in directory from the flags, variables and configuration
// files of the k3s or RKE2 command c.
func (l *launch) readRancher(c command) {
	options := l.readRancherOptions(c)
	program := c.baseName()
	dataDir := cmp.Or(options.last("data-dir", "d"), l.rancherVariable(c, "DATA_DIR"), "/var/lib/rancher/"+program)
	dataDir = l.configuredPath(dataDir)
	var unpackedKubelet string
	if program == "rke2" {
		l.Distribution, unpackedKubelet = "RKE2", dataDir+"/bin/kubelet"
	} else {
		l.Distribution, unpackedKubelet = "k3s", dataDir+"/data/current/bin/k3s"
	}
	l.FlagList = rancherFlagList
	l.checkMisspeltFlags(c)
	l.readBundledVersion(l.lookPath(c), unpackedKubelet)
	l.setRancherArgs(options, dataDir+"/agent/etc/kubelet.conf.d")
}

// rancherOptions are the settings that k3s or RKE2 gets from its command line and its configuration files.
type rancherOptions struct {
	command    command
	configFile string
	fromFiles  map[string][]word // by key
}

// values returns the values of a setting of k3s or RKE2: those from the configuration files, followed by those from the flags.
// shortFlags are other names of the setting's flag, such as "d" for "data-dir".
func (o rancherOptions) values(name string, shortFlags ...string) []word {
	flagNames := append([]string{name}, shortFlags...)
	return append(o.fromFiles[name], o.command.flagValues(flagNames...)...)
}

// last returns the value that counts for a setting of k3s or RKE2 that takes only one, or "" if the setting is not given. A flag
// wins over the configuration files. shortFlags are other names of the setting's flag.
func (o rancherOptions) last(name string, shortFlags ...string) string {
	return lastWord(o.values(name, shortFlags...)).Text
}

// isOn reports whether a boolean setting of k3s or RKE2 is true. Its flag needs no value.
func (o rancherOptions) isOn(name string) bool {
	value := lastWord(o.fromFiles[name]).Text
	for _, arg := range o.command.argv {
		if key, given := splitRancherItem(arg); key == name {
			value = given
		}
	}
	on, _ := strconv.ParseBool(value)
	return on
}

// readRancherOptions finds and reads the configuration files of the k3s or RKE2 command c. The main file must exist if a variable
// or a flag names it. The default one is optional.
func (l *launch) readRancherOptions(c command) rancherOptions {
	var file, text string
	if named := cmp.Or(l.rancherVariable(c, "CONFIG_FILE"), lastWord(c.flagValues("config", "c")).Text); named != "" {
		file = l.configuredPath(named)
		text = l.readRequired(file)
	} else {
		file = l.configuredPath("/etc/rancher/" + c.baseName() + "/config.yaml")
		text = l.readOptional(file)
	}
	return rancherOptions{command: c, configFile: file, fromFiles: l.rancherSettings(file, text)}
}

// rancherVariable returns the value of the environment variable K3S_<name> or RKE2_<name>, such as K3S_NODE_NAME. The prefix
// depends on which program c runs. If ckpt cannot work out the value, it adds a gap and returns "".
func (l *launch) rancherVariable(c command, name string) string {
	value := c.env[strings.ToUpper(c.baseName())+"_"+name]
	if strings.Contains(value.Text, shell.Unknown) {
		l.addNotUnderstoodGap(value.File, fmt.Errorf("ckpt cannot work out the variables in %s", value.File))
		return ""
	}
	return value.Text
}

// setRancherArgs sets the arguments that k3s or RKE2 gives its kubelet: the program's built-in flags, merged with the user's
// kubelet-arg items. It also records where an operator should change a setting.
//
// Newer releases write their defaults to a file in dropInDir, and pass that directory to the kubelet. Older ones pass the
// defaults as flags. l.Version must already be set, if it is known.
func (l *launch) setRancherArgs(options rancherOptions, dropInDir string) {
	program := options.command.baseName()
	endpoint := cmp.Or(options.last("container-runtime-endpoint"), "/run/k3s/containerd/containerd.sock")
	builtIn := []word{{Text: "--container-runtime-endpoint=" + endpoint}}
	nodeName := cmp.Or(options.last("node-name"), l.rancherVariable(options.command, "NODE_NAME"))
	if options.isOn(withNodeID) {
		l.Hostname = l.nameWithNodeID(cmp.Or(nodeName, l.Hostname))
	} else if nodeName != "" {
		builtIn = append(builtIn, word{Text: "--hostname-override=" + nodeName})
	}
	userItems := options.values("kubelet-arg")
	// Record from which release on the kubelet gets the drop-ins. This is set even if the installed release is older.
	l.GatedDropIns = &node.GatedDropIns{Dir: dropInDir, From: rancherDropIns.From}
	defaultsFile := dropInDir + "/" + rancherDefaults(program)
	// If the version is unknown, the file of defaults shows that the release is a newer one.
	usesDropIns := rancherDropIns.Has(l.Version) || (l.Version == "" && l.host.Exists(defaultsFile))
	if usesDropIns {
		// The program rewrites the file at each start, so advice has to point to a drop-in of the operator's own.
		l.Generated, l.GeneratedFrom = []string{defaultsFile}, dropInAdvice(dropInDir)
		l.checkDefaultsUnedited(defaultsFile, l.readRequired(defaultsFile))
		l.checkBareArgs(userItems)
		builtIn = append(builtIn, word{Text: "--config-dir=" + dropInDir})
	} else {
		l.Generated, l.GeneratedFrom = nil, flagListAdvice(options.configFile)
		builtIn = append(builtIn, word{Text: "--eviction-hard=imagefs.available<5%,nodefs.available<5%"})
	}
	if program == "rke2" { // RKE2 keeps the logging flags for itself
		userItems = slices.DeleteFunc(userItems, isKlogFlag)
	}
	l.Copied = map[string]string{}
	if usesDropIns {
		userItems = divertConfigItems(l, userItems, dropInDir)
	}
	l.setArgs(mergeRancherArgs(builtIn, userItems))
}

// withNodeID is the setting with which k3s and RKE2 append a random ID to the node's name.
const withNodeID = "with-node-id"

// nameWithNodeID returns name with the node's ID appended, or "" if either is unknown.
func (l *launch) nameWithNodeID(name string) string {
	blob, _ := l.host.Read("/etc/rancher/node/id")
	id := strings.TrimSpace(string(blob))
	if name == "" || id == "" {
		return ""
	}
	return name + "-" + id
}

// checkBareArgs adds a gap if an item in the kubelet-arg list of k3s or RKE2 has no "=", unless it is the last item. Some
// releases of those programs take the next item for the missing value, so the next item never reaches the kubelet.
func (l *launch) checkBareArgs(items []word) {
	i := slices.IndexFunc(items, func(w word) bool { return !strings.Contains(w.Text, "=") })
	isLastItem := i == len(items)-1
	if i >= 0 && !isLastItem {
		file := items[i].File
		err := fmt.Errorf("item %d of kubelet-arg in %s is not NAME=VALUE, so %s may drop the next item", i+1, file, l.Distribution)
		l.addNotUnderstoodGap(file, err)
	}
}

// klogFlags are the logging flags that RKE2 takes for itself, and does not pass to the kubelet.
var klogFlags = []string{"add-dir-header", "alsologtostderr", "alsologtostderrthreshold", "legacy-stderr-threshold-behavior",
	"log-backtrace-at", "log-dir", "log-file", "log-file-max-size", "logtostderr", "one-output", "skip-headers", "skip-log-headers",
	"stderrthreshold"}

// isKlogFlag reports whether an item of kubelet-arg is a logging flag, which RKE2 does not pass to the kubelet.
func isKlogFlag(w word) bool {
	name, _, _ := strings.Cut(strings.TrimPrefix(w.Text, "--"), "=")
	return slices.Contains(klogFlags, strings.ReplaceAll(name, "_", "-"))
}

// splitRancherItem splits an item of kubelet-arg, such as max-pods=250, at its first "=". The key has no leading "--". An item
// without "=" has the value "true".
func splitRancherItem(item word) (key, value string) {
	key, value, hasValue := strings.Cut(strings.TrimPrefix(item.Text, "--"), "=")
	if !hasValue {
		return key, "true"
	}
	return key, value
}

// divertConfigItems returns the items of kubelet-arg without config=FILE and config-dir=DIR. A release of k3s or RKE2 with
// drop-ins does not pass these two to the kubelet. It copies FILE or DIR into dropInDir instead, and divertConfigItems records
// those copies in l.Copied.
func divertConfigItems(l *launch, items []word, dropInDir string) (passedOn []word) {
	for _, item := range items {
		key, value := splitRancherItem(item)
		copyName, isConfigItem := rancherCopies[key]
		if !isConfigItem {
			passedOn = append(passedOn, item)
			continue
		}
		if !strings.HasPrefix(value, dropInDir) { // what is already there needs no copy
			l.Copied[dropInDir+"/"+copyName] = l.configuredPath(value)
		}
	}
	return passedOn
}

// mergeRancherArgs returns the kubelet's arguments: the builtIn flags of k3s or RKE2, merged with the items of kubelet-arg.
// An item NAME=VALUE replaces the built-in flag of that name. NAME+=VALUE and NAME-=VALUE keep the built-in flag; the first
// is placed after the built-in flags, and the second before them.
func mergeRancherArgs(builtIn, userItems []word) []word {
	var before, after []word
	for _, item := range userItems {
		key, value := splitRancherItem(item)
		flagPrefix := "--" + strings.TrimRight(key, "+-") + "="
		flag := word{Text: flagPrefix + value, File: item.File}
		switch {
		case strings.HasSuffix(key, "-"):
			before = append(before, flag)
		case strings.HasSuffix(key, "+"):
			after = append(after, flag)
		default:
			builtIn = slices.DeleteFunc(builtIn, func(w word) bool { return strings.HasPrefix(w.Text, flagPrefix) })
			after = append(after, flag)
		}
	}
	slices.Reverse(before) // each such item goes in front of the earlier ones
	return slices.Concat(before, builtIn, after)
}

// rancherSettings returns the settings of k3s or RKE2 that concern the kubelet, by key. It starts with the main configuration
// file, whose content is text, and then applies the YAML files in the directory FILE.d in order. A file that cannot be read or
// understood adds a gap.
func (l *launch) rancherSettings(file, text string) map[string][]word {
	settings := map[string][]word{}
	l.mergeRancherFile(settings, file, text)
	dir := file + ".d"
	names, err := l.host.Names(dir)
	if err != nil && !errors.Is(err, systemd.ErrMissing) {
		l.addGap(dir, &systemd.Error{File: dir, Err: err})
	}
	for _, name := range names {
		if ext := strings.ToLower(path.Ext(name)); ext == ".yaml" || ext == ".yml" {
			dropIn := dir + "/" + name
			l.mergeRancherFile(settings, dropIn, l.readRequired(dropIn))
		}
	}
	return settings
}

// mergeRancherFile applies one configuration file of k3s or RKE2, whose content is text, to the settings from the files before
// it. A key in the file replaces the earlier values, and the same key with "+" after it appends to them.
//
// Invalid content adds a gap. A kubelet-arg list that the file replaces or misspells is recorded in l.Unused.
func (l *launch) mergeRancherFile(settings map[string][]word, file, text string) {
	fields, err := config.Fields([]byte(text))
	if err != nil { // err is not shown, because it may quote the cluster's token
		l.addGap(file, fmt.Errorf("%s is not a YAML mapping", file))
	}
	l.noteUnusedArgs(file, fields, settings[rancherFlagList])
	if raw := fields[withNodeID]; raw != nil {
		settings[withNodeID] = []word{{Text: strings.Trim(string(raw), `"`), File: file}}
	}
	for _, key := range []string{rancherFlagList, "data-dir", "node-name", "container-runtime-endpoint"} {
		replacing, appended := fields[key], fields[key+"+"]
		if replacing != nil {
			settings[key] = nil
		}
		for _, raw := range []json.RawMessage{replacing, appended} {
			list, ok := stringOrList(raw)
			if !ok {
				l.addNotUnderstoodGap(file, fmt.Errorf("%s in %s is neither a string nor a list of strings", key, file))
			}
			for _, value := range list {
				if value != "" {
					settings[key] = append(settings[key], word{Text: value, File: file})
				}
			}
		}
	}
}

// stringOrList decodes JSON that is a string or a list of strings, and reports whether raw is either. A single string
// becomes a list of one item, and null counts as the string "". A nil raw stands for a key that is not set, and gives an
// empty list.
func stringOrList(raw json.RawMessage) (list []string, ok bool) {
	if raw == nil {
		return nil, true
	}
	var single string
	if json.Unmarshal(raw, &single) == nil {
		return []string{single}, true
	}
	err := json.Unmarshal(raw, &list)
	return list, err == nil
}
