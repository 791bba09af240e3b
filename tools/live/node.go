//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// step is what changes on a node before its kubelet is started again.
type step struct {
	// Kubelet is "from" or "to" where a scenario is about two releases.
	Kubelet string `json:"kubelet,omitempty"`
	// Machine, Config: the fields that change. A field of Config that is null is
	// removed.
	Machine json.RawMessage `json:"machine,omitempty"`
	Config  map[string]any  `json:"config,omitempty"`
	// DropIn is a file in the kubelet's directory of drop-ins, as it is written.
	DropIn map[string]any `json:"drop-in,omitempty"`
	// Flags are added to the kubelet's command line, from this step on.
	Flags string `json:"flags,omitempty"`
	// Files are written in the kubelet's directory; null removes one, and a name with a
	// slash at its end is a directory.
	Files map[string]*string `json:"files,omitempty"`
	// Edit replaces what regular expressions match in a file.
	Edit map[string]map[string]string `json:"edit,omitempty"`
	// Ckpt is a command that writes, with --yes and what it has to know of the kubelet
	// added.
	Ckpt string `json:"ckpt,omitempty"`
	// Beside is such a command that runs while the kubelet does. It must not write.
	Beside string `json:"beside,omitempty"`
	// Pods are specifications by name: they run once the kubelet has started.
	Pods map[string]pod `json:"pods,omitempty"`

	random bool // it is in no file, so it is printed if something differs
}

// pod is the specification of one.
type pod struct {
	Resources      *resources      `json:"resources,omitempty"`
	InitContainers []containerSpec `json:"initContainers,omitempty"`
	Containers     []containerSpec `json:"containers"`
}

type containerSpec struct {
	Name          string    `json:"name"`
	Image         string    `json:"image"`
	RestartPolicy string    `json:"restartPolicy,omitempty"`
	Resources     resources `json:"resources,omitzero"`
}

type resources struct {
	Limits   map[string]string `json:"limits,omitempty"`
	Requests map[string]string `json:"requests,omitempty"`
}

// node is a directory that processes see as their /var/lib and so on.
type node struct {
	dir     string
	root    string // the kubelet's directory, as the kubelet sees it
	machine machine.Machine
	config  map[string]any
	flags   []string
	runtime *runtime
	pause   *exec.Cmd // a process of the pods that run; nil: none does
}

// flags start a kubelet without an API server that leaves cgroups and iptables
// alone. As it never finishes reading its pods from /dev/null, it does not yet
// take from those that are absent what the state files say they hold.
const flags = "--pod-manifest-path=/dev/null --cert-dir=/var/lib/pki --container-runtime-endpoint=unix:///var/lib/runtime.sock --hostname-override=node --config=/var/lib/kubelet/config.yaml " +
	"--cgroups-per-qos=false --enforce-node-allocatable=none --fail-swap-on=false --make-iptables-util-chains=false " +
	"--volume-plugin-dir=/var/lib/volumes --enable-server=false --healthz-port=0 --authentication-token-webhook=false --authorization-mode=AlwaysAllow"

// home is a kubelet's directory, unless a flag names another one.
const home = "/var/lib/kubelet"

func newNode(dir string) (*node, error) {
	n := &node{dir: dir, root: home}
	err := errors.Join(os.MkdirAll(filepath.Join(dir, "var/lib"), 0o755), os.MkdirAll(filepath.Join(dir, "var/log"), 0o755))
	if err != nil {
		return nil, err
	}
	n.runtime, err = serveRuntime(filepath.Join(dir, "var/lib/runtime.sock"))
	return n, err
}

// path is where a file of the kubelet's directory lies.
func (n *node) path(name string) string { return filepath.Join(n.dir, n.root, name) }

// errNothing says that a file has nothing of what a step edits.
var errNothing = errors.New("nothing to edit")

// apply makes the changes of a step, other than those of ckpt.
func (n *node) apply(s step) error {
	if s.Machine != nil {
		if err := json.Unmarshal(s.Machine, &n.machine); err != nil {
			return err
		}
		if err := n.machine.Write(n.dir); err != nil {
			return err
		}
	}
	if s.Config != nil {
		maps.Copy(n.config, s.Config)
		maps.DeleteFunc(n.config, func(_ string, v any) bool { return v == nil })
		if err := n.writeConfig("config.yaml", n.config); err != nil {
			return err
		}
	}
	if s.DropIn != nil {
		conf := map[string]any{"kind": n.config["kind"], "apiVersion": n.config["apiVersion"]}
		maps.Copy(conf, s.DropIn)
		if err := n.writeConfig("conf.d/10.conf", conf); err != nil {
			return err
		}
		n.flags = append(n.flags, "--config-dir=/var/lib/kubelet/conf.d")
	}
	for flag := range strings.FieldsSeq(s.Flags) {
		n.flags = append(n.flags, flag)
		if root, ok := strings.CutPrefix(flag, "--root-dir="); ok {
			n.root = root
		}
	}
	for _, name := range slices.Sorted(maps.Keys(s.Files)) {
		path, text := n.path(name), s.Files[name]
		var err error
		switch {
		case text == nil:
			err = os.RemoveAll(path)
		case strings.HasSuffix(name, "/"):
			err = os.MkdirAll(path, 0o755)
		default:
			err = machine.Put(path, *text)
		}
		if err != nil {
			return err
		}
	}
	for name, edits := range s.Edit {
		for pattern, replacement := range edits {
			if err := n.edit(name, pattern, replacement); err != nil {
				return err
			}
		}
	}
	return nil
}

func (n *node) writeConfig(name string, fields map[string]any) error {
	text, err := yaml.Marshal(fields)
	if err != nil {
		return err
	}
	return machine.Put(n.path(name), string(text))
}

func (n *node) edit(name, pattern, replacement string) error {
	re, err := regexp.Compile(pattern)
	if err != nil {
		return err
	}
	old, err := os.ReadFile(n.path(name))
	if errors.Is(err, fs.ErrNotExist) || err == nil && !re.Match(old) {
		return fmt.Errorf("%s: %w", name, errNothing)
	}
	if err != nil {
		return err
	}
	return os.WriteFile(n.path(name), re.ReplaceAll(old, []byte(replacement)), 0o600)
}

// state returns the files that the kubelet keeps its state in, and its pods.
func (n *node) state() (map[string]*string, error) {
	files := map[string]*string{}
	for _, pattern := range []string{"*_state", "device-plugins/kubelet_internal_checkpoint", "manifests/*"} {
		found, err := filepath.Glob(n.path(pattern))
		if err != nil {
			return nil, err
		}
		for _, path := range found {
			text, err := os.ReadFile(path)
			if errors.Is(err, syscall.EISDIR) {
				continue
			}
			if err != nil {
				return nil, err
			}
			name, _ := filepath.Rel(n.path(""), path)
			s := string(text)
			files[name] = &s
		}
	}
	return files, nil
}

// ckpt runs ckpt on the node.
func (n *node) ckpt(binary string, args ...string) (out string, code int, err error) {
	cmd := command(n.dir, append([]string{binary}, args...)...)
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	stdout, err := cmd.Output()
	if exit := (*exec.ExitError)(nil); errors.As(err, &exit) && exit.Exited() {
		err = nil
	}
	out = string(stdout) + stderr.String()
	talk([]byte(out))
	return out, cmd.ProcessState.ExitCode(), err
}
