# Apart from the others, since sos takes minutes under emulation.
check 'the node comes up' 'kubelet --version; up'
check 'an sos report without the numa plugin' '
	sos report --batch --no-report -o kubernetes,processor,memory,dpkg,host --tmp-dir /root >/dev/null
	xz -dc sosreport*.xz | exits "[03]" ckpt verify -'
