package fileanswer

import (
	"github.com/kubeckpt/ckpt/internal/judgement"
)

// Attachment lets report.File, which embeds it, carry the details of a judgement without exporting a new name.
type Attachment struct{ details judgement.Details }

func (a *Attachment) attached() *judgement.Details { return &a.details }

// DetailsOf returns the details of a file that embeds an [Attachment], for reading or writing.
func DetailsOf(file interface{ attached() *judgement.Details }) *judgement.Details {
	return file.attached()
}
