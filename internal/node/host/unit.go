package host

import (
	"bytes"
	"cmp"
	"errors"
	"io"
	"maps"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/input"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/preflight"
	"github.com/kubeckpt/ckpt/internal/rewrite"
	"github.com/kubeckpt/ckpt/internal/termtext"
)

// unit is what systemd starts as kubelet.service.
type unit struct {
	binary string
	line   config.Line
	files  []config.File // that it is made of
}

// unitDirs are where systemd looks for units, the first first.
var unitDirs = []string{"/etc/systemd/system", "/run/systemd/system", "/usr/local/lib/systemd/system", "/usr/lib/systemd/system", "/lib/systemd/system"}

// unit reads kubelet.service and its drop-in files.
func (r *reader) unit() (u unit) {
	const name = "kubelet.service"
	// Any of these files may be missing, but one that is there may have any flag.
	check := func(err error) {
		if input.IsGap(err) && r.Where.Flags == nil {
			r.Gaps.Add(gap.Config, "", err)
		}
	}
	var files []string
	for _, dir := range unitDirs {
		if _, err := r.read(dir + "/" + name); err == nil || input.IsGap(err) {
			files = append(files, dir+"/"+name)
			break
		}
	}
	dropIns := map[string]string{}
	for _, dir := range unitDirs {
		names, err := r.files.Names(r.place(dir + "/" + name + ".d"))
		check(err)
		for _, f := range names {
			if dropIns[f] == "" && strings.HasSuffix(f, ".conf") {
				dropIns[f] = dir + "/" + name + ".d/" + f
			}
		}
	}
	for _, f := range slices.Sorted(maps.Keys(dropIns)) {
		files = append(files, dropIns[f])
	}
	start, env, fromFiles := "", map[string]string{}, map[string]string{}
	for _, f := range files {
		blob, err := r.read(f)
		check(err)
		u.files = append(u.files, config.File{Name: f, Bytes: blob})
		text := strings.ReplaceAll(string(blob), "\\\n", " ")
		for key, value := range assignments(text) {
			switch key {
			case "ExecStart":
				start = value
			case "Environment":
				l, _ := config.Words(value)
				for _, word := range l {
					name, value, _ := strings.Cut(word, "=")
					env[name] = value
				}
			case "EnvironmentFile":
				blob, err := r.read(strings.TrimPrefix(value, "-"))
				check(err)
				u.files = append(u.files, config.File{Name: strings.TrimPrefix(value, "-"), Bytes: blob})
				for name, value := range assignments(string(blob)) {
					l, _ := config.Words(value)
					fromFiles[name] = strings.Join(l, " ")
				}
			}
		}
	}
	braced := regexp.MustCompile(`\$\{\w+\}`)
	words, _ := config.Words(strings.TrimLeft(start, "-@:+!"))
	var quoted []string
	for i, word := range words {
		if i == 0 {
			u.binary = word
		}
		// As systemd does: $X is split into words, ${X} is not.
		value := func(name string) string {
			if v, ok := fromFiles[name]; ok {
				return v
			}
			return env[name]
		}
		if name, ok := strings.CutPrefix(word, "$"); ok && !strings.HasPrefix(name, "{") {
			l, _ := config.Words(value(name))
			for _, w := range l {
				quoted = append(quoted, termtext.ShellWord(w))
			}
			continue
		}
		word = braced.ReplaceAllStringFunc(word, func(v string) string { return value(strings.Trim(v, "${}")) })
		quoted = append(quoted, termtext.ShellWord(word))
	}
	// What cannot be taken apart, systemd does not start either.
	u.line, _ = config.ParseLine(strings.Join(quoted, " "))
	return u
}

// assignments gives the lines KEY=VALUE of a unit, or of a file of variables.
func assignments(text string) func(yield func(key, value string) bool) {
	return func(yield func(key, value string) bool) {
		for line := range strings.Lines(text) {
			key, value, ok := strings.Cut(strings.TrimSpace(line), "=")
			if ok && !strings.HasPrefix(key, "#") && !strings.HasPrefix(key, ";") && !yield(strings.TrimSpace(key), strings.TrimSpace(value)) {
				return
			}
		}
	}
}

// binaries are where a kubelet is if no unit names it.
var binaries = []string{"/usr/bin/kubelet", "/usr/local/bin/kubelet", "/opt/bin/kubelet", "/usr/sbin/kubelet"}

// readKubelet finds out which kubelet would start next, and whether one runs.
func (r *reader) readKubelet(u unit) {
	defer func() {
		if r.Kubelet.Version == "" {
			r.Gaps.Add(gap.Release, "", errors.New("no kubelet was found on this node"))
		}
	}()
	if r.Bare {
		return
	}
	places := binaries
	if u.binary != "" {
		places = []string{u.binary}
	}
	for _, at := range places {
		if version := r.version(at); version != "" {
			r.Kubelet.Binary = at
			r.setVersion(version)
			break
		}
	}
	if r.Kubelet.Version == "" {
		r.setVersion(r.packaged())
	}
	r.Kubelet.Running = r.Archive == nil && rewrite.Listens(filepath.Join(cmp.Or(r.Root, "/"), r.Dir))
}

func (r *reader) setVersion(version string) {
	r.Kubelet.Version = version
	if release, ok := kubelet.ParseRelease(version); ok && slices.Contains(preflight.Releases(), release.Name) {
		r.Kubelet.Release = release.Name
	}
}

// packaged finds the version in the list of packages that sos keeps beside a node's files,
// as it leaves out the kubelet itself.
func (r *reader) packaged() string {
	for _, list := range []string{"/installed-debs", "/installed-rpms"} {
		blob, _ := r.read(list)
		if m := packagedKubelet.FindSubmatch(blob); m != nil {
			return "v" + string(m[1])
		}
	}
	return ""
}

// packagedKubelet is its line, as dpkg -l and rpm -qa print it. Kubeadm has people hold
// the package, hence the h.
var packagedKubelet = regexp.MustCompile(`(?m)^(?:[ih]i  kubelet(?::\w+)? +|kubelet-)(1\.\d+\.\d+)`)

// version looks for the version in a kubelet's binary, which is not run: it may be
// anybody's.
func (r *reader) version(name string) string {
	f, err := r.files.Open(name)
	if err != nil {
		return ""
	}
	defer f.Close()
	return version(io.LimitReader(f, maxBinary))
}

// maxBinary is several times the size of any kubelet.
const maxBinary = 1 << 30

func version(f io.Reader) string {
	// The linker ends it, and what is before it, with a zero byte.
	linked := regexp.MustCompile(`^\x00(v1\.\d+\.\d+[-+.0-9A-Za-z]*)\x00`)
	const overlap = 64
	buf := make([]byte, 1<<16)
	kept := 0
	for {
		n, err := io.ReadFull(f, buf[kept:])
		part := buf[:kept+n]
		for rest := part; ; {
			at := bytes.Index(rest, []byte("\x00v1."))
			if at < 0 {
				break
			}
			rest = rest[at:]
			if m := linked.FindSubmatch(rest[:min(len(rest), overlap)]); m != nil {
				return string(m[1])
			}
			rest = rest[1:]
		}
		if err != nil {
			return ""
		}
		kept = copy(buf, part[len(part)-overlap:])
	}
}
