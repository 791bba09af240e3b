package host

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// maxYAMLPodSize is lower than maxPodSize, because YAML takes far more memory to parse than JSON.
const maxYAMLPodSize = 2 << 20

var (
	itemsKey          = regexp.MustCompile(`^items:\s*(#.*)?\s*$`)
	documentSeparator = regexp.MustCompile(`^---\s*(#.*)?\s*$`)
	// itemStart matches the first line of an element of a list.
	itemStart = regexp.MustCompile(`^ *-\s`)

	errNoPodList       = errors.New(`the YAML lacks the line "kind: List"; it may be truncated, or an error message of kubectl`)
	errYAMLPodTooLarge = fmt.Errorf("a pod is too large: the limit is %d MiB in YAML, so use kubectl get pods -o json", maxYAMLPodSize>>20)
)

// yamlPodSplitter cuts the output of kubectl get pods -o yaml into its pods, so that only one pod is in memory at a
// time. It relies on indentation: all lines of a pod are indented further than the dash that starts the pod.
type yamlPodSplitter struct {
	addPod func(podJSON []byte) error

	item     yamlPart // the element of "items" that is being read
	rest     yamlPart // the lines of the document that are outside "items"
	inItems  bool     // the lines that are being read belong to "items"
	indent   int      // of the dash before each item; indentUnknown before the first item
	anyFound bool     // the input has had a document that is not empty
}

const indentUnknown = -1

// yamlPart holds some lines of a YAML text. firstLine is the line number of the first, for error messages.
type yamlPart struct {
	text      []byte
	firstLine int
}

// parseYAMLPods passes each pod in src to addPod, as JSON. src has lists of pods or single pods, separated by "---".
// skippedLines is the number of lines that came before src.
func parseYAMLPods(src io.Reader, skippedLines int, addPod func(podJSON []byte) error) error {
	s := &yamlPodSplitter{addPod: addPod}
	lines := bufio.NewScanner(src)
	lines.Buffer(nil, maxYAMLPodSize)
	for number := skippedLines + 1; lines.Scan(); number++ {
		if err := s.addLine(append(bytes.Clone(lines.Bytes()), '\n'), number); err != nil {
			return err
		}
	}
	if errors.Is(lines.Err(), bufio.ErrTooLong) {
		return errYAMLPodTooLarge
	}
	if lines.Err() != nil {
		return lines.Err()
	}
	if err := s.endDocument(); err != nil {
		return err
	}
	if !s.anyFound {
		return errNoPodList
	}
	return nil
}

// addLine processes the next line of a YAML list of pods; number is its line number. A line inside "items" is added to the
// current pod, and any other line to the rest of the document. When a line shows that a pod has ended, that pod is passed
// to s.addPod.
func (s *yamlPodSplitter) addLine(line []byte, number int) error {
	if documentSeparator.Match(line) {
		return s.endDocument()
	}
	content := bytes.TrimLeft(line, " ")
	indent := len(line) - len(content)
	isBlankOrComment := len(bytes.TrimSpace(content)) == 0 || content[0] == '#'
	mayStartItem := s.indent == indentUnknown || indent == s.indent // the dashes of all items are in the same column
	startsItem := s.inItems && mayStartItem && itemStart.Match(line)
	continuesItem := s.inItems && !startsItem && (indent > 0 || isBlankOrComment)
	if continuesItem {
		return s.item.add(line, number)
	}
	if err := s.endItem(); err != nil {
		return err
	}
	if startsItem {
		s.indent = indent
		return s.item.add(line, number)
	}
	// The line belongs to no item. If it is the key "items:", a list begins after it. Any other line ends an open list.
	s.inItems = itemsKey.Match(line)
	if s.inItems {
		s.indent = indentUnknown
	}
	return s.rest.add(line, number)
}

// endItem decodes the list item whose lines have been collected in s.item, and passes that pod to s.addPod. It does nothing
// if no lines have been collected.
func (s *yamlPodSplitter) endItem() error {
	var pods []json.RawMessage // the lines include the item's dash, so they decode as a list of one pod
	if err := s.item.decode(&pods); err != nil {
		return err
	}
	s.item = yamlPart{}
	return s.addPods(pods)
}

// endDocument finishes one YAML document. It passes the pods that are still outstanding to s.addPod: the last item of a
// list, or the document itself if it is a single pod. It ignores an empty document, and fails for one of any other kind.
func (s *yamlPodSplitter) endDocument() error {
	if err := s.endItem(); err != nil {
		return err
	}
	// s.rest has the lines of the document that belong to no item of the list. For a single pod, that is all of them.
	rest := s.rest
	s.rest = yamlPart{}
	s.inItems = false
	var document *struct {
		Kind  string            `json:"kind"`
		Items []json.RawMessage `json:"items"` // if they are written within [ ]
	}
	if err := rest.decode(&document); err != nil || document == nil {
		return err
	}
	s.anyFound = true
	switch document.Kind {
	case "List", "PodList":
		return s.addPods(document.Items)
	case "Pod":
		var pod json.RawMessage
		if err := rest.decode(&pod); err != nil {
			return err
		}
		return s.addPod(pod)
	}
	// A truncated list is still valid YAML. It is noticed here, because kubectl prints the kind after the items.
	return errNoPodList
}

// addPods passes the JSON of each pod to s.addPod, and stops at the first error.
func (s *yamlPodSplitter) addPods(pods []json.RawMessage) error {
	for _, pod := range pods {
		if err := s.addPod(pod); err != nil {
			return err
		}
	}
	return nil
}

// add appends a line to this part of a YAML document; number is the line's number in the input. It fails if the part grows
// too large.
func (p *yamlPart) add(line []byte, number int) error {
	if len(p.text)+len(line) > maxYAMLPodSize {
		return errYAMLPodTooLarge
	}
	if p.text == nil {
		p.firstLine = number
	}
	p.text = append(p.text, line...)
	return nil
}

// decode converts the part to JSON, and stores that in target. It leaves target alone if the part has no lines. The
// error of the YAML parser is not passed on, since it may quote a secret and its line numbers are those of the part.
func (p *yamlPart) decode(target any) error {
	if p.text == nil {
		return nil
	}
	text, err := yamldoc.ToJSON(p.text)
	if errors.Is(err, yamldoc.ErrTooLarge) {
		return err
	}
	if err != nil || json.Unmarshal(text, target) != nil {
		return fmt.Errorf("the YAML that starts at line %d is not a valid pod or list of pods", p.firstLine)
	}
	return nil
}
