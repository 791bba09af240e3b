# Repairs of a named file, deliberate edits, and their undo.
DEVICES=$K/device-plugins/kubelet_internal_checkpoint
check 'the node comes up' 'kubelet --version; mark'

# edit FILTER changes the readable half of the CPU file with jq, and keeps the result in ./edited.
edit() { jq "$1" cpu_manager_state >edited; cp edited $CPU; }

check 'a named file' '
	printf } >>$CPU; cp $CPU damaged
	exits 0 ckpt fix --yes $CPU; says "stop +kubelet"; says "is running"; cmp $CPU cpu_manager_state; same'
# The node has no device plugin, so its kubelet writes no device file.
registered='{"Data":{"PodDeviceEntries":null,"RegisteredDevices":{"intel.com/sriov":[],"nvidia.com/gpu":["GPU-0","GPU-1"]}},"Checksum":2802415164}'
check 'the named device file shares the history of the node' '
	echo "$registered}" >$DEVICES; cp $DEVICES devices
	exits 0 ckpt fix --yes $DEVICES; same
	systemctl stop kubelet
	exits 0 ckpt fix --undo --yes; cmp $DEVICES devices; cmp $CPU cpu_manager_state; is dead
	rm $DEVICES; systemctl start kubelet; same'
check 'undo to a file that the kubelet refuses' '
	exits 1 ckpt fix --undo --yes $CPU; says "impact "; says "did not come up"; cmp $CPU damaged
	exits 0 ckpt fix --yes $CPU; same'
check 'SIGKILL after the write of a named file' '
	printf } >>$CPU; at before start "kill -KILL \$PPID; exit"
	exits 137 ./hooked fix --yes $CPU; is dead
	exits 0 ckpt fix --yes $CPU; says "is running"; same'

# The edit gives one shared CPU to a pod that does not exist. A kubelet would soon remove that entry, which ends the undo.
shared=$(jq -r '.defaultCpuSet | split(",") | map(split("-") | map(tonumber) | range(.[0]; .[-1] + 1)) | join(",")' cpu_manager_state)
harmless=".defaultCpuSet = \"${shared%,*}\" | .entries.gone.job = \"${shared##*,}\""
check 'a harmless edit and its undo, with the kubelet stopped' '
	systemctl stop kubelet; edit "$harmless"
	exits 0 ckpt fix --reseal --yes $CPU; is dead; grep -q gone $CPU; not cmp -s $CPU edited
	exits 0 ckpt fix --undo --yes; is dead; cmp $CPU edited'
cp cpu_manager_state $CPU
systemctl start kubelet
check 'a harmless edit needs no --allow-loss' '
	same; edit "$harmless"
	exits 0 ckpt fix --reseal --yes $CPU; says "is running"; await not grep -q gone $CPU; same'

# Two pods swap the CPUs of their main containers. If main has reused the CPU of an init container, that entry changes too.
swap='def cpus: split(",") | map(split("-") | map(tonumber) | range(.[0]; .[-1] + 1) | tostring);
	[.entries[].main | cpus] as [$a, $b] | ([$a + $b, $b + $a] | transpose | map({(.[0]): .[1]}) | add) as $other
	| .entries[][] |= (cpus | map($other[.] // .) | join(","))'
check 'a risky edit is refused' '
	edit "$swap"; pid=$(unit MainPID)
	exits 1 ckpt fix --reseal --yes $CPU; says --allow-loss; cmp $CPU edited; [[ $(unit MainPID) = $pid ]]'
check 'a risky edit and its undo, with the kubelet stopped' '
	systemctl stop kubelet
	exits 0 ckpt fix --reseal --allow-loss --yes $CPU; is dead; not cmp -s $CPU edited
	exits 0 ckpt fix --undo --yes $CPU; cmp $CPU edited'
cp cpu_manager_state $CPU
systemctl start kubelet
runs_on() { [[ $(<"$(cgroup $1)/cpuset.cpus") = $2 ]]; }
check 'with --allow-loss, the kubelet starts with the risky edit' '
	same; cpus=$(<$(cgroup db)/cpuset.cpus); edit "$swap"
	exits 0 ckpt fix --reseal --allow-loss --yes $CPU; says prod/dpdk; says prod/db; says "is running"
	settled; await runs_on dpdk $cpus; test ! -e $K/ckpt-fix.pending'

# This edit gives dpdk the CPU that the runtime has recorded for db's init container.
take_init_cpu='(.entries[].init // empty) as $old | ([range(1; 8) | tostring] - [$old]) as $free
	| .entries[] |= if .init then {init: $free[0], main: $free[:2] | join(",")} else {main: "\($old),\($free[2])"} end
	| .defaultCpuSet = (["0"] + $free[3:] | join(","))'
check 'a rebuild after another pod has got the CPU of a completed init container' '
	edit "$take_init_cpu"; exits 0 ckpt fix --reseal --allow-loss --yes $CPU
	mark; : >$CPU
	exits 0 ckpt fix --yes; says "completed init containers"; same'

check 'a named file is rebuilt, also if it is named twice' '
	: >$CPU; exits 0 ckpt fix --yes $CPU $K/./cpu_manager_state; says "is running"; same'
check 'a named file that is missing' '
	rm $CPU; exits 1 ckpt verify $CPU
	exits 0 ckpt fix --yes $CPU; says "is running"; same'
