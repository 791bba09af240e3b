# Signals, and the states of the kubelet's unit.
check 'the node comes up' 'kubelet --version; mark'

finished() { await not pgrep -x ckpt >/dev/null; test -e /run/hit -a -s $CPU -a ! -e $K/ckpt-fix.pending; is running; same; }
check 'SIGTERM after the stop' '
	: >$CPU; at after stop "kill -TERM \$PPID"
	exits 0 ./hooked fix --yes; finished'
check 'SIGINT twice to the process group, at a terminal' '
	: >$CPU; at before stop "kill -INT -\$PPID; sleep 1; kill -INT -\$PPID"
	TERM=xterm exits 0 script -qec "exec ./hooked fix --yes" /dev/null >/dev/null
	says "waiting for the kubelet"; finished'
check 'the ssh connection drops' '
	ssh-keygen -qt ed25519 -N "" -f .ssh/id_ed25519; cp .ssh/id_ed25519.pub .ssh/authorized_keys; systemctl start ssh
	: >$CPU; at after stop "kill \$(</run/client); sleep 3"
	since=$(date +@%s)
	ssh -tt -o StrictHostKeyChecking=no 127.0.0.1 sudo ./hooked fix --yes >/dev/null & echo $! >/run/client
	not wait $!; finished
	exits 0 journalctl -t ckpt -o cat --since $since; says "is running"'
for step in 'after stop' 'before start'; do
	check "SIGKILL $step" '
		: >$CPU; at $step "kill -KILL \$PPID; exit"
		exits 137 ./hooked fix --yes; is dead; fixes'
done

check 'a crash loop' ': >$CPU; systemctl restart kubelet; await is auto-restart; fixes'
check 'the start limit' '
	drop_in [Unit] StartLimitIntervalSec=600 StartLimitBurst=1 [Service] RestartSec=1
	: >$CPU; systemctl reset-failed kubelet; systemctl restart kubelet; await is failed; fixes'
check 'the kubelet fails for another reason' '
	drop_in [Service] Environment=KUBELET_EXTRA_ARGS=--kubeconfig=/missing
	: >$CPU; exits 1 ckpt fix --yes; says "/missing"
	drop_in; fixes'
check 'an immutable state file' '
	: >$CPU; chattr +i $CPU; pid=$(unit MainPID)
	exits 3 ckpt fix --yes; says "chattr -i $CPU"; [[ $(unit MainPID) = $pid ]]; is running
	chattr -i $CPU; fixes'
chattr -i $CPU
check 'masked' '
	systemctl mask kubelet; : >$CPU; pid=$(unit MainPID)
	exits 1 ckpt fix --yes; says "sudo systemctl unmask"; [[ $(unit MainPID) = $pid ]]
	systemctl stop kubelet
	exits 1 ckpt fix --yes; says unmask; test -s $CPU'
systemctl unmask kubelet

companion() { printf '[Unit]\n%s\n[Service]\nExecStart=sleep inf\n' "$1" >$UNITS/companion.service; systemctl daemon-reload; systemctl start kubelet companion; up; }
check 'Upholds=' '
	companion Upholds=kubelet.service; : >$CPU; pid=$(unit MainPID)
	exits 3 ckpt fix --yes; says "systemctl stop companion"; [[ $(unit MainPID) = $pid ]]
	systemctl stop companion; fixes'
check 'a unit that stops with the kubelet' 'companion Requires=kubelet.service; : >$CPU; fixes; systemctl is-active companion'
check 'a unit file that systemd has not loaded' '
	echo [Service] >$UNITS/kubelet.service.d/case.conf; : >$CPU
	exits 3 ckpt fix --yes; says daemon-reload
	systemctl daemon-reload; fixes'

# From systemd 255, every unit then reports that it needs a reload.
enable_other() {
	printf '[Service]\nExecStart=true\n[Install]\nWantedBy=multi-user.target\n' >$UNITS/$1.service
	systemctl enable --no-reload $1; [[ $(unit NeedDaemonReload) = yes ]]
}
check 'only another unit needs a reload' '
	enable_other first; : >$CPU; fixes
	: >$CPU; systemctl restart kubelet; await is auto-restart
	exits 1 ckpt verify; not says daemon-reload
	fixes; [[ $(unit NeedDaemonReload) = yes ]]'
check 'the kubelet and another unit need a reload' '
	printf "[Service]\nRestartSec=9\n" >staged.conf; systemctl daemon-reload
	enable_other second; mv staged.conf $UNITS/kubelet.service.d/case.conf; : >$CPU
	exits 3 ckpt fix --yes; says daemon-reload
	systemd-analyze verify --man=no kubelet.service
	exits 3 ckpt fix --yes; says daemon-reload
	systemctl daemon-reload; fixes'
check 'ckpt-boot is enabled, and another unit needs a reload' '
	systemctl enable ckpt-boot; [[ $(unit DropInPaths) = */generator.early/* ]]
	enable_other third; : >$CPU; fixes'
systemctl disable ckpt-boot

# restore_drop_in LINE... moves an old backup over the drop-in, which systemd does not notice.
restore_drop_in() {
	printf '%s\n' "$@" >backup.conf; touch -d yesterday backup.conf; sleep 1
	mv backup.conf $UNITS/kubelet.service.d/case.conf; [[ $(unit NeedDaemonReload) = no ]]
}
START="ExecStart=/usr/bin/kubelet --config=$K/config.yaml --node-ip=192.0.2.10"
UNUSUAL=([Service] 'Environment="ARGS=--v=1 --node-labels=unit=%N" IP=192.0.2.10 "NOTE=a \"b\" $c"' ExecStart=
	'ExecStart=-/usr/bin/kubelet "--config=%S/kubelet/config.yaml" --node-ip=${IP} \'
	"  --hostname-override=%H --provider-id='a b 5%%' \$ARGS \$KUBELET_EXTRA_ARGS")
check 'a healthy unit with variables, quotes and specifiers' '
	drop_in "${UNUSUAL[@]}"; systemctl restart kubelet; up; systemctl show -p ExecStart,Environment,EnvironmentFiles kubelet
	: >$CPU; fixes; not says daemon-reload
	restore_drop_in "${UNUSUAL[@]}"; : >$CPU; fixes; not says daemon-reload'
check 'a restored drop-in with another command line' '
	pid=$(unit MainPID); : >$CPU
	restore_drop_in "${UNUSUAL[@]/--v=1/--v=2}"; exits 3 ckpt fix --yes; says daemon-reload
	restore_drop_in [Service] ExecStart= "$START"; exits 3 ckpt fix --yes; says daemon-reload
	[[ $(unit MainPID) = $pid ]]; test ! -s $CPU
	systemctl daemon-reload; fixes'
check 'a restored drop-in, and a start that fails' '
	drop_in [Service] ExecStartPre=/bin/false; restore_drop_in [Service]
	: >$CPU; exits 1 ckpt fix --yes; says daemon-reload
	systemctl daemon-reload; systemctl start kubelet; same'
drop_in
check 'undo to a missing file' '
	rm $CPU; fixes
	exits 3 ckpt fix --undo --yes; says "left stopped"; is dead; fixes'
