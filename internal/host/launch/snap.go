package launch

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/host/shell"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// snap is an application of a snap that starts a kubelet with the arguments in a file.
type snap struct {
	distribution string
	binary       string // the path of the kubelet's binary, relative to where the snap is mounted ($SNAP)
	args         string // the path of the file with the kubelet's arguments, relative to /var/snap/NAME
	// dropsQuotes is set if quotes are removed before the file is split into words.
	dropsQuotes bool
}

// snaps are the known applications, by the name SNAP.APP that "snap run" is given.
var snaps = map[string]*snap{
	"microk8s.daemon-kubelite": {"MicroK8s", "kubelite", "current/args/kubelet", true},
	"k8s.kubelet":              {canonical, "bin/kubelet", "common/args/kubelet", false},
}

// startsSnap reports whether c is "snap run" of a known application that starts a kubelet.
func startsSnap(c command) bool {
	isSnapRun := c.baseName() == "snap" && len(c.argv) == 3 && c.hasArg("run") // the three words "snap run APP"
	return isSnapRun && snaps[c.argv[2].Text] != nil
}

var snapVersion = lazyregexp.New(`(?m)^version: *["']?(v1\.\d+\.\d+)`)

// readSnap sets the distribution, and reads the kubelet's version and its file of arguments from the snap that c
// runs.
func (l *launch) readSnap(c command) {
	appName := c.argv[2].Text // the command is "snap run SNAP.APP"
	app := snaps[appName]
	name, _, _ := strings.Cut(appName, ".")
	mount, dataDir := "/snap/"+name+"/current", "/var/snap/"+name
	// Some Linux distributions mount snaps below /var/lib/snapd/snap instead of /snap.
	if other := "/var/lib/snapd" + mount; l.host.Exists(other) {
		mount = other
	}
	l.Distribution = app.distribution
	// The snap's metadata is the fallback for the version, in case the binary cannot be read or shows none.
	meta, _ := l.host.Read(mount + "/meta/snap.yaml")
	l.readVersion(mount + "/" + app.binary)
	if l.Version == "" {
		if m := snapVersion().FindSubmatch(meta); m != nil {
			l.Version = string(m[1])
		}
	}
	argsFile := dataDir + "/" + app.args
	text := l.readRequired(argsFile)
	if app.dropsQuotes { // this snap removes quotes and uses no shell, so escape what the shell below would take for operators
		text = strings.NewReplacer(`"`, "", "'", "", "<", `\<`, ">", `\>`, ";", `\;`).Replace(text)
	}
	env := withAssignments(c.env, []word{
		{Text: "SNAP=" + mount}, {Text: "SNAP_DATA=" + dataDir + "/current"}, {Text: "SNAP_COMMON=" + dataDir + "/common"},
	})
	// The shell only serves to split the file into words and expand variables. It sees each line as a command.
	sh := shell.New(env, nil, l.readSourcedFile)
	sh.Run(text, argsFile)
	var args []word
	for _, line := range sh.Commands {
		args = append(args, line.Argv...)
	}
	l.setArgs(args)
}
