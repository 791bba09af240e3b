package host

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/host/unpack"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/inventory"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/charset"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// Limits for a list of pods, in bytes.
const (
	maxPodSize  = 16 << 20 // the JSON of one pod; several times what the API server accepts
	maxPodNames = 48 << 20 // the memory for all names; enough for some 250,000 pods, while Kubernetes supports 150,000
	maxPodSpecs = 64 << 20 // the memory for all specs; enough for some 100,000 pods with two containers
)

// These are the approximate bytes of memory that each kept item takes, in addition to its text.
const (
	podNameCost   = 100
	podSpecCost   = 300
	containerCost = 120
	resourceCost  = 400
)

var errTooManyPods = fmt.Errorf("too many pods: the limit for their names is %d MiB", maxPodNames>>20)

var errSeveralLists = errors.New("the input has several lists or pods in a row, but --pods takes one list: kubectl get pods -A -o json")

// podList holds the names and resource specs from the output of kubectl get pods. It does not change once it is
// read.
type podList struct {
	names    map[string]node.Pod          // by UID
	specs    map[string]*inventory.Spec   // by UID
	byNode   map[string][]*inventory.Spec // the same specs, by the name of their node; a pod without a node is left out
	unusable map[string]unusableSpec      // by UID
	// specsDropped is set if the specs took too much memory. Only names is then filled.
	specsDropped bool
}

// unusableSpec says why the spec of a listed pod is left out: it is malformed, incomplete or too large.
type unusableSpec struct {
	node string
	err  error
}

// checkPodsOf returns an error if a pod of one node is malformed, which no API server prints. The pods of other nodes do not
// matter. knownUIDs are the pods that the node's own files mention.
func (l *podList) checkPodsOf(nodeName string, knownUIDs map[string]bool) error {
	for uid, spec := range sorted.All(l.unusable) {
		_, isMalformed := errors.AsType[inventory.MalformedError](spec.err)
		isOnNode := knownUIDs[uid] || (spec.node != "" && spec.node == nodeName)
		if isOnNode && isMalformed && !inventory.IsPastLimit(spec.err) {
			return fmt.Errorf("not the output of kubectl get pods: in pod %.320q, %w", l.names[uid].String(), spec.err)
		}
	}
	return nil
}

// specsOfNode returns the specs of one node's pods from the list. knownUIDs are the pods that the node's own files mention.
// It returns all pods that the list places on the same node as one of them, and also the known pods that have no node in
// the list.
//
// It looks the node up by hostName only if knownUIDs is empty, since a cloud provider may rename a node and another cluster
// may use the same name.
func (l *podList) specsOfNode(hostName string, knownUIDs map[string]bool) (specs []*inventory.Spec) {
	if len(knownUIDs) == 0 {
		return l.byNode[hostName]
	}
	nodeNames := map[string]bool{}
	for _, uid := range sorted.Keys(knownUIDs) {
		spec := l.specs[uid]
		if spec == nil {
			continue
		}
		if spec.Node == "" {
			specs = append(specs, spec)
		} else {
			nodeNames[spec.Node] = true
		}
	}
	for _, name := range sorted.Keys(nodeNames) {
		specs = append(specs, l.byNode[name]...)
	}
	return specs
}

// readPodList reads the pipe or file Options.Pods. It looks for a file inside the root first, and then on this machine.
// A pipe or a file on this machine is read only once for each Cache.
func (r *reader) readPodList() (*podList, error) {
	files := *r.files.root
	files.Tap = nil // a list of pods may have secrets, so ckpt collect must not record the file
	if r.opts.Pipes[r.opts.Pods] == nil && exists(&files, r.opts.Pods) {
		return r.streamPods(&files)
	}
	return r.opts.cache().pods.get(func() (*podList, error) { return r.streamPods(new(input.Reader)) })
}

// streamPods parses Options.Pods pod by pod: the list of a large cluster has gigabytes.
func (r *reader) streamPods(files *input.Reader) (*podList, error) {
	name := r.opts.Pods
	var src io.Reader
	if pipe := r.opts.Pipes[name]; pipe != nil {
		src = pipe
	} else {
		f, err := files.Open(name)
		if err != nil {
			return nil, err
		}
		defer f.Close()
		src = f
	}
	src, err := unpack.Decompress(src)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", name, err)
	}
	list, err := parsePods(src, maxPodSpecs)
	if err != nil {
		return nil, fmt.Errorf("%q: %w", name, r.opts.maskParseError(err))
	}
	return list, nil
}

// parsePods reads what kubectl get pods prints with -o json or -o yaml: a list, or one pod. It returns the names and the
// specs of the pods. If the specs together would take more than specLimit bytes of memory, it returns only the names.
func parsePods(src io.Reader, specLimit int) (*podList, error) {
	list := &podList{names: map[string]node.Pod{}, specs: map[string]*inventory.Spec{}, byNode: map[string][]*inventory.Spec{},
		unusable: map[string]unusableSpec{}}
	p := &podParser{
		list:          list,
		specBytesLeft: specLimit,
		members:       map[string]json.RawMessage{},
		resources:     map[string]kubelet.ResourceList{},
	}
	text := bufio.NewReader(charset.NewReader(src))
	skipped, head, err := skipWarnings(text)
	switch {
	case err != nil:
		return nil, err
	case len(head) == 0:
		return nil, errors.New("the input is empty; check whether kubectl printed an error")
	case yamlStart.Match(head):
		return list, parseYAMLPods(text, skipped, p.addPod)
	case jsonStart.Match(head) && !charset.Detect(head).IsUTF16():
		return list, p.parseJSON(text)
	}
	return nil, charset.Cause(head, fmt.Errorf("not the output of kubectl get pods -o json: line %d is neither JSON nor YAML", skipped+1))
}

// These match the start of a line.
var (
	// ignoredLine is an empty line, a warning of kubectl, or a line of its log. 2>&1 and ssh -t put those before the list.
	ignoredLine = regexp.MustCompile(`^([ \t\r]*\n|(?i:warning):|[IWE]\d{4} \d\d:)`)
	yamlStart   = regexp.MustCompile(`^(---|#|\w+:)`)
	jsonStart   = regexp.MustCompile(`^\s*([{\[]|null|$)`)
)

// skipWarnings consumes the lines that precede a list of pods in kubectl's output, such as warnings, and returns their
// number. head has the first bytes of the remaining text, which are not consumed.
func skipWarnings(text *bufio.Reader) (skipped int, head []byte, err error) {
	const headSize = 256
	for ; ; skipped++ {
		head, err = text.Peek(headSize)
		if err != nil && err != io.EOF {
			return skipped, nil, err
		}
		if !ignoredLine.Match(head) {
			return skipped, head, nil
		}
		_, err = text.ReadSlice('\n')
		for err == bufio.ErrBufferFull { // the line is longer than the buffer
			_, err = text.ReadSlice('\n')
		}
		if err != nil && err != io.EOF {
			return skipped, nil, err
		}
	}
}

// parseJSON reads the output of kubectl get pods -o json, and adds its pods to p.list. It reads at most maxPodSize bytes for
// each pod.
func (p *podParser) parseJSON(text io.Reader) error {
	p.src = io.LimitedReader{R: text, N: maxPodSize}
	p.Decoder = json.NewDecoder(&p.src)
	switch err := p.parseDocument(); {
	case err == nil || err == errTooManyPods || err == errSeveralLists:
		return err
	case p.src.N == 0: // the reader has reached its limit within one pod
		return fmt.Errorf("a pod is too large: the limit is %d MiB", maxPodSize>>20)
	default:
		return fmt.Errorf("not the output of kubectl get pods -o json: %w", err)
	}
}

// podParser decodes the output of kubectl get pods -o json into a podList, one pod at a time and in bounded memory.
type podParser struct {
	*json.Decoder
	src  io.LimitedReader // the input of the Decoder; its limit is reset to maxPodSize after each pod
	list *podList
	// members has the top-level "metadata", "spec" and "status" of the document, in case the document is a single pod.
	members map[string]json.RawMessage
	// resources has each distinct list of resources once, by its printed form, so that replicas of a pod can share it.
	resources     map[string]kubelet.ResourceList
	nameBytes     int // the estimated memory that list.names takes so far
	specBytesLeft int // the memory that further specs may still take
}

// parseDocument reads the whole JSON document, and adds its pods to p.list. The document is either a list of pods or a single
// pod. Text after it is an error.
func (p *podParser) parseDocument() error {
	if err := p.forEachChild('{', p.parseMember); err != nil {
		return err
	}
	switch next, err := p.Token(); {
	case next == json.Delim('{'):
		return errSeveralLists
	case err != io.EOF:
		return errors.New("there is more text after the list")
	}
	// Treat the top-level members as one more pod. For a list, that pod has no UID, and is ignored.
	pod, err := json.Marshal(p.members)
	if err != nil {
		return err
	}
	return p.addPod(pod)
}

// forEachChild consumes the next JSON object or array, which must begin with the delimiter open. It calls read to
// consume each member or element. A null counts as empty.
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
	_, err = p.Token() // the closing delimiter
	return err
}

// parseMember reads one member of the top-level JSON object. If its key is "items", the pods in it are added to the list.
// The values of "metadata", "spec" and "status" are kept in p.members, in case the document is a single pod. Any other
// member is skipped.
func (p *podParser) parseMember() error {
	key, err := p.Token()
	if err != nil {
		return err
	}
	if key == "items" {
		return p.forEachChild('[', p.parseItem)
	}
	var value json.RawMessage
	err = p.Decode(&value)
	if name, _ := key.(string); name == "metadata" || name == "spec" || name == "status" {
		p.members[name] = value
	}
	return err
}

// parseItem reads and adds the next pod of the list, and renews the size limit for the one after it.
func (p *podParser) parseItem() error {
	var pod json.RawMessage
	if err := p.Decode(&pod); err != nil {
		return err
	}
	p.src.N = maxPodSize
	return p.addPod(pod)
}

// addPod records the name of the pod whose JSON is text. It also keeps the pod's spec, or why that cannot be used, unless the
// specs have exceeded their memory limit.
func (p *podParser) addPod(text []byte) error {
	var specErr error
	if !p.list.specsDropped {
		var spec *inventory.Spec
		spec, specErr = inventory.ParsePod(text)
		if specErr == nil {
			p.addSpec(spec)
			return p.addName(spec.UID, node.Pod{Namespace: spec.Namespace, Name: spec.Name})
		}
	}
	var pod struct{ Metadata inventory.Metadata }
	if err := oldjson.Unmarshal(text, &pod); err != nil {
		return err
	}
	uid := pod.Metadata.KubeletUID()
	if specErr != nil && uid != "" {
		var placed struct{ Spec struct{ NodeName string } }
		_ = json.Unmarshal(text, &placed) // without a node's name, the pod is matched by its UID alone
		p.list.unusable[uid] = unusableSpec{placed.Spec.NodeName, specErr}
		p.nameBytes += podNameCost + len(placed.Spec.NodeName)
	}
	return p.addName(uid, node.Pod{Namespace: pod.Metadata.Namespace, Name: pod.Metadata.Name})
}

// addName records a pod's name, unless uid is empty. It fails once all names together exceed maxPodNames.
func (p *podParser) addName(uid string, name node.Pod) error {
	p.nameBytes += podNameCost + len(uid) + len(name.Namespace) + len(name.Name)
	if p.nameBytes > maxPodNames {
		return errTooManyPods
	}
	if uid != "" {
		p.list.names[uid] = name
	}
	return nil
}

// addSpec stores a pod's spec by UID and by node, unless it has no UID or is stored already. It subtracts the spec's
// estimated size from p.specBytesLeft, the number of bytes that specs may still take. When that is used up, it drops all
// specs and sets specsDropped.
func (p *podParser) addSpec(spec *inventory.Spec) {
	if spec.UID == "" || p.list.specs[spec.UID] != nil {
		return
	}
	p.specBytesLeft -= podSpecCost + len(spec.Node)
	p.internResources(&spec.Overhead)
	if spec.Resources != nil {
		p.internResources(&spec.Resources.Requests, &spec.Resources.Limits)
	}
	for i := range spec.Containers {
		c := &spec.Containers[i]
		p.specBytesLeft -= containerCost + len(c.Name)
		p.internResources(&c.Resources.Requests, &c.Resources.Limits)
	}
	p.list.specs[spec.UID] = spec
	if spec.Node != "" {
		p.list.byNode[spec.Node] = append(p.list.byNode[spec.Node], spec)
	}
	if p.specBytesLeft < 0 {
		p.list.specs = nil
		p.list.byNode = nil
		p.list.specsDropped = true
		p.resources = nil
	}
}

// internResources makes equal resource lists share one map, to save memory. It subtracts the size of each new map from
// p.specBytesLeft, the number of bytes that pod specs may still take.
func (p *podParser) internResources(lists ...*kubelet.ResourceList) {
	for _, list := range lists {
		if len(*list) == 0 {
			*list = nil
			continue
		}
		key := fmt.Sprintf("%q", *list) // fmt sorts a map, so equal lists get the same key
		if p.resources[key] == nil {
			p.resources[key] = *list
			mapBytes := resourceCost * (1 + len(*list)) // the map itself, and each entry
			textBytes := 2 * len(key)                   // the text is held both in the map and in its key
			p.specBytesLeft -= mapBytes + textBytes
		}
		*list = p.resources[key]
	}
}
