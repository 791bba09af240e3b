package launch

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"

	"k8s.io/apimachinery/pkg/util/version"

	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// distribution describes a kind of node, such as OpenShift: how to recognise it, how its kubelet is patched, and which
// of its configuration files are generated.
type distribution struct {
	name string
	// A node has this distribution if the ID in its os-release is one of ids, or if any of files exists.
	ids, files []string
	// vendor says how the distribution's kubelet differs from the upstream one.
	vendor config.Vendor
	// generated are the files that the distribution writes itself. [node.EditRoute] says what an operator edits instead.
	generated []string
	// readExtras reads what the other fields cannot express; it may be nil.
	readExtras func(*launch)
}

const workloadPinning = "/etc/kubernetes/openshift-workload-pinning"

var distributions = []distribution{
	{name: "OpenShift", ids: []string{"rhcos", "scos"},
		files:  []string{"/etc/machine-config-daemon", "/usr/local/bin/kubenswrapper", workloadPinning},
		vendor: config.Vendor{AnyGate: true, Reserved: config.ReservedCounted}, readExtras: (*launch).readOpenShift,
		generated: []string{"/etc/kubernetes/kubelet.conf", "/etc/node-sizing.env"}},
	{name: "StarlingX", files: []string{"/etc/platform/platform.conf"}, vendor: config.Vendor{Reserved: config.ReservedUnchecked}},
	{name: "GKE", files: []string{"/home/kubernetes/kubelet-config.yaml"}, vendor: config.Vendor{Flags: []string{"pod-sysctls"}},
		generated: []string{"/home/kubernetes/kubelet-config.yaml", "/etc/default/kubelet"}},
	{name: "EKS", files: []string{"/etc/eks/kubelet/environment"},
		generated: []string{"/etc/eks/kubelet/environment", "/etc/kubernetes/kubelet/config.json",
			"/etc/kubernetes/kubelet/config.json.d/*-nodeadm.conf"}},
	{name: "Bottlerocket", ids: []string{"bottlerocket"},
		generated: []string{"/etc/kubernetes/kubelet/*", "/etc/systemd/system/kubelet.service.d/*"}},
	{name: "Talos", ids: []string{"talos"}, readExtras: (*launch).readTalos,
		generated: []string{talosConfig}},
}

// applyDistribution recognises the node's distribution by os-release or a marker file, and records its name, patches
// and generated files in the result. It does nothing if a launcher such as k3s has already set the distribution.
func (l *launch) applyDistribution() {
	if l.Distribution != "" {
		return
	}
	osRelease := readOSRelease(l.host)
	for _, d := range distributions {
		if slices.Contains(d.ids, osRelease["ID"]) || slices.ContainsFunc(d.files, l.host.Exists) {
			l.Distribution, l.Vendor = d.name, d.vendor
			l.Generated, l.GeneratedFrom = d.generated, l.EditRoute().Source
			if d.readExtras != nil {
				d.readExtras(l)
			}
			return
		}
	}
}

const canonical = "Canonical Kubernetes"

// Patches returns l.Vendor with the patches that archives do not store. configFile is the kubelet's configuration file.
func Patches(l node.Layout, configFile string) config.Vendor {
	vendor := l.Vendor
	switch {
	case l.Distribution == canonical:
		vendor.Labels = []string{"node-role.kubernetes.io/control-plane", "node-role.kubernetes.io/worker"}
	case node.IsMicroShiftConfig(configFile): // MicroShift embeds OpenShift's kubelet
		vendor.AnyGate, vendor.Reserved = true, cmp.Or(vendor.Reserved, config.ReservedCounted)
	}
	return vendor
}

// readOSRelease returns the variables in the node's os-release file, such as ID. The result is empty if that cannot be read.
func readOSRelease(h Host) map[string]string {
	blob, err := h.Read("/etc/os-release")
	if err != nil {
		blob, _ = h.Read("/usr/lib/os-release")
	}
	vars, _ := systemd.ParseEnvFile(string(blob))
	return vars
}

// readOpenShift records which of OpenShift's optional kubelet patches are turned on; each has a marker file.
func (l *launch) readOpenShift() {
	// With this patch, the option prefer-align-cpus-by-uncorecache needs no feature gate.
	l.Vendor.UngatedUncore = l.host.Exists("/etc/kubernetes/openshift-llc-alignment")
	// With workload pinning, the kubelet keeps its reserved CPUs out of the shared pool.
	if l.host.Exists(workloadPinning) {
		l.Vendor.Reserved = config.ReservedExcluded
	}
}

const (
	talosConfig = "/etc/kubernetes/kubelet.yaml"
	talosTask   = "/run/containerd/io.containerd.runtime.v2.task/system/kubelet"
)

// readTalos sets the kubelet's arguments and version from its container, and records which state files Talos deletes.
// It also sets l.ManualStop, because ckpt cannot stop the kubelet of Talos.
//
// If the container's spec cannot be read, as when the container does not run, the version stays unknown and --config is the only
// known argument. The container is then listed in l.Omitted.
func (l *launch) readTalos() {
	l.Origin = node.FromService
	l.startsKubelet = true
	l.ManualStop = "Talos cannot stop its kubelet, so the repair needs extra steps. " + node.RepairOnTalos
	l.Deleted = talosDeletions(readOSRelease(l.host)["VERSION_ID"])
	var spec struct{ Process struct{ Args []string } } // a part of the container's OCI spec
	blob, err := l.host.Read(talosTask + "/config.json")
	if err == nil {
		err = json.Unmarshal(blob, &spec)
	}
	if err != nil || len(spec.Process.Args) == 0 {
		l.setArgs([]word{{Text: "--config=" + talosConfig}})
		l.Omitted = []string{"the kubelet's container"}
		l.versionErr = errors.New("the kubelet's container was not found")
		return
	}
	kubelet := process{argv: spec.Process.Args}
	l.setArgs(kubelet.kubeletArgs())
	l.readVersion(talosTask + "/rootfs" + kubelet.argv[0])
}

// talosValidates is the first release of Talos that validates the state files. The first preview of 1.15 is older.
var talosValidates = version.MustParseSemantic("v1.14.2")

// talosDeletions returns the state files that this release of Talos deletes when it checks them. Older releases,
// and any that cannot be parsed, delete only the CPU manager's file when its policy changes. Newer ones check the files of
// the CPU and memory managers, and delete one that does not fit.
func talosDeletions(release string) []node.Deletion {
	v, err := version.ParseSemantic(release)
	isEarlyPreview := release == "v1.15.0-alpha.0" // it has a higher number, but is older than the checks
	if err != nil || v.LessThan(talosValidates) || isEarlyPreview {
		return []node.Deletion{{Name: "cpu_manager_state", By: "Talos", When: node.OnPolicyChange}}
	}
	return []node.Deletion{
		{Name: "cpu_manager_state", By: "Talos", When: node.IfUnfit},
		{Name: "memory_manager_state", By: "Talos", When: node.IfUnfit},
	}
}
