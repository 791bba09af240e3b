package launch

import (
	"cmp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// startsK0s reports whether c runs k0s as a worker, or as a controller that is a worker too.
func startsK0s(c command) bool {
	worker := slices.ContainsFunc([]string{"--enable-worker", "--enable-worker=true", "--single", "--single=true"}, c.hasArg)
	return c.baseName() == "k0s" && (c.hasArg("worker") || (c.hasArg("controller") && worker))
}

// k0sConfigInData are the releases that write the kubelet's configuration to the data directory.
var k0sConfigInData = kubelet.Span{To: "1.31"}

// readK0s sets the kubelet's version, its generated configuration file, and the arguments that the k0s command c
// gives it.
func (l *launch) readK0s(c command) {
	dataDir := l.configuredPath(cmp.Or(lastWord(c.flagValues("data-dir")).Text, "/var/lib/k0s"))
	l.readBundledVersion(l.lookPath(c), dataDir+"/bin/kubelet")
	configFile := "/run/k0s/kubelet/config.yaml"
	if k0sConfigInData.Has(l.Version) && !l.host.Exists(configFile) { // older releases write the file to the data directory
		configFile = dataDir + "/kubelet-config.yaml"
	}
	l.Distribution = "k0s"
	l.Generated, l.GeneratedFrom = []string{configFile}, l.EditRoute().Source
	rootDir := cmp.Or(lastWord(c.flagValues("kubelet-root-dir")).Text, dataDir+"/kubelet")
	extra := lastWord(c.flagValues("kubelet-extra-args"))
	// Advice has to name the file in which to add a flag, even if that file has no --kubelet-extra-args yet.
	flagFile := cmp.Or(extra.File, c.argv[0].File)
	flags := map[string]word{
		"--root-dir": {Text: l.configuredPath(rootDir), File: flagFile},
		"--config":   {Text: configFile, File: flagFile},
	}
	// k0s splits --kubelet-extra-args at spaces without regard to quotes, and keeps only the last value of each flag.
	for arg := range strings.FieldsSeq(extra.Text) {
		name, value, _ := strings.Cut(arg, "=")
		flags[name] = word{Text: value, File: extra.File}
	}
	var args []word
	for name, value := range sorted.All(flags) {
		args = append(args, word{Text: name + "=" + value.Text, File: value.File})
	}
	l.setArgs(args)
}
