package format

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// Loss is something that a converted file lacks.
type Loss struct {
	Path   string `json:"path"`
	Reason string `json:"reason"`
}

// Losses tells the user why the kubelet target does not keep some data of content. It returns one reason for each of
// the paths. Where possible, the reason says what would keep the data: the same release with other feature gates, or a
// later release.
func Losses[S any](kind Kind[S], content *S, paths []string, target release.Kubelet, node *Node) (losses []Loss) {
	if len(paths) == 0 {
		return nil
	}
	unexplained := droppedBy(kind, content, target, node)
	reasons := map[string]string{}
	// Go through all kubelets from the target's release on, with every setting of the feature gates. The first kubelet
	// that keeps a path is named in the reason for that path.
	for _, k := range Kubelets(kind, &Question{}) {
		if k.Release < target.Release || len(unexplained) == 0 {
			continue
		}
		stillDropped := droppedBy(kind, content, k, node)
		if stillDropped == nil { // k refuses the content
			continue
		}
		reason := fmt.Sprintf("only kubelet %s and later keep it", k.Release)
		if k.Release == target.Release {
			reason = fmt.Sprintf("kubelet %s keeps it only with %s", k.Release, strings.Join(k.Gates.Names(), " and "))
		}
		for path := range unexplained {
			if !stillDropped[path] {
				reasons[path] = reason
				delete(unexplained, path)
			}
		}
	}
	for _, path := range paths {
		losses = append(losses, Loss{path, cmp.Or(reasons[path], "kubelet "+target.Release.String()+" does not keep it")})
	}
	return losses
}

// droppedBy returns the set of the paths in content that kubelet k loses when it restores it. It returns nil if k
// refuses the content.
func droppedBy[S any](kind Kind[S], content *S, k release.Kubelet, node *Node) map[string]bool {
	held := Restore(kind, content, k, node).Held
	if held == nil {
		return nil
	}
	dropped := map[string]bool{}
	for _, path := range kind.Lost(content, held) {
		dropped[path] = true
	}
	return dropped
}

// BothHalves returns the state that the file blob stores for older kubelets (legacy), and what that state should be
// (agreeing). agreeing is derived from content, the state that the same file stores for newer kubelets. Both results are
// nil if v stores the state only once.
func (v *Version[S]) BothHalves(blob []byte, content *S) (legacy, agreeing *S, err error) {
	stored, ok := v.New().(Halves[S])
	if !ok {
		return nil, nil, nil
	}
	decodeErr := json.Unmarshal(blob, stored)
	// Writing content in the older format and reading it back drops the fields that only the newer format has.
	inOlderFormat := v.New().(Halves[S]).Legacy()
	writeErr := inOlderFormat.Write(content)
	return stored.Legacy().Content(), inOlderFormat.Content(), errors.Join(decodeErr, writeErr)
}

// quotedKey matches a map key in a path, such as ["app"].
var quotedKey = regexp.MustCompile(`\["(?:[^"\\]|\\.)*"\]?`)

// Contradiction describes what a conversion loses if a file's two copies of the state differ at path. legacy is the
// value for older kubelets, and data is the value for newer ones, which is kept. A path such as a["b"].c is rewritten as
// a.b.c.
func Contradiction(path, legacy, data string) Loss {
	dotted := quotedKey.ReplaceAllStringFunc(path, func(step string) string {
		key, _ := strconv.Unquote(strings.Trim(step, "[]"))
		return "." + key
	})
	short := func(value string) string {
		const maxShown = 60
		if len(value) > maxShown {
			return "something else"
		}
		return cmp.Or(value, "nothing")
	}
	return Loss{dotted, fmt.Sprintf(
		"the copy for kubelets 1.36 and earlier has %s here, but the converted file uses the copy for newer kubelets, which has %s",
		short(legacy), short(data))}
}

// LossError is the error of a conversion that would lose data.
type LossError struct {
	Text  string
	Paths []string // where the data is; nil if no entry can be converted
}

func (e *LossError) Error() string { return e.Text }
