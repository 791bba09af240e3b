package report

import "github.com/kubeckpt/ckpt/internal/text/termtext"

// asked holds the parts of the user's command line that suggested commands repeat.
type asked struct {
	// Sudo is the command that was given, as root and without its paths. It is empty if that is not known.
	Sudo string
	// Flags describe the node of the files, with a space before each. --root is not among them.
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
	return " --root " + termtext.ShellWord(o.Root)
}
