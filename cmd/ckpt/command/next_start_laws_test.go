package command

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/admission"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// forAllTrees runs a property on a private copy of each whole node: the situations, and the recordings of a cluster.
func forAllTrees(t *testing.T, property func(t *testing.T, dir string, random *rand.Rand)) {
	forAllNodes(t, func(t *testing.T, s fakenode.Situation, random *rand.Rand) {
		if s.Args == "" {
			property(t, s.Tree(t, runCkpt), random)
		}
	})
	archives, err := filepath.Glob("../../../testdata/trials/*/node.tar.gz")
	if err != nil || len(archives) == 0 {
		t.Fatal("no recordings: ", err)
	}
	for i, archive := range effort.Few(1, archives) {
		t.Run(filepath.Base(filepath.Dir(archive)), func(t *testing.T) {
			t.Parallel()
			property(t, unpackNode(t, archive), rand.New(rand.NewPCG(uint64(i), 2)))
		})
	}
}

func unpackNode(t *testing.T, archive string) string {
	dir, members := t.TempDir(), tar.NewReader(gunzip(t, archive))
	for {
		header, err := members.Next()
		if err == io.EOF {
			return dir
		}
		if err != nil {
			t.Fatal(err)
		}
		_, name, _ := strings.Cut(header.Name, "/")
		path := filepath.Join(dir, name)
		err = os.MkdirAll(filepath.Dir(path), 0o755)
		switch header.Typeflag {
		case tar.TypeDir:
			err = errors.Join(err, os.MkdirAll(path, 0o755))
		case tar.TypeSymlink:
			err = errors.Join(err, os.Symlink(header.Linkname, path))
		default:
			err = errors.Join(err, os.WriteFile(path, readAll(t, members), 0o644), os.Chtimes(path, fakenode.LongAgo, fakenode.LongAgo))
		}
		if err != nil {
			t.Fatal(err)
		}
	}
}

// simulatedChanges are changes of the settings that ckpt simulates.
var simulatedChanges = [][]string{
	{"cpuManagerPolicy=none"},
	{"cpuManagerPolicy=static", "reservedSystemCPUs=0"},
	{"cpuManagerPolicy=static", "reservedSystemCPUs=0", "cpuManagerPolicyOptions.full-pcpus-only=true"},
	{"reservedSystemCPUs=0-5"},
	{"topologyManagerPolicy=single-numa-node", "topologyManagerScope=pod"},
	{"systemReserved.memory=3Gi"},
	{"systemReserved.cpu=3"},
	{"maxPods=2"},
	{"featureGates.InPlacePodVerticalScaling=false"},
}

func readWith(t *testing.T, dir string, settings []string) *node.Snapshot {
	snap, err := host.Read(t.Context(), host.Options{Root: dir, Settings: settings})
	if err != nil {
		t.Fatal(err)
	}
	return snap
}

func TestEditedNodeGetsTheAnswerOfSet(t *testing.T) {
	forAllTrees(t, func(t *testing.T, dir string, random *rand.Rand) {
		for _, settings := range sample(random, simulatedChanges, 1) {
			snap := readWith(t, dir, settings)
			edited := *snap
			edited.Configured, edited.OwnSource, edited.Since.Config = snap.Config, snap.Source, []string{node.ConfigFile}
			asked, errAsked := assess.Node(t.Context(), snap, assess.Options{Settings: settings})
			got, err := assess.Node(t.Context(), &edited, assess.Options{})
			if err := errors.Join(errAsked, err); err != nil {
				t.Fatal(err)
			}
			if got.Outcome != assess.Unknown && (got.Outcome != asked.Outcome || !cmp.Equal(got.Admission, asked.Admission)) {
				t.Errorf("with --set %s, the kubelet%s\nbut after that edit, it%s", settings, asked.Main.Sentence, got.Main.Sentence)
			}
		}
	})
}

func TestVerifySaysWhatFixHasPromised(t *testing.T) {
	forAllTrees(t, func(t *testing.T, dir string, random *rand.Rand) {
		allowLoss := fmt.Sprint("--allow-loss=", random.IntN(2) == 0)
		_, plan, _ := run(0, nil, "fix", "--dry-run", allowLoss, "--root", dir)
		_, promise, hasPlan := strings.Cut(plan, "\nAfter this fix, ")
		before := contents(t, dir)
		run(0, nil, "fix", "--yes", allowLoss, "--root", dir)
		if changed := contents(t, dir) != before; changed != hasPlan {
			t.Fatalf("files were changed: %t, after the plan\n%s", changed, plan)
		}
		if _, said, _ := run(0, nil, "verify", "--root", dir); hasPlan && firstLine(said) != firstLine(promise) {
			t.Errorf("ckpt fix promises\n%s\nand then ckpt verify says\n%s", promise, said)
		}
	})
}

func TestFileWithoutEntriesAdmitsLikeNoFile(t *testing.T) {
	forAllTrees(t, func(t *testing.T, dir string, random *rand.Rand) {
		for _, settings := range append(sample(random, simulatedChanges[1:5], 1), nil) {
			in := readWith(t, dir, settings).Input
			in.Files = maps.Clone(in.Files)
			delete(in.Files, startup.CPUManagerState)
			delete(in.Files, startup.MemoryManagerState)
			starts, err := startup.Start(in)
			if err != nil || len(starts) != 1 || !starts[0].Starts || starts[0].CPU == nil || starts[0].Memory == nil {
				continue
			}
			in.Releases = []string{starts[0].Release}
			withoutFiles := admission.New(&in, &starts[0]).Restart()

			in.Files = maps.Clone(in.Files)
			var errCPU, errMemory error
			in.Files[startup.CPUManagerState], errCPU = kubelet.Encode(starts[0].CPU, in.Releases[0], in.Settings().FormatGates())
			in.Files[startup.MemoryManagerState], errMemory = kubelet.Encode(starts[0].Memory, in.Releases[0], in.Settings().FormatGates())
			starts, err = startup.Start(in)
			if err := errors.Join(errCPU, errMemory, err); err != nil {
				t.Fatal(err)
			}
			if diff := cmp.Diff(withoutFiles, admission.New(&in, &starts[0]).Restart()); diff != "" {
				t.Errorf("with --set %s (-no files +empty files):\n%s", settings, diff)
			}
		}
	})
}
