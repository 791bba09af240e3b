package main

import (
	"io"
	"log"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"testing"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/layout"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/validate"
)

// sh runs a script that must succeed, and returns its output.
func sh(t *testing.T, dir, script string) string {
	t.Helper()
	cmd := exec.Command("sh", "-ec", script)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%s: %v\n%s", script, err, out)
	}
	return string(out)
}

// TestRelease makes a release as its workflow does, in two places, and uses each file as
// people would.
func TestRelease(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("needs the package managers of Linux")
	}
	dist := releaseIn(t, filepath.Join(t.TempDir(), "checkout"))
	other := releaseIn(t, filepath.Join(t.TempDir(), "another/checkout"))
	if a, b := sh(t, dist, "cat checksums.txt"), sh(t, other, "cat checksums.txt"); a != b {
		t.Errorf("two builds of one commit differ:\n%s\n%s", a, b)
	}
	sh(t, dist, "sha256sum --check checksums.txt")

	blocks := sh(t, root, "sed -n '/^```sh/,/^```$/p' docs/install.md | grep -v '```'")
	for commands := range strings.SplitSeq(blocks, "\n\n") {
		name, _, _ := strings.Cut(strings.TrimPrefix(commands, "# "), "\n")
		t.Run(name, func(t *testing.T) { install(t, commands, dist) })
	}
	t.Run("versions", func(t *testing.T) { testVersions(t, filepath.Join(dist, "ckpt_linux_amd64.tar.gz")) })
	t.Run("image", func(t *testing.T) { testImage(t, filepath.Join(dist, "ckpt_image.tar")) })
}

// releaseIn clones this repository, gives the commit a tag, and returns where its files are.
func releaseIn(t *testing.T, dir string) string {
	sh(t, root, "git clone --quiet . "+dir)
	sh(t, dir, "git tag v1.2.3; go run -C tools/release -trimpath . -platforms linux/amd64,linux/arm64")
	return filepath.Join(dir, "dist")
}

// aside runs the script $2 on a copy of this machine's files that nobody else sees, with the
// directory $1 at /mnt.
const aside = `
mount -t tmpfs none .
cd "$PWD"
mkdir new work root
mount -t overlay -o lowerdir=/,upperdir=new,workdir=work none root
mount --bind "$1" root/mnt
mount --rbind /dev root/dev
mount --rbind /proc root/proc
chroot root sh -exc "$2"
`

// install runs the commands of docs/install.md as if dist had been published.
func install(t *testing.T, commands, dist string) {
	if os.Getuid() != 0 {
		t.Skip("needs root")
	}
	commands = strings.ReplaceAll(commands, "https://github.com/kubeckpt/ckpt/releases/latest/download", "file:///mnt")
	commands = strings.ReplaceAll(commands, "linux_amd64", "linux_"+runtime.GOARCH)
	script := `
rm -f /usr/local/bin/ckpt
cd /tmp
sudo() { "$@"; }
` + commands + `
ckpt version | grep "^ckpt v1.2.3 "
man --warnings ckpt >/dev/null
bash -n $(dirname $(command -v ckpt))/../share/bash-completion/completions/ckpt
`
	// A package can be removed without a trace, and the kubelet starts as before until somebody enables the unit.
	for tool, remove := range map[string]string{"dpkg": "dpkg --remove ckpt", "rpm": "rpm --erase ckpt"} {
		if strings.Contains(commands, tool) {
			script += `
systemd-analyze verify ckpt-boot.service
test "$(systemctl is-enabled ckpt-boot)" = disabled
test ! -e /usr/lib/systemd/system/kubelet.service.d
systemctl enable ckpt-boot
` + remove + `
test -z "$(find /usr /etc/systemd -name ckpt -o -name 'ckpt[.-]*')"
`
		}
	}
	cmd := exec.Command("unshare", "--mount", "sh", "-ec", aside, "sh", dist, script)
	cmd.Dir = t.TempDir()
	cmd.Env = append(os.Environ(), "PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin") // without a developer's own ckpt
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Errorf("%v\n%s", err, out)
	}
}

// testImage sends the image to a registry, as a release does, and looks at what a node of
// each architecture would get.
func testImage(t *testing.T, archive string) {
	dir := t.TempDir()
	sh(t, dir, "tar -xf "+archive)
	path, err := layout.FromPath(dir)
	if err != nil {
		t.Fatal(err)
	}
	top, err := path.ImageIndex()
	if err != nil {
		t.Fatal(err)
	}
	manifest, err := top.IndexManifest()
	if err != nil {
		t.Fatal(err)
	}
	if got := manifest.Manifests[0].Annotations["io.containerd.image.name"]; got != "ghcr.io/kubeckpt/ckpt:v1.2.3" {
		t.Errorf("the image is called %q", got)
	}
	all, err := top.ImageIndex(manifest.Manifests[0].Digest)
	if err != nil {
		t.Fatal(err)
	}
	server := httptest.NewServer(registry.New(registry.Logger(log.New(io.Discard, "", 0))))
	defer server.Close()
	to := strings.TrimPrefix(server.URL, "http://") + "/ckpt:v1.2.3"
	if err := push(all, to); err != nil {
		t.Fatal(err)
	}
	ref, err := name.ParseReference(to)
	if err != nil {
		t.Fatal(err)
	}
	for _, arch := range []string{"amd64", "arm64"} {
		img, err := remote.Image(ref, remote.WithPlatform(v1.Platform{OS: "linux", Architecture: arch}))
		if err != nil {
			t.Fatal(err)
		}
		if err := validate.Image(img); err != nil {
			t.Error(err)
		}
		config, err := img.ConfigFile()
		if err != nil {
			t.Fatal(err)
		}
		if config.Architecture != arch || config.Config.User != "0:0" {
			t.Errorf("the image for %s has %s and user %q", arch, config.Architecture, config.Config.User)
		}
	}
}

func TestSection(t *testing.T) {
	changes := "# Changelog\n\n## 0.2.0\n\n- new\n\n## 0.1.0\n\n- first\n"
	for version, want := range map[string]string{"0.2.0": "- new\n", "0.1.0": "- first\n"} {
		if got, err := section(changes, version); got != want || err != nil {
			t.Errorf("section %s is %q, %v", version, got, err)
		}
	}
	if got, err := section(changes, "0.3.0"); err == nil {
		t.Errorf("section 0.3.0 is %q", got)
	}
}

func TestIsLatest(t *testing.T) {
	tags := []string{"v0.1.0", "v0.1.1", "v0.2.0", "v0.3.0-rc.1", "notes"}
	for version, want := range map[string]bool{"v0.1.1": false, "v0.2.0": true, "v0.3.0-rc.1": false} {
		if got := isLatest(version, tags); got != want {
			t.Errorf("%s: %t, want %t", version, got, want)
		}
	}
}
