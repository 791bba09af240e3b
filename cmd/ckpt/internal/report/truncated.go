package report

import (
	"slices"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
)

// writeReadablePart writes the entries that are left of a truncated file. It gives no totals, which would count what
// is missing as free.
func (f File) writeReadablePart(p *page.Page, o Options) {
	h := HoldingsOf([]any{f.Readable.Content}, o.podName, nil /* machine */, "" /* reserved */)
	for _, holder := range h.Holders {
		isCutShort := func(b kubelet.Block) bool { return b.Size == 0 } // the file ends before the block's size
		holder.Memory = slices.DeleteFunc(slices.Clone(holder.Memory), isCutShort)
	}
	if len(h.Holders) == 0 && h.Shared == "" {
		return
	}
	p.Line()
	p.Prose("The readable part of the file follows. Entries may be missing or incomplete, and no checksum confirms them.")
	h.writeHolderTables(p, nil /* marks */)
}
