package report

import "github.com/kubeckpt/ckpt/internal/text/termtext"

// asked holds the parts of the user's command line that suggested commands repeat.
type asked struct {
	// Sudo is the user's command with sudo in front, and without its paths. It is empty if the command is not known.
	Sudo string
	// Flags are the flags that describe the files' node, such as --config, with a space before each. --root is not among them.
	Flags string
	// Release is the value of --kubelet for a suggested ckpt fix. It may be empty.
	Release string
}

// kubeletFlag returns " --kubelet RELEASE" for a suggested command; "" if no release was asked about.
func (o Options) kubeletFlag() string {
	if o.Asked.Release == "" {
		return ""
	}
	return " --kubelet " + termtext.ShellWord(o.Asked.Release)
}

// rootFlag returns " --root DIR" for a suggested command; "" without a root.
func (o Options) rootFlag() string {
	if o.Root == "" {
		return ""
	}
	return " --root " + termtext.ShellPath(o.Root)
}
