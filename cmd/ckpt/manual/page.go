package main

import (
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
)

// writePage writes the help texts of ckpt and all its commands as one man page.
func writePage(w io.Writer, ckpt *cobra.Command) error {
	var page strings.Builder
	fmt.Fprintf(&page, ".TH CKPT 1\n.SH NAME\nckpt \\- %s\n", roff(ckpt.Short))
	page.WriteString(".SH SYNOPSIS\n.B ckpt\n.I COMMAND\n[\\fIflags\\fR] [\\fIPATH\\fR ...]\n")
	fmt.Fprintf(&page, ".SH DESCRIPTION\n%s.SH COMMANDS\n", paragraphs(ckpt.Long))
	describe(&page, ckpt.Commands())
	page.WriteString(".SH SEE ALSO\n.UR https://github.com/kubeckpt/ckpt\n.UE\n")
	_, err := io.WriteString(w, page.String())
	return err
}

func describe(page *strings.Builder, commands []*cobra.Command) {
	for _, c := range commands {
		if c.Hidden {
			continue
		}
		fmt.Fprintf(page, ".SS %s\n", roff(c.UseLine()))
		text := c.Long
		if text == "" {
			text = c.Short + "."
		}
		page.WriteString(paragraphs(text))
		if c.Example != "" {
			page.WriteString(paragraphs(c.Example))
		}
		c.LocalFlags().VisitAll(func(f *pflag.Flag) {
			if f.Hidden {
				return
			}
			value, usage := pflag.UnquoteUsage(f)
			long := strings.TrimSpace("--" + f.Name + " " + value)
			if f.Shorthand != "" {
				long = "-" + f.Shorthand + ", " + long
			}
			fmt.Fprintf(page, ".TP\n.B %s\n%s\n", roff(long), roff(usage))
		})
		describe(page, c.Commands())
	}
}

// paragraphs marks up text as the help shows it: indented lines stay as they are.
func paragraphs(text string) string {
	var page strings.Builder
	for paragraph := range strings.SplitSeq(strings.Trim(text, "\n"), "\n\n") {
		if strings.HasPrefix(paragraph, " ") {
			fmt.Fprintf(&page, ".PP\n.nf\n%s\n.fi\n", roff(paragraph))
		} else {
			fmt.Fprintf(&page, ".PP\n%s\n", roff(paragraph))
		}
	}
	return page.String()
}

// roff writes text so that nothing in it is a command of roff.
func roff(text string) string {
	lines := strings.Split(strings.NewReplacer(`\`, `\e`, "-", `\-`).Replace(text), "\n")
	for i, line := range lines {
		if strings.HasPrefix(line, ".") || strings.HasPrefix(line, "'") {
			lines[i] = `\&` + line
		}
	}
	return strings.Join(lines, "\n")
}
