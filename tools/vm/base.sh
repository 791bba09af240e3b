# base.sh DIR SUITE [MIRROR] installs Debian in DIR, which exists only once it is complete.
set -eu
root=$1.partial
rm -rf --one-file-system "$root"
mkdir -p "$root"
mirror=${3:-$(apt-get indextargets --format '$(REPO_URI)' 'Label: Debian' | sed -n 1p)}
# All releases share the script of sid, also those that are newer than debootstrap.
debootstrap --variant=minbase "$2" "$root" "$mirror" sid
printf '#!/bin/sh\nexit 101\n' >"$root/usr/sbin/policy-rc.d"
chmod +x "$root/usr/sbin/policy-rc.d"
DEBIAN_FRONTEND=noninteractive unshare --mount-proc="$root/proc" chroot "$root" \
	apt-get install -y --no-install-recommends -o Dpkg::Options::=--force-unsafe-io \
	systemd-sysv udev dbus libpam-systemd linux-image-cloud-amd64 containerd runc busybox-static \
	openssh-server sudo procps iproute2 iptables kmod e2fsprogs jq xz-utils sos
rm -f "$root/usr/sbin/policy-rc.d" "$root"/var/cache/apt/archives/*.deb
mv "$root" "$1"
