# Flags that narrow the question or describe another node, and an undo whose start is held back.
check 'the node comes up' 'kubelet --version; mark'
untouched() { [[ $(unit MainPID) = $pid ]]; is running; }

check '--config with the settings of the node' '
	cp $K/config.yaml same.yaml; printf } >>$CPU
	exits 0 ckpt fix --yes --config same.yaml; says "is running"; same'
check '--config with a mistyped path' '
	pid=$(unit MainPID); printf } >>$CPU
	exits 3 ckpt fix --yes --config missing.yaml; untouched
	cp cpu_manager_state $CPU'
check '--config with other settings leaves the kubelet stopped' '
	sed "s/^cpuManagerPolicy:.*/cpuManagerPolicy: none/" $K/config.yaml >new.yaml; not cmp -s new.yaml $K/config.yaml
	exits 0 ckpt fix --yes --allow-loss --config new.yaml; says "must stay stopped"; not says "^ +start "; is dead
	exits 1 ckpt verify
	exits 0 ckpt fix --undo --yes; is dead; says "the kubelet is stopped"; says "systemctl start kubelet"
	exits 0 ckpt verify; systemctl start kubelet; same'
check '--only does not restart a kubelet that another file would stop' '
	pid=$(unit MainPID); printf } >>$CPU; printf } >>$MEM; cp $MEM damaged
	exits 1 ckpt fix --yes --allow-loss --only cpu; says memory_manager_state; says "would not come back"; untouched; cmp $MEM damaged
	fixes'
check '--only asks before a restart with a damaged device file' '
	devices=$K/device-plugins/kubelet_internal_checkpoint
	pid=$(unit MainPID); printf } >>$CPU; printf "{" >$devices
	exits 1 ckpt fix --yes --only cpu; says --allow-loss; untouched
	rm $devices; exits 0 ckpt fix --yes --only cpu; says "is running"; same'
check 'the advised --allow-loss of an undo only starts the kubelet' '
	printf } >>$MEM; fixes
	rm $CPU; fixes
	exits 3 ckpt fix --undo --yes; says "add --allow-loss"; is dead
	exits 0 ckpt fix --undo --yes --allow-loss; says "is running"; not says restored; jq -e .checksum $MEM; is running'
