package assess

import (
	"cmp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/holdings"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
)

func TestAdviceOnSpecs(t *testing.T) {
	const again = " -o json | sudo ckpt verify --root /host --pods -; " +
		"kubectl needs the API server. If that is down, give --pods a list of the pods that you saved earlier"
	for name, c := range map[string]struct {
		specs   inventory.Specs
		part    gap.Part
		several bool
		unknown admission.UnknownOutcome
		want    string
	}{
		"no list":      {part: gap.Admission, want: "kubectl get pods -A --field-selector spec.nodeName=n1" + again},
		"many nodes":   {part: gap.Admission, several: true, want: "kubectl get pods -A" + again},
		"of no pod":    {part: gap.Admission, unknown: admission.UnknownOutcome{Why: "too many NUMA nodes"}},
		"has its spec": {part: gap.Admission, unknown: admission.UnknownOutcome{Pod: "b"}},
		"another gap":  {part: gap.Machine},
		"whole list":   {part: gap.Admission, specs: inventory.Specs{Listed: true}},
		"stale list":   {part: gap.Admission, specs: inventory.Specs{ListFault: "why"}, want: "the list of pods was only partly used: why"},
		"huge list":    {part: gap.Machine, specs: inventory.Specs{NamesOnly: true}, want: NamesOnlyNote},
	} {
		s := Scenario{Node: &node.Snapshot{Name: "n1"}}
		s.Node.Specs, s.Node.Running = c.specs, &holdings.Observed{Alive: true}
		s.Question, s.Several = "sudo ckpt verify --root /host", c.several
		s.cache.pods = &inventory.Inventory{Pods: []*inventory.Pod{
			{UID: "a", Presence: inventory.Exists}, {UID: "b", Presence: inventory.Exists, Spec: new(inventory.Spec)}}}
		s.cache.admission = &admission.Outcome{Unknown: []admission.UnknownOutcome{cmp.Or(c.unknown, admission.UnknownOutcome{Pod: "a"})}}
		var w Wording
		answerer{newChecker(&s)}.adviseOnSpecs(&w, &Answer{Outcome: Unknown, Gap: &gap.Gap{Part: c.part}})
		if got := strings.Join(addOnce(addOnce(nil, w.WithSpecs), w.Notes...), "; "); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
