# Functions for scenarios. This file runs in the guest.
K=/var/lib/kubelet
CPU=$K/cpu_manager_state MEM=$K/memory_manager_state
UNITS=/etc/systemd/system MANIFESTS=/etc/kubernetes/manifests
cd /root

# check TITLE SCRIPT is one case. It fails at the first command that fails.
check() {
	local start=$SECONDS
	echo "--- $1"
	(set -eE; trap 'echo "failed: $BASH_COMMAND"' ERR; eval "$2")
	if (($? == 0)); then
		echo "ok   $1 ($((SECONDS - start)) s)"
	else
		printf '\nFAIL %s\n' "$1"
		systemctl status kubelet -n 8 | cut -c-400
		pods
	fi
}

# exits CODE COMMAND... runs a command that must end with CODE; says PATTERN searches its output.
exits() {
	local code=0
	echo "\$ ${*:2}"
	"${@:2}" >/run/output 2>&1 || code=$?
	cat /run/output
	[[ $code = $1 ]] || { echo "exit code $code, want $1"; return 1; }
}
says() { grep -qE -- "$1" /run/output; }
not() { ! "$@"; }

# await COMMAND... repeats a command until it succeeds.
await() {
	local end=$((SECONDS + 300))
	until "$@"; do
		((SECONDS < end)) || { echo "timed out: $*"; return 1; }
		sleep 2
	done
}

unit() { systemctl show -P "$1" kubelet; }
is() { [[ $(unit SubState) = $1 ]]; }
drop_in() { mkdir -p $UNITS/kubelet.service.d; printf '%s\n' "$@" >$UNITS/kubelet.service.d/case.conf; systemctl daemon-reload; }

pods() {
	busybox wget -qO- http://127.0.0.1:10255/pods 2>/dev/null | jq -r '.items[]? | .metadata.name + " " + (.status |
		if .phase == "Running" and any(.containerStatuses[]; .state.running | not) then "Starting" else .phase end)'
}
all_pods() { [[ $(pods | grep -cE "$1") = 3 ]]; }
settled() { await all_pods 'Running|Failed'; }
up() { settled; all_pods Running; }
phase() { pods | grep -qE "^$1-node-01 ($2)$"; }

# pinned_pod NAME CPUS [METADATA] adds a static pod with exclusive CPUs.
pinned_pod() {
	cat >$MANIFESTS/$1.yaml <<END
apiVersion: v1
kind: Pod
metadata: {name: $1, namespace: prod, ${3:-}}
spec: {hostNetwork: true, containers: [{name: main, image: "busybox:1", resources: {limits: {cpu: $2, memory: 100Mi}}}]}
END
}

# containers lists the name and process of each running container, without asking ckpt.
containers() {
	jq -r '.annotations | select(."io.kubernetes.cri.container-name") |
		"\(."io.kubernetes.cri.sandbox-name")/\(."io.kubernetes.cri.container-name") \(input_filename)"' \
		/run/containerd/io.containerd.runtime.v2.task/k8s.io/*/config.json | sort |
		while read -r name spec; do echo "$name $(<"${spec%/*}/init.pid")"; done
}
cgroup() { echo "/sys/fs/cgroup$(cut -d: -f3- "/proc/$(containers | sed -n "s,^$1-node-01/main ,,p")/cgroup")"; }
cpusets() { containers | while read -r name pid; do echo "$name $pid" $(grep _allowed_list "/proc/$pid/status"); done; }

# mark records the processes with their CPUs and NUMA nodes, and same compares them. Both give
# the CPU manager time to reconcile.
mark() { up; sleep 5; cpusets | tee marked; [[ $(wc -l <marked) = 4 ]]; cp $CPU $MEM .; }
same() { up; sleep 5; cpusets | diff marked -; }
fixes() { exits 0 ckpt fix --yes; says 'is running'; same; }

# at before|after VERB ACTION makes ./hooked a ckpt that suffers ACTION around "systemctl VERB".
# In ACTION, $PPID is ckpt.
at() {
	local before=: after=:
	local "$1=[[ \$1 != $2 ]] || { touch /run/hit; $3; }"
	rm -f /run/hit
	mkdir -p hook
	printf '#!/bin/bash\n%s\n/bin/systemctl "$@" || exit\n%s\n' "$before" "$after" >hook/systemctl
	printf '#!/bin/sh\nPATH=/root/hook:$PATH exec ckpt "$@"\n' >hooked
	chmod +x hook/systemctl hooked
}

# healed: the kubelet came up at its first attempt.
healed() { settled; exits 0 journalctl -b -u ckpt-boot -o cat; pods; [[ $(unit NRestarts) = 0 ]]; }

# The guest loses its page cache, but no write that has reached the disk.
power_cut() { printf '\nPOWER OFF\n'; sleep inf; }
shut_down() { systemctl stop kubelet containerd; sync; power_cut; }

echo "Linux $(uname -r);" $(dpkg-query -W systemd runc ckpt) $(containerd --version)
