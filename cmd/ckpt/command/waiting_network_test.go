package command

import "testing"

// On these real nodes, the CPU and memory files were deleted while a new pod waited for the network. Nothing in the archives shows
// that the network was down, so only the list of pods shows that the pod still exists.
func TestListOfPodsCoversAPodThatWaitsForTheNetwork(t *testing.T) {
	for trial, pod := range map[string]string{"210102-024-1": "node-1/no-network-1g", "210102-089-1": "node-1/no-network-1b"} {
		dir := "../../../testdata/wrong-answers/" + trial
		archive, pods := dir+"/node.tar.gz", " --pods "+dir+"/pods.json"
		if exists(dir + "/fix.tar.gz") { // the node after an edit of its configuration
			archive, pods = dir+"/fix.tar.gz", " --pods "+dir+"/fix-pods.json"
		}
		root := " --root " + unpackNode(t, archive)
		says(t, "fix --yes"+root+pods, exitGood, "add the entry of container unconnected in pod "+pod, "add the memory of container unconnected in pod "+pod)

		// The list also shows what a repair without it has left out.
		root = " --root " + unpackNode(t, archive)
		says(t, "fix --yes"+root, exitGood)
		says(t, "verify"+root+pods, exitBad, pod+" has exclusive CPUs that cpu_manager_state does not list")
	}
}
