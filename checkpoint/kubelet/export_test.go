package kubelet

import (
	"slices"
	"testing"
)

// SampleNode yields files of nodes with different numbers of pods, for tests
// outside of the package, each with a function that checks it as a kubelet does.
func SampleNode(tb testing.TB, i int) (blob []byte, kubelets func(*testing.B, []byte)) {
	s := sampleFormats[[]int{0, 2, 0, 2, 4}[i%5]]
	return sampleFile(tb, s.kind, s.release, 10+i*37%101), func(b *testing.B, blob []byte) { testedKind(s.kind).reference(b, s.name, blob) }
}

// SampledFile is a file of a node, and how its kubelet checks it.
type SampledFile struct {
	Name  string
	Blob  []byte
	Check func(*testing.B, []byte)
}

// SampleFiles are the state files of a node with so many pods.
func SampleFiles(tb testing.TB, pods int) (files []SampledFile) {
	const release = "1.37"
	for _, s := range sampleFormats {
		if s.release != release {
			continue
		}
		all := slices.DeleteFunc(Files(), func(f File) bool { return f.Kind != Kind(s.kind) || !f.Span.Has(release) })
		files = append(files, SampledFile{"var/lib/kubelet/" + all[0].Name, sampleFile(tb, s.kind, s.release, pods),
			func(b *testing.B, blob []byte) { testedKind(s.kind).reference(b, s.name, blob) }})
	}
	return files
}

// SampleMachine and SampleConfig fit the files of 110 pods.
const (
	SampleMachine = `{"sockets": 2, "coresPerNuma": 111, "memoryPerNuma": [70368744177664], "hugepages": [[{"pageSizeKiB": 1048576}]]}`
	SampleConfig  = `apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cpuManagerPolicy: static
reservedSystemCPUs: 0-1
memoryManagerPolicy: Static
kubeReserved: {memory: 1948Mi}
evictionHard: {memory.available: 100Mi}
reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}, {numaNode: 1, limits: {memory: 1Gi}}]
`
)
