# The commands that ckpt prints, taken from its output and run by a user who has only sudo.
useradd -m alice
echo 'alice ALL=(ALL) NOPASSWD: ALL' >/etc/sudoers.d/alice
ALLOCATED=$K/allocated_pods_state ACTUATED=$K/actuated_pods_state DRA=$K/dra_manager_state

# pastes PATTERN runs the first text that matches PATTERN in the output of "exits". systemctl edit needs the terminal.
pastes() {
	local line
	line=$(grep -m1 -oE -- "$1" /run/output)
	echo "alice\$ $line"
	runuser -u alice -- env -C / script -qec "$line" /dev/null
}
# advice ARGS... shows the answer of ckpt verify, and keeps the commands of its JSON form for "pastes".
advice() { exits 1 ckpt verify "$@"; ckpt verify -o json "$@" | jq -r '.answers[].actions[].run // empty' >/run/output; }
# as_release RELEASE COMMAND... runs a command while the stopped kubelet seems to be of another release.
as_release() (
	printf '\0v%s.0\0' $1 >release; chmod +x release
	mount --bind release /usr/bin/kubelet; trap 'umount /usr/bin/kubelet' EXIT
	"${@:2}"
)
healthy() { same; exits 0 ckpt verify --strict; }

check 'the node comes up' '
	kubelet --version; up
	sed -i "s/name: main,/& env: [{name: TOKEN, value: secret}],/" $MANIFESTS/web.yaml
	await sh -c "grep -qs TOKEN= /run/containerd/*/k8s.io/*/config.json"; mark'

check 'chcpu -e' '
	chcpu -d $(<$(cgroup dpdk)/cpuset.cpus)
	advice; pastes "sudo chcpu -e .*"; healthy'
check 'SMT on' '
	echo off >/sys/devices/system/cpu/smt/control
	advice; pastes ".*sudo tee .*"; healthy'
if [[ $(kubelet --version) > 'Kubernetes v1.38' ]]; then # older kubelets record no variables
	check 'chmod 600' '
		backup=$ALLOCATED.ckpt-backup-20260101T000000Z
		chmod 711 $K; chmod 644 $ALLOCATED; cp -p $ALLOCATED $backup
		exits 1 ckpt verify --strict; pastes "sudo .*chmod .*"
		[[ $(stat -c %a $ALLOCATED $backup | uniq) = 600 ]]; rm $backup; healthy'
fi
for scope in '' --runtime; do
	check "systemctl unmask $scope" '
		systemctl mask $scope kubelet
		advice; pastes "sudo systemctl unmask .*"; [[ $(unit LoadState) = loaded ]]; healthy'
done
check 'systemctl unmask --runtime before the fix of a named file' '
	echo } >>$CPU; systemctl mask --runtime kubelet
	exits 3 ckpt fix --yes $CPU; pastes "sudo systemctl unmask [^,]*"; [[ $(unit LoadState) = loaded ]]
	cp cpu_manager_state $K'

check 'umount and chattr' '
	: >$CPU; : >mounted; chattr +ia $CPU; mount --bind mounted $CPU
	for command in umount "chattr -i" "chattr -a"; do
		exits 3 ckpt fix --yes; pastes "sudo $command .*"
	done
	fixes'
cat >/usr/local/bin/editor <<'END'
#!/bin/bash
printf '[Unit]\nRefuseManualStart=no\n' >"${!#}"
END
chmod +x /usr/local/bin/editor
check 'systemctl stop, edit, daemon-reload and start' '
	printf "[Unit]\nUpholds=kubelet.service\n[Service]\nExecStart=sleep inf\n" >$UNITS/companion.service
	drop_in [Unit] RefuseManualStart=yes; systemctl start companion; : >$CPU
	exits 3 ckpt fix --yes; cp /run/output upheld; pastes "sudo systemctl stop [^,]*"
	exits 3 ckpt fix --yes; pastes "sudo systemctl edit [^,]*"
	echo [Unit] >$UNITS/kubelet.service.d/case.conf
	exits 3 ckpt fix --yes; pastes "sudo systemctl daemon-reload[^,]*"
	fixes
	cp upheld /run/output; pastes "sudo systemctl start .*"; systemctl is-active companion'
systemctl stop companion

# For a moment after each automatic restart, the unit does not count as failing.
names_reload() { exits 3 ckpt verify && says "has changed since systemd loaded it" && says "sudo systemctl daemon-reload"; }
check 'daemon-reload after the edit of a drop-in' '
	conf=$UNITS/kubelet.service.d/case.conf
	drop_in [Service] Environment=KUBELET_EXTRA_ARGS=--no-such-flag
	systemctl restart kubelet; await is auto-restart
	exits 1 ckpt verify; says "in $conf remove --no-such-flag"
	advice; cp /run/output steps
	sed -i s/--no-such-flag// $conf; await names_reload
	cp steps /run/output; pastes "sudo systemctl daemon-reload"; healthy'
drop_in [Unit]

check 'mv of a directory' '
	systemctl stop kubelet; rm $CPU; mkdir $CPU
	advice; pastes "sudo mv .*"; test -d $CPU.old
	says "sudo ckpt fix"; exits 0 ckpt fix --yes; systemctl start kubelet; healthy'
# ckpt advises rm only for a release whose files it cannot write.
check 'rm' '
	systemctl stop kubelet; echo damaged >$DRA
	as_release 1.45 advice; pastes "sudo rm .*"; systemctl start kubelet; healthy'
check 'cp -p of a backup that the log does not list' '
	systemctl stop kubelet; rm -f $K/ckpt-fix.log $K/*.ckpt-backup-*
	cp -p $CPU $CPU.ckpt-backup-20260101T000000Z; : >$CPU
	exits 1 ckpt fix --undo --yes; pastes "sudo cp -p .*"; systemctl start kubelet; healthy'
# A copy of the files shows no containers, from which ckpt fix would rebuild the file.
check 'cp -p of a backup for a missing file' '
	systemctl stop kubelet; rm $CPU
	mkdir copy; cp -a --parents $K /var/log/pods copy
	advice copy; pastes "sudo cp -p .*"; systemctl start kubelet; healthy'
# Only kubelets up to 1.36 crash, so this shows just that the warning ends and that the kubelet accepts the copy.
# Without their annotations, the pods do not count as static.
check 'cp of allocated_pods_state' '
	busybox wget -qO- http://127.0.0.1:10255/pods | jq "del(.items[].metadata.annotations)" >pods.json
	systemctl stop kubelet; rm $ACTUATED
	cp $K/config.yaml .; printf "cgroupsPerQOS: false\nenforceNodeAllocatable: []\n" >>$K/config.yaml
	as_release 1.36 exits "[123]" ckpt verify --pods pods.json; says "may crash"; pastes "sudo cp .*"
	as_release 1.36 exits "[01]" ckpt verify --pods pods.json; not says "may crash"
	[[ $(stat -c %a $ACTUATED) = 600 ]]
	cp config.yaml $K; systemctl start kubelet; healthy'
