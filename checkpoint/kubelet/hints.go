package kubelet

import "github.com/kubeckpt/ckpt/internal/sorted"

// HintsOf collects the pod UIDs and container names in the contents of files (see [Verdict.Content]). Pass it a
// node's other files, to help [Diagnose] name a removed entry.
func HintsOf(contents ...any) Hints {
	pods, names := map[string]bool{}, map[string]bool{}
	for _, content := range contents {
		if c, ok := content.(interface {
			Holders(func(pod, container string))
		}); ok {
			c.Holders(func(pod, container string) { pods[pod], names[container] = true, true })
		}
	}
	delete(names, "")
	return Hints{PodUIDs: sorted.Keys(pods), Containers: sorted.Keys(names)}
}
