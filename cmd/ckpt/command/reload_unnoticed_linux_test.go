package command

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// These are scripts for afterOtherUnitIsEnabled.
const (
	// withLoadedCommand lets systemctl show the unit's command line, and ask for no reload.
	withLoadedCommand = `start="$(sed -n 's/^ExecStart=//p' $unit) \$EXTRA"
printf 'Environment=EXTRA=--v=1\nExecStart=\nExecStart=%s\n' "$start" >>$dropins/20-site.conf
printf '%s\n' NeedDaemonReload=no Environment=EXTRA=--v=1 "ExecStart={ path=${start%% *} ; argv[]=$start ; ignore_errors=no }" >>kubelet
touch -t 200001010000 $dropins/20-site.conf; cp -p $dropins/20-site.conf host/opt/same.conf
restore() { sed "$1" $dropins/20-site.conf >backup; touch -t 200001010000 backup; mv backup $dropins/20-site.conf; }`

	otherFlag     = `restore 's/$EXTRA/--v=2/'`
	otherVariable = "restore s/--v=1/--v=2/"
	otherSetting  = "restore s/RestartSec=1/RestartSec=2/"
	olderSystemd  = "rm $stamp; mkdir host/run/systemd/generator; sleep 0.02; "
)

func TestRestoredCommandLineNeedsAReload(t *testing.T) {
	for title, edit := range map[string]string{"flag": otherFlag, "variable": otherVariable, "older systemd": olderSystemd + otherFlag} {
		t.Run(title, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, "active running", true, withLoadedCommand, edit)
			before := contentOf(t, dir+fakenode.CPUFile)
			says(t, "fix --yes --root host", exitUndecided, "nothing was changed", reloadStep)
			wantVerbs(t, "")
			if contentOf(t, dir+fakenode.CPUFile) != before {
				t.Error("the CPU file has changed")
			}
		})
	}
}

func TestSameCommandLineNeedsNoReload(t *testing.T) {
	const misread = "sed -i s/--v=1/--v=3/ kubelet"
	for title, edit := range map[string]string{
		"another setting":               otherSetting,
		"no file has changed":           misread,
		"the same, on an older systemd": olderSystemd + misread,
	} {
		t.Run(title, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, "active running", true, withLoadedCommand, edit)
			says(t, "fix --yes --root host", exitGood)
			wantVerbs(t, "stop start")
		})
	}
}

func TestFailedStartMentionsAReloadOnlyAfterAChange(t *testing.T) {
	for title, c := range map[string]struct {
		edit    string
		changed bool
	}{
		"another setting":        {otherSetting, true},
		"an older systemd":       {olderSystemd + otherSetting, true},
		"a directory moved back": {"mv $dropins aside; mv aside $dropins", true},
		"a new link":             {"ln -sf /opt/same.conf $dropins/20-site.conf", true},
		"a generator's files":    {generated, false},
		"a directory's mode":     {"chmod 755 host/etc", false},
	} {
		expect := func(t *testing.T, line string, code int) {
			if c.changed {
				says(t, line, code, reloadStep)
			} else {
				saysNot(t, line, reloadStep)
			}
		}
		t.Run("verify after "+title, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, "failed failed", false, withLoadedCommand, c.edit)
			expect(t, "verify --root host", exitUndecided)
			says(t, "verify --root host", exitUndecided, notTheReason)
		})
		t.Run("fix after "+title, func(t *testing.T) {
			afterOtherUnitIsEnabled(t, "active running", true, withLoadedCommand, c.edit)
			putScript(t, "on-start", `printf 'LoadState=loaded\nActiveState=activating\nSubState=auto-restart\n' >state`)
			expect(t, "fix --yes --root host", exitBad)
			wantVerbs(t, "stop start")
		})
	}
}
