package repair

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/kubeckpt/ckpt/internal/host/rewrite"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// bootJob returns a job of ckpt fix --boot that replaces the content of one file. The file was written after the boot.
func bootJob(t *testing.T, name string) *Job {
	dir := realTempDir(t)
	path := filepath.Join(dir, name)
	putFile(t, path, "bad")
	files := []rewrite.File{{Path: path, Old: []byte("bad"), New: []byte("good")}}
	return &Job{Root: dir, Boot: true, Progress: func(string) {}, Plan: Plan{Dir: dir, Files: files, Booted: time.Now().Add(-time.Hour)}}
}

func TestBootRefusesOnlyWritesThatPodsMayDependOn(t *testing.T) {
	podsRun := errors.New("pods are running")
	for _, c := range []struct {
		name, file string
		change     func(*Plan)
		want       Refusal
	}{
		{"a CPU file from after the boot", fakenode.CPUFile, func(*Plan) {}, AfterBoot},
		{"a device file from after the boot", fakenode.DeviceFile, func(*Plan) {}, NotRefused},
		{"a device file while pods run", fakenode.DeviceFile, func(p *Plan) { p.Busy = podsRun }, AfterBoot},
		{"nothing to write while pods run", fakenode.CPUFile, func(p *Plan) { p.Busy, p.Files = podsRun, nil }, NotRefused},
	} {
		j := bootJob(t, c.file)
		c.change(&j.Plan)
		if err := j.Prepare(t.Context()); j.Plan.Refusal != c.want || (err != nil) != j.Plan.Refused() {
			t.Errorf("%s: refusal %d, %v; want refusal %d", c.name, j.Plan.Refusal, err, c.want)
		}
	}
}

// A revert without the fix that follows it would bring the first fault back.
func TestRefusedPlanRevertsNoEarlierBootFix(t *testing.T) {
	j := bootJob(t, fakenode.CPUFile)
	path := j.Plan.Files[0].Path
	if err := j.openDir().Replace(j.Plan.Files); err != nil {
		t.Fatal(err)
	}
	j.Plan.Files, j.Plan.Refusal = []rewrite.File{{Path: path, Old: []byte("good"), New: []byte("better")}}, OtherAdvice
	j.Replan = replanTo(j.Plan)
	reverted, err := j.Revert(t.Context())
	if now, _ := os.ReadFile(path); err != nil || reverted != nil || string(now) != "good" {
		t.Errorf("reverted %d files, %v; the file has %q, want the earlier fix", len(reverted), err, now)
	}
}
