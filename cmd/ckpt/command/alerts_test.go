package command

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// alertCase is a node, and the alerts that must fire for it after two hours.
type alertCase struct {
	title  string
	change func(*fakenode.Node)
	firing map[string]string // the severity of each alert
}

// Prometheus evaluates the rules in deploy on the metrics that ckpt prints.
func TestAlerts(t *testing.T) {
	effort.Long(t)
	if _, err := exec.LookPath("promtool"); err != nil {
		t.Skip("needs promtool")
	}
	loseDevices := func(n *fakenode.Node) { n.Files[fakenode.DeviceFile] = n.Files[fakenode.DeviceFile][:900] }
	useRemovedGate := func(n *fakenode.Node) { n.Config["featureGates"] = fakenode.GatesOn("SidecarContainers") }
	hideRequests := func(n *fakenode.Node) { // as up to 1.32, no file says which pods have requested devices
		n.StartContainers()
		n.Encode(fakenode.DeviceFile, &kubelet.DeviceState{RegisteredDevices: map[string][]string{"example.com/gpu": {"gpu-0"}}})
		delete(n.Files, fakenode.AllocatedFile)
		delete(n.Files, fakenode.ActuatedFile)
	}
	willNotStart := map[string]string{"KubeletWillNotStart": "critical"}
	cases := []alertCase{
		{title: "healthy", change: func(*fakenode.Node) {}},
		{title: "corrupt file", change: fakenode.EditCPUNumber, firing: willNotStart},
		{title: "failure outside the simulated start", firing: willNotStart, change: func(n *fakenode.Node) {
			n.StartContainers()
			n.EnforceKubeReserved("/kube")
		}},
		{title: "lost devices", change: loseDevices, firing: map[string]string{"KubeletRestartWillHarmPods": "warning"}},
		{title: "lost devices and a corrupt file", firing: willNotStart, change: func(n *fakenode.Node) {
			loseDevices(n)
			fakenode.EditCPUNumber(n)
		}},
		{title: "removed gate", change: useRemovedGate, firing: map[string]string{"KubeletUpgradeWillFail": "warning"}},
		{title: "lost devices and a removed gate", change: func(n *fakenode.Node) {
			loseDevices(n)
			useRemovedGate(n)
		}, firing: map[string]string{"KubeletRestartWillHarmPods": "warning", "KubeletUpgradeWillFail": "warning"}},
		{title: "CPU state deleted while pods run", change: func(n *fakenode.Node) {
			n.StartContainers()
			delete(n.Files, fakenode.CPUFile)
		}, firing: map[string]string{"KubeletRestartWillHarmPods": "warning"}},
		{title: "container without its assignment", change: func(n *fakenode.Node) {
			n.StartContainers()
			n.EditCPUState(func(st *kubelet.CPUState) { st.Entries, st.DefaultCPUSet = nil, "0-15" })
		}, firing: map[string]string{"KubeletRestartWillHarmPods": "warning", "KubeletAssignmentMismatch": "warning"}},
		{title: "devices that cannot be checked", change: hideRequests},
		{title: "devices that cannot be checked, and a corrupt file", firing: willNotStart, change: func(n *fakenode.Node) {
			hideRequests(n)
			fakenode.EditCPUNumber(n)
		}},
		{title: "unknown machine", change: func(n *fakenode.Node) { n.NoSys = true }, firing: map[string]string{"KubeletStateUnknown": "warning"}},
	}
	var tests strings.Builder
	tests.WriteString("rule_files: [rules.yaml]\nevaluation_interval: 5m\ntests:\n")
	for _, c := range cases {
		tests.WriteString(c.promtoolTest(t))
	}
	dir := t.TempDir()
	for name, text := range map[string][]byte{"rules.yaml": ruleFile(t), "tests.yaml": []byte(tests.String())} {
		if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if out, err := exec.Command("promtool", "test", "rules", filepath.Join(dir, "tests.yaml")).CombinedOutput(); err != nil {
		t.Errorf("promtool: %v\n%s", err, out)
	}
}

// ruleFile returns the part of deploy/alerts.yaml that Prometheus reads.
func ruleFile(t *testing.T) []byte {
	text, err := os.ReadFile("../../../deploy/alerts.yaml")
	if err != nil {
		t.Fatal(err)
	}
	var rule struct{ Spec json.RawMessage }
	if err := yaml.Unmarshal(text, &rule); err != nil {
		t.Fatal(err)
	}
	return rule.Spec
}

// promtoolTest returns the case as an item of promtool's list of tests. Its series are those that node_exporter reports
// if ckpt writes the same metrics every five minutes.
func (c alertCase) promtoolTest(t *testing.T) string {
	n, root := newFakeNode(t), t.TempDir()
	n.UseFilesOf("1.36", "1.29/static-3pods")
	c.change(n)
	n.Write(root)
	_, metrics, _ := runCkpt("verify", "--root", root, "--kubelet=current,next", "--output=prom")

	var test strings.Builder
	addSeries := func(series, values string) {
		name, labels, _ := strings.Cut(strings.TrimSuffix(series, "}"), "{")
		series = name + `{job="node",instance="node-1",` + labels + "}"
		fmt.Fprintf(&test, "  - {series: %q, values: %sx24}\n", series, values)
	}
	fmt.Fprintf(&test, "- name: %s\n  interval: 5m\n  input_series:\n", c.title)
	addSeries(`node_textfile_mtime_seconds{file="ckpt.prom"}`, "0+300")
	addSeries("node_textfile_scrape_error", "0+0")
	for line := range strings.Lines(metrics) {
		if series, value, _ := strings.Cut(strings.TrimSpace(line), " "); series != "#" {
			addSeries(series, value+"+0")
		}
	}
	// The expression names the case, because not every promtool prints the name of a test that fails.
	expression := `count by (alertname, severity, instance) (ALERTS{alertstate="firing"}) # ` + c.title
	fmt.Fprintf(&test, "  promql_expr_test:\n  - expr: %q\n    eval_time: 2h\n    exp_samples:\n", expression)
	for alert, severity := range c.firing {
		fmt.Fprintf(&test, "    - {labels: '{alertname=%q,severity=%q,instance=\"node-1\"}', value: 1}\n", alert, severity)
	}
	return test.String()
}
