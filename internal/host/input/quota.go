package input

import "fmt"

// quota bounds the bytes of several files together, since links and repeated names can make many of one large file.
// It is for one goroutine.
type quota struct {
	what        string // names the files in the error message, such as "backups"
	limit, used int    // in bytes
}

// WithQuota returns a copy of r that stops reading files once it has read more than limit bytes in all. ReadFile and
// Item.Load then fail with a [Gap], such as "was not read: the limit for all backups is 16 MiB". The last argument is the
// name for the files in that message, here "backups".
func (r *Reader) WithQuota(limit int, what string) *Reader {
	limited := *r
	limited.quota = &quota{what: what, limit: limit}
	return &limited
}

// check returns a Gap error for path if the quota is used up. A nil quota has no limit.
func (q *quota) check(path string) error {
	if q == nil || q.used <= q.limit {
		return nil
	}
	return systemError(path, Gap(fmt.Sprintf("was not read: the limit for all %s is %d MiB", q.what, q.limit>>20)))
}

// charge adds bytes to the amount that has been read. A nil quota counts nothing.
func (q *quota) charge(bytes int) {
	if q != nil {
		q.used += bytes
	}
}

// IsPastLimit reports whether err says that a file or directory was not read because of one of ckpt's own limits, although it may
// be in order. That includes a file that an archive has, and that was not kept in memory.
func IsPastLimit(err error) bool {
	reason := ReasonOf(err)
	return reason == TooLarge || reason == TooManyFiles || IsGap(err)
}

// ReportLimit passes err to r.OnLimit if it is about a limit.
func (r *Reader) ReportLimit(err error) {
	if r.OnLimit != nil && err != nil && IsPastLimit(err) {
		r.OnLimit(err)
	}
}
