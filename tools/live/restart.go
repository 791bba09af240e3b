//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"hash/crc32"
	"hash/fnv"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/tools/machine"
	"github.com/kubeckpt/ckpt/tools/upstream"
)

// parallelNodes run at once. A kubelet mostly waits for its next poll of the runtime.
const parallelNodes = 5

// playRestarts records count random nodes for each version. Without a file to keep the
// recordings in, it compares them with ckpt.
func playRestarts(cache string, versions []string, count int, seed uint64, keep string) error {
	cache, err := upstream.Cache(cache)
	if err != nil {
		return err
	}
	tmp, err := os.MkdirTemp("", "live")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	path := keep
	if keep == "" {
		path = filepath.Join(tmp, "recordings")
	}
	file, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer file.Close()
	for _, version := range versions {
		binary, err := upstream.Kubelet(cache, version)
		if err != nil {
			return err
		}
		var nodes sync.WaitGroup
		var mu sync.Mutex // for file and err
		slots := make(chan struct{}, parallelNodes)
		for i := range count {
			slots <- struct{}{}
			nodes.Go(func() {
				defer func() { <-slots }()
				t := trial{binary: binary, release: upstream.Minor(version)}
				t.name = fmt.Sprintf("node-%s-%d-%03d", t.release, seed, i)
				t.workload = randomWorkload(rand.New(rand.NewPCG(seed, uint64(crc32.ChecksumIEEE([]byte(t.name))))), t.release)
				failed := t.play(filepath.Join(tmp, t.name))
				mu.Lock()
				defer mu.Unlock()
				if failed != nil {
					err = errors.Join(err, fmt.Errorf("%s: %w", t.name, failed))
				}
				for _, rec := range t.recordings {
					err = errors.Join(err, json.NewEncoder(file).Encode(rec))
				}
			})
		}
		if nodes.Wait(); err != nil {
			return err
		}
	}
	if keep != "" {
		return file.Close()
	}
	return replayFile(path, nil)
}

// trial is one workload on a live kubelet.
type trial struct {
	workload
	name, release, binary string

	node       *node
	admitted   []string // pod UIDs
	recordings []recording
}

func (t *trial) play(dir string) (err error) {
	if t.node, err = newNode(dir); err != nil {
		return err
	}
	defer func() {
		t.node.runtime.stop()
		err = errors.Join(err, command(dir).Run(), os.RemoveAll(dir))
	}()
	// The kubelet misses a manifest that is written before it watches the directory.
	t.node.machine, t.node.flags = t.machine, strings.Fields(flags+" --file-check-frequency=3s")
	if err := errors.Join(t.machine.Write(dir), t.presetActuated()); err != nil {
		return err
	}
	if failure, err := t.run(t.settings, t.offerPods); err != nil || failure != "" {
		return errors.Join(err, errors.New(failure))
	}
	for i, config := range t.restarts {
		if len(t.admitted) == 0 {
			break
		}
		rec, err := t.restart(fmt.Sprintf("%s/restart%d", t.name, i), config)
		if err != nil {
			return err
		}
		t.recordings = append(t.recordings, rec)
		if rec.Failure != "" || len(rec.Rejected)+len(rec.Moved) > 0 {
			break
		}
	}
	return nil
}

// presetActuated records pod-level resources as applied. Otherwise kubelet 1.36 tries to resize
// each new pod's cgroup, and panics because there is none here.
func (t *trial) presetActuated() error {
	type entry struct {
		ContainerResources struct{}
		PodLevelResources  *resources
	}
	entries := map[string]entry{}
	for i, spec := range t.pods {
		if spec.Resources != nil && t.release == "1.36" {
			entries[uid(fmt.Sprint("p", i))] = entry{PodLevelResources: spec.Resources}
		}
	}
	if len(entries) == 0 {
		return nil
	}
	data, err := json.Marshal(map[string]map[string]entry{"entries": entries})
	sum := fnv.New32a()
	fmt.Fprintf(sum, "(string)%s", data)
	return errors.Join(err, machine.Put(t.node.path("actuated_pods_state"), fmt.Sprintf(`{"data":%q,"checksum":%d}`, data, sum.Sum32())))
}

// run starts a kubelet and a device plugin. As on a real node, the plugin races with the
// admission of the pods that are already there.
func (t *trial) run(config settings, during func(*kubelet) error) (failure string, err error) {
	text, err := json.Marshal(config)
	if err = errors.Join(err, machine.Put(t.node.path("config.yaml"), string(text))); err != nil {
		return "", err
	}
	return t.node.run(t.binary, map[string]pod{}, func(k *kubelet) error {
		end, err := t.node.offerDevices()
		if err != nil {
			return err
		}
		defer end()
		if err := k.says("Processed device updates for resource"); err != nil {
			return err
		}
		return during(k)
	})
}

// offerPods adds the pods one by one, and removes those that the kubelet rejects.
func (t *trial) offerPods(k *kubelet) error {
	n := t.node
	for i, spec := range t.pods {
		name := fmt.Sprint("p", i)
		rec, err := n.record(t.name+"/"+name, t.release, t.settings)
		if err != nil {
			return err
		}
		rec.Offered = &spec
		lasting := slices.DeleteFunc(slices.Concat(spec.InitContainers, spec.Containers), func(c containerSpec) bool { return strings.HasPrefix(c.Name, initPrefix) })
		seen := 0
		k.change(func() { seen = bytes.LastIndexByte(k.log, '\n') + 1 })
		if err := n.addPod(name, spec); err != nil {
			return err
		}
		decided := false
		k.await(func() bool {
			rec.Rejected, seen = rejections(k.log[seen:]), bytes.LastIndexByte(k.log, '\n')+1
			decided = len(rec.Rejected) > 0 || n.runtime.running(uid(name)) == len(lasting)
			return decided || k.ended
		})
		switch {
		case !decided:
			err = fmt.Errorf("pod %s neither runs nor is rejected", name)
		case len(rec.Rejected) > 0:
			err = os.Remove(n.path("manifests/" + name + ".yaml"))
		default:
			t.admitted = append(t.admitted, uid(name))
			rec.Assigned, err = n.assignments(uid(name))
		}
		if err != nil {
			return err
		}
		t.recordings = append(t.recordings, rec)
	}
	return nil
}

// restart starts the kubelet again on the files that it left.
func (t *trial) restart(name string, config settings) (recording, error) {
	n := t.node
	rec, err := n.record(name, t.release, config)
	if err != nil {
		return rec, err
	}
	before := map[string]map[string]assignment{}
	for _, uid := range t.admitted {
		if before[uid], err = n.assignments(uid); err != nil {
			return rec, err
		}
	}
	rec.Failure, err = t.run(config, func(k *kubelet) error {
		if err := k.says(`"SyncLoop ADD" source="file" pods=["`); err != nil {
			return err
		}
		// One loop admits all pods: when it reaches another pod, it is done with those before.
		// This one is too large to run, and so leaves nothing behind.
		last := pod{Containers: []containerSpec{{Name: "c", Image: "i:1", Resources: resources{Requests: map[string]string{"cpu": "1000"}}}}}
		if err := n.addPod("last", last); err != nil {
			return err
		}
		err := k.says(`pods=["default/last-node"]`)
		k.change(func() { rec.Rejected = rejections(k.log) })
		delete(rec.Rejected, uid("last"))
		return errors.Join(err, os.Remove(n.path("manifests/last.yaml")))
	})
	for _, uid := range t.admitted {
		after, unread := n.assignments(uid)
		if _, rejected := rec.Rejected[uid]; !rejected && !reflect.DeepEqual(before[uid], after) {
			rec.Moved = append(rec.Moved, uid)
		}
		err = errors.Join(err, unread)
	}
	return rec, err
}
