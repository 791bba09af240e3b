package assess

import (
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/internal/node/startup"
)

func TestDescribeChangedReservations(t *testing.T) {
	raised := startup.MemoryChange{Node: 0, Type: "memory", Was: 1 << 30, Is: 2 << 30}
	removed := startup.MemoryChange{Node: 1, Type: "memory", Was: 1 << 30}
	hugepages := startup.MemoryChange{Node: 1, Type: "hugepages-2Mi", Is: 4 << 20}
	for _, tt := range []struct {
		changes []startup.MemoryChange
		want    []string // the headline, followed by the details
	}{
		{[]startup.MemoryChange{raised}, []string{"reservedMemory of NUMA node 0 changed from 1Gi to 2Gi"}},
		{[]startup.MemoryChange{hugepages}, []string{"reservedMemory of NUMA node 1 changed from 0 to 4Mi of hugepages-2Mi"}},
		{[]startup.MemoryChange{raised, removed}, []string{
			"reservedMemory has changed",
			"reservedMemory of NUMA node 0 changed from 1Gi to 2Gi",
			"reservedMemory of NUMA node 1 changed from 1Gi to 0",
		}},
		{[]startup.MemoryChange{raised, removed, hugepages}, []string{"reservedMemory has changed"}},
	} {
		described := describeChangedReservations(tt.changes)
		got := append([]string{described.headline}, described.details...)
		if diff := cmp.Diff(tt.want, got); diff != "" {
			t.Errorf("%v (-want +got):\n%s", tt.changes, diff)
		}
	}
}
