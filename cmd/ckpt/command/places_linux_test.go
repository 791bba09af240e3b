package command

import (
	"os/exec"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// shell runs a script in a new working directory with the nodes all/a and all/b, which are
// good, and bad. In it, "unit LINE..." gives all/a a kubelet.service.
func shell(t *testing.T, script string) {
	t.Helper()
	dir := t.TempDir()
	n := newFakeNode(t)
	n.UseFilesOf("1.36", "1.29/static-3pods")
	n.Write(dir + "/all/a")
	n.Write(dir + "/all/b")
	fakenode.EditCPUNumber(n)
	n.Write(dir + "/bad")
	t.Chdir(dir)
	const unit = `unit() { mkdir -p all/a/{opt/d/e,usr/lib/systemd/system}; printf '%s\n' "[Service]" "$@" >all/a/usr/lib/systemd/system/kubelet.service; }; `
	if out, err := exec.Command("bash", "-ec", unit+script).CombinedOutput(); err != nil || len(out) > 0 {
		t.Fatalf("want the set-up to succeed silently: %v: %s", err, out)
	}
}

// TestPlaces: however nodes are packed, the answer is right or says what is missing.
func TestPlaces(t *testing.T) {
	const (
		partial   = "ot all of the input could be read." // a sentence of its own for many nodes
		link      = "mv bad/var/lib/kubelet bad/data; ln -s /data bad/var/lib/kubelet; "
		sos       = "cd all/a; mkdir -p sos_commands/dpkg; rm -r usr var/lib/kubelet/device-plugins; echo 'hi  kubelet 1.36.3-1.1' >sos_commands/dpkg/l; ln -s sos_commands/dpkg/l installed-debs; cd ../..; "
		stateOnly = "mkdir -p x/{one,two}; cp all/a/var/lib/kubelet/*_state x/one; cp bad/var/lib/kubelet/*_state x/two; "
		sparse    = "rm bad/usr/bin/kubelet; truncate -s 1T bad/usr/bin/kubelet; "
	)
	for _, tt := range effort.Few(3, []struct {
		name, script, args string
		code               int
		want               string
	}{
		{"drop-in files anywhere", `unit 'ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --config-dir=/opt/d'
			printf 'apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\ncpuManagerPolicy: none' >all/a/opt/d/e/x.conf
			tar cf x all`, "x", 1, "from static to none"},
		{"variables anywhere", `unit EnvironmentFile=-/opt/args 'ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml $A'
			echo A=--cpu-manager-policy=none >all/a/opt/args; tar cf x all`, "x", 1, "from static to none"},
		{"skipped variables", "unit EnvironmentFile=-/opt/args 'ExecStart=/usr/bin/kubelet $A'; seq 1000000 >all/a/opt/args; tar cf x all", "x", 3, "/opt/args: it is too large"},
		{"link to a large binary", "cd bad/usr/bin; head -c 2M /dev/zero | cat - kubelet >k-1; ln -sf k-1 kubelet; cd ../../..; tar cf x bad", "x", 1, "kubelet 1.36 will not"},
		{"incremental", "tar -g snar -cf x all bad", "x", 1, "1 of 3 kubelets will not start."},
		{"deep", "mkdir -p x/1/2/3/4; mv all bad x/1/2/3/4", "x", 1, "1 of 3 kubelets will not start."},
		{"state files only", stateOnly + `echo '{"items":[]}' >x/pods.json`, "x -o jsonl", 1, `"node":"two"`},
		{"state files only, in an archive", stateOnly + "tar cf y x", "y -o jsonl", 1, `"node":"two"`},
		{"loose files above others", stateOnly + "cp x/one/cpu_manager_state x/a.json", "x", 0, "a.json"},
		{"missing variables", "unit EnvironmentFile=-/opt/args 'ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml $A'; echo A=b >all/a/opt/other; tar cf x all", "x", 0, "Both kubelets"},
		{"configuration of this machine", `unit "ExecStart=/usr/bin/kubelet --config=$PWD/bad/var/lib/kubelet/config.yaml"; rm -r all/a/proc/self; tar cf x all`, "x", 3, "does not exist"},
		{"huge configuration", "truncate -s 2M all/a/var/lib/kubelet/config.yaml; tar cf x all", "x", 3, "is too large"},
		{"truncated second archive", "tar czf x all; tar czf y bad; head -c 60 y >>x", "x", 3, partial},
		{"the same in JSON", "tar czf x all; tar czf y bad; head -c 60 y >>x", "x -o jsonl", 3, `"undecided":"\"x\" is truncated`},
		{"plain after gzip", "tar czf x all/a; tar cf - bad >>x", "x", 3, partial},
		{"padded gzip", "tar czf x all; truncate -s +999 x; tar czf - bad >>x", "x", 1, "1 of 3 kubelets will not start."},
		{"wrong CRC", "tar czf x all; truncate -s -8 x; echo 1234567 >>x", "x", 3, "is damaged"},
		{"no state", "rm -rf all/*/var/{log,lib/kubelet/{*_state,device-plugins}}", "all", 0, "Both kubelets will start, judging by their state files and resource settings. 2 nodes have no state files."},
		{"no /sys", "rm -r all/*/sys", "all", 3, "Both kubelets will accept"},
		{"incomplete node", "rm -r all/b/var", "all", 3, partial},
		{"incomplete node in an archive", "rm -r all/b/var; tar cf x all", "x", 3, partial},
		{"archive beside nodes", "tar czf all/c.tgz bad", "all", 1, "node-07 (bad)"},
		{"archive in an archive", "tar czf all/c.tgz bad; tar cf x all", "x", 3, "unpack the outer one"},
		{"directory of archives", "mkdir x; tar cf x/1.tar all; tar czf x/2.tar.gz bad", "x", 1, "1 of 3"},
		{"missing argument", "tar cf x all", "x nope", 3, partial},
		{"truncated xz", `printf '\xfd7zXZ\0' >x`, "all x", 3, "is truncated"},
		{"sparse", sparse + "tar cSf x bad", "x --kubelet 1.36", 1, "is corrupt"},
		{"small and sparse", "truncate -s 500K all/a/proc/cpuinfo; tar cSf x --posix all/a", "x", 3, "is a sparse file"},
		{"hard links", "cp -al all/a all/c; tar cf x all", "x", 0, "All 3 kubelets"},
		{"hard link to a deleted file", "ln all/a/var/lib/kubelet/config.yaml y; tar cf x y all; tar --delete -f x y", "x", 3, "--hard-dereference"},
		{"absolute link", link, "bad", 1, "is corrupt"},
		{"absolute link in an archive", link + "tar cf x bad", "x", 1, "kubelet 1.36 will not start"},
		{"sos, and a held package", sos + "tar cf x all/a", "x", 0, "kubelet 1.36 will start"},
		{"sos lacks files", sos + "tar cf x all", "x", 0, "sos does not collect them"},
		{"sos without numactl", sos + "rm -r all/a/sys/devices/system/node", "all/a", 3, "numactl"},
		{"nothing but archives", "tar czf c.tgz bad; tar cf x c.tgz", "x", 3, "unpack the outer one"},
		{"own release first", "", "all bad --kubelet current,next", 1, "1.36     cpu_manager_state is corrupt  sudo ckpt fix\n"},
	}) {
		t.Run(tt.name, func(t *testing.T) {
			shell(t, tt.script)
			code, out, errs := run(0, nil, strings.Fields("verify "+tt.args)...)
			if code != tt.code || !strings.Contains(out+errs, tt.want) {
				t.Errorf("exit code %d, want %d and %q:\n%s%s", code, tt.code, tt.want, out, errs)
			}
		})
	}
}

func TestUnpackedArchiveRemembersLoss(t *testing.T) {
	damaged := fakenode.Situation{Make: func(n *fakenode.Node) { n.Files[fakenode.MemoryFile] = nil }}
	dir := t.TempDir()
	if out, err := exec.Command("tar", "xzf", collected(t, damaged.Tree(t, runCkpt)), "-C", dir, "--strip-components=1").CombinedOutput(); err != nil {
		t.Fatalf("tar: %v: %s", err, out)
	}
	if code, out, errs := runCkpt("fix", "--root", dir, "--yes", "--allow-loss"); code != exitGood {
		t.Fatalf("fix: exit code %d: %s%s", code, out, errs)
	}
	if code, out, _ := runCkpt("verify", "--root", dir); code != exitBad || !strings.Contains(out, "this risk is accepted") {
		t.Errorf("verify: exit code %d, want %d and the accepted loss:\n%s", code, exitBad, out)
	}
}
