package launch

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"regexp"

	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
)

// MaxBinary limits how much of a binary is scanned. It is several times the size of any kubelet.
const MaxBinary = 1 << 30

var (
	// The linker puts a zero byte before and after a string that it sets.
	linkedVersion = regexp.MustCompile(`^\x00(v1\.\d+\.\d+[-+.0-9A-Za-z]*)\x00`)
	// bundledVersion marks the version of Kubernetes in a binary that has others too.
	bundledVersion = regexp.MustCompile(`\+(k3s|rke2|k0s)`)
	plainVersion   = regexp.MustCompile(`^v[\d.]+(-(alpha|beta|rc)\.\d+)?$`)
)

// IsVendorBuild reports whether a version is that of a vendor's build, which may have flags and
// feature gates of its own.
func IsVendorBuild(version string) bool {
	return version != "" && !plainVersion.MatchString(version) && !bundledVersion.MatchString(version)
}

// ScanVersion returns the Kubernetes version that is linked into a binary, or "" if there is none. Of several version
// strings it prefers one with the suffix of k3s, RKE2 or k0s, and otherwise takes the first. The binary is not run, as
// it may be anybody's.
func ScanVersion(binary io.Reader) (first string) {
	binary = io.LimitReader(binary, MaxBinary)
	const overlap = 64 // bytes kept from one chunk to the next, enough for a version
	buf := make([]byte, 1<<14)
	for kept := 0; ; {
		n, err := io.ReadFull(binary, buf[kept:])
		part := buf[:kept+n]
		for at := 1; at < len(part); at++ {
			next := bytes.Index(part[at:], []byte("v1."))
			if next < 0 {
				break
			}
			at += next
			if part[at-1] != 0 { // a cheap test for the zero byte that linkedVersion requires
				continue
			}
			if m := linkedVersion.FindSubmatch(part[at-1 : min(len(part), at-1+overlap)]); m != nil {
				if bundledVersion.Match(m[1]) {
					return string(m[1])
				}
				first = cmp.Or(first, string(m[1]))
			}
		}
		if err != nil {
			return first
		}
		kept = copy(buf, part[len(part)-overlap:])
	}
}

// readVersion sets l.Binary and l.Version from a binary, unless the version is known already. A failure goes to
// l.versionErr.
func (l *launch) readVersion(file string) {
	if l.Version != "" {
		return
	}
	file = l.printablePath(file)
	switch version, err := l.host.Version(file); {
	case errors.Is(err, systemd.ErrMissing):
		l.versionErr = cmp.Or(l.versionErr, fmt.Errorf("%s is missing", file))
	case err != nil:
		l.versionErr = &systemd.Error{File: file, Err: err}
	case version == "":
		l.versionErr = fmt.Errorf("no version was found in %s", file)
	default:
		l.Binary, l.Version = file, version
	}
}

// readBundledVersion sets l.Binary and l.Version for a program, such as k3s, that contains its kubelet and unpacks it at
// each start. unpacked is the path of the unpacked kubelet. The version in the program itself is preferred, because after
// an upgrade the unpacked kubelet is still the old one.
func (l *launch) readBundledVersion(program, unpacked string) {
	l.readVersion(program)
	if !bundledVersion.MatchString(l.Version) {
		l.Binary, l.Version = "", ""
		l.readVersion(unpacked)
	}
}

// usualBinaries are where a kubelet is if nothing names it.
var usualBinaries = []string{"/usr/bin/kubelet", "/usr/local/bin/kubelet", "/opt/bin/kubelet", "/usr/sbin/kubelet",
	"/home/kubernetes/bin/kubelet"}

// packagedKubelet matches the kubelet's line in the output of dpkg -l or rpm -qa. The status may be "hi", because kubeadm's
// instructions put the package on hold.
var packagedKubelet = regexp.MustCompile(`(?m)^(?:[ih]i  kubelet(?::\w+)? +|kubelet-)(1\.\d+\.\d+)`)

// findVersion sets l.Version if reading the service has not revealed the kubelet's version. It looks in the binary of the
// running process p, or in a binary at a usual path if p is nil. Failing that, it looks in the package lists of an sos
// report. It adds a gap if the version stays unknown.
func (l *launch) findVersion(p *process) {
	switch {
	case l.startsKubelet: // the launcher has read the version, if it could
	case p != nil:
		l.Version = l.runningVersion(p)
	case !l.opaque:
		l.findUsualBinary()
		l.Guessed = l.Version != "" && l.host.Exists("/proc/1")
	}
	if l.Origin != node.Presumed {
		l.versionErr = cmp.Or(l.versionErr, errors.New("the kubelet's binary was not found"))
	}
	// sos leaves out binaries, but lists the packages.
	for _, list := range []string{"/installed-debs", "/installed-rpms"} {
		if l.Version != "" {
			return
		}
		blob, _ := l.host.Read(list)
		if m := packagedKubelet.FindSubmatch(blob); m != nil {
			l.Version = "v" + string(m[1])
		}
	}
	if l.Version == "" {
		l.Gaps.Add(gap.Release, "", cmp.Or(l.versionErr, errors.New("no kubelet was found on this node")))
	}
}

// findUsualBinary sets l.Binary and l.Version from usualBinaries. If two of them differ in version, it leaves both
// empty and sets l.versionErr.
func (l *launch) findUsualBinary() {
	for _, file := range usualBinaries {
		switch version, _ := l.host.Version(file); {
		case version == "" || version == l.Version:
		case l.Version == "":
			l.Binary, l.Version = file, version
		default:
			l.versionErr = fmt.Errorf("%s and %s are different versions of the kubelet", l.Binary, file)
			l.Binary, l.Version = "", ""
			return
		}
	}
}
