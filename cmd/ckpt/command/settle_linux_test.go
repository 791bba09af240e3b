package command

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

// A restart can reject a pod whose container with a device does not run. That is so for a moment whenever such a pod starts or ends.
func TestCheckWaitsForContainersThatStartOrEnd(t *testing.T) {
	const never, soon = time.Hour, 3 * time.Second
	limit := System().settleTime
	for title, c := range map[string]struct {
		startsAfter          time.Duration
		kubeletStopped, list bool
		restarts             int
		wantCode             exitCode
		wantWait             time.Duration
	}{
		"starts soon":         {startsAfter: soon - time.Millisecond, wantCode: exitGood, wantWait: soon},
		"keeps waiting":       {startsAfter: never, wantCode: exitBad, wantWait: limit},
		"is in a crash loop":  {startsAfter: soon, restarts: 3, wantCode: exitBad},
		"no kubelet runs":     {startsAfter: soon, kubeletStopped: true, wantCode: exitBad},
		"with a list of pods": {startsAfter: soon, list: true, wantCode: exitBad},
	} {
		t.Run(title, func(t *testing.T) {
			n := newPodNode(t, podNeeds{extended: oneGPU})
			n.kubeletRuns = !c.kubeletStopped
			if c.restarts > 0 {
				n.Others["var/lib/kubelet/pods/"+dbUID+"/containers/app/5e6f7a8b"] = ""
				n.Others[fmt.Sprint("var/log/pods/prod_db_", dbUID, "/app/", c.restarts, ".log")] = ""
			}
			flags := n.write(c.list)
			scopes, _ := filepath.Glob(fmt.Sprintf("%s/sys/fs/cgroup/*/*/*/crio-%x.scope", flags[1], sha256.Sum256([]byte(dbUID))))
			setEvents := func(events string) {
				setContent(t, scopes[0]+"/cgroup.events", events)
				setContent(t, filepath.Dir(scopes[0])+"/cgroup.events", events)
			}
			setEvents("populated 0\n")
			synctest.Test(t, func(t *testing.T) {
				var runtime sync.WaitGroup
				defer runtime.Wait()
				runtime.Go(func() {
					time.Sleep(c.startsAfter)
					setEvents("populated 1\n")
				})
				var said strings.Builder
				began := time.Now()
				code := Run(Env{Stdin: strings.NewReader(""), Stdout: &said, Stderr: &said, settleTime: limit}, append([]string{"verify"}, flags...))
				namesPod := strings.Contains(said.String(), "prod/db may be rejected")
				if waited := time.Since(began); exitCode(code) != c.wantCode || waited != c.wantWait || namesPod != (c.wantCode == exitBad) {
					t.Errorf("exit code %d after %v, want %d after %v:\n%s", code, waited, c.wantCode, c.wantWait, &said)
				}
			})
		})
	}
}
