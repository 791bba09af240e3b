package assess

import (
	"path"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// listClaims lists each claim with its pods. Unlike a pod's spec, it includes a claim that meets an extended resource.
const listClaims = "kubectl get resourceclaims -A -o 'custom-columns=CLAIM:.metadata.name,UID:.metadata.uid," +
	"POD:.status.reservedFor[*].name,POD_UID:.status.reservedFor[*].uid'"

const effectOfStoppingSandbox = "stopping a sandbox kills its containers at once. " +
	"The kubelet then prepares the pod's claims again, unless the pod has restartPolicy: Never"

// prepareClaimsAgain returns the actions for pods whose claims are missing from dra_manager_state. The kubelet prepares
// claims only for a new sandbox. If pods is empty, the file does not show which pods it has lost.
func (ev evictor) prepareClaimsAgain(pods []startup.Holder) []Action {
	if len(pods) == 0 {
		pods = ev.podsWithUnlistedClaims()
	}
	actions := ev.stopSandboxes(pods)
	if actions == nil {
		text := mayNotReturn.instruction("stop the sandbox of each pod on this node that has a claim") + ". To list the claims: " + listClaims
		actions = []Action{{Kind: RestartPods, Text: text}}
	}
	for i := range actions {
		actions[i].note = effectOfStoppingSandbox + ". If you delete a pod before that, its devices stay prepared. " +
			"ckpt prints the command only if --pods shows that the pod comes back"
	}
	return actions
}

// podsWithUnlistedClaims returns the pods that are known to have more claims than dra_manager_state lists for them.
func (ev evictor) podsWithUnlistedClaims() (pods []startup.Holder) {
	listed := map[string]int{}
	if st := ev.Node.ClaimState(); st != nil {
		for _, claim := range st.List() {
			for uid := range claim.PodUIDs {
				listed[uid]++
			}
		}
	}
	for _, pod := range ev.pods().Pods {
		if pod.MayExist() && pod.ClaimCount() > listed[pod.UID] {
			pods = append(pods, startup.Holder{Pod: pod.UID})
		}
	}
	return pods
}

// driverCheckpointPath returns the path that the checkpoint of a claim's driver has on the node.
func driverCheckpointPath(n *node.Snapshot, claim dradriver.Status) string {
	dir, name := path.Split(claim.CheckpointFile)
	return path.Join(n.Dir, "plugins", path.Base(dir), name)
}

// droppedClaimHint says what to do about a claim that only the driver's checkpoint at this path still has. It does not
// advise an edit of that file, because most drivers protect it with a checksum.
func droppedClaimHint(checkpoint string) string {
	return "find the claim's pods: " + listClaims + "; then decide whether to stop the sandbox of each; " + effectOfStoppingSandbox +
		". If the claim has no pod, wait until no pod on this node uses the driver. " +
		"Then stop the driver, move " + termtext.ShellPath(checkpoint) + " away, and start the driver"
}
