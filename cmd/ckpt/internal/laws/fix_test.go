package laws

import (
	"bytes"
	"encoding/json"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// advises reports whether the answer advises ckpt fix for the trial's file and release, with or without --reseal.
func (c *trial) advises(a answer, reseal bool) bool {
	want := []string{"ckpt", "fix", c.file}
	if reseal {
		want = append(want, "--reseal")
	}
	if c.release != "" {
		want = append(want, "--kubelet", c.release)
	}
	slices.Sort(want)
	for _, action := range a.Actions {
		if slices.Equal(slices.Sorted(strings.FieldsSeq(action.Run)), want) {
			return true
		}
	}
	return false
}

// fix runs ckpt fix, and checks that verify agrees. before is the answer for the file as it is. written is nil if the file
// stays the same.
func (c *trial) fix(before answer, flags ...string) (r result, written []byte) {
	r = c.ask(append([]string{"fix", "--yes", c.file}, flags...)...)
	written = c.read()
	if bytes.Equal(written, c.blob) {
		c.require(r.code != 0 || before.code == 0, 4, "fix does not accept a bad file", r, before)
		return r, nil
	}
	c.require(r.code == 0, 4, "a failed fix writes nothing", r)
	after := c.ask("verify", c.file)
	c.require(after.code == 0, 4, "verify accepts what fix has written", r, after)
	return r, written
}

func (c *trial) checkFix(a answer) {
	r, written := c.fix(a)
	c.require(c.advises(a, false /* reseal */) == (written != nil), 4, "verify advises fix exactly when it works", a, r)
	if written == nil {
		return
	}
	c.counts["fixed"]++
	got, want := judge(written, c.kind), judge(c.original, c.kind)
	isConversion := c.release != "" && got.Format != want.Format
	switch {
	case isConversion:
	case got.Format == want.Format && c.hashedText(written, got.Format) == c.hashedText(c.original, got.Format),
		got.Format == want.Format && slices.Equal(valuesOf(got.Content), valuesOf(want.Content)):
		c.counts["restored"]++
	case got.Format == want.Format && got.Checksums[0].Computed == want.Checksums[0].Computed:
		c.counts["collisions"]++ // two contents have the same checksum, so nothing can tell them apart
		c.t.Logf("collision: %q\n%s", c.steps, r)
	default:
		c.require(false, 5, "a restoration gives the original", r, string(written))
	}
	c.checkUndo()
}

// hashedText returns the text that a file's deciding checksum covers.
func (c *trial) hashedText(blob []byte, format string) string {
	var embedding struct{ Data string }
	if json.Unmarshal(blob, &embedding) == nil && embedding.Data != "" { // this works even if the rest does not decode
		return embedding.Data
	}
	texts, err := kubelet.Texts(blob, format, kubelet.Options{Kind: c.kind})
	c.require(err == nil, 5, "only a file that decodes is restored", err)
	return texts[0].Text
}

func (c *trial) checkReseal(a answer) {
	r, written := c.fix(a, "--reseal")
	c.require(written != nil || !c.advises(a, true /* reseal */), 4, "verify mentions --reseal only if it works", a, r)
	if written == nil {
		return
	}
	c.counts["resealed"]++
	before, after := judge(c.blob, c.kind), judge(written, c.kind)
	c.require(allChecksumsMatch(after), 5, "a resealed file has matching checksums", r)
	if isConversion := c.release != "" && after.Format != before.Format; !isConversion {
		edited, kept := before.Content, after.Content
		if onlyOlderHalfIsEdited := before.Checksums[0].OK && len(before.Checksums) > 1; onlyOlderHalfIsEdited {
			edited, kept = c.olderHalf(c.blob), c.olderHalf(written)
		}
		changes := kubelet.Changes(edited, kept)
		c.require(len(changes) == 0, 5, "resealing keeps the edit", changes, r)
	}
	c.checkUndo()
}

// olderHalf returns the content of a file's copy for older kubelets.
func (c *trial) olderHalf(blob []byte) any {
	root := parse(blob)
	root.children = slices.DeleteFunc(root.children, func(v *value) bool { return strings.HasPrefix(strings.ToLower(v.key), "data") })
	return judge([]byte(root.String()), c.kind).Content
}

// checkUndo follows a fix. It may convert the file a few times, and then takes back all fixes.
func (c *trial) checkUndo() {
	history := [][]byte{c.blob}
	for range pick(c.r, []int{0, 0, 4}) {
		before := c.read()
		c.run("fix", "--yes", "--kubelet", pick(c.r, startup.Releases()), c.file)
		if !bytes.Equal(c.read(), before) {
			history = append(history, before)
		}
	}
	for _, want := range slices.Backward(history) {
		r := c.run("fix", "--undo", "--yes", c.file)
		c.require(bytes.Equal(c.read(), want), 6, "each undo takes back one fix", r)
		c.counts["undone"]++
	}
	r := c.run("fix", "--undo", "--yes", c.file)
	c.require(bytes.Equal(c.read(), c.blob), 6, "an undo without a fix changes nothing", r)
}
