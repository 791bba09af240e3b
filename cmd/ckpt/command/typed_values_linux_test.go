package command

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func TestSetTakesOneSetting(t *testing.T) {
	dir := runningNode(t, func(*fakenode.Node) {})
	for setting, wantsRefusal := range map[string]bool{
		"clusterDomain=a,cpuManagerPolicy=none":                     true,
		"clusterDomain=a cpuManagerPolicy=none":                     true,
		"clusterDomain=a,cpuManagerPolcy=none":                      true,
		`clusterDomain="a",cpuManagerPolicy=none`:                   true,
		"cluster-domain=a,--cpu-manager-policy=none":                true,
		"maxPods=50,cpuManagerPolicy=none":                          true,
		"clusterDNS=[10.0.0.1],cpuManagerPolicy=none":               true,
		"systemReserved.memory=1Gi,cpu=2":                           true,
		"node-labels=a=b,systemReserved.cpu=2":                      true,
		"kube-reserved=cpu=1,memory=1Gi,cpu-manager-policy=none":    true,
		"node-labels=env=prod,logging=true,cloud-provider=aws":      false,
		"reservedSystemCPUs=0,1":                                    false,
		"kube-reserved=cpu=1,memory=1948Mi":                         false,
		"node-labels=a=b,example.com/c=d":                           false,
		"reserved-memory=0:memory=1Gi,hugepages-2Mi=0;1:memory=1Gi": false,
		`providerID="a,b=c"`:                                        false,
	} {
		code, out, errs := runCkpt("verify", "--root", dir, "--set", setting)
		if (code == exitUsage) != wantsRefusal || strings.Contains(errs, "contains another setting") != wantsRefusal {
			t.Errorf("%s: exit code %d, want a refusal: %t\n%s", setting, code, wantsRefusal, out+errs)
		}
	}
	says(t, "verify --set kubeReserved=cpu=1,memory=1Gi --root "+dir, exitUsage, "kubeReserved.cpu=")
}

func TestVariableMustMeanTheSameToSystemd(t *testing.T) {
	dir := runningNode(t, func(*fakenode.Node) {})
	for variable, wantsRefusal := range map[string]bool{
		`ARGS="--v=2" --cpu-manager-policy=none`:                 true,
		`ARGS="--node-labels="a=b" --cpu-manager-policy=none"`:   true,
		`ARGS="--node-labels=\"a=b\" --cpu-manager-policy=none"`: false,
	} {
		code, out, errs := runCkpt("verify", "--root", dir, "--kubelet-flags", variable)
		if (code == exitUsage) != wantsRefusal || strings.Contains(errs, "systemd and a shell") != wantsRefusal {
			t.Errorf("%s: exit code %d, want a refusal: %t\n%s", variable, code, wantsRefusal, out+errs)
		}
	}
}

func TestExplainAnswersOnlyWhatWasAsked(t *testing.T) {
	const nameless = "11111111-2222-3333-4444-555555555555"
	dir := runningNode(t, func(n *fakenode.Node) {
		n.Others["sys/fs/cgroup/kubepods.slice/kubepods-besteffort.slice/kubepods-besteffort-pod"+
			strings.ReplaceAll(nameless, "-", "_")+".slice/cgroup.events"] = "populated 1\n"
		delete(n.Files, fakenode.DeviceFile) // nothing shows whether the nameless pod has devices
	})
	file := t.TempDir() + "/" + fakenode.CPUFile
	setContent(t, file, contentOf(t, dir+"/var/lib/kubelet/"+fakenode.CPUFile))
	for _, c := range []struct {
		path, flag string
		code       int
		want       string
	}{
		{dir, "--cpu=010", exitGood, "CPU 10 "},
		{dir, "--cpu=08", exitGood, "CPU 8 "},
		{dir, "--cpu=0x10", exitUsage, "takes one number"},
		{dir, "--cpu=1_0", exitUsage, "takes one number"},
		{dir, "--cpu=-1", exitUsage, "takes one number"},
		{dir, "--numa=01", exitGood, "NUMA node 1 has"},
		{dir, "--numa=0b1", exitUsage, "takes one number"},
		{dir, "--numa=010", exitUndecided, "NUMA node 10 was not found"},
		{dir, "--pod=cache-0", exitGood, "prod/cache-0"},
		{dir, "--pod=" + nameless, exitGood, nameless},
		{dir, "--pod=cache", exitUndecided, "Did you mean prod/cache-0?"},
		{dir, "--pod=", exitUsage, "needs the name or UID"},
		{file, "--pod=" + fakenode.CachePod, exitGood, fakenode.CachePod},
		{file, "--pod=cache-0", exitUndecided, "No pod cache-0 was found"},
	} {
		if code, out, errs := runCkpt("explain", c.path, c.flag); code != c.code || !strings.Contains(out+errs, c.want) {
			t.Errorf("%s %s: exit code %d, want %d and %q:\n%s", c.path, c.flag, code, c.code, c.want, out+errs)
		}
	}
	setContent(t, dir+"/var/lib/kubelet/"+fakenode.CPUFile, "")
	if code, out, _ := runCkpt("explain", dir, "--pod=cache"); code != exitBad {
		t.Errorf("on a bad node: exit code %d, want 1:\n%s", code, out)
	}
}

func TestUnusableListOfPodsGetsItsTrueCause(t *testing.T) {
	dir := runningNode(t, func(*fakenode.Node) {})
	const metadata = `"metadata":{"namespace":"prod","name":"cache-0","uid":"` + fakenode.CachePod + `"}`
	for _, c := range []struct {
		rest    string
		refuses bool
		want    string
	}{
		{`"spec":{"priority":"0","containers":[{"name":"app"}]}`, true, `in pod "prod/cache-0", spec.priority has the wrong type`},
		{`"spec":{"containers":{"name":"app"}}`, true, "spec.containers has the wrong type"},
		{`"spec":{"containers":[{"name":"app","resources":{"limits":{"memory":"1GB"}}}]}`, true, `in pod "prod/cache-0"`},
		{`"status":{"containerStatuses":[{"restartCount":"1"}]}`, true, "restartCount has the wrong type"},
		{`"spec":{}`, false, "some of its specs are incomplete or too large (prod/cache-0)"},
	} {
		pod := "{" + metadata + "," + c.rest + "}"
		for _, list := range []string{pod, `{"items":[` + pod + `]}`, "items:\n- " + pod + "\nkind: List\n"} {
			code, out := runWithInput(list, "verify", "--root", dir, "--pods", "-")
			isRefused := code != exitGood && !strings.Contains(out, "will start")
			if isRefused != c.refuses || !strings.Contains(out, c.want) {
				t.Errorf("%s: exit code %d, want %q:\n%s", list, code, c.want, out)
			}
		}
	}
	for nodeName, want := range map[string]int{"node-07": exitUndecided, "node-08": exitGood} {
		pending := `{"metadata":{"uid":"new"},"spec":{"nodeName":"` + nodeName + `","priority":"0"}}`
		if code, out := runWithInput(pending, "verify", "--root", dir, "--pods", "-"); code != want {
			t.Errorf("a malformed pod of %s: exit code %d, want %d:\n%s", nodeName, code, want, out)
		}
	}
}
