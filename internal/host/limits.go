package host

import (
	"cmp"
	"errors"
	"fmt"
	"sync"

	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/secret"
)

// watchLimits notes the first input of the node that is past one of ckpt's limits, whichever step reads it. Many steps go on
// without a file that they cannot read, and the node must not look healthy for that reason.
//
// The caller runs the returned function once the node has been read. That function adds the gap.
func (r *reader) watchLimits() (addGap func()) {
	var first sync.Once
	var exceeded string
	r.files.root.OnLimit = func(err error) {
		first.Do(func() { exceeded = describeLimit(err) })
	}
	return func() {
		r.files.root.OnLimit = nil
		if why := recordOrReplay(r, &r.facts.PastLimit, func() string { return exceeded }); why != "" {
			r.snap.Gaps = append(r.snap.Gaps, gap.Gap{Part: gap.Limit, Err: errors.New(why),
				Next: "check by hand what ckpt has not read, or remove the files that the node does not need"})
		}
		if r.snap.Specs.NamesOnly {
			r.snap.Gaps = append(r.snap.Gaps, gap.Gap{Part: gap.Limit, Err: errTooManySpecs,
				Next: "list fewer pods, for example with --field-selector spec.nodeName=" + cmp.Or(r.snap.Name, "NODE")})
		}
	}
}

var errTooManySpecs = fmt.Errorf("the list of pods is too large: the limit for their specs is %d MiB", maxPodSpecs>>20)

// describeLimit words an error about a limit for an answer or an archive, with its path masked if that could be a secret.
func describeLimit(err error) string {
	if e, ok := errors.AsType[*input.Error](err); ok {
		return secret.Path(e.Path) + " " + e.Message
	}
	return err.Error()
}

// reportLimit notes that a file or directory of the node is past a limit that the caller has checked itself. err names that limit.
func (f nodeFiles) reportLimit(path string, err error) {
	if f.root.OnLimit != nil {
		f.root.OnLimit(&input.Error{Path: path, Reason: input.TooLarge, Message: "was not read: " + err.Error()})
	}
}
