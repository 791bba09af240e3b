//go:build linux

package main

import (
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/tools/machine"
	"github.com/kubeckpt/ckpt/tools/upstream"
)

// grade is how an answer of ckpt compares with the kubelet.
type grade string

const (
	sameKept      grade = "same: all kept"
	sameLoss      grade = "same: loss"
	sameFailure   grade = "same: no start"
	sameAdmitted  grade = "same: admitted"
	sameRejected  grade = "same: rejected"
	otherShortage grade = "same: rejected, for another of the missing resources"
	hedged        grade = "may"
	unknown       grade = "unknown"
	falseAllClear grade = "FALSE ALL-CLEAR"
	falseAlarm    grade = "FALSE ALARM"
	otherDetails  grade = "OTHER REASON OR PLACE"
)

// replayFile asks ckpt about a copy of each recorded node whose name contains one of names, or all.
func replayFile(path string, names []string) error {
	file, err := os.Open(path)
	if err != nil {
		return err
	}
	defer file.Close()
	var text io.Reader = file
	if strings.HasSuffix(path, ".gz") {
		if text, err = gzip.NewReader(file); err != nil {
			return err
		}
	}
	tmp, err := os.MkdirTemp("", "live")
	if err != nil {
		return err
	}
	defer os.RemoveAll(tmp)
	ckpt := filepath.Join(tmp, "ckpt")
	if _, err := upstream.Run("..", "go", "build", "-o", ckpt, "./cmd/ckpt"); err != nil {
		return err
	}
	counts, wrong := map[string]int{}, 0
	for d := json.NewDecoder(text); d.More(); {
		c := nodeCopy{ckpt: ckpt, root: filepath.Join(tmp, "node")}
		if err := d.Decode(&c.recording); err != nil {
			return err
		}
		if len(names) > 0 && !slices.ContainsFunc(names, func(part string) bool { return strings.Contains(c.Name, part) }) {
			continue
		}
		if err := c.write(); err != nil {
			return err
		}
		kind, compare := "restart", c.compareRestart
		if c.Offered != nil {
			kind, compare = "new pod", c.compareFit
		}
		g, err := compare()
		if err != nil {
			return fmt.Errorf("%s: %w", c.Name, err)
		}
		counts[fmt.Sprintf("%s  %s  %s", kind, c.Release, g)]++
		bad := g == falseAllClear || g == falseAlarm || g == otherDetails
		if bad {
			wrong++
		}
		if bad || *verbose {
			fmt.Printf("%s %s\n  kubelet: %s rejected %v, moved %v, assigned %v\n%s\n", g, c.Name, c.Failure, c.Rejected, c.Moved, c.Assigned, c.said)
		}
	}
	for _, key := range slices.Sorted(maps.Keys(counts)) {
		fmt.Printf("%5d  %s\n", counts[key], key)
	}
	if len(counts) == 0 {
		return errors.New("no recording was compared")
	}
	if wrong > 0 {
		return fmt.Errorf("%d answers differ", wrong)
	}
	return nil
}

// ask runs ckpt on the copy, and decodes its JSON.
func ask[T any](c *nodeCopy, into *T, args ...string) (code int, err error) {
	args = append(args, "--root", c.root, "--kubelet", c.Release, "--kubelet-flags", "--config="+home+"/config.yaml")
	if *verbose {
		c.said, _ = exec.Command(c.ckpt, args...).CombinedOutput()
	}
	cmd := exec.Command(c.ckpt, append(args, "-o", "json")...)
	out, failed := cmd.Output()
	if err := json.Unmarshal(out, into); err != nil {
		return 0, errors.Join(failed, err)
	}
	if c.said == nil {
		c.said = fmt.Appendf(nil, "  ckpt: %+v", *into)
	}
	return cmd.ProcessState.ExitCode(), nil
}

var preemption = regexp.MustCompile(`reclaim resources: \[\(res: ([^,]+),`)

// reason is what a pod from the API server would get. For a static pod the kubelet tries
// preemption first, and reports the failure of that.
func (r rejection) reason() string {
	if m := preemption.FindStringSubmatch(r.Message); m != nil {
		return "OutOf" + m[1]
	}
	return r.Reason
}

func (c *nodeCopy) compareRestart() (grade, error) {
	type loss struct {
		Pod       string
		Certain   bool
		Rejection rejection
	}
	var said struct {
		Kubelets  []struct{ Starts bool }
		Admission []loss
	}
	code, err := ask(c, &said, "verify")
	if err != nil || code == 3 || len(said.Kubelets) != 1 {
		return unknown, err
	}
	switch starts := said.Kubelets[0].Starts; {
	case c.Failure != "" && starts:
		return falseAllClear, nil
	case c.Failure != "":
		return sameFailure, nil
	case !starts, code != 0 && len(said.Admission) == 0:
		return falseAlarm, nil
	}
	hurt := slices.AppendSeq(c.Moved, maps.Keys(c.Rejected))
	for _, pod := range hurt {
		if code == 0 || !slices.ContainsFunc(said.Admission, func(l loss) bool { return l.Pod == pod }) {
			return falseAllClear, nil
		}
	}
	g := sameKept
	for _, l := range said.Admission {
		switch {
		case !l.Certain:
			g = hedged
		case !slices.Contains(hurt, l.Pod):
			return falseAlarm, nil
		case l.Rejection.Reason != c.Rejected[l.Pod].reason():
			return otherDetails, nil
		case g != hedged:
			g = sameLoss
		}
	}
	return g, nil
}

func (c *nodeCopy) compareFit() (grade, error) {
	path := filepath.Join(c.root, "pod.yaml")
	text, err := manifest("new", *c.Offered)
	if err = errors.Join(err, machine.Put(path, text)); err != nil {
		return "", err
	}
	stop, err := c.servePodResources()
	if err != nil {
		return "", err
	}
	defer stop()
	var said struct {
		Rejection  rejection
		Containers []struct {
			Name, CPUs      string
			MemoryNUMANodes []int
		}
	}
	code, err := ask(c, &said, "explain", "--fits", path)
	reason, message := "", ""
	for _, r := range c.Rejected {
		reason, message = r.reason(), r.Message
	}
	switch {
	case err != nil || code == 3:
		return unknown, err
	case code == 0 && reason != "":
		return falseAllClear, nil
	case code != 0 && reason == "":
		return falseAlarm, nil
	case said.Rejection.Reason != reason && strings.Contains(message, "(res: "+strings.TrimPrefix(said.Rejection.Reason, "OutOf")+","):
		return otherShortage, nil
	case said.Rejection.Reason != reason:
		return otherDetails, nil
	case reason != "":
		return sameRejected, nil
	}
	for _, got := range said.Containers {
		if is := c.Assigned[got.Name]; !strings.HasPrefix(got.Name, initPrefix) && (got.CPUs != is.CPUs || !slices.Equal(got.MemoryNUMANodes, is.Memory)) {
			return otherDetails, nil
		}
	}
	return sameAdmitted, nil
}
