package host

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"sync"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node"
)

const (
	maxPodSize  = 16 << 20 // several times what the API server accepts
	maxPodNames = 48 << 20 // some 250,000 pods; Kubernetes supports 150,000
	podNameCost = 100      // beside the text
)

// PodCache lets many nodes share one reading of Options.Pods.
type PodCache struct {
	once  sync.Once
	names map[string]node.Pod
	err   error
}

// readPodList reads the names in Options.Pods, a file inside the root or else outside.
func (r *reader) readPodList() error {
	if r.opts.Pods != input.Stdin && exists(r.files, r.opts.Pods) {
		return r.streamPods(r.files, r.Pods)
	}
	c := cmp.Or(r.opts.PodCache, new(PodCache))
	c.once.Do(func() {
		c.names = map[string]node.Pod{}
		c.err = r.streamPods(new(input.Reader), c.names)
	})
	maps.Copy(r.Pods, c.names)
	return c.err
}

// streamPods never holds the list whole: that of a large cluster has gigabytes.
func (r *reader) streamPods(files *input.Reader, pods map[string]node.Pod) error {
	name, src := r.opts.Pods, cmp.Or[io.Reader](r.opts.Stdin, os.Stdin)
	if name != input.Stdin {
		f, err := files.Open(name)
		if err != nil {
			return err
		}
		defer f.Close()
		src = f
	}
	if err := parsePods(src, pods); err != nil {
		return fmt.Errorf("%q: %w", name, err)
	}
	return nil
}

// parsePods reads what kubectl get pods -o json prints: a list, or one pod.
func parsePods(src io.Reader, pods map[string]node.Pod) error {
	p := &podParser{src: io.LimitedReader{R: src, N: maxPodSize}, pods: pods}
	p.Decoder = json.NewDecoder(&p.src)
	switch err := p.parseDocument(); {
	case err == nil || err == errTooManyPods:
		return err
	case p.src.N == 0:
		return fmt.Errorf("a pod is too large: the limit is %d MiB", maxPodSize>>20)
	default:
		return fmt.Errorf("not the output of kubectl get pods -o json: %w", err)
	}
}

var errTooManyPods = fmt.Errorf("too many pods: the limit for their names is %d MiB", maxPodNames>>20)

type podParser struct {
	*json.Decoder
	src  io.LimitedReader // refilled after each pod
	pods map[string]node.Pod
	held int
}

type podMetadata struct {
	Namespace, Name, UID string
	Annotations          struct {
		// The kubelet knows a static pod by the hash of its file.
		Hash string `json:"kubernetes.io/config.hash"`
	}
}

func (p *podParser) parseDocument() error {
	if err := p.forEachChild('{', p.parseMember); err != nil {
		return err
	}
	if _, err := p.Token(); err != io.EOF {
		return errors.New("text follows the list")
	}
	return nil
}

// forEachChild calls read for the members of an object, or the elements of an array.
func (p *podParser) forEachChild(open json.Delim, read func() error) error {
	token, err := p.Token()
	if err != nil || token == nil {
		return err
	}
	if token != open {
		return fmt.Errorf("expected %v before byte %d", open, p.InputOffset())
	}
	for p.More() {
		if err := read(); err != nil {
			return err
		}
	}
	_, err = p.Token()
	return err
}

func (p *podParser) parseMember() error {
	switch key, err := p.Token(); {
	case err != nil:
		return err
	case key == "items":
		return p.forEachChild('[', p.parseItem)
	case key == "metadata":
		var m podMetadata
		if err := p.Decode(&m); err != nil {
			return err
		}
		return p.addPod(m)
	}
	return p.Decode(new(json.RawMessage))
}

func (p *podParser) parseItem() error {
	var pod struct{ Metadata podMetadata }
	if err := p.Decode(&pod); err != nil {
		return err
	}
	return p.addPod(pod.Metadata)
}

func (p *podParser) addPod(m podMetadata) error {
	uid := cmp.Or(m.Annotations.Hash, m.UID)
	p.held += podNameCost + len(uid) + len(m.Namespace) + len(m.Name)
	if p.held > maxPodNames {
		return errTooManyPods
	}
	p.src.N = maxPodSize
	if uid != "" {
		p.pods[uid] = node.Pod{Namespace: m.Namespace, Name: m.Name}
	}
	return nil
}
