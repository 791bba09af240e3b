# Other places for the state files, and other cgroup drivers.
check 'the node comes up' 'kubelet --version; mark; systemctl enable ckpt-boot'
check 'the state directory is a link' '
	systemctl stop kubelet; umount -q $K || true
	mv $K /data; ln -s /data $K; systemctl start kubelet; up
	: >$CPU; fixes'
check 'the state directory is a mount' '
	systemctl stop kubelet; rm $K; mkdir $K; mount --bind /data $K; systemctl start kubelet; up
	: >$CPU; fixes'
check '--root-dir' '
	systemctl stop kubelet; umount $K; cp /data/config.yaml $K
	echo KUBELET_EXTRA_ARGS=--root-dir=/data >/etc/default/kubelet; systemctl start kubelet; up
	rm /data/cpu_manager_state; fixes
	exits 3 ckpt fix --undo --yes; test ! -e /data/cpu_manager_state; fixes'
systemctl stop kubelet
rm /etc/default/kubelet
cp -a /data/. $K
sed -i 's/SystemdCgroup = true/SystemdCgroup = false/' /etc/containerd/config.toml

#boot
# With mismatched drivers, containers restart by themselves, so the kubelet's own file is the oracle.
check 'cgroupDriver: systemd with SystemdCgroup = false' '
	await all_pods Running; systemctl stop kubelet; cpusets; cp $CPU .; : >$CPU
	exits 0 ckpt fix --yes; says "rebuild the entries"; cmp $CPU cpu_manager_state'
sed -i 's/cgroupDriver: systemd/cgroupDriver: cgroupfs/' $K/config.yaml

#boot
check 'cgroupfs, with init containers that ran again' 'mark; cgroup db; rm $CPU $MEM; fixes'
