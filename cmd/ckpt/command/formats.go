package command

import (
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/page"
)

func newFormats(env Env) *cobra.Command {
	var form string
	cmd := &cobra.Command{
		Use:   "formats [flags] [FORMAT|KIND ...]",
		Short: "List the versions of each kind of file",
		Long: `formats lists all versions of the kubelet's state files, and the releases that
write them. Name a version (cpu/v2) or a kind (cpu) to see its JSON layout, the
releases that read it, and what its checksum covers.`,
		Example: `  ckpt debug formats
  ckpt debug formats memory/v3`,
		ValidArgsFunction: completeWith(formatNames),
		RunE: func(cmd *cobra.Command, args []string) error {
			return writeFormats(cmd.OutOrStdout(), form, env.Columns, args)
		},
	}
	outputFlag(cmd, &form, textOrJSON...)
	return cmd
}

// writeFormats runs ckpt debug formats: it lists all formats, or describes the named formats and kinds.
func writeFormats(w io.Writer, form string, columns int, names []string) error {
	for _, name := range names {
		if !slices.Contains(formatNames(), name) {
			return unknownValueError("format", name, formatNames())
		}
	}
	formats := selectFormats(names)
	if form == "json" {
		e := json.NewEncoder(w)
		e.SetEscapeHTML(false)
		e.SetIndent("", "  ")
		return asUndecided(e.Encode(formats))
	}
	p := page.New(columns, false /* color */)
	if len(names) == 0 {
		listFormats(p, formats)
	} else {
		describeFormats(p, formats)
	}
	_, err := p.WriteTo(w)
	return asUndecided(err)
}

// selectFormats returns the formats whose ID or kind is among names, or all formats if names is empty.
func selectFormats(names []string) []kubelet.FormatInfo {
	if len(names) == 0 {
		return kubelet.Formats()
	}
	return slices.DeleteFunc(kubelet.Formats(), func(f kubelet.FormatInfo) bool {
		isNamed := slices.Contains(names, f.ID) || slices.Contains(names, string(f.Kind))
		return !isNamed
	})
}

// formatNames returns the arguments that ckpt debug formats accepts: the kinds of files, such as cpu, then their
// formats, such as cpu/v2.
func formatNames() []string {
	return append(kindNames(), formatIDs()...)
}

// listFormats writes one line for each format.
func listFormats(p *page.Page, all []kubelet.FormatInfo) {
	t := page.Table{Columns: "lll"}
	t.Head("FORMAT", "WRITTEN BY", "CONTENT")
	for _, f := range all {
		written, _, _ := strings.Cut(joinReleases(f.Written), " with ") // the list leaves out the feature gates after "with"
		t.Row(f.ID, written, f.Title)
	}
	p.Table(&t)
}

// describeFormats writes the details of each format: its JSON, the releases that write and read it, and its checksums.
func describeFormats(p *page.Page, all []kubelet.FormatInfo) {
	for i, f := range all {
		if i > 0 {
			p.Line()
		}
		rows := []page.Row{
			{Label: "JSON", Text: f.Shape},
			{Label: "written by", Text: joinReleases(f.Written)},
			{Label: "read by", Text: joinReleases(f.Read)},
		}
		for _, s := range f.Sums {
			name := "also" // a second checksum, which only older kubelets check
			if s.Authoritative {
				name = "checksum"
			}
			text := fmt.Sprintf("%s: %s of %s", s.Field, s.Algorithm, strings.Join(s.TypeNames, " or "))
			if s.ZeroPasses != nil {
				text += "; a stored 0 is accepted unchecked by " + joinReleases(s.ZeroPasses)
			}
			rows = append(rows, page.Row{Label: name, Text: text})
		}
		if f.Prefilled {
			rows = append(rows, page.Row{Label: "note", Text: "the kubelet treats a file without data and checksum as an empty state"})
		}
		p.Answer(page.Strong, f.ID+"  "+f.Title, append(rows, page.Row{Label: "source", Text: f.Source})...)
	}
}

// joinReleases joins release ranges with commas, or returns "no release".
func joinReleases(spans []string) string {
	if len(spans) == 0 {
		return "no release"
	}
	return strings.Join(spans, ", ")
}
