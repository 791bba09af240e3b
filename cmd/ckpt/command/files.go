package command

import (
	"iter"
	"path"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/spf13/cobra"

	"github.com/kubeckpt/ckpt/cmd/ckpt/internal/report"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/host"
	"github.com/kubeckpt/ckpt/internal/host/input"
	"github.com/kubeckpt/ckpt/internal/text/pipename"
)

// rootFlag is --root, below which a command reads its paths.
type rootFlag struct {
	root string
}

func (o *rootFlag) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&o.root, "root", "", "read the node's files below `DIR`, such as /host")
}

// newReader returns a reader of state files below --root, and of the command's pipes.
func (o *rootFlag) newReader(cmd *cobra.Command) *input.Reader {
	return host.NewFileReader(o.root, pipesOf(cmd))
}

// pathsBelowRoot returns the PATH arguments as paths below --root. An argument may already begin with that directory, as the
// shell's completion writes it. It then loses that part, unless the path exists below --root as it is.
func (o *rootFlag) pathsBelowRoot(cmd *cobra.Command, args []string) []string {
	root, err := filepath.Abs(o.root)
	if o.root == "" || err != nil {
		return args
	}
	return collections.MapSlice(args, func(arg string) string {
		whole, _ := filepath.Abs(arg)
		rest, err := filepath.Rel(root, whole)
		if pipename.Is(arg) || err != nil || !filepath.IsLocal(rest) {
			return arg
		}
		if _, err := o.newReader(cmd).Stat(arg); !input.IsAbsent(err) {
			return arg
		}
		return path.Join("/", filepath.ToSlash(rest))
	})
}

// readBytes returns the bytes of one file below --root, or of a pipe.
func (o *rootFlag) readBytes(cmd *cobra.Command, path string) ([]byte, error) {
	c, err := o.newReader(cmd).ReadFile(path, nil)
	return c.Bytes, err
}

// printer prints the results for files, one after the other. Close prints whatever has to wait for the last file.
type printer interface {
	File(report.File) error
	Close() error
}

// fractionDone returns a function for a progress line, which turns a number of finished items into a fraction of all
// items. That needs the total, and counting all items is slow. So the first call of the function starts a goroutine
// that counts them, and the function returns 0 until the count is ready.
func fractionDone(all iter.Seq[input.Item]) func(done int) float64 {
	var total atomic.Int64
	startCounting := sync.OnceFunc(func() {
		go func() {
			n := int64(0)
			for range all {
				n++
			}
			total.Store(n)
		}()
	})
	return func(done int) float64 {
		startCounting()
		if n := total.Load(); n > 0 {
			return float64(done) / float64(n)
		}
		return 0
	}
}

// console is the Env in which a command runs, with --no-color and --show-secrets.
type console struct {
	env         Env
	noColor     bool
	showSecrets bool
}

func (o *console) addFlags(cmd *cobra.Command) {
	o.addColorFlag(cmd)
	showSecretsFlag(cmd, &o.showSecrets)
}

// addColorFlag defines only --no-color, for a command that has no secrets to show.
func (o *console) addColorFlag(cmd *cobra.Command) {
	cmd.Flags().BoolVar(&o.noColor, "no-color", false, "do not use colours")
}

// reportOptions returns the width, colour and secret settings for output. Colour needs a terminal, and is off with
// --no-color, NO_COLOR or TERM=dumb.
func (o *console) reportOptions() report.Options {
	return report.Options{
		Width:       o.env.Columns,
		Color:       o.env.Columns > 0 && !o.noColor && o.env.Getenv("NO_COLOR") == "" && o.env.Getenv("TERM") != "dumb",
		ShowSecrets: o.showSecrets,
	}
}

// textOrJSON are the output formats of several commands.
var textOrJSON = []string{"text", "json"}

// outputFlag defines -o with its forms, the first of which is the default. It sets cmd.PreRunE to refuse any other.
func outputFlag(cmd *cobra.Command, value *string, forms ...string) {
	cmd.Flags().StringVarP(value, "output", "o", forms[0], "output `FORMAT`: "+strings.Join(forms, ", "))
	cmd.Flags().Lookup("output").Annotations = map[string][]string{formsAnnotation: forms}
	cmd.PreRunE = func(*cobra.Command, []string) error { return checkValue("--output", *value, forms) }
}
