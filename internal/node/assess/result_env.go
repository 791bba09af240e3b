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
	contents := envPhrase(state)
	switch {
	case contents == "":
		return nil
	case copied && !n.Collected:
		return []kubelet.Finding{finding.PlainEnv.At(file, file, contents, "keep this copy private")}
	case n.Exposed != "": // the path of a file that every user can read
		// The pattern includes the backups. Root has to expand it, because the user may be unable to list the directory.
		chmod := "sudo sh -c " + termtext.ShellWord("chmod 600 "+termtext.ShellPath(n.Exposed)+"*")
		return []kubelet.Finding{finding.ExposedEnv.At(file, file, contents, chmod)}
	}
	return []kubelet.Finding{finding.PlainEnv.At(file, file, contents, "only root can read it")}
}

// envPhrase returns "environment variables" if the state has any, and otherwise "". If some look like credentials, it
// names the first in alphabetical order, as in "environment variables such as DB_PASSWORD of prod/db".
func envPhrase(state *kubelet.AllocatedState) string {
	hasVariables := false
	var credentials []string
	for _, pod := range state.Pods {
		for variable, value := range pod.Env {
			hasVariables = true
			if value != "" && credentialName.MatchString(variable) {
				namespace, name := pod.Name()
				credentials = append(credentials, variable+" of "+path.Join(namespace, name))
			}
		}
	}
	switch {
	case credentials != nil:
		return "environment variables such as " + slices.Min(credentials)
	case hasVariables:
		return "environment variables"
	}
	return ""
}
