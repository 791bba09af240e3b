package inventory

import (
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/running"
)

const oneContainer = `containers: [{name: c, resources: {limits: {cpu: 2, memory: 1Gi}}}]`

// Want is the pod's requests, or a part of the error.
var manifests = []struct{ text, want string }{
	{`spec: {` + oneContainer + `}`, "map[cpu:2 memory:1Gi]"},
	{"kind: Service\n---\nspec: {jobTemplate: {spec: {template: {spec: {" + oneContainer + "}}}}}", "map[cpu:2 memory:1Gi]"},
	{`spec: {initContainers: [{name: s, restartPolicy: Always, resources: {requests: {cpu: 1}}}, {name: i, resources: {requests: {cpu: 3}}}], ` +
		oneContainer + `}`, "map[cpu:4 memory:1Gi]"},
	{`spec: {resources: {limits: {cpu: 4, memory: 1Gi}}, containers: [{name: c}]}`, "map[cpu:4 memory:1Gi]"},
	{`spec: {resources: {limits: {cpu: 4, memory: 2Gi}}, ` + oneContainer + `}`, "map[cpu:2 memory:1Gi]"},
	{`spec: {resources: {limits: {cpu: 1}}, ` + oneContainer + `}`, "more cpu than the pod"},
	{`spec: {containers: [{name: c}, {name: c}]}`, "a unique name"},
	{`spec: {containers: [{name: c, resources: {limits: {cpu: 1}, requests: {cpu: 2}}}]}`, "exceeds its limit"},
	{`spec: {containers: [{name: c, resources: {limits: {a.io/gpu: 1.5}, requests: {a.io/gpu: 1}}}]}`, "must be a whole number"},
	{`spec: {initContainers: [{name: i, resources: {requests: {hugepages-1Gi: 4}}}], ` + oneContainer + `}`, "is in bytes"},
	{`spec: {resources: {limits: {hugepages-1Gi: 4}}, ` + oneContainer + `}`, "is in bytes"},
	{`spec: {containers: [{name: c, resources: {limits: {cpu: many}}}]}`, `spec.containers[0].resources.limits.cpu: "many" is not an amount`},
	{`spec: {containers: [{name: c, resources: {limits: {memory: 1GB}}}]}`, `"1GB" is not an amount: did you mean 1Gi?`},
	{`spec: {containers: [{name: c, resources: {limits: {cpu: }}}]}`, "limits.cpu has no amount"},
	{`spec: {containers: [{name: c, resources: , limits: {cpu: 40}}]}`, "unknown field spec.containers[0].limits"},
	{`spec: {containers: [{name: c, resources: {Limits: {cpu: 40}}}]}`, "did you mean limits?"},
	{`spec: {initcontainer: [], ` + oneContainer + `}`, "did you mean initContainers?"},
	{`spec: {containers: [{name: c, securityContext: {resources: {}}}]}`, "unknown field spec.containers[0].securityContext.resources"},
	{`spec: {nodeSelector: {resources: {limits: {}}}, ` + oneContainer + `}`, "spec.nodeSelector.resources must be a single value"},
	{`spec: {containers: [{name: c, resources: {limits: {cpu: 40}}, name: d}]}`, "duplicate field spec.containers[0].name"},
	{strings.Repeat("kind: Pod\nspec: {"+oneContainer+"}\n", 2), "duplicate field spec"},
	{`{kind: Training, podLabels: {a: b, a: c}, pod: {` + oneContainer + `}}`, "map[cpu:2 memory:1Gi]"},
	{`containers: [{name: c, name: d}]`, "duplicate field containers[0].name"},
	{`spec: {containers: [{name: 1}]}`, "cannot be a number"},
	{`{kind: Job, spec: {resources: {}, template: {spec: {` + oneContainer + `}}}}`, "unknown field spec.resources"},
	{"{kind: Job, metadata: {name: j}, spec: {}}\n---\nspec: {" + oneContainer + "}", `Job "j" has no spec.template`},
	{`{kind: List, items: [{kind: Service}, {kind: Pod, spec: {` + oneContainer + `}}]}`, "map[cpu:2 memory:1Gi]"},
	{"items: [{kind: Pod, metadata: {name: a}, spec: {}}]\n---\n{kind: Pod, spec: {" + oneContainer + "}}", `found 2: Pod "a", Pod ""`},
	{"{kind: Backup, spec: {resources: [pods], of: {kind: Job}}}\n---\nspec: {" + oneContainer + "}", "map[cpu:2 memory:1Gi]"},
	{"{apiVersion: batch.volcano.sh/v1alpha1, kind: Job, spec: {tasks: [{template: {spec: {" + oneContainer + "}}}]}}", "map[cpu:2 memory:1Gi]"},
	{`spec: {workloadRef: {name: w}, resourceClaims: [{name: a, source: {resourceClaimName: b}}], ` + oneContainer + `}`, "map[cpu:2 memory:1Gi]"},
	{"{kind: Training, spec: {workers: [{pod: {" + oneContainer + "}}]}}", "map[cpu:2 memory:1Gi]"},
	{"metadata: {labels: {a: b, a: c}, managedFields: [{fieldsV1: {'f:spec': {}}}]}\nkind: Pod\nspec: {" + oneContainer + "}", "map[cpu:2 memory:1Gi]"},
	{"Error from server\n---\nspec: {" + oneContainer + "}", "document 1 is plain text"},
	{strings.Repeat("---\nspec: {"+oneContainer+"}\n", 2), "found 2"},
	{"", "found 0"},
}

func TestParseManifest(t *testing.T) {
	for _, m := range manifests {
		spec, err := ParseManifest([]byte(m.text))
		got := fmt.Sprint(err)
		if err == nil && spec.Resources != nil {
			got = fmt.Sprint(spec.Resources.Requests)
		} else if err == nil {
			got = fmt.Sprint(spec.peakRequests())
		}
		if !strings.Contains(got, m.want) {
			t.Errorf("%s: got %s, want %s", m.text, got, m.want)
		}
	}
}

// An API server can hold such amounts in pods that are older than its validation.
func TestListedPodMayHavePartOfAPage(t *testing.T) {
	const pod = `{"spec":{"containers":[{"name":"c","resources":{"limits":{"hugepages-2Mi":"3Mi"}}}]}}`
	if _, err := ParsePod([]byte(pod)); err != nil {
		t.Error(err)
	}
}

func TestPodLevelLimits(t *testing.T) {
	for spec, want := range map[string]string{
		`resources: {requests: {cpu: 2}}, ` + oneContainer:                              "map[cpu:2 memory:1Gi]",
		`resources: {requests: {cpu: 3}}, ` + oneContainer:                              "map[cpu:3 memory:1Gi]",
		`resources: {limits: {cpu: 4}}, ` + oneContainer:                                "map[cpu:4 memory:1Gi]",
		`resources: {requests: {cpu: 2}}, initContainers: [{name: i}], ` + oneContainer: "map[]",
	} {
		pod, err := ParseManifest([]byte("spec: {" + spec + "}"))
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(pod.WithPodLevelLimits().Resources.Limits); got != want {
			t.Errorf("%s: limits %s, want %s", spec, got, want)
		}
	}
}

const listedPod = `{"metadata":{"uid":"u","creationTimestamp":"2026-01-02T03:04:05Z"},
"spec":{"restartPolicy":"OnFailure","initContainers":[{"name":"init"}],
"containers":[{"name":"runs"},{"name":"done"},{"name":"failed"},{"name":"loops"},{"name":"pulls"}]},
"status":{"phase":"Running","initContainerStatuses":[{"name":"init","state":{"terminated":{"exitCode":0}}}],"containerStatuses":[
{"name":"runs","restartCount":2,"state":{"running":{}}},{"name":"done","state":{"terminated":{"exitCode":0}}},
{"name":"failed","state":{"terminated":{"exitCode":1}}},{"name":"loops","state":{"waiting":{}},"lastState":{"terminated":{}}},
{"name":"pulls","state":{"waiting":{}}}]}}`

func TestParsePodStatus(t *testing.T) {
	spec, err := ParsePod([]byte(listedPod))
	if err != nil || spec.Created.Year() != 2026 || spec.Container("runs").Restarts != 2 {
		t.Fatalf("got %+v, %v; want a pod of 2026 with two restarts", spec, err)
	}
	for i, want := range []State{Completed, Running, Completed, BetweenRestarts, BetweenRestarts, NotStarted} {
		if c := spec.Containers[i]; c.State != want {
			t.Errorf("%s has state %d, want %d", c.Name, c.State, want)
		}
	}
	mirror := strings.NewReplacer(`"uid":"u"`, `"uid":"u","annotations":{"kubernetes.io/config.hash":"h"}`, "Running", "Failed").Replace(listedPod)
	if spec, err = ParsePod([]byte(mirror)); err != nil || spec.UID != "h" || !spec.Static || spec.Finished {
		t.Errorf("mirror pod: got %+v, %v; want the unfinished static pod h", spec, err)
	}
}

func TestListCountsAsFarAsCgroupsAgree(t *testing.T) {
	pod := func(uid string, state State) *Spec {
		return &Spec{UID: uid, Finished: state == Completed, Containers: []ContainerSpec{{Name: "c", State: state}}}
	}
	known := map[string]bool{"a": true, "b": true}
	busy := map[string]*running.Pod{"a": {Containers: []running.Container{{Name: "c", Runs: true}}}}
	for name, c := range map[string]struct {
		list    []*Spec
		cgroups map[string]*running.Pod
		listed  bool
		want    map[string]State
	}{
		"current":             {[]*Spec{pod("a", Running), pod("b", Completed), pod("new", NotStarted)}, busy, true, map[string]State{"a": Running, "b": Completed, "new": NotStarted}},
		"one namespace":       {[]*Spec{pod("b", Completed), pod("new", NotStarted)}, busy, false, map[string]State{"b": Completed}},
		"started since":       {[]*Spec{pod("a", NotStarted)}, busy, true, map[string]State{"a": 0}},
		"ended since":         {[]*Spec{pod("a", Running), pod("b", Running)}, busy, false, map[string]State{"a": Running}},
		"newer than the node": {[]*Spec{pod("a", Completed)}, busy, true, map[string]State{"a": 0}},
		"no cgroups":          {[]*Spec{pod("a", Running)}, nil, false, map[string]State{"a": 0}},
	} {
		var specs Specs
		specs.AddListed(c.list, Evidence{Known: known, Cgroups: c.cgroups})
		got := map[string]State{}
		for uid, spec := range specs.ByUID {
			got[uid] = spec.Containers[0].State
			if spec.Finished && c.cgroups[uid] != nil {
				t.Errorf("%s: pod %s runs, and counts as finished", name, uid)
			}
		}
		if specs.Listed != c.listed || fmt.Sprint(got) != fmt.Sprint(c.want) {
			t.Errorf("%s: listed %t, states %v; want %t, %v", name, specs.Listed, got, c.listed, c.want)
		}
	}
}

func FuzzParse(f *testing.F) {
	for _, m := range manifests {
		f.Add(m.text)
	}
	f.Add(listedPod)
	f.Add(string(podWith("volumes: [{name: v, secret: {defaultMode: 0644}}]", "volumeMounts: [{name: v}]")))
	f.Add("cpu=8,memory=16Gi,hugepages-1Gi=0,a/b=1")
	parseRequests := func(text []byte) (*Spec, error) { return ParseRequests(string(text)) }
	parseStatic := func(text []byte) (*Spec, error) {
		pod, err := ParseStaticPod(text)
		if err != nil {
			return nil, err
		}
		return pod.Spec, pod.RefusalBy(settingsOf("1.35", nil))
	}
	f.Fuzz(func(t *testing.T, text string) {
		for _, parse := range []func([]byte) (*Spec, error){ParsePod, ParseManifest, parseStatic, parseRequests} {
			spec, err := parse([]byte(text))
			if err != nil {
				continue
			}
			for i, c := range spec.Containers {
				if spec.Container(c.Name) != &spec.Containers[i] || c.Resources.Requests == nil {
					t.Errorf("want a unique name and a list of requests, got %+v", c)
				}
			}
		}
	})
}
