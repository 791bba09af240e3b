package command

import (
	"cmp"
	"context"
	"time"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/judgement"
)

// patience returns the time limit for the search for what has damaged a single file. The search limits its own work to a
// few seconds. The default is far above that, so that verify and fix agree on a busy machine too.
func (o *console) patience() time.Duration { return cmp.Or(o.env.Patience, time.Minute) }

// hintsFrom returns the names of the pods and containers in the state files of dir. They help the search for damage to
// recognise pods.
func hintsFrom(r *input.Reader, dir string) (kubelet.Hints, error) {
	var contents []any
	for item := range r.Expand([]string{dir}) {
		c, err := item.Load(nil)
		if err != nil {
			return kubelet.Hints{}, err
		}
		contents = append(contents, kubelet.Judge(c.Bytes, kubelet.Options{FileName: item.Name}).Content)
	}
	return kubelet.HintsOf(contents...), nil
}

// searchWithin returns a search for damage that takes at most limit for each file.
func searchWithin(ctx context.Context, limit time.Duration, hints kubelet.Hints) judgement.Search {
	return func(blob []byte, opts kubelet.Options) []kubelet.Explanation {
		ctx, cancel := context.WithTimeout(ctx, limit)
		defer cancel()
		return kubelet.Diagnose(ctx, blob, kubelet.DiagnoseOptions{Options: opts, Hints: hints})
	}
}
