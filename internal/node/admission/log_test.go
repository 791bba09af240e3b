package admission

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/node/logscan"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// causeOfMessage is what the simulation calls the rejections of the catalogue.
var causeOfMessage = map[string][]Cause{
	"topology-affinity":        {Misaligned},
	"part-of-a-core":           {WholeCores},
	"too-few-whole-cores":      {WholeCores},
	"too-few-cpus":             {Shortage},
	"too-little-numa-memory":   {Shortage, InitMemory},
	"numa-node-in-other-group": {Shortage, InitMemory},
	"nothing-to-preempt":       {Overcommitted},
	"pod-shared-pool-empty":    {BadRequest},
}

// The event of each rejection by a real kubelet alone names the cause that the simulation finds on the node.
func TestEventAgreesWithNode(t *testing.T) {
	events, compared := 0, 0
	for _, r := range effort.Sample(slices.Concat(readRecordings(t, true), readRecordings(t, false))) {
		for uid, rejected := range r.Rejected {
			events++
			event := fmt.Sprintf("10s  Warning  %s  pod/p  %s", rejected.Reason, rejected.Message)
			report, err := logscan.Read(strings.NewReader(event))
			if err != nil || len(report.Findings) != 1 || causeOfMessage[report.Findings[0].Entry.ID] == nil {
				t.Errorf("%s: got %v, %v; want one cause in %q", r.Name, report.Findings, err, event)
				continue
			}
			id, simulated := report.Findings[0].Entry.ID, r.simulatedRejection(t, uid)
			if simulated == nil {
				continue
			}
			compared++
			if !slices.Contains(causeOfMessage[id], simulated.Cause) {
				t.Errorf("%s: %q is taken for %s, want %s", r.Name, event, id, simulated.Cause)
			}
		}
	}
	t.Logf("%d rejections, %d compared", events, compared)
	if compared == 0 || compared < events*3/4 {
		t.Errorf("%d of %d rejections were compared, want most", compared, events)
	}
}

// simulatedRejection returns why the simulation rejects a pod; nil if that is not certain.
func (r *recording) simulatedRejection(t *testing.T, uid string) *Rejection {
	k := started(t, r.question())
	if r.Offered != nil {
		spec, err := inventory.ParseManifest([]byte(`{"spec":` + string(r.Offered) + "}"))
		if err != nil {
			t.Fatal(err)
		}
		return k.Fit(NewPod(spec)).Rejection
	}
	for _, loss := range k.Restart().Losses {
		if loss.Pod == uid && loss.Certain {
			return loss.Rejection
		}
	}
	return nil
}
