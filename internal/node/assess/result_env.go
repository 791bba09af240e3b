package assess

import (
	"path"
	"regexp"
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// credentialName picks the variable that the finding gives as an example. It decides nothing about masking.
var credentialName = regexp.MustCompile(`(?i)passw|passphrase|secret|token|credential|(api|access|private)_?key`)

// PlainEnvFindings returns a finding if allocated_pods_state contains the environment variables of pods. The finding
// says who can read them. Copied files do not have the node's permissions, so for a copy it only advises keeping the
// copy private. An archive of ckpt collect is the exception, since it records who could read the file.
func PlainEnvFindings(n *node.Snapshot, copied bool) []kubelet.Finding {
	const file = startup.AllocatedPods
	state := n.AllocatedState()
	if state == nil {
		return nil
	}
	what, credentials := "", []string(nil)
	for _, pod := range state.Pods {
		for variable, value := range pod.Env {
			what = "environment variables"
			if value != "" && credentialName.MatchString(variable) {
				namespace, name := pod.Name()
				credentials = append(credentials, variable+" of "+path.Join(namespace, name))
			}
		}
	}
	if credentials != nil {
		what += " such as " + slices.Min(credentials)
	}
	switch {
	case what == "":
		return nil
	case copied && !n.Collected:
		return []kubelet.Finding{finding.PlainEnv.At(file, file, what, "keep this copy private")}
	case n.Exposed != "":
		return []kubelet.Finding{finding.ExposedEnv.At(file, file, what, termtext.ShellWord(n.Exposed))}
	}
	return []kubelet.Finding{finding.PlainEnv.At(file, file, what, "only root can read it")}
}
