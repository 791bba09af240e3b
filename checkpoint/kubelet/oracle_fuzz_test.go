package kubelet

import (
	"bytes"
	"encoding/json"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/oracle"
)

// FuzzKubelets holds our answers against those of the kubelets' own code, on files that
// nobody has seen before. CKPT_ORACLES names the directory of the programs that
// testdata/oracle builds.
func FuzzKubelets(f *testing.F) {
	dir := os.Getenv("CKPT_ORACLES")
	if dir == "" {
		f.Skip("CKPT_ORACLES is not set")
	}
	kubelets, err := oracle.Open(dir)
	if err != nil {
		f.Fatal(err)
	}
	f.Cleanup(func() { kubelets.Close() })
	var pool [][]byte
	add := func(j judged) {
		if blob := j.Blob(); len(blob) > 0 && len(blob) < 4<<10 {
			f.Add(blob, string(j.Kind), j.Policy, uint64(len(pool)), uint8(0))
			pool = append(pool, blob)
		}
	}
	for _, g := range goldens(f) {
		j := judged{oracle.Row{Policy: g.Policy}, g.Kind}
		j.SetBlob(g.read(f))
		add(j)
	}
	files, _ := filepath.Glob(filepath.Join(testdata, "mutations", "*.jsonl.gz"))
	for _, file := range files {
		for _, j := range readJudged(f, file) {
			add(j)
		}
	}
	// The fuzzer changes bytes; changes, if it is odd, makes changes like those of people;
	// and version, if it is not 0, is one whose checksum is made to fit again.
	f.Fuzz(func(t *testing.T, blob []byte, kind, policy string, changes uint64, version uint8) {
		k := kindNamed(Kind(kind))
		if k == nil || len(blob) == 0 || policy == "" {
			return
		}
		if rnd := rand.New(rand.NewPCG(changes, 0)); changes%2 == 1 {
			blob = mutate(rnd, blob, pool[rnd.IntN(len(pool))])
		}
		if version > 0 {
			blob = testedKind(Kind(kind)).resigned(blob, int(version))
		}
		j := judged{oracle.Row{Name: "fuzz", Policy: strings.ToValidUTF8(policy, "?")}, Kind(kind)}
		j.SetBlob(blob)
		v := Judge(blob, j.options())
		if v.Damage != nil && v.Damage.Reason == DamageCPUs {
			return // a kubelet fills its memory with them
		}
		answers, deaths, err := kubelets.Restore([]oracle.Case{{Kind: kind, Policy: j.Policy, Blob: blob}})
		if err != nil || len(deaths) > 0 {
			t.Fatal(err, deaths)
		}
		j.Kubelets = map[string]oracle.RowAnswer{}
		for _, a := range v.Kubelets {
			their, asked := answers[0][a.label()]
			if !asked || kind == "device" && a.Release == "1.13" && a.Verdict == Lossy {
				continue // the protobuf code of 1.13 takes some broken messages, and crashes over others
			}
			j.Kubelets[a.label()] = oracle.RowAnswer{Accepted: their.Accepted, Error: their.Error, Panic: their.Panic}
			if !their.Accepted || a.Verdict == Refused {
				continue
			}
			if ours, theirs := said(t, []byte(stateText(t, a))), restored(t, kind, a.Release, their.State); ours != theirs {
				t.Errorf("%s holds %s\nthe kubelet %s\nof %s", a.label(), ours, theirs, blob)
			}
		}
		if compareAnswers(t, &j, nil); t.Failed() {
			t.Fatalf("policy %q, file %q", j.Policy, blob)
		}
	})
}

// restored is the state that a kubelet holds, in the shape of ours: 1.13 names
// containers by id and devices without a NUMA node, and the oracle lists beside all
// entries of devices those that are dropped.
func restored(t *testing.T, kind, release string, state []byte) string {
	t.Helper()
	top := map[string]any{}
	d := json.NewDecoder(bytes.NewReader(state))
	if d.UseNumber(); d.Decode(&top) != nil {
		t.Fatalf("%s says %s", release, state)
	}
	if kind == "cpu" && release == "1.13" {
		top["containers"], top["entries"] = top["entries"], nil
	}
	if kind == "device" {
		gone := map[string]bool{}
		dropped, _ := top["dropped"].([]any)
		for _, d := range dropped {
			gone[d.(map[string]any)["index"].(json.Number).String()] = true
		}
		entries, _ := top["PodDeviceEntries"].([]any)
		kept := []any{}
		for i, e := range entries {
			if gone[json.Number(mustJSON(t, i)).String()] {
				continue
			}
			if e, ok := e.(map[string]any); ok && release == "1.13" {
				e["DeviceIDs"] = map[string]any{"0": e["DeviceIDs"]}
			}
			kept = append(kept, e)
		}
		top["PodDeviceEntries"] = kept
		delete(top, "dropped")
		delete(top, "format")
	}
	return said(t, []byte(mustJSON(t, top)))
}

// said is a state without the members that say nothing, which not all releases have.
// Everything else stays: null and [] in a list of device ids differ.
func said(t *testing.T, state []byte) string {
	t.Helper()
	var v any
	d := json.NewDecoder(bytes.NewReader(state))
	if d.UseNumber(); d.Decode(&v) != nil {
		t.Fatalf("no JSON: %s", state)
	}
	if top, ok := v.(map[string]any); ok && top["pods"] != nil {
		top["pods"] = withoutZero(top["pods"])
	}
	return mustJSON(t, withoutEmpty(v))
}

// withoutZero returns a part of a pod without what it says by default.
func withoutZero(v any) any {
	switch x := v.(type) {
	case map[string]any:
		for key, e := range x {
			if x[key] = withoutZero(e); x[key] == nil {
				delete(x, key)
			}
		}
	case []any:
		for i := range x {
			x[i] = withoutZero(x[i])
		}
	}
	if v == false || v == "" || v == json.Number("0") || holdsNothing(v) {
		return nil
	}
	return v
}

func withoutEmpty(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for key, e := range v {
			e = withoutEmpty(e)
			if v[key] = e; optional[key] && (e == nil || holdsNothing(e)) {
				delete(v, key)
			}
		}
	case []any:
		for i := range v {
			v[i] = withoutEmpty(v[i])
		}
	}
	return v
}

func holdsNothing(v any) bool {
	list, isList := v.([]any)
	object, isObject := v.(map[string]any)
	return isList && len(list) == 0 || isObject && len(object) == 0
}

// optional members mean the same when they are null, empty or absent.
var optional = func() map[string]bool {
	all := map[string]bool{}
	for name := range strings.FieldsSeq(`entries podEntries baselines containers machineState memoryBlocks
		PodDeviceEntries RegisteredDevices ClaimInfoStateList ShareID skipNodeOperations structuredData
		allocationEntries resizeStatusEntries PodLevelResources EmptyDirVolumeLimits ContainerResources limits requests claims
		vendorClassParameters vendorClaimParameters vendorRequestParameters namedResources results`) {
		all[name] = true
	}
	return all
}()

func mustJSON(t *testing.T, v any) string {
	t.Helper()
	b, err := json.Marshal(v)
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}

// TestRecord asks the programs in CKPT_ORACLES about every file again whose answers are
// on record, and finds them the same. With -update it adds the answers of kubelets that
// were not asked yet.
func TestRecord(t *testing.T) {
	dir := os.Getenv("CKPT_ORACLES")
	if dir == "" {
		t.Skip("CKPT_ORACLES is not set")
	}
	kubelets, err := oracle.Open(dir)
	if err != nil {
		t.Fatal(err)
	}
	defer kubelets.Close()
	index := goldensByWriter(t)
	files, _ := filepath.Glob(filepath.Join(testdata, "mutations", "*.jsonl.gz"))
	for _, file := range files {
		rows, err := oracle.ReadRows(file)
		if err != nil {
			t.Fatal(err)
		}
		var cases []oracle.Case // each file, and the one that it was
		for _, r := range rows {
			c := oracle.Case{Kind: r.Kind, FileName: r.FileName, Policy: r.Policy, Containers: r.Containers, Blob: r.Blob()}
			was := c
			if r.Base != "" {
				was.Blob = readBase(t, index, r.Base)
			}
			cases = append(cases, c, was)
		}
		answers, deaths, err := kubelets.Restore(cases)
		if err != nil || len(deaths) > 0 {
			t.Fatal(err, deaths)
		}
		added := 0
		for i, r := range rows {
			for label, a := range answers[2*i] {
				was := answers[2*i+1][label]
				now := oracle.RowAnswer{Accepted: a.Accepted, Error: a.Error, Panic: a.Panic,
					SameState: r.Base != "" && a.Accepted && was.Accepted && string(a.State) == string(was.State)}
				old, recorded := r.Kubelets[label]
				if !recorded {
					r.Kubelets[label] = now
					added++
				}
				if sameButNames(old.Error, now.Error) {
					old.Error = now.Error
				}
				if recorded && old != now {
					t.Errorf("%s %s, kubelet %s: %+v, on record %+v", filepath.Base(file), r.Name, label, now, old)
				}
			}
		}
		if *update && added > 0 {
			if err := oracle.WriteRows(file, rows); err != nil {
				t.Fatal(err)
			}
		}
	}
}
