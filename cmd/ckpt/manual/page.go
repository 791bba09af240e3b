package main

import (
	"cmp"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// writePage writes the help texts of ckpt and all its commands as one man page.
func writePage(w io.Writer, ckpt *cobra.Command) error {
	var page strings.Builder
	fmt.Fprintf(&page, ".TH CKPT 1\n.SH NAME\nckpt \\- %s\n", escapeRoff(ckpt.Short))
	page.WriteString(".SH SYNOPSIS\n.B ckpt\n.I COMMAND\n[\\fIflags\\fR] [\\fIPATH\\fR ...]\n")
	fmt.Fprintf(&page, ".SH DESCRIPTION\n%s.SH COMMANDS\n", roffParagraphs(ckpt.Long))
	writeCommands(&page, ckpt.Commands())
	page.WriteString(".SH SEE ALSO\n.UR https://github.com/kubeckpt/ckpt\n.UE\n")
	_, err := io.WriteString(w, page.String())
	return err
}

// writeCommands appends a man page subsection for each visible command and its subcommands: usage, description,
// examples and flags.
func writeCommands(page *strings.Builder, commands []*cobra.Command) {
	for _, c := range commands {
		if c.Hidden {
			continue
		}
		fmt.Fprintf(page, ".SS %s\n", escapeRoff(c.UseLine()))
		page.WriteString(roffParagraphs(cmp.Or(c.Long, c.Short+".")))
		if c.Example != "" {
			page.WriteString(roffParagraphs(c.Example))
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			value, usage := pflag.UnquoteUsage(f)
			synopsis := strings.TrimSpace("--" + f.Name + " " + value)
			if f.Shorthand != "" {
				synopsis = "-" + f.Shorthand + ", " + synopsis
			}
			fmt.Fprintf(page, ".TP\n.B %s\n%s\n", escapeRoff(synopsis), escapeRoff(usage))
		})
		writeCommands(page, c.Commands())
	}
}

// roffParagraphs converts help text to paragraphs in roff, the markup of man pages. A paragraph that starts with a
// space, such as an example, keeps its line breaks and indentation.
func roffParagraphs(text string) string {
	var page strings.Builder
	for paragraph := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			fmt.Fprintf(&page, ".PP\n.nf\n%s\n.fi\n", escapeRoff(paragraph))
		} else {
			fmt.Fprintf(&page, ".PP\n%s\n", escapeRoff(paragraph))
		}
	}
	return page.String()
}

// escapeRoff escapes text for a man page, so that roff, the formatter, takes none of it for a command.
func escapeRoff(text string) string {
	lines := strings.Split(strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
