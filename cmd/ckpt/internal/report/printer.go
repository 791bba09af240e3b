package report

import (
	"fmt"
	"io"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
)

// A Printer writes the verdicts of files one after the other, each at once, so that memory
// does not grow with their number. Prom is the exception: it collects all metrics until Close.
type Printer struct {
	form *formatPrinter // a pointer keeps Printer comparable
}

// formatPrinter is a Printer of one format.
type formatPrinter struct {
	add   func(File) error
	close func() error // nil if the format writes everything at once
}

// NewPrinter returns a Printer that writes the answers for single files to w in the given format. It fails if the
// format is unknown.
func NewPrinter(w io.Writer, format Format, o Options) (*Printer, error) {
	var form formatPrinter
	switch format {
	case Text:
		text := &textPrinter{w: w, o: o, generalSteps: map[string]bool{}}
		form.add = text.addFile
	case JSON:
		array := &jsonArray{w: w}
		form.add = func(f File) error { return array.writeElement(fileObjectOf(f, o)) }
		form.close = array.close
	case JSONL:
		form.add = func(f File) error { return writeJSONLine(w, fileObjectOf(f, o)) }
	case NPD:
		npd := &npdPrinter{w: w, strict: o.Strict}
		form = formatPrinter{npd.addFile, npd.close}
	case TSV:
		form.add = func(f File) error { return f.writeTSV(w, o.Strict) }
	case Prom:
		prom := newPromPrinter(w)
		form = formatPrinter{prom.addFile, prom.close}
	default:
		return nil, fmt.Errorf("unknown output format %q", format)
	}
	return &Printer{&form}, nil
}

// File writes f, or keeps what is needed of it until it can be written.
func (p *Printer) File(f File) error { return p.form.add(f) }

// Close writes the rest of the output, which is incomplete without this call.
func (p *Printer) Close() error {
	if p.form.close == nil {
		return nil
	}
	return p.form.close()
}

func (o Options) newPage() *page.Page { return page.New(o.Width, o.Color) }

func writePage(w io.Writer, p *page.Page) error {
	_, err := p.WriteTo(w)
	return err
}

// newTable returns an empty table whose columns have the names in head. columns has one letter for each column: 'l'
// aligns it left, 'r' aligns it right, and 'p' wraps it as prose.
func newTable(columns string, head ...string) *page.Table {
	t := &page.Table{Columns: columns}
	t.Head(head...)
	return t
}
