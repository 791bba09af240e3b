package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// maskedUnitCheck returns the check for a kubelet that systemd does not start, because its unit is masked.
func maskedUnitCheck() check {
	return check{
		findings:   []finding.Row{finding.ServiceMasked},
		find:       (*Scenario).findMaskedUnit,
		describe:   (*Scenario).describeMaskedUnit,
		candidates: (*Scenario).candidatesForMaskedUnit,
	}
}

// findMaskedUnit returns a problem if the kubelet's systemd unit is masked. Node.Mask is the path of the file that
// masks it.
func (s *Scenario) findMaskedUnit() []problem.Problem {
	n, row := s.Node, finding.ServiceMasked
	if n.Mask == "" {
		return nil
	}
	return []problem.Problem{{Code: row.Code, Path: n.Mask, Stops: true, Finding: row.At(n.Mask, n.Service)}}
}

func (s *Scenario) describeMaskedUnit(problem.Problem) Problem {
	return Problem{headline: s.Node.Service + " is masked"}
}

// candidatesForMaskedUnit returns the only remedy, systemctl unmask. A mask under /run needs --runtime.
func (s *Scenario) candidatesForMaskedUnit(problem.Problem) []candidate {
	command := "sudo systemctl unmask "
	if strings.HasPrefix(s.Node.Mask, "/run/") {
		command += "--runtime "
	}
	unmask := commandAction(StartService, command+termtext.ShellWord(s.Node.Service), func(n *node.Snapshot) { n.Mask = "" })
	// ckpt fix does not stop a kubelet that it could not start again, so the user has to unmask a running one first.
	if s.Node.Kubelet.Running {
		unmask.Kind = Manual
	}
	return []candidate{changing(unmask)}
}
