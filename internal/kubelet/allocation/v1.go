package allocation

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/quantity"
)

// v1 stores its entries directly, and not as a JSON string. Its checksum therefore covers the fields that a Quantity has in
// memory. A quantity such as "0.5" is written as "500m" and is read back with other fields, so a kubelet can refuse a file
// that it wrote itself.
type v1 struct {
	AllocationEntries   map[string]map[string]hashedList `json:"allocationEntries,omitempty"`
	ResizeStatusEntries map[string]resizeStatus          `json:"resizeStatusEntries,omitempty"`
	Checksum            checksum.Checksum                `json:"checksum"`
}

type resizeStatus string

// hashedList is a List whose quantities have the fields that the checksum of v1 covers.
type hashedList map[quantity.Resource]quantity.Hashed

var versionV1 = format.Plain(format.About{
	Name:  "v1",
	Title: "allocated resources of each container, and resize status",
	Shape: `{"allocationEntries":{POD:{CONTAINER:{"cpu":"500m","memory":"1Gi"}}},` +
		`"resizeStatusEntries":{POD:"InProgress"},"checksum":N}`,
	Source: "pkg/kubelet/status/state of Kubernetes 1.29 (PodResourceAllocationCheckpoint)",
}, types, format.Sum{Field: "checksum", Names: []string{plain}}, func() format.Document[State] {
	return &v1{AllocationEntries: map[string]map[string]hashedList{}, ResizeStatusEntries: map[string]resizeStatus{}}
})

func (d *v1) Content() *State {
	s := &State{Lists: convertLists[List](d.AllocationEntries, quantity.Hashed.Quantity)}
	if len(d.ResizeStatusEntries) > 0 {
		s.ResizeStatus = collections.MapValues(d.ResizeStatusEntries, func(status resizeStatus) string { return string(status) })
	}
	return s
}

// Write fills d from s. Each quantity is parsed again from its text, because the checksum covers how a kubelet holds it in
// memory after reading the file. Write returns the first error of that parsing.
func (d *v1) Write(s *State) error {
	var firstErr error
	toHashed := func(q quantity.Quantity) quantity.Hashed {
		h, err := quantity.ParseHashed(q.String())
		if firstErr == nil {
			firstErr = err
		}
		return h
	}
	d.AllocationEntries = collections.EmptyIfNil(convertLists[hashedList](s.Lists, toHashed))
	d.ResizeStatusEntries = make(map[string]resizeStatus, len(s.ResizeStatus))
	for pod, status := range s.ResizeStatus {
		d.ResizeStatusEntries[pod] = resizeStatus(status)
	}
	return firstErr
}

// convertLists returns a copy of pods, the resource lists by pod and container, with convert applied to each quantity. Nil
// maps stay nil, because nil and empty maps have different checksums.
func convertLists[To ~map[quantity.Resource]B, From ~map[quantity.Resource]A, A, B any](
	pods map[string]map[string]From, convert func(A) B,
) map[string]map[string]To {
	convertList := func(list From) To { return collections.MapValues(list, convert) }
	convertPod := func(containers map[string]From) map[string]To { return collections.MapValues(containers, convertList) }
	return collections.MapValues(pods, convertPod)
}
