package assess

import (
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// maskedUnitCheck is for a kubelet that systemd does not start, because its unit is masked.
type maskedUnitCheck struct{ baseCheck }

// find returns a problem if the kubelet's systemd unit is masked. Node.Mask is the path of the file that
// masks it.
func (ch maskedUnitCheck) find() []problem.Problem {
	n := ch.Node
	if n.Mask == "" {
		return nil
	}
	return []problem.Problem{{Stops: true, Finding: finding.ServiceMasked.At(n.Mask, n.Service)}}
}

func (ch maskedUnitCheck) describe(problem.Problem) Problem {
	return Problem{headline: ch.Node.Service + " is masked"}
}

// candidates returns the only remedy, systemctl unmask. A mask under /run needs --runtime.
func (ch maskedUnitCheck) candidates(problem.Problem) []candidate {
	command := "sudo systemctl unmask "
	if strings.HasPrefix(ch.Node.Mask, "/run/") {
		command += "--runtime "
	}
	unmask := commandAction(StartService, command+termtext.ShellWord(ch.Node.Service), func(n *node.Snapshot) { n.Mask = "" })
	// The kind decides the order of steps: Manual comes before ckpt fix, and StartService after it. A running kubelet has
	// to be unmasked first, because ckpt fix does not stop a kubelet that it could not start again.
	if ch.Node.Kubelet.Running {
		unmask.Kind = Manual
	}
	return []candidate{changing(unmask)}
}
