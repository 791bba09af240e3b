package inventory

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/kubepod"
	"github.com/kubeckpt/ckpt/internal/sorted"
	"github.com/kubeckpt/ckpt/internal/text/oldjson"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// MaxManifest is the size in bytes of the largest manifest that is read.
const MaxManifest = 2 << 20

var errManifestSize = limitError{fmt.Errorf("a manifest may have at most %d MiB", MaxManifest>>20)}

// ParseManifest reads YAML or JSON with one pod, or one object that has a pod template. It searches all documents and
// Lists, and skips other objects. It refuses unknown and duplicate fields of the pod, and resources that the API server
// would refuse.
//
// The Spec has no UID and no status. Like every Spec, it has the API server's default requests: a limit without a
// request sets the request, and missing pod-level requests for CPU, memory and hugepages come from the containers.
func ParseManifest(text []byte) (*Spec, error) {
	if len(text) > MaxManifest {
		return nil, errManifestSize
	}
	if bytes.Contains(text, []byte("\n\u00a0")) {
		return nil, errors.New("not a manifest: it is indented with no-break spaces, as on a web page; replace them with spaces")
	}
	documents, err := yamldoc.ReadAll(text)
	if err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	var search podSearch
	for i, d := range documents {
		switch d.Value.(type) {
		case map[string]any, []any: // an object or a list may contain pods
		default:
			return nil, fmt.Errorf("not a manifest: document %d is plain text", i+1)
		}
		search.duplicates = d.Duplicates
		if err := search.visit(d.Value, nil, nil); err != nil { // a whole document has no path and no owner
			return nil, err
		}
	}
	pod, err := search.onlyPod()
	if err != nil {
		return nil, err
	}
	object, err := pod.decode()
	if err != nil {
		return nil, err
	}
	return object.toValidSpec()
}

// mapping is an object of a manifest, or a part of one.
type mapping = map[string]any

// podSpecPaths say where the built-in kinds have the spec of their pods.
var podSpecPaths = map[string]string{
	"Pod":                   "spec",
	"PodTemplate":           "template.spec",
	"DaemonSet":             "spec.template.spec",
	"Deployment":            "spec.template.spec",
	"Job":                   "spec.template.spec",
	"ReplicaSet":            "spec.template.spec",
	"ReplicationController": "spec.template.spec",
	"StatefulSet":           "spec.template.spec",
	"CronJob":               "spec.jobTemplate.spec.template.spec",
}

// resourceFields decide what a pod requests. If one is found outside the spec of a pod, its indentation is wrong.
var resourceFields = []string{"containers", "initContainers", "overhead", "resourceClaims", "resources", "limits", "requests", "cpu", "memory"}

// foundPod is the spec of a pod in a manifest.
type foundPod struct {
	owner      mapping // the pod or workload
	spec       mapping
	at         *yamldoc.Path // where spec is in its document
	duplicates []string      // the paths of the keys that occur twice in that document
}

// podSearch finds the specs of pods in a manifest.
type podSearch struct {
	found      []foundPod
	duplicates []string // the paths of the keys that occur twice in the current document
}

// visit searches a decoded value for pod specs at any depth, and records them in s.found. at is the value's path in its
// document. owner is the innermost enclosing Kubernetes object, or nil for a whole document.
func (s *podSearch) visit(value any, at *yamldoc.Path, owner mapping) error {
	if list, isList := value.([]any); isList {
		for i, element := range list {
			if err := s.visit(element, at.Index(i), owner); err != nil {
				return err
			}
		}
		return nil
	}
	object, isObject := value.(mapping)
	if !isObject { // a scalar cannot contain a pod
		return nil
	}
	if owner == nil || isKubernetesObject(object) {
		owner = object
		if path := builtInSpecPath(object); path != nil {
			return s.addBuiltIn(object, at, path)
		}
	}
	// A custom resource can have a pod anywhere, so any object with a list of containers counts as a pod's spec.
	if containers, _ := object["containers"].([]any); slices.ContainsFunc(containers, isMapping) {
		s.found = append(s.found, foundPod{owner: owner, spec: object, at: at, duplicates: s.duplicates})
		return nil
	}
	for _, key := range sorted.Keys(object) {
		if key == "status" { // it describes what exists, not what is requested
			continue
		}
		if err := s.visit(object[key], at.Key(key), owner); err != nil {
			return err
		}
	}
	return nil
}

// isKubernetesObject reports whether a mapping is a whole object with a kind. A mere reference to one, such as the
// target of an autoscaler, has a kind too, but neither metadata nor a spec.
func isKubernetesObject(object mapping) bool {
	kind, _ := object["kind"].(string)
	return kind != "" && (object["metadata"] != nil || object["spec"] != nil)
}

// builtInSpecPath returns the keys that lead to the pod's spec in an object of a built-in kind, such as a Deployment.
// It returns nil for any other object.
func builtInSpecPath(object mapping) []string {
	kind, _ := object["kind"].(string)
	apiVersion, _ := object["apiVersion"].(string)
	isCustom := strings.Contains(apiVersion, ".") // such as the Job of batch.volcano.sh
	if podSpecPaths[kind] == "" || isCustom {
		return nil
	}
	return strings.Split(podSpecPaths[kind], ".")
}

func isMapping(value any) bool {
	_, ok := value.(mapping)
	return ok
}

// addBuiltIn records the pod spec of an object of a built-in kind, such as a Deployment. at is where the object is in
// its document, and path leads from there to the spec. It fails if the spec is missing, or if a level above it has
// invalid metadata or a misplaced resource field.
func (s *podSearch) addBuiltIn(owner mapping, at *yamldoc.Path, path []string) error {
	object := owner
	for _, key := range path {
		for _, name := range resourceFields {
			if _, misplaced := object[name]; misplaced {
				return fmt.Errorf("unknown field %s: check its indentation", at.Key(name))
			}
		}
		if err := kubepod.CheckMetadata(object["metadata"], at.Key("metadata")); err != nil {
			return err
		}
		at = at.Key(key)
		object, _ = object[key].(mapping)
		if object == nil {
			return fmt.Errorf("%s has no %s", describe(owner), at)
		}
	}
	s.found = append(s.found, foundPod{owner: owner, spec: object, at: at, duplicates: s.duplicates})
	return nil
}

// onlyPod returns the one pod that was found. If there is none or more than one, it returns an error, which names the
// first few.
func (s *podSearch) onlyPod() (foundPod, error) {
	if len(s.found) == 1 {
		return s.found[0], nil
	}
	const mostNames = 3
	var names []string
	for _, pod := range s.found[:min(len(s.found), mostNames)] {
		names = append(names, describe(pod.owner))
	}
	if len(s.found) > mostNames {
		names = append(names, "…")
	}
	text := fmt.Sprintf("expected one pod or pod template with containers, found %d", len(s.found))
	if len(names) > 0 {
		text += ": " + strings.Join(names, ", ")
	}
	return foundPod{}, errors.New(text)
}

// describe names an object in a message, such as Deployment "upf".
func describe(object mapping) string {
	kind, _ := object["kind"].(string)
	metadata, _ := object["metadata"].(mapping)
	name, _ := metadata["name"].(string)
	// The widths cut off a kind or a name that is longer than a valid one.
	return fmt.Sprintf("%.64s %.253q", cmp.Or(kind, "object"), name)
}

// encloses reports whether the path inner, such as spec.containers[0], is the path outer or lies below it. The empty path
// is the whole document.
func encloses(outer, inner string) bool {
	return outer == "" || inner == outer || strings.HasPrefix(inner, outer+".") || strings.HasPrefix(inner, outer+"[")
}

// decode converts the pod's spec, together with the metadata of the object that contains it, to a podObject. It fails
// if the spec has duplicate or unknown fields, or a value of the wrong type.
func (p foundPod) decode() (*podObject, error) {
	specPath := p.at.String()
	for _, duplicate := range p.duplicates {
		// A duplicate that encloses the spec, such as a second "spec", is what remains of another document without "---".
		if encloses(duplicate, specPath) || encloses(specPath, duplicate) {
			return nil, fmt.Errorf("duplicate field %s: is a \"-\" or \"---\" missing?", duplicate)
		}
	}
	if err := kubepod.CheckSpec(p.spec, p.at); err != nil {
		return nil, err
	}
	text, err := json.Marshal(mapping{"metadata": p.owner["metadata"], "spec": p.spec})
	if err != nil {
		return nil, fmt.Errorf("not a manifest: %w", err)
	}
	object := new(podObject)
	err = oldjson.Unmarshal(text, object)
	if typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err); ok {
		return nil, fmt.Errorf("%s cannot be a %s: put it in quotes", lowerInitials(typeErr.Field), typeErr.Value)
	}
	return object, err
}
