package input

import "fmt"

// Quota bounds the bytes of several files together, since links and repeated names can make many of one large file.
// It is for one goroutine.
type Quota struct {
	what        string
	limit, used int
}

// NewQuota returns a quota of limit bytes, a multiple of a MiB. description names the files in the error message, such
// as "backups".
func NewQuota(limit int, description string) *Quota { return &Quota{what: description, limit: limit} }

// WithQuota returns a copy of r whose ReadFile and Load fail with a [Gap] once they have read more than q allows.
func (r *Reader) WithQuota(q *Quota) *Reader {
	limited := *r
	limited.quota = q
	return &limited
}

// check returns a Gap error for path if the quota is used up. A nil Quota has no limit.
func (q *Quota) check(path string) error {
	if q == nil || q.used <= q.limit {
		return nil
	}
	return systemError(path, Gap(fmt.Sprintf("was not read: the limit for all %s is %d MiB", q.what, q.limit>>20)))
}

func (q *Quota) charge(bytes int) {
	if q != nil {
		q.used += bytes
	}
}
