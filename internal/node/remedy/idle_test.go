package remedy_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/remedy"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// Where no pod runs, any damage to what only pods that run depend on is mended for any
// machine, at no cost.
func TestFindIdle(t *testing.T) {
	did := map[string]int{}
	for i := range max(25, effort.Times(100)/effort.Every(4)) {
		r := rand.New(rand.NewPCG(7, uint64(i)))
		q := healthy(t)
		q.Running = new(startup.Running)
		q.Files[startup.ActuatedPods] = []byte{}
		for _, file := range []string{cpu, memory} {
			blob := bytes.Clone(q.Files[file])
			switch at := r.IntN(len(blob)); r.IntN(4) {
			case 0:
				blob = blob[:at]
			case 1:
				clear(blob[at:])
			case 2:
				blob[at] = byte(r.IntN(256))
			}
			q.Files[file] = blob
		}
		m := fmt.Sprintf(`{"sockets":2,"coresPerNuma":%d,"memoryPerNuma":[%d,%d],"offline":[%d]}`, 4+r.IntN(8), 4<<30+r.Int64N(4<<30), 4<<30+r.Int64N(64<<30), 2+r.IntN(6))
		setMachine(t, &q, m)
		plan, err := remedy.Find(t.Context(), q)
		if err != nil || !plan.After.Starts || plan.Lossy() {
			t.Errorf("case %d, %s: %v, %s, costs something: %t", i, m, err, plan.After.Error, plan.Lossy())
		}
		for _, c := range plan.Changes {
			did[c.Steps[len(c.Steps)-1].Does]++
		}
	}
	t.Log(did)
	for _, does := range []string{remedy.Adapt, remedy.Salvage, remedy.Renew} {
		if did[does] == 0 {
			t.Errorf("no file needed %q", does)
		}
	}
}
