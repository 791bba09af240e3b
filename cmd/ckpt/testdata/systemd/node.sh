#!/bin/sh
# node.sh DIR CKPT: boots a node on which systemd runs boot.sh, and prints what that says. Its
# root is this machine's with a layer over it, in DIR. The caller has mounts of its own.
set -e
here=$(cd "$(dirname "$0")" && pwd)
mount -t tmpfs tmpfs "$1"
ckpt=$2
cd "$1"
mkdir over work root cgroup
mount -t overlay overlay -o lowerdir=/,upperdir=over,workdir=work root

rm -rf root/etc/systemd/system root/var/lib/kubelet
rm -f root/etc/fstab root/etc/crypttab # systemd would check and mount the machine's disks
mkdir -p root/etc/systemd/system root/var/lib/kubelet
cp "$ckpt" root/usr/bin/ckpt
cp "$here/../../../../deploy/systemd/ckpt-boot.service" root/usr/lib/systemd/system/
cp "$here/../../../../deploy/systemd/ckpt-boot-generator" root/usr/lib/systemd/system-generators/
cp "$here/boot.sh" "$here/kubelet" root/usr/bin/
printf '\n\0v1.36.3\0' >>root/usr/bin/kubelet
cat >root/usr/lib/systemd/system/kubelet.service <<END
[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/usr/bin/kubelet
Restart=always
RestartSec=100ms
END
cat >root/etc/systemd/system/boot.service <<END
[Unit]
DefaultDependencies=no
Requires=systemd-journald.service
After=systemd-journald.service
[Service]
Type=oneshot
StandardOutput=file:/said
StandardError=file:/said
ExecStart=/usr/bin/boot.sh
ExecStopPost=/bin/systemctl exit --force
END

# The node has a tree of cgroups of its own, and processes that end with their first one.
# In the machine's cgroup namespace, this mount would reset the options of the machine's own.
unshare --cgroup mount -t cgroup2 cgroup2 cgroup
mkdir "cgroup/ckpt-$$"
(
	echo 0 >"cgroup/ckpt-$$/cgroup.procs"
	# If /sys and /proc/sys were writable, systemd would run udev and change the machine's kernel settings.
	# With "bind", a remount changes only that one mount, and not the file system, which the machine shares.
	exec unshare --mount --cgroup --pid --fork --kill-child --uts --ipc sh -ec '
		cd root
		mount -t proc proc proc
		mount --bind proc/sys proc/sys
		mount -o remount,bind,ro proc/sys
		mount --bind /sys sys
		mount -o remount,bind,ro sys
		mount -t tmpfs tmpfs sys/fs/cgroup
		mount -t cgroup2 cgroup2 sys/fs/cgroup
		mount --rbind /dev dev
		mount -t tmpfs tmpfs run
		mount -t tmpfs tmpfs tmp
		exec env container=test chroot . /lib/systemd/systemd --unit=boot.service --log-target=null'
) >/dev/null || true # the exit code of systemd says nothing
find "cgroup/ckpt-$$" -depth -type d -exec rmdir {} \;
cat root/said
