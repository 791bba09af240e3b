package command

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/secret"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// dumpOptions are the flags of ckpt debug dump.
type dumpOptions struct {
	rootFlag
	console
	kind   string
	as     string // --as: a format, such as cpu/v2
	output string
}

func newDump(env Env) *cobra.Command {
	var o dumpOptions
	o.env = env
	cmd := &cobra.Command{
		Use:   "dump [flags] PATH",
		Short: "Print the exact text that a file's checksum covers",
		Long: `dump prints the checksum of a state file, and the text that the kubelet hashes
to compute it. There may be several texts, because the text includes the names
of Go types, and these differ between releases.

-o text escapes control characters. -o raw prints the first text unescaped.

Text from pods and plugins may contain passwords, so dump masks it. Add
--show-secrets to get the exact text.

Exit codes: 0 the file's checksum matches one of the texts; 1 it matches none;
2 wrong usage; 3 the file cannot be read.`,
		Example: `  ckpt debug dump cpu_manager_state
  ckpt debug dump --as cpu/v1 cpu_manager_state`,
		Args: onePath,
		RunE: o.run,
	}
	o.rootFlag.addFlags(cmd)
	cmd.Flags().StringVar(&o.kind, "kind", "", kindUsage())
	cmd.Flags().StringVar(&o.as, "as", "", "read the file as this `FORMAT`, such as cpu/v2 (default: detected from the content)")
	showSecretsFlag(cmd, &o.showSecrets)
	outputFlag(cmd, &o.output, "text", "raw", "json")
	return cmd
}

// run runs ckpt debug dump: it prints the texts that the kubelet hashes for a file's checksum. There can be several,
// because releases name their Go types differently. The exit code is 1 if no text gives the stored checksum.
func (o *dumpOptions) run(cmd *cobra.Command, args []string) error {
	path := args[0]
	switch {
	case o.as != "" && !slices.Contains(formatIDs(), o.as):
		return unknownValueError("--as", o.as, formatIDs())
	case o.kind != "" && !slices.Contains(kindNames(), o.kind):
		return unknownValueError("--kind", o.kind, kindNames())
	case o.output == "raw" && o.env.Columns > 0: // Columns is 0 unless standard output is a terminal
		return errors.New("--output raw cannot be printed to a terminal, because the text may contain control characters")
	}
	blob, err := o.readBytes(cmd, path)
	if err != nil {
		return asUndecided(err)
	}
	opts := withFileName(kubelet.Options{Kind: kubelet.Kind(o.kind)}, path)
	texts, err := kubelet.Texts(blob, o.as, opts)
	if err != nil {
		return asUndecided(fmt.Errorf("%q: %w", path, err))
	}
	if !o.showSecrets {
		o.maskTexts(texts, blob, opts)
	}
	if err := o.printTexts(cmd.OutOrStdout(), texts); err != nil {
		return asUndecided(err)
	}
	// A file can have two checksums, in different JSON fields. The exit code depends only on the one that the newest
	// kubelet checks, which kubelet.Texts lists first.
	if hasMatch(texts, texts[0].Field) {
		return nil
	}
	return exitWith(exitBad)
}

// hasMatch reports whether one of the texts gives the checksum that is stored in the JSON field.
func hasMatch(texts []kubelet.Text, field string) bool {
	return slices.ContainsFunc(texts, func(t kubelet.Text) bool { return t.Field == field && t.Sum == t.Stored })
}

// describeMatch says whether t, one of a file's texts, gives the stored checksum.
func describeMatch(t kubelet.Text, texts []kubelet.Text) string {
	switch {
	case t.Sum == t.Stored:
		return "matches"
	case hasMatch(texts, t.Field):
		return "differs (this is normal, because another text matches)"
	}
	return "differs"
}

// maskTexts masks the secrets in texts, in place. Each text is what the kubelet hashes for a checksum of the state file
// blob: a dump of Go values, which can include the environment variables of pods.
//
// The masking works on a file's JSON, so maskTexts masks blob and dumps the result. If that fails, it hides each text
// entirely. The checksums in texts stay those of the unmasked file.
func (o *dumpOptions) maskTexts(texts []kubelet.Text, blob []byte, opts kubelet.Options) {
	maskedFile := secret.Unsigned(opts.FileName, blob)      // masks secrets, and computes no new checksums
	maskedTexts, _ := kubelet.Texts(maskedFile, o.as, opts) // empty if the masked file does not decode
	hasMaskedTextForEach := len(maskedTexts) == len(texts)
	for i := range texts {
		if !hasMaskedTextForEach {
			texts[i].Text = secret.Hidden
			continue
		}
		// The masked file still has its podList, with only the free text overwritten. The dump hides that field altogether.
		texts[i].Text = secret.HidePods(maskedTexts[i].Text)
	}
}

// printTexts writes the hashed texts with their checksums, as text or JSON. With -o raw it writes only the first
// text, unescaped.
func (o *dumpOptions) printTexts(w io.Writer, texts []kubelet.Text) error {
	switch o.output {
	case "raw":
		_, err := io.WriteString(w, texts[0].Text)
		return err
	case "json":
		e := json.NewEncoder(termtext.JSONWriter(w))
		e.SetEscapeHTML(false)
		e.SetIndent("", "  ")
		return e.Encode(texts)
	}
	for i, t := range texts {
		if i > 0 {
			fmt.Fprintln(w)
		}
		fmt.Fprintf(w, "%s, %s as %s: sum %d, stored %d, %s\n", t.Format, t.Field, t.TypeName, t.Sum, t.Stored, describeMatch(t, texts))
		if _, err := fmt.Fprintln(w, termtext.Sanitize(t.Text)); err != nil {
			return err
		}
	}
	return nil
}

func formatIDs() []string {
	var ids []string
	for _, f := range kubelet.Formats() {
		ids = append(ids, f.ID)
	}
	return ids
}
