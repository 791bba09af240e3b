package launch

import (
	"encoding/json"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// This file finds settings that are meant for the kubelet of k3s or RKE2, and do not reach it.

// misspellsKubeletArg reports whether a key or flag differs from kubelet-arg, but only in case or by up to two edits.
// No real option of k3s or RKE2 is that close.
func misspellsKubeletArg(name string) bool {
	const maxEdits = 2
	name = strings.TrimSuffix(name, "+")                // "kubelet-arg+" is the valid form for appending to the list
	isFarTooLong := len(name) >= 2*len(rancherFlagList) // such a name cannot be close, so its distance is not computed
	if name == rancherFlagList || isFarTooLong {
		return false
	}
	return words.Distance(strings.ToLower(name), rancherFlagList) <= maxEdits
}

// noteUnusedArgs records in l.Unused the kubelet-arg lists of k3s or RKE2 that do not reach the kubelet because of one
// configuration file. fields are the settings in that file, and earlier are the kubelet-arg items from the files before it.
//
// A list is lost in two ways: this file misspells its key, or this file sets kubelet-arg and so replaces the earlier items.
func (l *launch) noteUnusedArgs(file string, fields map[string]json.RawMessage, earlier []word) {
	for _, key := range sorted.Keys(fields) {
		if misspellsKubeletArg(key) {
			l.Unused = append(l.Unused, node.UnusedArgs{File: file, Key: key})
		}
	}
	if fields[rancherFlagList] == nil {
		return
	}
	for _, item := range earlier {
		replaced := node.UnusedArgs{File: item.File, Key: rancherFlagList, ReplacedBy: file}
		l.Unused = collections.AppendUnique(l.Unused, replaced)
	}
}

// checkMisspeltFlags adds a gap for each flag of the k3s or RKE2 command c that looks like a misspelt --kubelet-arg. It
// is only a gap, since ckpt does not know all flags of these programs.
func (l *launch) checkMisspeltFlags(c command) {
	for _, w := range c.argv {
		flag, _, _ := strings.Cut(w.Text, "=")
		if strings.HasPrefix(flag, "-") && misspellsKubeletArg(strings.TrimLeft(flag, "-")) {
			l.Gaps = append(l.Gaps, gap.Gap{Part: gap.Config, Path: w.File, Next: "change it to --" + rancherFlagList,
				Err: fmt.Errorf("%s is started with %s, which is not a known flag", l.Distribution, flag)})
		}
	}
}

// checkDefaultsUnedited adds a gap if someone has put a setting of the resource managers into the defaults drop-in of
// k3s or RKE2; text is the content of that file. The program overwrites the file at each start, and never writes such a
// setting.
func (l *launch) checkDefaultsUnedited(file, text string) {
	fields, _ := config.Fields([]byte(text)) // a fault shows when the configuration is loaded
	for _, field := range []string{"cpuManagerPolicy", "memoryManagerPolicy", "topologyManagerPolicy", "reservedSystemCPUs"} {
		var value string
		isSet := json.Unmarshal(fields[field], &value) == nil && value != "" && !strings.EqualFold(value, "none")
		if isSet {
			l.Gaps = append(l.Gaps, gap.Gap{Part: gap.Config, Path: file, Next: "move the added settings to " + l.GeneratedFrom,
				Err: fmt.Errorf("%s sets %s, but %s overwrites that file at each start", file, field, l.Distribution)})
			return
		}
	}
}
