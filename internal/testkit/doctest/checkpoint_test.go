package doctest

import (
	"os"
	"os/exec"
	"path"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
)

// useCheckpoint continues an example whose type Checkpoint has gained the field Driver.
const useCheckpoint = `
func use(dir string) error {
	manager, err := checkpoint.NewCheckpointManager(dir)
	if err != nil {
		return err
	}
	writeAndReadInto := func(written, read *Checkpoint) error {
		return errors.Join(manager.CreateCheckpoint("devices", written), manager.GetCheckpoint("devices", read))
	}

	var c Checkpoint
	err = writeAndReadInto(&Checkpoint{Devices: map[string]string{"a": "gpu-0"}, Driver: "gpu"}, &c)
	fmt.Println("added field:", c.Driver, err)

	c.Driver = "nic"
	fmt.Println("changed field:", c.VerifyChecksum())

	err = writeAndReadInto(&Checkpoint{Devices: map[string]string{"b": "gpu-1"}}, &c)
	fmt.Println("used value:", c.Devices, err)

	var idle, busy Checkpoint
	err = writeAndReadInto(&Checkpoint{Devices: map[string]string{}}, &idle)
	fmt.Println("idle file:", idle.Devices, err)

	idle.Devices["c"] = "gpu-2"
	err = writeAndReadInto(&idle, &busy)
	fmt.Println("added device:", busy.Devices, err)
	return nil
}

func init() {
	if err := use(os.Args[1]); err != nil {
		log.Fatal(err)
	}
}`

const outputOfUseCheckpoint = `added field: gpu <nil>
changed field: checkpoint is corrupted
used value: map[b:gpu-1] <nil>
idle file: map[] <nil>
added device: map[c:gpu-2] <nil>
`

// Authors copy these examples and add their own fields, without changing the methods.
func TestCopiedCheckpointLosesNothing(t *testing.T) {
	effort.Long(t)
	for _, example := range []block{readmeExamples(t)[0], managerExample(t)} {
		t.Run(example.file, func(t *testing.T) {
			start := slices.Index(example.lines, "type Checkpoint struct {")
			if start < 0 {
				t.Fatal("the example has no type Checkpoint")
			}
			example.lines = slices.Insert(example.lines, start+1, "Driver string")
			example.lines = append(example.lines, useCheckpoint)
			bin := build(t, map[string]string{example.pkg(): program(example)})

			out, err := exec.Command(filepath.Join(bin, path.Base(example.pkg())), t.TempDir()).CombinedOutput()
			if err != nil || string(out) != outputOfUseCheckpoint {
				t.Errorf("got %v and\n%s\nwant\n%s", err, out, outputOfUseCheckpoint)
			}
		})
	}
}

// managerExample returns the type of ExampleNewCheckpointManager and its methods. The type is renamed to match the README.
func managerExample(t *testing.T) block {
	const file = "checkpoint/example_manager_test.go"
	source, err := os.ReadFile(filepath.Join(root, file))
	must(t, err)
	_, afterImports, _ := strings.Cut(string(source), "\n)\n")
	declarations, _, _ := strings.Cut(afterImports, "\nfunc Example")
	return block{file: file, lines: splitLines(strings.ReplaceAll(declarations, "DeviceCheckpoint", "Checkpoint"))}
}
