package kubelet

import (
	"fmt"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// Encode returns the file that a kubelet of the given release and gates writes for content (see
// [Verdict.Content]). It checks that the same kubelet can decode the result, and accepts its checksum.
//
// Encode does not check that the content adds up, so the kubelet may still fail to start. For example, if you change the size
// of a memory block, also update the totals of its NUMA node. Then pass the result to [Judge], and check that [Answer.Stops] is
// empty.
//
// Encode fails if the release does not write this kind of file, or if its format cannot store all of the content.
func Encode(content any, version string, gates map[string]bool) ([]byte, error) {
	for _, k := range kinds {
		if k.holds(content) {
			return k.encode(content, version, gates)
		}
	}
	return nil, fmt.Errorf("%T is not the content of a file", content)
}

// holds reports whether content has the type of this kind's content.
func (typed[S]) holds(content any) bool {
	_, is := content.(*S)
	return is
}

func (k typed[S]) encode(content any, version string, gates map[string]bool) (blob []byte, err error) {
	st := content.(*S)
	if st == nil {
		return nil, fmt.Errorf("the %T is nil", content)
	}
	r, v, err := k.writer(version, gates)
	if err != nil {
		return nil, err
	}
	blob, err = v.Encode(st)
	if err != nil {
		return nil, err
	}
	a, err := k.readBack(blob, r, Options{})
	if err != nil {
		return nil, err
	}
	if lost := k.Lost(st, a.state.(*S)); len(lost) > 0 {
		return nil, fmt.Errorf("the file of kubelet %s has no place for %s%s", version, lost[0], k.gateHint(st, r))
	}
	return blob, nil
}

// gateHint returns the end of an error message that names the feature gates with which the release of r stores all of
// content. It returns "" if no gates help.
func (k typed[S]) gateHint(content *S, r release.Kubelet) string {
	for _, other := range release.Settings(r.Release, k.Gates()) {
		missing := (other.Gates &^ r.Gates).Names()
		blob, err := format.WrittenBy(k.Kind, other).Encode(content)
		if err != nil || len(missing) == 0 {
			continue
		}
		if a, err := k.readBack(blob, other, Options{}); err == nil && len(k.Lost(content, a.state.(*S))) == 0 {
			return " without the feature " + words.Plural(len(missing), "gate ", "gates ") + words.And(missing...)
		}
	}
	return ""
}

// writer returns the kubelet with the given release and gates, and the version that it writes.
func (k typed[S]) writer(version string, gates map[string]bool) (release.Kubelet, *format.Version[S], error) {
	rel, known := ParseRelease(version)
	minor, _ := release.Parse(rel.Name)
	r := release.Configured(minor, k.Gates(), gates)
	v := format.WrittenBy(k.Kind, r)
	if !known || v == nil {
		return r, nil, fmt.Errorf("kubelet %q is not known to write a file of kind %q", version, k.Name())
	}
	return r, v, nil
}

// readBack returns the answer of kubelet r for a file that was encoded for it. It fails if r refuses the file.
func (k typed[S]) readBack(blob []byte, r release.Kubelet, o Options) (Answer, error) {
	o.Kind, o.Releases, o.Gates = Kind(k.Name()), []string{r.Release.String()}, r.Changed()
	read := Judge(blob, o)
	if len(read.Kubelets) != 1 || read.Kubelets[0].Verdict == Refused {
		return Answer{}, fmt.Errorf("kubelet %s would refuse the resulting file", r.Release)
	}
	return read.Kubelets[0], nil
}

// kubelets returns every kubelet that uses this kind of file, with each combination of the gates that affect it.
func (k typed[S]) kubelets() []release.Kubelet { return format.Kubelets(k.Kind, &format.Question{}) }

// example returns the format that a kubelet writes, and a file that uses every field it knows.
func (k typed[S]) example(by release.Kubelet) (id string, blob []byte, err error) {
	full, v := k.Example(by), format.WrittenBy(k.Kind, by)
	held := format.Restore(k.Kind, full, by, &format.Node{Policy: k.Policy(full)})
	if held.Held == nil {
		return "", nil, fmt.Errorf("kubelet %s refuses its example: %s", by.Release, held.Error)
	}
	blob, err = v.Encode(k.ToWrite(full, held.Held))
	return k.Name() + "/" + v.Name, blob, err
}
