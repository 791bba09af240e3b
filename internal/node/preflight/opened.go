package preflight

import "github.com/kubeckpt/ckpt/checkpoint/kubelet"

// Opened are the state files that questions were asked about, by name.
type Opened map[string]*openedFile

type openedFile struct {
	blob []byte
	*kubelet.Opened
	// verdict says what it is, which of a good file is the same whoever reads it; nil: not
	// known yet.
	verdict *kubelet.Verdict
}

// judge answers, and keeps what counts for every question.
func (f *openedFile) judge(o kubelet.Options) kubelet.Verdict {
	v := f.Judge(o)
	if v.State == kubelet.StateOK {
		f.verdict = &v
	}
	return v
}

// open returns a state file to judge.
func (q *Question) open(name string) *openedFile {
	blob, f := q.Files[name], q.Opened[name]
	if f == nil || len(f.blob) != len(blob) || len(blob) > 0 && &f.blob[0] != &blob[0] {
		f = &openedFile{blob: blob, Opened: kubelet.Open(blob)}
		if q.Opened != nil {
			q.Opened[name] = f
		}
	}
	return f
}

// Content returns what a state file says, even if it is damaged; nil: it cannot be read.
func (q *Question) Content(name string) any { return q.judge(name).Content }

// judge says what a state file is; nothing of one that is missing. What kubelets do with
// it is not asked here.
func (q *Question) judge(name string) kubelet.Verdict {
	if _, found := q.Files[name]; !found {
		return kubelet.Verdict{}
	}
	f := q.open(name)
	o := kubelet.Options{Kind: kubelet.KindOfName(name), FileName: name, Containers: q.Containers}
	if f.verdict == nil { // one kubelet is enough for most
		o.Releases = []string{q.newest()}
		f.judge(o)
	}
	if f.verdict == nil {
		o.Releases = nil
		v := f.Judge(o)
		f.verdict = &v
	}
	return *f.verdict
}
