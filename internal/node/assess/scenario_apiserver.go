package assess

import (
	"slices"
	"strings"
)

// servicesWithAPIServer run the API server and the kubelet together, so that one cannot work without the other.
var servicesWithAPIServer = []string{"k3s.service", "k0scontroller.service", "snap.microk8s.daemon-kubelite.service"}

// mayLackAPIServer reports whether kubectl may not work until this node's kubelet has started. That is so if the node runs an
// API server, which is down, and no list of pods shows that another one answers.
func (s *Scenario) mayLackAPIServer() bool {
	n := s.Node
	if n.Kubelet.Running || n.Specs.Listed || n.Running == nil {
		return false
	}
	if slices.Contains(servicesWithAPIServer, n.Service) {
		return true
	}
	hasAPIServer := false
	for _, pod := range s.pods().Pods {
		name := n.Pods[pod.UID].Name
		if pod.Spec != nil {
			name = pod.Spec.Name
		}
		if !pod.IsStatic() || !strings.HasPrefix(name, "kube-apiserver") {
			continue
		}
		if pod.HasRunningContainer() {
			return false
		}
		hasAPIServer = hasAPIServer || pod.MayExist()
	}
	return hasAPIServer
}
