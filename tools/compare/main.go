// Command compare runs two builds of ckpt over the state files and recorded starts in
// testdata, and prints each difference in the JSON of verify once, with its count. It is
// for changes of the code that should change no answer:
//
//	go build -o /tmp/old ./cmd/ckpt      # before
//	go build -o /tmp/new ./cmd/ckpt      # after
//	go run -C tools ./compare /tmp/old /tmp/new
//
// What is meant to differ is left out with -except, a regular expression that is
// deleted from both.
package main

import (
	"bufio"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
)

func main() {
	testdata := flag.String("testdata", "../testdata", "where the files are")
	except := flag.String("except", "$^", "what may differ")
	only := flag.String("only", "", "run only commands that begin so, such as verify")
	flag.Parse()
	if flag.NArg() != 2 {
		fmt.Fprintln(os.Stderr, "usage: compare [flags] OLD NEW")
		os.Exit(2)
	}
	dir, err := os.MkdirTemp("", "compare")
	if err == nil {
		defer os.RemoveAll(dir)
		c := &comparison{old: flag.Arg(0), new: flag.Arg(1), dir: dir, testdata: *testdata, except: regexp.MustCompile(*except), only: *only, changes: map[change]*seen{}}
		if err = c.run(); err == nil {
			err = c.result()
		}
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, "compare:", err)
		os.RemoveAll(dir)
		os.Exit(1)
	}
}

type comparison struct {
	old, new, dir, testdata, only string
	except                        *regexp.Regexp
	compared, different           int
	changes                       map[change]*seen
}

func (c *comparison) run() error {
	genuine, err := filepath.Glob(filepath.Join(c.testdata, "kubelets", "*", "*", "*.json"))
	if err != nil || len(genuine) == 0 {
		return fmt.Errorf("no files in %s: %v", c.testdata, err)
	}
	for _, name := range genuine {
		kind := filepath.Base(filepath.Dir(filepath.Dir(name)))
		c.same("verify", "-o", "json", "--kind", kind, name)
	}
	edited, err := filepath.Glob(filepath.Join(c.testdata, "edited", "*.json"))
	if err != nil {
		return err
	}
	for _, name := range edited {
		c.same("verify", "-o", "json", name)
	}
	if err := c.mutations(); err != nil {
		return err
	}
	return c.starts()
}

// rows reads the lines of a packed file.
func (c *comparison) rows(name string, row any, each func() error) error {
	file, err := os.Open(name)
	if err != nil {
		return err
	}
	defer file.Close()
	unpacked, err := gzip.NewReader(file)
	if err != nil {
		return fmt.Errorf("%s: %w", name, err)
	}
	lines := bufio.NewScanner(unpacked)
	for lines.Buffer(nil, 64<<20); lines.Scan(); {
		if err := json.Unmarshal(lines.Bytes(), row); err != nil {
			return fmt.Errorf("%s: %w", name, err)
		}
		if err := each(); err != nil {
			return err
		}
	}
	return lines.Err()
}

// mutations verifies the damaged files, all those with one policy in one run.
func (c *comparison) mutations() error {
	names, err := filepath.Glob(filepath.Join(c.testdata, "mutations", "*.gz"))
	if err != nil {
		return err
	}
	type set struct{ kind, policy string }
	files := map[set][]string{}
	for _, name := range names {
		var r struct {
			Name, Kind, Policy, Content string
			B64                         []byte
		}
		err := c.rows(name, &r, func() error {
			if len(r.B64) == 0 {
				r.B64 = []byte(r.Content)
			}
			s := set{r.Kind, r.Policy}
			file := filepath.Join(c.dir, fmt.Sprintf("%s-%s-%d-%s", r.Kind, filepath.Base(name)[:2], len(files[s]), strings.ReplaceAll(r.Name, "/", "_")))
			files[s] = append(files[s], file)
			defer func() { r.B64, r.Content = nil, "" }()
			return os.WriteFile(file, r.B64, 0o600)
		})
		if err != nil {
			return err
		}
	}
	for s, names := range files {
		for len(names) > 0 {
			n := min(len(names), 20)
			c.same(append([]string{"verify", "-o", "jsonl", "--kind", s.kind, "--policy", s.policy}, names[:n]...)...)
			names = names[n:]
		}
	}
	return nil
}

// starts asks about the recorded machines and configurations, with state files that
// fit only some of them.
func (c *comparison) starts() error {
	root := filepath.Join(c.dir, "node")
	kubelet := filepath.Join(root, "var/lib/kubelet")
	if err := os.MkdirAll(kubelet, 0o700); err != nil {
		return err
	}
	for from, to := range map[string]string{"cpu/1.29/static-3pods.json": "cpu_manager_state", "memory/1.29/static-2numa-hugepages.json": "memory_manager_state"} {
		blob, err := os.ReadFile(filepath.Join(c.testdata, "kubelets", from))
		if err != nil {
			return err
		}
		if err := os.WriteFile(filepath.Join(kubelet, to), blob, 0o600); err != nil {
			return err
		}
	}
	for _, name := range []string{"cases.jsonl.gz", "extra.jsonl.gz"} {
		var r struct {
			Config, Machine json.RawMessage
			Gates           string
		}
		err := c.rows(filepath.Join(c.testdata, "start", name), &r, func() error {
			machine := filepath.Join(c.dir, "machine.json")
			if err := os.WriteFile(machine, r.Machine, 0o600); err != nil {
				return err
			}
			config := bytes.Replace(r.Config, []byte("{"), []byte(`{"kind":"KubeletConfiguration","apiVersion":"kubelet.config.k8s.io/v1beta1",`), 1)
			config = bytes.Replace(config, []byte(",}"), []byte("}"), 1)
			if err := os.WriteFile(filepath.Join(kubelet, "config.yaml"), config, 0o600); err != nil {
				return err
			}
			c.same("verify", "-o", "json", "--root", root, "--machine", machine, "--gates", r.Gates)
			return nil
		})
		if err != nil {
			return err
		}
	}
	return nil
}
