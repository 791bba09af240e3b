package edits

import (
	"cmp"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

var (
	numaAmount = lazyregexp.New(`^(?:data\.)?machineState\["(\d+)"\]\.memoryMap\["([^"]+)"\]\.(\w+)$`)
	numaField  = lazyregexp.New(`^(?:data\.)?machineState\["(\d+)"\]\.(.+)$`)
	podField   = lazyregexp.New(`^(?:data\.)?(?:allocationEntries|podEntries|entries|Pods|Containers)\["([^"]+)"\]` +
		`(?:\.ContainerResources|\.PodLevelResources)?(?:\["([^"]+)"\])?\.?(.*)$`)
	requestOrLimit = lazyregexp.New(`^(request|limit)s\["(.+)"\]$`)
)

// subject names the value at a path, such as "the free memory of NUMA node 1". A path that it has no words for only
// loses its prefix "data.".
func (f File) subject(path string) string {
	if at := splitPodPath(path); at != nil && f.Kind != kubelet.DRA { // the entries of that file are claims
		return "the " + f.fieldOfEntry(at.field) + " of " + f.owner(at)
	}
	if m := numaAmount().FindStringSubmatch(path); m != nil {
		numaNode, resource, amount := m[1], m[2], m[3]
		return "the " + amount + " " + resource + " of NUMA node " + numaNode
	}
	if m := numaField().FindStringSubmatch(path); m != nil {
		numaNode, field := m[1], m[2]
		return "the field " + field + " of NUMA node " + numaNode
	}
	if path == "checksum" {
		return "the checksum"
	}
	return cmp.Or(strings.TrimPrefix(path, "data."), "the content")
}

// fieldOfEntry names a field within the entry of a pod or container.
func (f File) fieldOfEntry(field string) string {
	if m := requestOrLimit().FindStringSubmatch(field); m != nil {
		return m[2] + " " + m[1] // such as "cpu request"
	}
	switch {
	case f.Kind == kubelet.CPU: // such an entry has nothing but CPUs
		return "CPUs"
	case field == "":
		return "resources"
	case strings.HasSuffix(field, ".size"):
		return "memory"
	case strings.HasSuffix(field, ".type"):
		return "memory type"
	case strings.Contains(field, ".numaAffinity"):
		return "NUMA affinity"
	}
	return "field " + field
}

func (f File) owner(at *podPath) string {
	if at.container == "" {
		return f.pod(at.uid)
	}
	return "container " + at.container + " in " + f.pod(at.uid)
}

func (f File) pod(uid string) string { return "pod " + f.NameOf(uid) }

// NameOf returns the name of a pod, or its UID if no name is known.
func (f File) NameOf(uid string) string {
	if f.PodName == nil {
		return uid
	}
	return cmp.Or(f.PodName(uid), uid)
}

// podPath is the path of a field within a pod's entry. Container and field may be empty.
type podPath struct{ uid, container, field string }

// splitPodPath parses a path such as entries["UID"]["worker"]. It returns nil if the path is not about a pod.
func splitPodPath(path string) *podPath {
	m := podField().FindStringSubmatch(path)
	if m == nil {
		return nil
	}
	return &podPath{uid: m[1], container: m[2], field: m[3]}
}

// PodOf returns the UID of the pod whose entry a path leads to, or "".
func PodOf(path string) string {
	if at := splitPodPath(path); at != nil {
		return at.uid
	}
	return ""
}
