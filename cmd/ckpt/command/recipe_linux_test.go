package command

import (
	"os"
	"regexp"
	"strings"
	"testing"
)

// TestRecipe: a node that is packed as docs/cli.md says keeps its answer, and its secrets.
func TestRecipe(t *testing.T) {
	doc, err := os.ReadFile("../../../docs/cli.md")
	if err != nil {
		t.Fatal(err)
	}
	recipe := regexp.MustCompile(`n=\$\(hostname\)[^\x60]*`).FindString(string(doc))
	shell(t, `unit EnvironmentFile=/var/lib/kubelet/kubeadm-flags.env 'ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml $A'
		cd all/a; rm -r proc/self; mkdir var/lib/kubelet/pki; touch var/lib/kubelet/pki/kubelet.key
		echo A=--reserved-cpus=0-3 >var/lib/kubelet/kubeadm-flags.env
		`+strings.NewReplacer(" /", " ./", "$(hostname)", "x").Replace(recipe)+`find x -name '*.key' -o -name '*.log'`)
	_, want, _ := run(0, nil, "verify", "all/a")
	if code, got, errs := run(0, nil, "verify", "all/a/x.tar.gz"); code != exitBad || got != want {
		t.Errorf("%s%swant\n%s", got, errs, want)
	}
}
