package report

import (
	"fmt"
	"io"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/node/assess"
)

// npd writes one line of ASCII for all files: the worst one, and how many more
// are bad.
type npd struct {
	w      io.Writer
	worst  File
	files  int
	bad    int  // that are not calm
	states bool // some are not the kubelet's
}

func (n *npd) add(f File) error {
	if n.files == 0 || urgency(f) < urgency(n.worst) {
		n.worst = f
	}
	n.files++
	n.states = n.states || f.StateFile != nil
	if urgency(f) < calm {
		n.bad++
	}
	return nil
}

func (n *npd) end() error {
	_, err := io.WriteString(n.w, strings.TrimSpace(ascii(n.line()))+"\n")
	return err
}

func (n *npd) line() string {
	switch {
	case n.files == 0:
		return "no kubelet checkpoint file was given"
	case n.bad == 0 && n.states:
		return page.Count(n.files, "checkpoint file is good", "checkpoint files are good")
	case n.bad == 0:
		return page.Count(n.files, "kubelet checkpoint file is good", "kubelet checkpoint files are good")
	}
	n.worst.Name = base(n.worst.Name)
	_, sentence := n.worst.Sentence()
	if n.worst.OnNode != nil {
		sentence = new(AnswerOf(n.worst.OnNode)).Line()
	}
	if sentence = strings.TrimSuffix(sentence, "."); n.bad > 1 {
		sentence += fmt.Sprintf(" (+%d more)", n.bad-1)
	}
	return sentence
}

// calm is the urgency of a file that needs nobody.
const calm = 5

// urgency ranks files: first what stops or misleads a kubelet, then what could
// not be checked, then what may be fine.
func urgency(f File) int {
	switch {
	case f.OnNode != nil && f.OnNode.Outcome == assess.Good:
		return calm
	case f.Verdict.State == kubelet.StateDamaged || f.Verdict.State == kubelet.StateCorrupt:
		return 0
	case f.bad():
		return 1
	case f.undecided(), f.OnNode != nil:
		return 2
	case f.Verdict.State == kubelet.StateOther && f.StateFile == nil:
		return 3
	case f.Verdict.State == kubelet.StateUnsigned:
		return 4
	}
	return calm
}

// ascii spells out the few other characters that this package writes.
func ascii(t string) string {
	s := strings.NewReplacer("–", "-", "…", "...").Replace(t)
	return strings.Map(func(r rune) rune {
		if r < ' ' || r > '~' {
			return '?'
		}
		return r
	}, s)
}
