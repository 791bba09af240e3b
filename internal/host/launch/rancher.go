package launch

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"path"
	"slices"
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

const rancherFlagList = "kubelet-arg"

// flagListAdvice tells an operator where to change a setting if k3s or RKE2 uses no drop-ins: in the kubelet-arg list
// of its configuration file.
func flagListAdvice(file string) string { return rancherFlagList + " in " + file }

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
	name := c.baseName()
	env := func(key string) string {
		value := c.env[strings.ToUpper(name)+"_"+key]
		if strings.Contains(value.Text, shell.Unknown) {
			l.addNotUnderstoodGap(value.File, fmt.Errorf("ckpt cannot work out the variables in %s", value.File))
			return ""
		}
		return value.Text
	}
	file := cmp.Or(env("CONFIG_FILE"), lastWord(c.flagValues("config", "c")).Text)
	read := l.readRequired
	if file == "" {
		file = "/etc/rancher/" + name + "/config.yaml"
		read = l.readOptional
	}
	file = l.configuredPath(file)
	settings := l.rancherSettings(file, read(file))
	// values returns a setting's values from the files, followed by those from the flags. Further names are short flags.
	values := func(names ...string) []word { return append(settings[names[0]], c.flagValues(names...)...) }

	data := l.configuredPath(cmp.Or(lastWord(values("data-dir", "d")).Text, env("DATA_DIR"), "/var/lib/rancher/"+name))
	unpacked := data + "/data/current/bin/k3s"
	l.Distribution = "k3s"
	if name == "rke2" {
		l.Distribution, unpacked = "RKE2", data+"/bin/kubelet"
	}
	l.FlagList = rancherFlagList
	l.checkMisspeltFlags(c)
	l.readBundledVersion(l.lookPath(c), unpacked)

	endpoint := cmp.Or(lastWord(values("container-runtime-endpoint")).Text, "/run/k3s/containerd/containerd.sock")
	builtIn := []word{{Text: "--container-runtime-endpoint=" + endpoint}} // the flags that the program itself gives the kubelet
	if hostname := cmp.Or(lastWord(values("node-name")).Text, env("NODE_NAME")); hostname != "" {
		builtIn = append(builtIn, word{Text: "--hostname-override=" + hostname})
	}
	dir := data + "/agent/etc/kubelet.conf.d"
	l.GatedDropIns = &node.GatedDropIns{Dir: dir, From: rancherDropIns.From}
	defaults := dir + "/" + rancherDefaults(name)
	l.Generated, l.GeneratedFrom = []string{defaults}, dropInAdvice(dir)
	usesDropIns := rancherDropIns.Has(l.Version) || (l.Version == "" && l.host.Exists(defaults))
	if usesDropIns {
		l.checkDefaultsUnedited(defaults, l.readRequired(defaults))
		builtIn = append(builtIn, word{Text: "--config-dir=" + dir})
	} else {
		builtIn = append(builtIn, word{Text: "--eviction-hard=imagefs.available<5%,nodefs.available<5%"})
		l.Generated, l.GeneratedFrom = nil, flagListAdvice(file)
		dir = ""
	}
	extra := values("kubelet-arg")
	if usesDropIns {
		l.checkBareArgs(extra)
	}
	if name == "rke2" {
		extra = slices.DeleteFunc(extra, isKlogFlag)
	}
	l.setArgs(l.rancherArgs(builtIn, extra, dir))
}

// checkBareArgs adds a gap if an item in the kubelet-arg list of k3s or RKE2 has no "=", unless it is the last item. Some
// releases of those programs take the next item for the missing value, so the next item never reaches the kubelet.
func (l *launch) checkBareArgs(items []word) {
	i := slices.IndexFunc(items, func(w word) bool { return !strings.Contains(w.Text, "=") })
	if i >= 0 && i < len(items)-1 {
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

// rancherArgs returns the kubelet's arguments: the builtIn flags of k3s or RKE2, merged with extra, the items of
// kubelet-arg. NAME=VALUE replaces a built-in flag, NAME+=VALUE goes after it, and NAME-=VALUE before. Unless dropInDir
// is "", the items config and config-dir are not passed on; l.Copied records that their files are copied there.
func (l *launch) rancherArgs(builtIn, extra []word, dropInDir string) []word {
	var before, after []word
	l.Copied = map[string]string{}
	for _, w := range extra {
		key, value, hasValue := strings.Cut(strings.TrimPrefix(w.Text, "--"), "=")
		if !hasValue {
			value = "true"
		}
		if to := rancherCopies[key]; to != "" && dropInDir != "" {
			if !strings.HasPrefix(value, dropInDir) { // what is already there needs no copy
				l.Copied[dropInDir+"/"+to] = l.configuredPath(value)
			}
			continue
		}
		flag := "--" + strings.TrimRight(key, "+-") + "="
		w.Text = flag + value
		switch {
		case strings.HasSuffix(key, "-"):
			before = append(before, w)
		case !strings.HasSuffix(key, "+"):
			builtIn = slices.DeleteFunc(builtIn, func(o word) bool { return strings.HasPrefix(o.Text, flag) })
			fallthrough
		default:
			after = append(after, w)
		}
	}
	slices.Reverse(before)
	return slices.Concat(before, builtIn, after)
}

// rancherSettings returns the settings of k3s or RKE2 that concern the kubelet, by key. It merges the configuration
// file, whose content is text, with the files in FILE.d: a later one replaces a key, or appends to it as "key+".
// Invalid files become gaps, and replaced or misspelt kubelet-arg lists go to l.Unused.
func (l *launch) rancherSettings(file, text string) map[string][]word {
	settings := map[string][]word{}
	merge := func(file, text string) {
		fields, err := config.Fields([]byte(text))
		if err != nil { // its message may quote the cluster's token
			l.addGap(file, fmt.Errorf("%s is not a YAML mapping", file))
		}
		l.noteUnusedArgs(file, fields, settings[rancherFlagList])
		for _, key := range []string{rancherFlagList, "data-dir", "node-name", "container-runtime-endpoint"} {
			if fields[key] != nil {
				settings[key] = nil
			}
			for _, raw := range []json.RawMessage{fields[key], fields[key+"+"]} {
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
	merge(file, text)
	dir := file + ".d"
	names, err := l.host.Names(dir)
	if err != nil && !errors.Is(err, systemd.ErrMissing) {
		l.addGap(dir, &systemd.Error{File: dir, Err: err})
	}
	for _, name := range names {
		if ext := strings.ToLower(path.Ext(name)); ext == ".yaml" || ext == ".yml" {
			merge(dir+"/"+name, l.readRequired(dir+"/"+name))
		}
	}
	return settings
}

// stringOrList decodes JSON that is a string or a list of strings, and reports whether raw is either. A single string
// becomes a list of one item. If raw is nil, that item is "".
func stringOrList(raw json.RawMessage) (list []string, ok bool) {
	list = []string{""}
	if raw == nil {
		return list, true
	}
	if json.Unmarshal(raw, &list[0]) == nil {
		return list, true
	}
	err := json.Unmarshal(raw, &list)
	return list, err == nil
}
