package command

import "testing"

// On these real nodes, the CPU and memory files were deleted while a new pod waited for the network. Nothing in the archives shows
// that the network was down, but allocated_pods_state lists the pod, and actuated_pods_state does not.
func TestRebuildCoversAPodThatWaitsForTheNetwork(t *testing.T) {
	for trial, pod := range map[string]string{"210102-024-1": "node-1/no-network-1g", "210102-089-1": "node-1/no-network-1b"} {
		dir := "../../../testdata/trials/" + trial
		archive, pods := dir+"/node.tar.gz", " --pods "+dir+"/pods.json"
		if exists(dir + "/fix.tar.gz") { // the node after an edit of its configuration
			archive, pods = dir+"/fix.tar.gz", " --pods "+dir+"/fix-pods.json"
		}
		root := " --root " + unpackNode(t, archive)
		says(t, "fix --yes"+root+pods, exitGood, "add the entry of container unconnected in pod "+pod, "add the memory of container unconnected in pod "+pod)

		root = " --root " + unpackNode(t, archive)
		says(t, "fix --yes"+root, exitGood, "add the entry of container unconnected", "add the memory of container unconnected")
		says(t, "verify"+root+pods, exitGood)
	}
}

// On this real node, the kubelet rejected a pod that waited for the network, because its device plugin registered late.
func TestFixDoesNotExitZeroIfAWaitingPodMayBeRejected(t *testing.T) {
	const trial = "../../../testdata/trials/270152-093-1"
	fix := func() string { return "fix --yes --root " + unpackNode(t, trial+"/fix.tar.gz") }
	says(t, fix(), exitUndecided, "Done: wrote kubelet_internal_checkpoint", "start the kubelet")
	says(t, fix()+" --pods "+trial+"/fix-pods.json", exitBad, "Done: wrote kubelet_internal_checkpoint", "may reject node-6/no-network-1d")
	saysNot(t, fix()+" --pods "+trial+"/fix-pods.json", "next   start the kubelet") // the advice has that step already
}
