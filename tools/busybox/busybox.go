//go:build linux

// Package busybox makes the container image of test nodes, which have no registry.
package busybox

import (
	"archive/tar"
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"

	"github.com/kubeckpt/ckpt/tools/machine"
)

// WriteImage writes an archive of the image busybox:1, made of a static busybox program.
// Its default command sleeps.
func WriteImage(at, program string) error {
	applets, err := exec.Command(program, "--list").Output()
	if err != nil {
		return err
	}
	text, err := os.ReadFile(program)
	if err != nil {
		return err
	}
	layer := archive{}
	layer.add(tar.Header{Name: "tmp/", Mode: 0o1777, Typeflag: tar.TypeDir}, nil)
	layer.add(tar.Header{Name: "bin/busybox", Mode: 0o755}, text)
	for applet := range strings.FieldsSeq(string(applets)) {
		if applet != "busybox" {
			layer.add(tar.Header{Name: "bin/" + applet, Typeflag: tar.TypeSymlink, Linkname: "busybox"}, nil)
		}
	}
	fs, err := layer.end()
	if err != nil {
		return err
	}
	config, err := json.Marshal(map[string]any{
		"architecture": runtime.GOARCH, "os": "linux", "config": map[string]any{"Cmd": []string{"sleep", "inf"}, "Env": []string{"PATH=/bin"}},
		"rootfs": map[string]any{"type": "layers", "diff_ids": []string{fmt.Sprintf("sha256:%x", sha256.Sum256(fs))}},
	})
	if err != nil {
		return err
	}
	manifest, err := json.Marshal([]any{map[string]any{"Config": "config.json", "RepoTags": []string{"busybox:1"}, "Layers": []string{"layer.tar"}}})
	if err != nil {
		return err
	}
	image := archive{}
	image.add(tar.Header{Name: "manifest.json", Mode: 0o644}, manifest)
	image.add(tar.Header{Name: "config.json", Mode: 0o644}, config)
	image.add(tar.Header{Name: "layer.tar", Mode: 0o644}, fs)
	all, err := image.end()
	if err != nil {
		return err
	}
	return machine.Put(at, string(all))
}

// archive is a tar file that is written in memory.
type archive struct {
	bytes.Buffer
	w   *tar.Writer
	err error
}

func (a *archive) add(h tar.Header, text []byte) {
	if a.w == nil {
		a.w = tar.NewWriter(&a.Buffer)
	}
	h.Size = int64(len(text))
	err := a.w.WriteHeader(&h)
	if err == nil {
		_, err = a.w.Write(text)
	}
	a.err = errors.Join(a.err, err)
}

func (a *archive) end() ([]byte, error) { return a.Bytes(), errors.Join(a.err, a.w.Close()) }
