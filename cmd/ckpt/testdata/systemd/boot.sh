#!/bin/sh
# What a node goes through whose state file has a wrong checksum.
files=/var/lib/kubelet
file=$files/cpu_manager_state
echo '{"apiVersion": "kubelet.config.k8s.io/v1beta1", "kind": "KubeletConfiguration"}' >$files/config.yaml
printf %s '{"policyName":"none","defaultCpuSet":"","checksum":7353318690}' >/old

start() { # TITLE: starts the kubelet, and says what the journal has then
	echo "# $1"
	since=$(date '+%F %T.%N') # not %6N, from which uutils' date drops leading zeros
	systemctl restart kubelet
	until [ ! -e /fail ] && [ "$(systemctl is-active kubelet)" = active ]; do sleep 0.1; done
	journalctl --sync
	journalctl -t ckpt -t kubelet -o cat --since "$since"
	cmp -s $file /old && echo "The file is as it was."
	echo
}

echo "# The node cannot change the machine"
for path in /sys /proc/sys/kernel/pid_max; do
	[ -w $path ] || echo "$path is read-only."
done
[ -e /etc/fstab ] || echo "There is no fstab."
echo

systemctl enable ckpt-boot 2>/dev/null
cp /old $file
start "A file of this boot"

touch -d '10 years ago' $file
mkdir /sys/fs/cgroup/kubepods.slice
sleep 60 &
echo $! >/sys/fs/cgroup/kubepods.slice/cgroup.procs
start "An old file, and a pod that runs"

kill $!
wait
# Only the kubelet's own ExecStartPre makes the file one to repair, so ckpt has to run after it.
touch $file
mkdir /etc/systemd/system/kubelet.service.d
printf '[Service]\nExecStartPre=touch -d 2001-01-01 %s\n' $file >/etc/systemd/system/kubelet.service.d/late.conf
systemctl daemon-reload
start "A boot"
rm -r /etc/systemd/system/kubelet.service.d
systemctl daemon-reload

cp /old $file
echo "touch -d '10 years ago' $file" >/fail
start "A kubelet that systemd starts again"

cp /old $file
rm /usr/bin/ckpt
start "Without ckpt"
