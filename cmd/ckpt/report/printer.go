package report

import "io"

// A Printer writes the verdicts of files one after the other, each at once, so that memory
// does not grow with their number. Only for Prom, the metrics are held until Close.
type Printer struct{ form formatPrinter }

// formatPrinter is a Printer of one format.
type formatPrinter interface {
	addFile(f File) error
	close() error
}

// NewPrinter returns a Printer to w.
func NewPrinter(w io.Writer, format Format, o Options) (*Printer, error) {
	switch format {
	case Text:
		return &Printer{textPrinter{w, o}}, nil
	case JSON:
		return &Printer{&jsonArray{w: w, o: o}}, nil
	case JSONL:
		return &Printer{newJSONLines(w, o)}, nil
	case NPD:
		return &Printer{&npdPrinter{w: w}}, nil
	case TSV:
		return &Printer{tsvPrinter{w, o.Strict}}, nil
	case Prom:
		return &Printer{newPromPrinter(w)}, nil
	}
	_, err := ParseFormat(string(format))
	return nil, err
}

// File writes f, or keeps what is needed of it until it can be written.
func (p *Printer) File(f File) error { return p.form.addFile(f) }

// Close writes what is left. Without it, the output is not whole.
func (p *Printer) Close() error { return p.form.close() }
