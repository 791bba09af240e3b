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
