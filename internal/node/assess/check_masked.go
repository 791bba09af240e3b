package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// maskedCheck is about a kubelet that systemd does not start, because its unit is masked.
func maskedCheck() check {
	return check{
		findings:   []finding.Row{finding.ServiceMasked},
		find:       (*Scenario).findMask,
		describe:   (*Scenario).describeMask,
		candidates: (*Scenario).maskCandidates,
	}
}

func (s *Scenario) findMask() []problem.Problem {
	n, row := s.Node, finding.ServiceMasked
	if n.Mask == "" {
		return nil
	}
	return []problem.Problem{{Code: row.Code, Path: n.Mask, Stops: true, Finding: row.At(n.Mask, n.Service)}}
}

func (s *Scenario) describeMask(problem.Problem) Problem {
	return Problem{headline: s.Node.Service + " is masked"}
}

func (s *Scenario) maskCandidates(problem.Problem) []candidate {
	command := "sudo systemctl unmask "
	if strings.HasPrefix(s.Node.Mask, "/run/") {
		command += "--runtime "
	}
	unmask := commandAction(StartService, command+termtext.ShellWord(s.Node.Service), func(n *node.Snapshot) { n.Mask = "" })
	if s.Node.Kubelet.Running { // this comes first then: ckpt fix does not stop what it cannot start
		unmask.Kind = Manual
	}
	return []candidate{changing(unmask)}
}
