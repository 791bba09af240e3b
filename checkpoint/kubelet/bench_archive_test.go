//go:build unix && commandbench

package kubelet_test

import (
	"archive/tar"
	"compress/gzip"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
)

// BenchmarkArchive compares ckpt verify on an archive of a thousand nodes with what
// gzip -dc and one kubelet's own check of these files take together. All may use
// all processors.
//
// The benchmarks of the command need -tags commandbench. Otherwise every run of this package's tests would compile the whole
// command a second time.
func BenchmarkArchive(b *testing.B) {
	const nodes = 1000
	files := kubelet.SampleFiles(b, 110)
	dir := b.TempDir()
	packed, machine := filepath.Join(dir, "nodes.tar.gz"), filepath.Join(dir, "machine.json")
	size := packNodes(b, packed, nodes, files)
	if err := os.WriteFile(machine, []byte(kubelet.SampleMachine), 0o600); err != nil {
		b.Fatal(err)
	}
	verify := func() {
		var out strings.Builder
		env := command.Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: os.Stderr, Getenv: func(string) string { return "" }}
		if code := command.Run(env, []string{"verify", "--machine", machine, packed}); code != 0 {
			b.Fatalf("exit code %d: %.1000s", code, out.String())
		}
	}
	reference := func() {
		if out, err := exec.Command("sh", "-c", `gzip -dc "$0" | wc -c`, packed).CombinedOutput(); err != nil {
			b.Fatal(err, string(out))
		}
		for range nodes {
			for _, f := range files {
				f.Check(b, f.Blob)
			}
		}
	}
	var took, used [2]time.Duration
	for b.Loop() { // in turn, so that both meet the same load
		for i, run := range []func(){verify, reference} {
			start, before := time.Now(), allProcessTime()
			run()
			took[i] += time.Since(start)
			used[i] += allProcessTime() - before
		}
	}
	b.ReportMetric(0, "ns/op")
	b.ReportMetric(took[0].Seconds()/float64(b.N), "ckpt-s")
	b.ReportMetric(used[0].Seconds()/float64(b.N), "ckpt-processor-s")
	b.ReportMetric(took[1].Seconds()/float64(b.N), "reference-s")
	b.ReportMetric(float64(took[0])/float64(took[1]), "ckpt/reference")
	b.ReportMetric(float64(used[0])/float64(used[1]), "processor-time/reference")
	b.ReportMetric(float64(size)/1e6, "MB")
}

// allProcessTime is how long this process and those that it started had processors.
func allProcessTime() time.Duration {
	var used syscall.Rusage
	if syscall.Getrusage(syscall.RUSAGE_CHILDREN, &used) != nil {
		return 0
	}
	return processTime() + time.Duration(used.Utime.Nano()+used.Stime.Nano())
}

// packNodes writes an archive of nodes with these files, and returns its size when it
// is unpacked.
func packNodes(b *testing.B, name string, nodes int, files []kubelet.SampledFile) (size int64) {
	b.Helper()
	f, err := os.Create(name)
	if err != nil {
		b.Fatal(err)
	}
	defer f.Close()
	z := gzip.NewWriter(f)
	w := tar.NewWriter(z)
	for i := range nodes {
		root := fmt.Sprintf("nodes/node-%04d/", i)
		all := append([]kubelet.SampledFile{{Name: "etc/hostname", Blob: fmt.Appendf(nil, "node-%04d\n", i)}, {Name: "usr/bin/kubelet", Blob: []byte("\x00v1.37.2\x00")},
			{Name: "var/lib/kubelet/config.yaml", Blob: []byte(kubelet.SampleConfig)}}, files...)
		for _, file := range all {
			err := w.WriteHeader(&tar.Header{Name: root + file.Name, Mode: 0o600, Size: int64(len(file.Blob))})
			if err == nil {
				_, err = w.Write(file.Blob)
			}
			if err != nil {
				b.Fatal(err)
			}
			size += int64(len(file.Blob))
		}
	}
	for _, c := range []io.Closer{w, z} {
		if err := c.Close(); err != nil {
			b.Fatal(err)
		}
	}
	return size
}
