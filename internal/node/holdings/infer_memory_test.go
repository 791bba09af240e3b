package holdings

import (
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/running"
)

func TestSidecarDoesNotGetTheHugePagesOfItsPod(t *testing.T) {
	const pages, size = "hugepages-2Mi", 64 << 20
	memory := kubelet.Block{NUMAAffinity: []int{0}, Type: "memory", Size: 1 << 30}
	hugePages := kubelet.Block{NUMAAffinity: []int{0}, Type: pages, Size: size}
	pod := running.Pod{UID: "pod", HugePages: map[string]uint64{pages: size}, Containers: []running.Container{{Name: "main"}, {Name: "sidecar"}}}
	inf := Inferred{Assignments: []Assignment{
		{Pod: "pod", Container: "main", Memory: []kubelet.Block{hugePages, memory}},
		{Pod: "pod", Container: "sidecar", Memory: []kubelet.Block{memory}},
	}}

	inf.addHugePages([]running.Pod{pod}, nil)

	main, sidecar := inf.Assignments[0].Amount(pages), inf.Assignments[1].Amount(pages)
	if main != size || sidecar != 0 || len(inf.Ambiguities) > 0 {
		t.Errorf("main has %d bytes of hugepages and sidecar %d, with the ambiguities %v; want %d, 0 and none", main, sidecar, inf.Ambiguities, size)
	}
}
