package launch

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"io"
	"iter"
	"slices"

	"github.com/kubeckpt/ckpt/internal/host/systemd"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/text/lazyregexp"
)

// MaxBinary limits how much of a binary is scanned. It is several times the size of any kubelet.
const MaxBinary = 1 << 30

var (
	// linkedVersion matches a version in a binary, with the zero byte that ends it.
	linkedVersion = lazyregexp.New(`^(v1\.\d+\.\d+[-+.0-9A-Za-z]*)\x00`)
	// bundledVersion matches the suffix of a version of k3s, RKE2 or k0s. Their binaries also contain the versions of other
	// components, and the suffix shows which is that of Kubernetes.
	bundledVersion = lazyregexp.New(`\+(k3s|rke2|k0s)`)
	plainVersion   = lazyregexp.New(`^v[\d.]+(-(alpha|beta|rc)\.\d+)?$`)
)

// IsVendorBuild reports whether a version is that of a vendor's build, which may have flags and feature gates of its own.
// Every version counts as such unless it is empty, is a plain upstream version, or has the suffix of k3s, RKE2 or k0s.
func IsVendorBuild(version string) bool {
	return version != "" && !plainVersion().MatchString(version) && !bundledVersion().MatchString(version)
}

// ScanVersion returns the Kubernetes version that is linked into a binary, or "" if there is none. The binary is not run, as it
// may be anybody's.
//
// The linker writes a zero byte after each string that it sets. Upstream's builds set the version in two packages, so the second
// copy also has a zero byte before it. Such a string is the first choice. A version that is set once can follow any other data.
//
// Of several equally good strings, ScanVersion prefers one with the suffix of k3s, RKE2 or k0s, and otherwise takes the first.
func ScanVersion(binary io.Reader) string {
	binary = io.LimitReader(binary, MaxBinary)
	var firstChoice, secondChoice string
	buf := make([]byte, 16<<10)
	kept := 0 // bytes at the start of buf that are left from the previous chunk
	for {
		n, err := io.ReadFull(binary, buf[kept:])
		chunk := buf[:kept+n]
		for version, followsZero := range versionsIn(chunk) {
			isBundled := bundledVersion().Match(version)
			switch {
			case followsZero && isBundled:
				return string(version)
			case followsZero && firstChoice == "":
				firstChoice = string(version)
			case isBundled || secondChoice == "":
				secondChoice = string(version)
			}
		}
		if err != nil {
			return cmp.Or(firstChoice, secondChoice)
		}
		// A version may cross the end of this chunk, so the last bytes are searched again with the next one.
		kept = copy(buf, chunk[len(chunk)-maxVersionSize:])
	}
}

const (
	// versionAlignment is the least alignment that the linker gives to a string as long as "v1.33.0" and its zero byte.
	versionAlignment = 8
	// maxVersionSize bounds a version string in a binary, including one byte on each side. It is a multiple of versionAlignment,
	// so that each chunk is aligned like the binary.
	maxVersionSize = 8 * versionAlignment
)

// versionsIn yields the strings such as "v1.33.2" in a part of a binary that the linker may have set. The second value says
// whether a zero byte comes before the string.
func versionsIn(chunk []byte) iter.Seq2[[]byte, bool] {
	return func(yield func([]byte, bool) bool) {
		for searchFrom := 1; searchFrom < len(chunk); { // a version at index 0 would have no byte before it
			distance := bytes.Index(chunk[searchFrom:], []byte("v1."))
			if distance < 0 {
				return
			}
			foundAt := searchFrom + distance
			searchFrom = foundAt + 1
			followsZero := chunk[foundAt-1] == 0
			if !followsZero && !mayStartSymbol(chunk, foundAt) { // these tests are much cheaper than the regular expression
				continue
			}
			m := linkedVersion().FindSubmatch(chunk[foundAt:min(len(chunk), foundAt-1+maxVersionSize)])
			if m != nil && !yield(m[1], followsZero) {
				return
			}
		}
	}
}

// mayStartSymbol reports whether the linker may have put a string at this index of chunk. The end of a longer text can be aligned
// too, as in a kubelet's file name "…/v1.20.0.go", so the bytes before the index must not look like text.
func mayStartSymbol(chunk []byte, index int) bool {
	if index%versionAlignment != 0 || chunk[index-1] == ' ' || chunk[index-1] == '/' {
		return false
	}
	isNotText := func(b byte) bool { return b < ' ' || b > '~' }
	return slices.ContainsFunc(chunk[index-versionAlignment:index], isNotText)
}

// readVersion scans the binary file for its Kubernetes version, and sets l.Binary and l.Version. It does nothing if the version is
// known already. If it finds no version, it stores the reason in l.versionErr; a merely missing file does not replace an earlier
// reason.
func (l *launch) readVersion(file string) {
	if l.Version != "" {
		return
	}
	file = l.printablePath(file) // this changes only a path that does not exist, so an existing binary can still be opened
	switch version, err := l.host.Version(file); {
	case errors.Is(err, systemd.ErrMissing):
		l.versionErr = cmp.Or(l.versionErr, fmt.Errorf("%s is missing", file))
	case err != nil:
		l.versionErr = &systemd.Error{File: file, Err: err}
	case version == "":
		l.versionErr = fmt.Errorf("no version was found in %s", file)
		l.binaryWithoutVersion = file
	default:
		l.Binary, l.Version = file, version
	}
}

// readBundledVersion sets l.Binary and l.Version for a program, such as k3s, that contains its kubelet and unpacks it at
// each start. unpacked is the path of the unpacked kubelet. The version in the program itself is preferred, because after
// an upgrade the unpacked kubelet is still the old one.
func (l *launch) readBundledVersion(program, unpacked string) {
	l.readVersion(program)
	if bundledVersion().MatchString(l.Version) {
		return
	}
	// A version without a suffix such as +k3s1 may be that of another component. It has to be discarded first, because
	// readVersion keeps a version that is already set.
	l.Binary, l.Version = "", ""
	l.readVersion(unpacked)
}

// usualBinaries are the paths at which ckpt looks for the kubelet if neither a service nor a process shows its binary.
var usualBinaries = []string{"/usr/bin/kubelet", "/usr/local/bin/kubelet", "/opt/bin/kubelet", "/usr/sbin/kubelet",
	"/home/kubernetes/bin/kubelet"}

// packagedKubelet matches the kubelet's line in the output of dpkg -l or rpm -qa. The status may be "hi", because kubeadm's
// instructions put the package on hold.
var packagedKubelet = lazyregexp.New(`(?m)^(?:[ih]i  kubelet(?::\w+)? +|kubelet-)(1\.\d+\.\d+)`)

// findVersion sets l.Version if reading the service has not revealed the kubelet's version. p is the running kubelet, or nil.
//
// It looks in the binary of p, or, if no kubelet runs, in a binary at a usual path such as /usr/bin/kubelet. A report of the
// support tool sos has no binaries, so its lists of installed packages are the last resort. If the version stays unknown,
// findVersion adds a gap with the reason.
func (l *launch) findVersion(p *process) {
	switch {
	case l.startsKubelet: // the version was already looked for when the service was read
	case p != nil:
		l.Version = l.runningVersion(p)
	case l.mayStartAnyKubelet: // the service's command is not understood, so a binary at a usual path may be the wrong one
	default:
		l.findUsualBinary()
		// A running system would show a service or a process that uses the binary. A copy may just have left those out.
		isRunningSystem := l.host.Exists("/proc/1")
		l.Guessed = l.Version != "" && isRunningSystem
	}
	if l.Version == "" {
		l.Version = packagedVersion(l.host)
	}
	if l.Version == "" {
		l.Gaps.Add(gap.Release, "", cmp.Or(l.versionErr, noBinaryError(l.Origin)))
	}
}

// noBinaryError returns the error for a node on which no binary of the kubelet was found.
func noBinaryError(origin node.Origin) error {
	if origin == node.Presumed { // no service or process was found either
		return errors.New("no kubelet was found on this node")
	}
	return errors.New("the kubelet's binary was not found")
}

// packagedVersion returns the version of the kubelet's package in the package lists of an sos report, or "" if there is none.
func packagedVersion(h Host) string {
	for _, list := range []string{"/installed-debs", "/installed-rpms"} {
		blob, _ := h.Read(list)
		if m := packagedKubelet().FindSubmatch(blob); m != nil {
			return "v" + string(m[1])
		}
	}
	return ""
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
