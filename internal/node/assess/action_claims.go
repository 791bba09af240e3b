package assess

import (
	"path"

	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/dradriver"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// prepareClaimsAgain returns the actions for pods whose claims are missing from dra_manager_state. The kubelet prepares
// claims only for a new sandbox. If pods is empty, the file does not show which pods it has lost.
func (ev evictor) prepareClaimsAgain(pods []startup.Holder) (actions []Action) {
	const note = "the kubelet prepares the claims again when it replaces a stopped sandbox. " +
		"Do not delete such a pod before that, or its devices stay prepared"
	if len(pods) == 0 {
		pods = ev.podsWithUnlistedClaims()
	}
	for _, h := range pods {
		text := "stop the sandbox of " + podName(ev.Node, h.Pod) + " " + onNode + stopSandbox(h.Pod)
		actions = append(actions, Action{Kind: RestartPods, Text: text, Pods: ev.podsOf([]startup.Holder{h}), note: note})
	}
	if actions != nil {
		return actions
	}
	list := "kubectl get pods -A --field-selector spec.nodeName=" + nodeArgument(ev.Node) +
		" -o 'custom-columns=POD:.metadata.name,POD_UID:.metadata.uid,CLAIMS:.spec.resourceClaims[*].name'"
	text := "list the pods and their claims: " + list + "; then stop the sandbox of each pod with a claim " + onNode + stopSandbox("POD_UID")
	return []Action{{Kind: RestartPods, Text: text, note: note}}
}

// podsWithUnlistedClaims returns the pods whose containers are known to use more claims than dra_manager_state lists for them.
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

func stopSandbox(podUID string) string {
	return "sudo crictl stopp $(sudo crictl pods -q --label " + termtext.ShellWord("io.kubernetes.pod.uid="+podUID) + ")"
}

// driverCheckpointPath returns the path that the checkpoint of a claim's driver has on the node.
func driverCheckpointPath(n *node.Snapshot, claim dradriver.Status) string {
	dir, name := path.Split(claim.CheckpointFile)
	return path.Join(n.Dir, "plugins", path.Base(dir), name)
}

// droppedClaimHint says what to do about a claim that only the driver's checkpoint at this path still has. It does not
// advise an edit of that file, because most drivers protect it with a checksum.
func droppedClaimHint(checkpoint string) string {
	const list = "kubectl get resourceclaims -A -o 'custom-columns=CLAIM:.metadata.name,UID:.metadata.uid," +
		"POD:.status.reservedFor[*].name,POD_UID:.status.reservedFor[*].uid'"
	return "find the claim's pods: " + list + "; then stop the sandbox of each " + onNode + stopSandbox("POD_UID") +
		"; the kubelet then prepares the claim again. If the claim has no pod, wait until no pod on this node uses the driver. " +
		"Then stop the driver, move " + termtext.ShellWord(checkpoint) + " away, and start the driver"
}
