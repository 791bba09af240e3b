//go:build since1.38

package kinds

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/go-logr/logr"
	v1 "k8s.io/api/core/v1"
	"k8s.io/kubernetes/pkg/kubelet/allocation/state"
	"k8s.io/kubernetes/pkg/kubelet/checkpointmanager"
	"k8s.io/kubernetes/pkg/kubelet/kuberuntime"

	"github.com/kubeckpt/ckpt/testdata/oracle/serve"
)

// allocatedState has the pods, and what the kubelet tells older ones of them.
type allocatedState struct {
	Pods    []json.RawMessage `json:"pods"`
	Entries json.RawMessage   `json:"entries,omitempty"`
}

var allocated = serve.Kind{
	Name: "allocated_pods_state",
	Restore: func(f serve.File) (any, error) {
		s, err := openAllocated(f)
		if err != nil {
			return nil, err
		}
		list := &v1.PodList{}
		uids := s.GetPodUIDs()
		slices.Sort(uids)
		for _, uid := range uids {
			if pod, ok := s.GetPod(uid); ok {
				list.Items = append(list.Items, *pod)
			}
		}
		return allocatedStateOf(list, f.Name == actuated)
	},
	// Write goes through the checkpoint type and not through the state, which
	// writes at every pod, and never an empty list.
	Write: func(f serve.File, raw json.RawMessage) error {
		var st allocatedState
		if err := serve.Decode(raw, &st); err != nil {
			return err
		}
		list := &v1.PodList{}
		for _, text := range st.Pods {
			var pod v1.Pod
			if err := serve.Decode(text, &pod); err != nil {
				return err
			}
			list.Items = append(list.Items, pod)
		}
		cp, err := state.NewCheckpointV2(list, f.Name == actuated)
		if err != nil {
			return err
		}
		m, err := checkpointmanager.NewCheckpointManager(f.Dir)
		if err != nil {
			return err
		}
		return m.CreateCheckpoint(f.Name, cp)
	},
	Sums: func(b []byte) []serve.Sum {
		cp := &state.Checkpoint{}
		return []serve.Sum{sumOf("data", b, cp, func() any { return cp.Checksum })}
	},
}

const actuated = "actuated_pods_state"

func openAllocated(f serve.File) (state.State, error) {
	if f.Name == actuated {
		return state.NewActuatedStateCheckpoint(logr.Discard(), f.Dir, f.Name, kuberuntime.KeepOnlyResourceValues)
	}
	return state.NewStateCheckpoint(logr.Discard(), f.Dir, f.Name, nil)
}

func allocatedStateOf(list *v1.PodList, isActuated bool) (any, error) {
	cp, err := state.NewCheckpointV2(list, isActuated)
	if err != nil {
		return nil, err
	}
	var st allocatedState
	if err := json.Unmarshal([]byte(cp.Data), &st); err != nil {
		return nil, err
	}
	st.Pods = []json.RawMessage{}
	for i := range list.Items {
		text, err := json.Marshal(&list.Items[i])
		if err != nil {
			return nil, err
		}
		if spec, ok := bytes.CutSuffix(text, []byte(`,"status":{}}`)); ok {
			text = append(spec, '}')
		}
		st.Pods = append(st.Pods, text)
	}
	return st, nil
}
