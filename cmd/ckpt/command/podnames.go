package command

import (
	"context"
	"maps"
	"path"
	"strings"
	"sync"

	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
)

// podNames returns a function that gives the name of a pod by its UID. The name comes from the first of nodes that
// knows the pod, and is "" if none does.
func podNames(nodes ...*node.Snapshot) func(uid string) string {
	return func(uid string) string {
		for _, n := range nodes {
			if p, ok := n.Pods[uid]; ok {
				return p.String()
			}
		}
		return ""
	}
}

// podNamesForFiles returns a function that gives the name of a pod by its UID, or "" if the name is unknown. Most state files have
// only UIDs. If a pod is not in known, the function reads the nodes of the files, whose paths are below root.
func podNamesForFiles(ctx context.Context, known map[string]node.Pod, root string, files []string) func(uid string) string {
	readNodes := sync.OnceValue(func() map[string]node.Pod {
		pods, isRead := map[string]node.Pod{}, map[string]bool{}
		for _, file := range files {
			where, hasNode := nodeAround(root, file)
			if !hasNode || isRead[where.Root] {
				continue
			}
			isRead[where.Root] = true
			if n, err := host.Read(ctx, where); err == nil { // the names do not change the answer
				maps.Copy(pods, n.Pods)
			}
		}
		return pods
	})
	return func(uid string) string {
		if pod, ok := known[uid]; ok {
			return pod.String()
		}
		if pod, ok := readNodes()[uid]; ok {
			return pod.String()
		}
		return ""
	}
}

// nodeAround returns the node in whose kubelet directory a file lies. The file may have any name, or be that directory itself.
func nodeAround(root, file string) (where host.Options, ok bool) {
	if where, _, ok := host.NodeOfFile(host.Options{Root: root}, file); ok {
		return where, true
	}
	nodeRoot, _, ok := strings.Cut(file+"/", node.StateDir+"/")
	return host.Options{Root: path.Join(root, nodeRoot)}, ok
}
