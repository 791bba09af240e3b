//go:build linux

package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/tools/machine"
	"github.com/kubeckpt/ckpt/tools/upstream"
)

// maxNodes have a certificate and a network.
const maxNodes = 9

// cluster is a control plane and nodes that run, each in a directory of dir.
type cluster struct {
	dir, cache string
	ckpt       string   // the binary under test; "": one built from this checkout
	kubelets   string   // their releases
	binaries   []string // of the kubelets
	nodes      int      // that trials use at the same time
	client     *http.Client

	controlPlane string // the directory of its programs; "": they are built
	containerd   string // a version, or the directory of its programs
}

func (c *cluster) path(name ...string) string {
	return filepath.Join(append([]string{c.dir}, name...)...)
}

// up starts a cluster, in place of one that runs. The nodes take turns with the kubelets.
func (c *cluster) up(nodes int, machine string) error {
	if err := c.down(); err != nil {
		return err
	}
	if err := c.install(); err != nil {
		return err
	}
	if err := writeCertificates(c.path("pki")); err != nil {
		return err
	}
	if _, err := c.start("control"); err != nil {
		return err
	}
	if err := errors.Join(c.connect(), c.makeNamespace("default")); err != nil {
		return err
	}
	for n := range nodes {
		if err := c.addNode(n+1, c.binaries[n%len(c.binaries)], machine); err != nil {
			return err
		}
	}
	for n := range nodes {
		if err := c.ready(fmt.Sprintf("node-%d", n+1)); err != nil {
			return err
		}
	}
	return nil
}

// install puts programs into a directory that all parts of the cluster have on their
// PATH.
func (c *cluster) install() error {
	bin := c.path("bin")
	if err := os.MkdirAll(bin, 0o755); err != nil {
		return err
	}
	cache, err := upstream.Cache(c.cache)
	if err != nil {
		return err
	}
	releases, err := upstream.Releases()
	if err != nil {
		return err
	}
	for release := range strings.SplitSeq(c.kubelets, ",") {
		binary, err := upstream.Kubelet(cache, upstream.Version(release, releases))
		if err != nil {
			return err
		}
		c.binaries = append(c.binaries, binary)
	}
	// Kubernetes supports no kubelet that is newer than the API server.
	if err := c.installControlPlane(cache, releases[len(releases)-1]); err != nil {
		return err
	}
	runtime, err := upstream.Containerd(cache, c.containerd)
	if err != nil {
		return err
	}
	for _, program := range runtime {
		if err := link(program, filepath.Join(bin, filepath.Base(program))); err != nil {
			return err
		}
	}
	self, err := os.ReadFile("/proc/self/exe") // "go run" removes it
	if err != nil {
		return err
	}
	if err := os.WriteFile(c.path("self"), self, 0o755); err != nil {
		return err
	}
	if err := errors.Join(link(c.path("self"), c.path("bin/systemctl")), link(c.path("self"), c.path("runc"))); err != nil {
		return err
	}
	if err := c.makeBusybox(); err != nil {
		return err
	}
	return c.installCkpt(filepath.Join(bin, "ckpt"))
}

// installControlPlane links its programs, and builds them unless the user has them.
func (c *cluster) installControlPlane(cache, version string) error {
	find := func(name string) string { return filepath.Join(c.controlPlane, name) }
	if c.controlPlane == "" {
		source, err := data.ReadFile("control-plane.go.txt")
		if err != nil {
			return err
		}
		built, err := upstream.Program(cache, version, "control-plane", string(source))
		if err != nil {
			return err
		}
		find = func(string) string { return built }
	}
	for _, name := range []string{"etcd", "kube-apiserver", "kube-controller-manager", "kube-scheduler", "kubectl"} {
		if _, err := os.Stat(find(name)); err != nil {
			return err
		}
		if err := link(find(name), c.path("bin", name)); err != nil {
			return err
		}
	}
	return nil
}

// installCkpt copies the binary under test, so that it may be built again during a run.
func (c *cluster) installCkpt(at string) error {
	if c.ckpt == "" {
		_, err := upstream.Run("..", "go", "build", "-o", at, "./cmd/ckpt")
		return err
	}
	if err := copyFile(at, c.ckpt); err != nil {
		return err
	}
	return os.Chmod(at, 0o755)
}

func link(to, name string) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	os.Remove(name)
	return os.Symlink(to, name)
}

// start starts the first process of a part of the cluster in namespaces of its own. All
// others end with it.
func (c *cluster) start(name string, args ...string) (pid string, err error) {
	if err := os.MkdirAll(c.path(name), 0o755); err != nil {
		return "", err
	}
	log, err := os.Create(c.path(name, "init.log"))
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd := exec.Command(c.path("self"), append([]string{c.dir, name}, args...)...)
	cmd.Args[0] = "first-process"
	cmd.Env = c.env()
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{
		Setsid:     true,
		Cloneflags: syscall.CLONE_NEWNS | syscall.CLONE_NEWUTS | syscall.CLONE_NEWIPC | syscall.CLONE_NEWNET | syscall.CLONE_NEWPID,
	}
	if err := cmd.Start(); err != nil {
		return "", fmt.Errorf("this needs root, and leave to make namespaces: %w", err)
	}
	pid = strconv.Itoa(cmd.Process.Pid)
	return pid, os.WriteFile(c.path(name, "pid"), []byte(pid), 0o644)
}

func (c *cluster) env() []string {
	return append(os.Environ(), "PATH="+c.path("bin")+":"+os.Getenv("PATH"), "KUBECONFIG="+c.path("pki/admin.conf"))
}

// pid is the number of a first process, or "" if it does not run.
func (c *cluster) pid(name string) string {
	pid, _ := os.ReadFile(c.path(name, "pid"))
	line, _ := os.ReadFile(filepath.Join("/proc", string(pid), "cmdline"))
	if len(pid) == 0 || !bytes.HasPrefix(line, []byte("first-process\x00"+c.dir+"\x00"+name+"\x00")) {
		return ""
	}
	return string(pid)
}

// on is a command that runs on a node, or on "control".
func (c *cluster) on(name string, args ...string) *exec.Cmd {
	pid := c.pid(name)
	if pid == "" {
		return &exec.Cmd{Err: fmt.Errorf("%s does not run", name)}
	}
	here, _ := os.Getwd() // most files are the machine's
	cmd := exec.Command("nsenter", append([]string{"--target", pid, "--mount", "--uts", "--ipc", "--net", "--pid", "--cgroup", "--time", "--wdns=" + here}, args...)...)
	cmd.Env = c.env()
	return cmd
}

// output runs a command on a node. Its error says what the command said.
func (c *cluster) output(name string, args ...string) (string, error) {
	return output(c.on(name, args...))
}

func output(cmd *exec.Cmd) (string, error) {
	var said bytes.Buffer
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return string(out), fmt.Errorf("%s: %w\n%s%s", strings.Join(cmd.Args, " "), err, out, said.String())
	}
	return string(out), nil
}

// addNode starts a node and connects it: it is 10.99.N.2, its pods are in 10.244.N.0/24.
func (c *cluster) addNode(n int, kubelet, machine string) error {
	name := fmt.Sprintf("node-%d", n)
	pid, err := c.start(name, fmt.Sprint(n), kubelet, machine)
	if err != nil {
		return err
	}
	port := fmt.Sprintf("node%d", n)
	for _, args := range []string{
		"link add " + port + " type veth peer name eth0 netns " + pid,
		fmt.Sprintf("addr add 10.99.%d.1/24 dev %s", n, port),
		"link set " + port + " up",
		fmt.Sprintf("route add 10.244.%d.0/24 via 10.99.%d.2", n, n),
	} {
		err := eventually("the network of the last node to be gone", func() error {
			_, err := output(exec.Command("nsenter", append([]string{"--target", c.pid("control"), "--net", "ip"}, strings.Fields(args)...)...))
			return err
		})
		if err != nil {
			return err
		}
	}
	return c.loadImages(name)
}

// configure writes fields of the configuration that a node's kubelet starts with next.
func (c *cluster) configure(node string, fields object) error {
	config := object{"kind": "KubeletConfiguration", "apiVersion": "kubelet.config.k8s.io/v1beta1"}
	maps.Copy(config, fields)
	text, err := yaml.Marshal(config)
	if err != nil {
		return err
	}
	return machine.Put(c.path(node, "var/lib/kubelet/config.d/node.conf"), string(text))
}

// addMadeUpNode starts a node with made-up hardware, and a namespace for its pods.
func (c *cluster) addMadeUpNode(n int, kubelet string, m machine.Machine, config object) error {
	node := fmt.Sprintf("node-%d", n)
	hardware, err := json.Marshal(m)
	if err != nil {
		return err
	}
	if err := errors.Join(c.makeNamespace(node), c.configure(node, config)); err != nil {
		return err
	}
	return c.addNode(n, kubelet, string(hardware))
}

// ready waits until a node can have pods.
func (c *cluster) ready(node string) error { return c.awaitReadiness(node, "True") }

// awaitReadiness waits until the condition Ready of a node has a status.
func (c *cluster) awaitReadiness(node, status string) error {
	return eventually(node+" to have Ready="+status, func() error {
		var is struct {
			Status struct {
				Conditions []struct{ Type, Status string }
			}
		}
		err := c.api("GET", "nodes/"+node, nil, &is)
		for _, condition := range is.Status.Conditions {
			if condition.Type == "Ready" && condition.Status == status {
				return nil
			}
		}
		return errors.Join(err, errors.New("it is not"))
	})
}

// forget deletes a node that has ended, and its pods.
func (c *cluster) forget(node string) error {
	return errors.Join(
		c.api("DELETE", "namespaces/"+node+"/pods", map[string]any{"gracePeriodSeconds": 0}, nil),
		c.api("DELETE", "nodes/"+node, nil, nil))
}

// down ends the cluster and removes what it wrote, except images.
func (c *cluster) down() error {
	dirs, err := filepath.Glob(c.path("*", "pid"))
	if err != nil {
		return err
	}
	for _, pid := range dirs {
		if err := c.stop(filepath.Base(filepath.Dir(pid))); err != nil {
			return err
		}
	}
	return nil
}

// stop ends a node and removes it.
func (c *cluster) stop(name string) error {
	if err := c.powerOff(name); err != nil {
		return err
	}
	return os.RemoveAll(c.path(name))
}

// powerOff ends all processes of a node, and leaves its files.
func (c *cluster) powerOff(name string) error {
	number, _ := strconv.Atoi(c.pid(name))
	for ; c.pid(name) != ""; time.Sleep(50 * time.Millisecond) {
		syscall.Kill(number, syscall.SIGKILL)
	}
	return removeGroups(c.path(name, "cgroups"))
}

// patience is how long anything may take on a busy machine.
const patience = 3 * time.Minute

// eventually tries until it works.
func eventually(what string, try func() error) error { return within(patience, what, try) }

// within tries until it works, or the time is up.
func within(limit time.Duration, what string, try func() error) error {
	for end := time.Now().Add(limit); ; time.Sleep(300 * time.Millisecond) {
		err := try()
		if err == nil || errors.Is(err, errFinal) {
			return err
		}
		if time.Now().After(end) {
			return fmt.Errorf("waited too long for %s: %w", what, err)
		}
	}
}

// errFinal ends the waiting.
var errFinal = errors.New("it will not change any more")

// copyFile copies what can be read once.
func copyFile(to, from string) error {
	in, err := os.Open(from)
	if err != nil {
		return err
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		return err
	}
	_, err = io.Copy(out, in)
	return errors.Join(err, out.Close())
}
