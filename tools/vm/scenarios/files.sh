# Lost files, changed cpusets and offline CPUs under running pods.
check 'a healthy node' 'kubelet --version; mark; exits 0 ckpt verify --strict'
check 'both files deleted' 'rm $CPU $MEM; exits 1 ckpt verify; fixes; cmp $CPU cpu_manager_state'
check 'an edited memory file' 'sed -i s/314572800/314572801/g $MEM; exits 1 ckpt verify; fixes'

dpdk=$(cgroup dpdk)/cpuset.cpus
own=$(<$dpdk)
check 'a container on the CPUs of another pod' '
	cat $(cgroup db)/cpuset.cpus >$dpdk
	exits 1 ckpt verify --strict; says "dpdk.*runs on CPUs"'
check 'a widened cpuset' '
	echo 0-7 >$dpdk; : >$CPU
	exits "[01]" ckpt fix --yes; says dpdk || cmp $CPU cpu_manager_state'
echo $own >$dpdk

check 'ckpt collect answers as the node does' '
	cp cpu_manager_state $CPU
	for code in 0 1; do
		exits $code ckpt verify; answer=$(head -1 /run/output)
		ckpt collect >node.tar.gz
		exits $code ckpt verify node.tar.gz; says "$answer"
		exits "[01]" ckpt explain node.tar.gz; says dpdk
		rm -f $CPU
	done'
cp cpu_manager_state $CPU

check 'SMT off' '
	echo off >/sys/devices/system/cpu/smt/control
	exits 1 ckpt fix --yes; says prod/dpdk; says --allow-loss
	exits 0 ckpt fix --yes --allow-loss; settled; not says "another pod has"'
sleep 10 # the kubelet stops the pod that it has rejected, and moves the other
check 'SMT on again, then a rebuild with stale runtime records' '
	echo on >/sys/devices/system/cpu/smt/control
	exits 0 ckpt fix --yes; await all_pods Running; mark
	: >$CPU; fixes'

# statuses prints the status that ckpt gives each app container, as in "db/main=running".
statuses() {
	ckpt explain -o json | jq -r '[.holders[] | select(.container == "main" or .container == "metrics") |
		"\(.pod | ltrimstr("prod/") | rtrimstr("-node-01"))/\(.container)=\(.status)"] | sort | join(" ")'
}
dpdk_pid() { containers | sed -n 's,^dpdk-node-01/main ,,p'; }
dpdk_is_back() { local now; now=$(dpdk_pid) && [[ $now && $now != "$1" && -d /proc/$now ]]; }
sleep 10 # ckpt assumes that a newer task without a cgroup is being created
check 'a container ends while containerd is down' '
	trap "systemctl start containerd" EXIT
	up; pid=$(dpdk_pid); scope=$(cgroup dpdk)
	systemctl stop containerd
	kill -KILL $pid; await not test -e $scope; await not test -e /proc/$pid
	[[ $(dpdk_pid) = $pid ]] # the task is still there
	exits 0 statuses; says "dpdk/main=(not running|ended)"; says "db/main=running db/metrics=running"; not says "web/main=[^r]"
	exits 0 ckpt verify; not says "cgroup was not found"
	systemctl start containerd; await dpdk_is_back $pid; await all_pods Running; mark
	exits 0 statuses; says dpdk/main=running'
