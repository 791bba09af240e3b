package logscan

import (
	"fmt"
	"strings"
	"testing"
)

const (
	uidA, uidB = "2b5537b4-9bf1-4f68-bc21-63d79514d3ba", "0ac24b44-41ee-4a47-a02a-028df9780517"
	shortage   = "Node didn't have enough resource: cpu, requested: 500, used: 1900, capacity: 2000"
	rejected   = "lab/db-0: the pod requests 500m of cpu, and the node has 100m of 2000m left"
	inDoubt    = rejected + " (or a resize)"

	predicateLine = `"Predicate failed on Pod" pod="lab/db-0" err="` + shortage + `"`
)

func denied(uid string) string {
	return `"Pod admission denied" podUID="` + uid + `" pod="lab/db-0" reason="OutOfcpu" message="` + shortage + `"`
}

// logOf returns a log with a line each second.
func logOf(texts ...string) string {
	var log strings.Builder
	for second, text := range texts {
		log.WriteString(klog("I", second, text))
	}
	return log.String()
}

var denials = map[string]struct{ text, want string }{
	"1.36, a pod":    {logOf(predicateLine, denied(uidA)+` operation="add"`), rejected},
	"1.36, a resize": {logOf(predicateLine, denied(uidA)+` operation="resize"`), ""},
	"1.38, a resize": {logOf(denied(uidA) + ` operation="update"`), ""},
	"JSON, a resize": {`{"ts":1772528400000.1,"msg":"Pod admission denied","v":0,"message":"` + shortage + `","operation":"resize"}`, ""},

	"alone":                          {logOf(predicateLine, denied(uidA)), inDoubt},
	"more than the node":             {logOf(strings.Replace(denied(uidA), "500", "2500", 1)), strings.Replace(rejected, "500m", "2500m", 1)},
	"not of CPU or memory":           {logOf(`"Pod admission denied" pod="lab/db-0" message="` + noGPU + `"`), "lab/db-0: " + noGPUSays},
	"twice":                          {logOf(denied(uidA), denied(uidA)), ""},
	"one line twice":                 {logOf(denied(uidA)) + logOf(denied(uidA)), inDoubt},
	"two pods of one name":           {logOf(denied(uidA), denied(uidB)), inDoubt},
	"once in each process":           {logOf(denied(uidA)) + strings.Replace(klog("I", 5, denied(uidA)), " 900 ", " 901 ", 1), inDoubt},
	"twice, backwards":               {klog("I", 2, denied(uidA)) + klog("I", 1, denied(uidA)) + klog("I", 0, predicateLine), ""},
	"after the resize of a namesake": {logOf(denied(uidA)+` operation="resize"`, denied(uidB)), inDoubt},

	"with -v=3":      {logOf(denied(uidA), `"Resize cannot be accommodated" pod="lab/db-0" reason="OutOfcpu" message="`+shortage+`"`), ""},
	"with its event": {logOf(denied(uidA)) + "lab  5s  Warning  OutOfcpu  pod/db-0  " + shortage, rejected},
	"event of a resize": {`lab  5s  Warning  ResizeDeferred  pod/db-0  Pod resize OutOfcpu: {"generation":2,"error":"` + shortage + `"}`,
		""},
	"condition of a resize": {fmt.Sprintf("  - lastProbeTime: null\n    message: %q\n    reason: Deferred\n    type: PodResizePending\n", shortage),
		""},
}

func TestRejectionOrResize(t *testing.T) {
	for name, c := range denials {
		r := scan(t, c.text)
		if got := summary(r); got != c.want {
			t.Errorf("%s: got %q, want %q in\n%s", name, got, c.want, c.text)
		}
		if c.want == "" && len(r.Harmless) != 1 {
			t.Errorf("%s: got %d harmless messages, want the resize", name, len(r.Harmless))
		}
	}
}
