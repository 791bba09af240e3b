package preflight_test

import (
	"context"
	"fmt"
	"log"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet/preflight"
)

// May this node reserve CPUs 0-3? An agent on the node would pass "/", or the directory
// where the node's root is mounted.
func ExampleVerify() {
	result, err := preflight.Verify(context.Background(), "../../../testdata/preflight/node", preflight.Options{
		Release:  "1.37",
		Settings: []string{"reservedSystemCPUs=0-3"},
	})
	if err != nil {
		log.Fatal(err)
	}
	fmt.Println(result.Outcome)
	for _, cause := range result.Causes {
		fmt.Println(cause.Code, "in", cause.File)
		for _, pod := range cause.Pods {
			fmt.Println("affects", pod.UID)
		}
	}
	// Output:
	// no
	// reserved-cpus-changed in cpu_manager_state
	// affects 922acc1f-d886-5cc8-b44f-9ca08bae216a
}
