# Reboots and power cuts with ckpt-boot enabled.
check 'ckpt-boot changes nothing while pods run' '
	kubelet --version; mark; systemctl enable ckpt-boot; systemctl is-enabled ckpt-boot
	: >$CPU; systemctl restart kubelet
	exits 0 journalctl -u ckpt-boot -o cat; says "nothing was changed"; test ! -s $CPU; fixes'
: >$CPU
sync
at after stop 'printf "\nPOWER OFF\n" >/dev/ttyS1; sleep inf'
./hooked fix --yes

#boot
check 'a power cut during a fix' 'healed; says "change +cpu_manager_state"; up; exits 0 ckpt fix --yes'
cat >$UNITS/hugepages.service <<END
[Unit]
After=prepare.service
Before=kubelet.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=sh -c 'sleep 15; echo 64 >/sys/devices/system/node/node0/hugepages/hugepages-2048kB/nr_hugepages'
END
drop_in [Unit] Wants=hugepages.service [Service] \
	"ExecStartPre=sh -c 'echo 64 >/sys/devices/system/node/node1/hugepages/hugepages-2048kB/nr_hugepages'"

#boot -hugepages 0
check 'hugepages from a late unit and from ExecStartPre' 'healed; not says "hugepages|dpdk"; up'
mv /usr/lib/systemd/system-generators/ckpt-boot-generator .

#boot -hugepages 0
check 'without the generator, ckpt-boot corrects its own change' '
	up; exits 0 journalctl -b -u ckpt-boot -o cat; says "put back"'
mv ckpt-boot-generator /usr/lib/systemd/system-generators
drop_in

#boot -cores 3 -mib 1536 -hugepages 200
check 'more CPUs and hugepages, less memory' 'healed; up'

#boot -numa 1 -cores 3 -hugepages 40
check 'fewer CPUs, NUMA nodes and hugepages' 'healed; up'
check 'ckpt-boot can be disabled' 'systemctl disable ckpt-boot; [[ $(unit ExecStartPre; unit Wants) != *ckpt* ]]'
