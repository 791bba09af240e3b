package report

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/cmd/ckpt/page"
	"github.com/kubeckpt/ckpt/internal/kubelet/finding"
	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
)

// Sentence answers for a file alone, whichever kubelet is to read it.
func (f File) Sentence() (page.Style, string) {
	v, name := f.Verdict, f.Name
	if name == "-" {
		name = "standard input"
	}
	kind := assess.KindName(v.Kind)
	switch {
	case v.State == kubelet.StateMissing:
		return page.Bad, name + " does not exist."
	case f.Failure != nil:
		return page.Bad, name + ": " + f.Failure.Message + "."
	case f.Driver != nil:
		who := strings.TrimSpace("DRA driver " + f.Driver.Driver)
		if f.Driver.Corrupt {
			return page.Bad, name + ": claims of " + who + ", corrupt: the checksum does not match."
		}
		return page.Good, name + ": claims of " + who + ", good."
	case f.StateFile != nil:
		return f.StateFile.sentence(name)
	case f.finding(finding.WrongKind.Code) != nil:
		return page.Bad, name + ": " + f.finding(finding.WrongKind.Code).Message + "."
	case kind == "" && v.Damage != nil:
		return page.Bad, fmt.Sprintf("%s: not valid JSON: %s (byte %d).", name, v.Damage.Error, v.Damage.Offset)
	case kind == "":
		return page.Caution, name + ": not a file of the kubelet."
	}
	s, is := page.Good, "good"
	switch v.State {
	case kubelet.StateCorrupt:
		s, is = page.Bad, "corrupt"
	case kubelet.StateDamaged:
		s, is = page.Bad, damageWord(v.Damage)
	case kubelet.StateUnsigned:
		s, is = page.Caution, "without a checksum"
	case kubelet.StateOther:
		s, is = page.Caution, "of another version"
		if len(v.Checksums) > 0 && !v.Checksums[0].OK {
			s, is = page.Bad, "corrupt"
		}
	}
	if n := f.count(kubelet.SeverityError); n > 0 && s != page.Bad {
		s, is = page.Bad, "inconsistent"
	}
	r := readersOf(v.Kubelets)
	good, bad := r.accept, r.refuse
	if len(good) == 0 {
		good = r.gated
	}
	accept, refuse := "accept", "refuse"
	if v.Kind == kubelet.Device { // the device manager logs the error and starts empty
		accept, refuse = "read", "ignore"
	}
	switch {
	case len(good)+len(bad) == 0:
		is += "."
	case len(good) == 0:
		s, is = page.Bad, is+": "+who(bad, len(v.Kubelets), refuse)+" it."
	case s == page.Good && len(bad) == 0 && strings.Contains(strings.Join(good, ""), "–"):
		is += ": all kubelets " + accept + " it."
	case s == page.Good:
		is += " for " + kubelets(good) + "."
	default:
		is += ": " + who(good, 0, accept) + " it."
	}
	return s, name + ": " + kind + ", " + is
}

// who is "kubelet 1.37 refuses" or, if that is all there are, "all kubelets refuse".
func who(ranges []string, all int, verb string) string {
	switch {
	case len(ranges) == 1 && !strings.Contains(ranges[0], "–"):
		return "kubelet " + ranges[0] + " " + verb + "s"
	case all > 0:
		return "all kubelets " + verb
	}
	return kubelets(ranges) + " " + verb
}

func kubelets(ranges []string) string {
	if len(ranges) == 1 && !strings.Contains(ranges[0], "–") {
		return "kubelet " + ranges[0]
	}
	return "kubelets " + page.And(ranges...)
}

// damageWord says why a file does not decode.
func damageWord(d *kubelet.Damage) string {
	if d == nil {
		return "damaged"
	}
	switch d.Reason {
	case kubelet.DamageEmpty:
		return "empty"
	case kubelet.DamageTruncated:
		return "truncated"
	}
	return "damaged"
}

// Cause says what happened to a broken file, as far as that is known: "prod/dpdk-7x,
// container worker: CPUs 8,10,12 became 8,10,13".
func Cause(e kubelet.Explanation, kind kubelet.Kind, pod func(uid string) string) string {
	if e.Kind == kubelet.KindUnknown {
		return "unknown: no single change explains the checksum"
	}
	at, old, now := place(e.Path), e.Old, e.New
	if at == nil {
		if e.Kind == kubelet.KindValue && old != now { // the same: both are hidden
			return strings.TrimPrefix(e.Path, "data.") + " " + cmp.Or(old, `""`) + " became " + cmp.Or(now, `""`)
		}
		return e.Text
	}
	who, container, what := cmp.Or(pod(at[1]), at[1]), "", strings.TrimPrefix(at[3], ".")
	if at[2] != "" {
		container = ", container " + at[2]
	}
	switch {
	case e.Kind == kubelet.KindAdded && what == "":
		return who + container + " was added"
	case e.Kind == kubelet.KindKey && what == "" && container == "":
		return "pod " + old + " became " + now
	case e.Kind == kubelet.KindKey && what == "":
		return who + ", container " + old + " became " + now
	case e.Kind != kubelet.KindValue:
		return e.Text
	case kind == kubelet.CPU:
		what = "CPUs"
	case strings.HasSuffix(what, ".size"):
		what, old, now = "memory", sizeOr(old), sizeOr(now)
	}
	if m := regexp.MustCompile(`^(request|limit)s\["(.+)"\]$`).FindStringSubmatch(what); m != nil {
		what = m[2] + " " + m[1]
	}
	return fmt.Sprintf("%s%s: %s %s became %s", who, container, what, old, now)
}

// fix is the command that undoes what happened to the file; "": it is not certain, or the
// file is not there any more.
func (f File) fix(o Options) string {
	if len(f.Explanations) == 0 || f.Name == "-" || f.Explanations[0].Was == nil || f.Explanations[0].Confidence != kubelet.Certain {
		return ""
	}
	if slices.ContainsFunc(kubelet.Files(), func(k kubelet.File) bool { return k.Path("") == f.Name }) {
		return "sudo ckpt fix" + o.fixFlags()
	}
	return "ckpt fix" + o.fixFlags() + " " + termtext.ShellPath(f.Name)
}

// asked is what a hint needs to ask the user's question again.
type asked struct {
	// Sudo is the command that was given, as root and without its paths; "": it is not known.
	Sudo string
	// Flags describe the node of the files, with a space before each. --root is not among them.
	Flags string
	// Release is the one that ckpt fix is to be given; "": none.
	Release string
}

func (o Options) kubeletFlag() string {
	if o.Asked.Release == "" {
		return ""
	}
	return " --kubelet " + termtext.ShellWord(o.Asked.Release)
}

func (o Options) rootFlag() string {
	if o.Root == "" {
		return ""
	}
	return " --root " + termtext.ShellWord(o.Root)
}

func (o Options) fixFlags() string { return o.rootFlag() + o.Asked.Flags + o.kubeletFlag() }

// asRoot asks the same question again about a file that only root may read.
func (o Options) asRoot(command, file string) string {
	return cmp.Or(o.Asked.Sudo, "sudo ckpt "+command+o.rootFlag()) + " " + termtext.ShellPath(file)
}

// place finds in a path the pod, the container, and what comes after them; nil: it is not
// about a pod.
func place(path string) []string {
	return regexp.MustCompile(`^(?:data\.)?(?:allocationE|podE|e)ntries\["([^"]+)"\](?:\.ContainerResources|\.PodLevelResources)?(?:\["([^"]+)"\])?(.*)$`).FindStringSubmatch(path)
}

func sizeOr(text string) string {
	if n, err := strconv.ParseUint(text, 10, 64); err == nil {
		return page.Size(n)
	}
	return text
}

// finding returns the first finding with this code, or nil.
func (f File) finding(code string) *kubelet.Finding {
	i := slices.IndexFunc(f.Verdict.Findings, func(x kubelet.Finding) bool { return x.Code == code })
	if i < 0 {
		return nil
	}
	return &f.Verdict.Findings[i]
}
