package main

import (
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/printer"
	"go/token"
	"maps"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// followed is the source that ckpt does the same as.
var followed = []string{"cmd/kubelet/app/server.go", "cmd/kubelet/app/options", "pkg/kubelet/apis/config", "pkg/kubelet/allocation", "pkg/kubelet/checkpointmanager",
	"pkg/kubelet/cm/container_manager_linux.go", "pkg/kubelet/cm/cpumanager", "pkg/kubelet/cm/devicemanager", "pkg/kubelet/cm/dra", "pkg/kubelet/cm/memorymanager",
	"pkg/kubelet/cm/topologymanager", "pkg/kubelet/eviction/defaults_linux.go", "pkg/kubelet/util/store",
	"pkg/kubelet/cm/admission", "pkg/kubelet/cm/node_container_manager_linux.go", "pkg/kubelet/lifecycle", "pkg/kubelet/preemption"}

// followedFunctions are the functions that ckpt simulates in packages that change too much to read in full.
var followedFunctions = map[string][]string{
	"pkg/kubelet":             {"HandlePodAdditions", "sortPodsForAdmission", "filterOutInactivePods", "isPodInactive"},
	"pkg/kubelet/eviction":    {"ParseThresholdConfig", "addAllocatableThresholds", "isHardEvictionThreshold"},
	"pkg/kubelet/kuberuntime": {"computePodResizeAction", "doPodResizeAction", "InitializeActuatedPod"},
	"pkg/kubelet/nodestatus":  {"MachineInfo"},

	// The kubelet compares requests with the scheduler's code, which has moved in 1.38.
	"pkg/scheduler/framework/plugins/noderesources": {"Fits", "fitsRequest", "computePodResourceRequest"},
	"pkg/scheduler/framework/plugins/helper":        {"Fits", "FitsRequest", "ComputePodResourceRequest"},
}

// kubelet is the package whose directory tells where k8s.io/kubernetes is.
const kubelet = "k8s.io/kubernetes/cmd/kubelet"

// source lists the files and functions that differ between two releases.
func source(was, is string) error {
	was, is = strings.TrimSuffix(was, "/cmd/kubelet"), strings.TrimSuffix(is, "/cmd/kubelet")
	var state, others []string
	for _, path := range followed {
		files, err := differ(was+"/"+path, is+"/"+path)
		if err != nil {
			return err
		}
		for _, file := range files {
			if strings.Contains(file, "/state/") || strings.Contains(file, "checkpoint") {
				state = append(state, file)
			} else {
				others = append(others, file)
			}
		}
	}
	functions, err := changedFunctions(was, is)
	if err != nil {
		return err
	}
	list := func(what string, files []string) {
		fmt.Printf("%s: %d differ\n", what, len(files))
		for _, file := range files {
			fmt.Println(" ", file)
		}
	}
	list("source files that read and write state files", state)
	list("other source files that decide how a kubelet starts and admits pods", others)
	list("functions that decide how a kubelet admits, resizes and evicts pods", functions)
	fmt.Printf("to read it: git diff --no-index %s/PATH %s/PATH\n", was, is)
	return nil
}

// changed is a line of git diff --numstat: lines added, lines removed, and the file.
var changed = regexp.MustCompile(`(?m)^(\d+)\t(\d+)\t.*?@v[^/ ]*/(\S+\.go)`)

// apart is source that no kubelet on Linux runs.
var apart = regexp.MustCompile(`_test\.go|_windows|_others|/fake|/testing/|zz_generated`)

// differ lists the files that differ below two paths.
func differ(a, b string) (files []string, err error) {
	out, err := exec.Command("git", "diff", "--no-index", "--numstat", a, b).Output()
	if exit, is := errors.AsType[*exec.ExitError](err); is && exit.ExitCode() == 1 {
		err = nil // they differ
	}
	for _, line := range changed.FindAllStringSubmatch(string(out), -1) {
		if !apart.MatchString(line[3]) {
			files = append(files, fmt.Sprintf("%s +%s -%s", line[3], line[1], line[2]))
		}
	}
	return files, err
}

// changedFunctions lists those of followedFunctions that differ between two source trees of Kubernetes.
func changedFunctions(was, is string) (lines []string, err error) {
	for _, dir := range slices.Sorted(maps.Keys(followedFunctions)) {
		before, errBefore := functionsIn(filepath.Join(was, dir))
		after, errAfter := functionsIn(filepath.Join(is, dir))
		if err := errors.Join(errBefore, errAfter); err != nil {
			return nil, err
		}
		for _, name := range followedFunctions[dir] {
			switch {
			case before[name] == after[name]:
			case before[name] == "":
				lines = append(lines, dir+": "+name+" is new")
			case after[name] == "":
				lines = append(lines, dir+": "+name+" is gone; add its successor to followedFunctions")
			default:
				lines = append(lines, dir+": "+name+" has changed")
			}
		}
	}
	return lines, nil
}

// functionsIn returns the code of a package's functions and methods by their names, without comments and layout.
func functionsIn(dir string) (map[string]string, error) {
	paths, err := filepath.Glob(filepath.Join(dir, "*.go"))
	if err != nil {
		return nil, err
	}
	functions := map[string]string{}
	for _, path := range paths {
		if apart.MatchString("/" + filepath.Base(path)) {
			continue
		}
		positions := token.NewFileSet()
		file, err := parser.ParseFile(positions, path, nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		for _, decl := range file.Decls {
			function, isFunction := decl.(*ast.FuncDecl)
			if !isFunction {
				continue
			}
			var printed strings.Builder
			if err := printer.Fprint(&printed, positions, function); err != nil {
				return nil, err
			}
			functions[function.Name.Name] += strings.Join(strings.Fields(printed.String()), " ")
		}
	}
	return functions, nil
}
