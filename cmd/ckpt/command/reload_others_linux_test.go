package command

import (
	"fmt"
	"os"
	"os/exec"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// afterOtherUnitIsEnabled makes a node whose systemd has loaded the kubelet's unit, and now asks for a reload of all units.
//
// The shell commands before and after run before and after that load. In them, $unit is the unit file, $dropins its
// directory of drop-ins, and $stamp systemd's record of the load. The files kubelet, scope and manager hold what systemctl shows.
func afterOtherUnitIsEnabled(t *testing.T, state string, isDamaged bool, before, after string) {
	t.Helper()
	serviceNode(t, state, func(n *fakenode.Node) {
		withOwnSettings(n, "", "")
		n.Others[unitDropIn], n.Others["opt/staged.conf"] = "[Service]\nRestartSec=1\n", "[Service]\nRestartSec=2\n"
		n.Others["proc/1/comm"], n.Others["proc/uptime"] = "systemd\n", "600 1"
		if isDamaged {
			addBrace(n, fakenode.CPUFile)
		}
	})
	setContent(t, "kubelet", "NeedDaemonReload=yes\nNames=kubelet.service\nFragmentPath=/"+kubeletUnit+"\nDropInPaths=/"+unitDropIn+"\n")
	setContent(t, "scope", "NeedDaemonReload=yes\n")
	setContent(t, "manager", "UnitsLoadStartTimestampMonotonic=2000000\nUnitsLoadTimestampMonotonic=600000000\n")
	putScript(t, "systemctl", `#!/bin/sh
case $1:$3 in
show:) exec cat manager;;
show:init.scope) exec cat scope;;
show:*) exec cat state kubelet;;
esac
`+contentOf(t, "systemctl"))

	// The pauses exceed the resolution of a file's times.
	script := fmt.Sprintf(`unit=host/%s dropins=$(dirname host/%s) stamp=host/run/systemd/systemd-units-load
mkdir -p host/run/systemd
%s
sleep 0.02; touch $stamp; sleep 0.02
ln -s /opt/other.service host/etc/systemd/system
%s`, kubeletUnit, unitDropIn, before, after)
	if out, err := exec.Command("sh", "-ec", script).CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if err := os.Chtimes(dir, time.Time{}, fakenode.LongAgo); err != nil {
		t.Fatal(err)
	}
}

func TestReloadForAnotherUnitDoesNotHoldUpFix(t *testing.T) {
	for state, verbs := range map[string]string{"activating auto-restart": "stop start", "active running": "stop start", "failed failed": "start"} {
		t.Run(state, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, state, true, "", "")
			saysNot(t, "verify --root host", reloadStep)
			says(t, "fix --yes --root host", exitGood, "wrote "+fakenode.CPUFile)
			wantVerbs(t, verbs)
		})
	}
}

func TestReloadForAnotherUnitExplainsNoFailure(t *testing.T) {
	afterOtherUnitIsEnabled(t, failedAMinuteAgo, false, "", "")
	says(t, "verify --root host", exitUndecided, notTheReason)
	saysNot(t, "verify --root host", reloadStep)
	run(0, nil, "collect", "--root", "host", "node.tar.gz")
	says(t, "verify node.tar.gz", exitUndecided, notTheReason)
}

// linkedUnit reaches the unit file through two links.
const linkedUnit = `mkdir host/opt/v1 host/opt/v2; cp $unit host/opt/v2; mv $unit host/opt/v1
ln -s v1 host/opt/current; ln -s /opt/current/kubelet.service $unit`

// generated writes what ckpt-boot-generator writes. At a reload, systemd notes the time before it runs the generators.
const generated = `early=/run/systemd/generator.early/kubelet.service; mkdir -p host$early.d host$early.wants
printf '[Service]\nExecStartPre=-/bin/systemctl start ckpt-boot.service\n' >host$early.d/zzz.conf
ln -s /dev/null host$early.wants/ckpt-boot.service
echo DropInPaths=${dropins#host}/20-site.conf $early.d/zzz.conf >>kubelet
`

func TestUnchangedUnitNeedsNoReload(t *testing.T) {
	for title, c := range effort.FewOf(2, map[string]struct{ before, after string }{
		"no reload since the boot": {after: `printf 'UnitsLoadStartTimestampMonotonic=600000000\nUnitsLoadTimestampMonotonic=0\n' >manager`},
		"no drop-in":               {before: "rm -r $dropins; echo DropInPaths= >>kubelet"},
		"a masked drop-in":         {before: "ln -sf /dev/null $dropins/20-site.conf"},
		"a linked unit file":       {before: linkedUnit},
		"a linked directory":       {before: "mv $dropins host/opt/d; ln -s ../../../opt/d $dropins; echo DropInPaths=/opt/d/20-site.conf >>kubelet"},
		"a dependency":             {before: "mkdir $unit.wants; ln -s /opt/other.service $unit.wants"},
		"a generator's files":      {after: generated},
		"a unit from a generator":  {after: "echo SourcePath=/opt/staged.conf >>kubelet"},
		"an editor's copy":         {after: "cp $dropins/20-site.conf $dropins/20-site.conf~"},
		"an environment file":      {before: "echo EnvironmentFile=-/opt/env >>$unit", after: "echo A=b >host/opt/env"},
	}) {
		t.Run(title, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, "activating auto-restart", true, c.before, c.after)
			says(t, "fix --yes --root host", exitGood)
			wantVerbs(t, "stop start")
		})
	}
}

func TestUnitThatMayHaveChangedStillNeedsAReload(t *testing.T) {
	const edit = "echo RestartSec=3 >>$unit; "
	for title, c := range effort.FewOf(3, map[string]struct{ before, after string }{
		"an edited unit file":        {after: edit},
		"an edited drop-in":          {after: "echo RestartSec=3 >>$dropins/20-site.conf"},
		"a new drop-in":              {after: "mv host/opt/staged.conf $dropins"},
		"a drop-in for all services": {before: "mkdir host/etc/systemd/system/service.d; mv host/opt/staged.conf host/etc/systemd/system/service.d"},
		"a deleted drop-in":          {after: "rm $dropins/20-site.conf"},
		"an old file moved in":       {after: "mv host/opt/staged.conf $dropins/20-site.conf"},
		"an old directory moved in":  {before: "cp -r $dropins host/opt/d", after: "rm -r $dropins; mv host/opt/d $dropins"},
		"a deleted override":         {after: "echo FragmentPath=/etc/systemd/system/kubelet.service >>kubelet"},
		"a mask":                     {after: "ln -s /dev/null host/etc/systemd/system/kubelet.service"},
		"an edit behind a link":      {before: linkedUnit, after: "echo RestartSec=3 >>host/opt/v1/kubelet.service"},
		"a link with a new target":   {before: linkedUnit, after: "ln -sfn v2 host/opt/current"},
		"a new dependency":           {after: "mkdir $unit.requires; ln -s /opt/other.service $unit.requires"},
		"systemd-analyze verify":     {after: edit + "sleep 0.02; touch $stamp; echo 900 1 >host/proc/uptime"},
		"no record of the load":      {after: "rm $stamp"},
		"no time of the load":        {after: ": >manager"},
		"no answer about init.scope": {after: "rm scope"},
		"only the kubelet asks":      {after: "echo NeedDaemonReload=no >scope"},
		"an edit beside a generator": {after: edit + generated},
		"an edit behind a generator": {after: generated + "ln -sf /opt/staged.conf host$early.d/zzz.conf; echo RestartSec=3 >>host/opt/staged.conf"},
		"an alias":                   {after: "echo Names=kubelet.service node.service >>kubelet"},
		"a generator's lost input":   {after: "echo SourcePath=/etc/init.d/kubelet >>kubelet"},
	}) {
		t.Run(title, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, "activating auto-restart", true, c.before, c.after)
			says(t, "verify --root host", exitBad, reloadStep)
			says(t, "fix --yes --root host", exitBad, "stays stopped, because kubelet.service has changed")
			wantVerbs(t, "stop")
		})
	}
}
