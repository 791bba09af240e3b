package logscan

import (
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

const (
	healthyRow       = "lab   shop-1   1/1   Running   0   3h\n"
	healthyPod       = "Name:  shop-1\nNamespace:  lab\nStatus:  Running\n"
	healthyEvents    = healthyPod + "Events:\n  Warning  Unhealthy  2h  kubelet  Readiness probe failed\n"
	rejectionMessage = "Pod was rejected: " + oddCPUs + "\n"
	rejectionEvent   = "  Warning  SMTAlignmentError  4s  kubelet  " + oddCPUs + "\n"
	rejectedDB       = "lab/db-0: " + oddCPUsSays
)

var (
	healthyEntry = klog("I", 0, `"Container readiness changed" pod="lab/shop-1"`)
	twoPodsLog   = journal + healthyEntry + journal + klog("I", 1, `"Pod admission denied" pod="lab/db-0" message="`+oddCPUs+`"`)
)

// pastes are texts in which the pod lab/shop-1 is healthy, and stands next to a message about another pod.
var pastes = map[string]struct{ text, want string }{
	"a row, then a message":               {healthyRow + rejectionMessage, oddCPUsSays},
	"a normal event, then a message":      {"lab  9s  Normal  Pulled  pod/shop-1  Image is present\n" + rejectionMessage, oddCPUsSays},
	"an event, an empty line, a message":  {"lab  9s  Warning  Unhealthy  pod/shop-1  Probe failed\n\n" + rejectionMessage, oddCPUsSays},
	"an entry of a log, then a message":   {healthyEntry + rejectionMessage, oddCPUsSays},
	"a cut entry, a prompt, a message":    {klog("I", 0, `"Probe" pod="lab/shop-1" output="no>`) + "root@node-a:~# cat note\n" + rejectionMessage, oddCPUsSays},
	"a command, then a message":           {"$ kubectl label pod/shop-1 a=b\n" + rejectionMessage, oddCPUsSays},
	"a description, a prompt, an event":   {healthyEvents + "[me@box ~]$ tail -n 1 saved\n" + rejectionEvent, oddCPUsSays},
	"a description, an empty line, event": {healthyEvents + "\n" + rejectionEvent, oddCPUsSays},
	"no events, then an event":            {healthyPod + "Events:  <none>\n" + rejectionEvent, oddCPUsSays},
	"a description, then a message":       {healthyPod + "\n" + rejectionMessage, oddCPUsSays},
	"a manifest, then an event":           {"metadata:\n  name: shop-1\n  namespace: lab\n" + rejectionEvent, oddCPUsSays},
	"two descriptions":                    {healthyEvents + "\n\nName:  db-0\nNamespace:  lab\n\nEvents:\n" + rejectionEvent, rejectedDB},
	"an empty line in a long value": {healthyEntry + klog("I", 1, `"Pod admission denied" message=<`) + "\t" + oddCPUs + "\n\t\n > pod=\"lab/db-0\"",
		rejectedDB},

	"a log in a string":       {"ok: [node-a] => " + toJSON(map[string]string{"stdout": twoPodsLog}), rejectedDB},
	"a log in an array":       {toJSON(strings.Split(twoPodsLog, "\n")), rejectedDB},
	"events in a string":      {toJSON("lab  9s  Normal  Pulled  pod/shop-1  Done\nlab  4s  Warning  SMTAlignmentError  pod/db-0  " + oddCPUs), rejectedDB},
	"a log in a Python value": {"'" + strings.ReplaceAll(twoPodsLog, "\n", `\n`) + "'", oddCPUsSays},
	"a log within an error": {klog("E", 0, `"Failed to prepare dynamic resources" err="helper said:\nE0303 09:00:00 no link" pod="lab/db-0"`),
		"lab/db-0: a claim could not be prepared: helper said: E0303 09:00:00 no link"},
}

func TestMessageBelongsToItsOwnRecord(t *testing.T) {
	for name, c := range pastes {
		if got := summary(scan(t, c.text)); got != c.want {
			t.Errorf("%s: got %q, want %q in\n%s", name, got, c.want, c.text)
		}
	}
}

// A string that is read in pieces gives the same answer wherever a piece ends.
func TestLongLogInAString(t *testing.T) {
	packed := strings.Trim(toJSON(twoPodsLog), `"`)
	start := `{"stdout":` + strings.TrimSuffix(toJSON(strings.Repeat(journal+healthyEntry, 2)), `"`)
	for inFirstPiece := 0; inFirstPiece <= len(packed); inFirstPiece += effort.Every(1) * 7 {
		padding := strings.Repeat("-", maxLine-len(start)-len(`\n`)-inFirstPiece)
		if got := summary(scan(t, start+padding+`\n`+packed+`"}`)); got != rejectedDB {
			t.Errorf("with %d bytes in the first piece: got %q, want %q", inFirstPiece, got, rejectedDB)
		}
	}
}

// People often paste only the kubelet's advice, without the error that follows it.
func TestAdviceToDrainIsRecognisedAlone(t *testing.T) {
	const advice = "please drain node and remove policy state file"
	for _, text := range []string{advice, "invalid state, " + advice, klog("E", 0, `"Invalid state, `+advice+`"`)} {
		if got, want := summary(scan(t, text)), "it does not accept a state file"; got != want {
			t.Errorf("got %q, want %q for %s", got, want, text)
		}
	}
}
