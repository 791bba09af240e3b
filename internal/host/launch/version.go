package launch

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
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

// IsVendorBuild reports whether a version is that of a vendor's build, which may have flags and feature gates of its own.
// Every version counts as such unless it is empty, is a plain upstream version, or has the suffix of k3s, RKE2 or k0s.
func IsVendorBuild(version string) bool {
	return version != "" && !plainVersion.MatchString(version) && !bundledVersion.MatchString(version)
}

// ScanVersion returns the Kubernetes version that is linked into a binary, or "" if there is none. Of several version
// strings it prefers one with the suffix of k3s, RKE2 or k0s, and otherwise takes the first. The binary is not run, as
// it may be anybody's.
func ScanVersion(binary io.Reader) (first string) {
	binary = io.LimitReader(binary, MaxBinary)
	buf := make([]byte, 16<<10)
	kept := 0 // bytes at the start of buf that are left from the previous chunk
	for {
		n, err := io.ReadFull(binary, buf[kept:])
		chunk := buf[:kept+n]
		for version := range versionsIn(chunk) {
			if bundledVersion.Match(version) {
				return string(version)
			}
			if first == "" {
				first = string(version)
			}
		}
		if err != nil {
			return first
		}
		// A version may cross the end of this chunk, so the last bytes are searched again with the next one.
		kept = copy(buf, chunk[len(chunk)-maxVersionSize:])
	}
}

// maxVersionSize bounds a version string in a binary, including the zero bytes around it.
const maxVersionSize = 64

// versionsIn yields the strings such as "v1.33.2" in a part of a binary that have a zero byte before and after them. The linker
// stores a version in that form.
func versionsIn(chunk []byte) iter.Seq[[]byte] {
	return func(yield func([]byte) bool) {
		for start := 1; start < len(chunk); start++ {
			distance := bytes.Index(chunk[start:], []byte("v1."))
			if distance < 0 {
				return
			}
			start += distance
			candidate := chunk[start-1:] // with the byte before it
			if candidate[0] != 0 {       // this test is much cheaper than the regular expression
				continue
			}
			m := linkedVersion.FindSubmatch(candidate[:min(len(candidate), maxVersionSize)])
			if m != nil && !yield(m[1]) {
				return
			}
		}
	}
}

// readVersion scans the binary file for its Kubernetes version, and sets l.Binary and l.Version. It does nothing if the version is
// known already. If it finds no version, it stores the reason in l.versionErr; a merely missing file does not replace an earlier
// reason.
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
	if !bundledVersion.MatchString(l.Version) { // without a suffix such as +k3s1, this may be the version of another component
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
	case l.startsKubelet: // the version was already looked for when the service was read
	case p != nil:
		l.Version = l.runningVersion(p)
	case !l.mayStartAnyKubelet: // an unknown command of the service need not use a binary at a usual path
		l.findUsualBinary()
		l.Guessed = l.Version != "" && l.host.Exists("/proc/1") // on a running system, nothing confirms that the binary is in use
	}
	if l.Origin != node.Presumed { // a service or a process was found, so the node does have a kubelet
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
		case version == "" || version == l.Version: // no kubelet is there, or the same one again
		case l.Version == "":
			l.Binary, l.Version = file, version
		default:
			l.versionErr = fmt.Errorf("%s and %s are different versions of the kubelet", l.Binary, file)
			l.Binary, l.Version = "", ""
			return
		}
	}
}
