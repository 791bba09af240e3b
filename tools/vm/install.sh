# install.sh BASE ROOT KUBELET DEB CONTAINERD... makes a node in ROOT from a copy of the Debian in BASE.
set -eu
root=$2
cp -a "$1" "$root"
install "$3" "$root/usr/bin/kubelet"
install "${@:5}" "$root/usr/bin" # the unit of Debian's package starts these programs instead of its own
cp "$4" "$root/ckpt.deb"
cp "$(dirname "$0")/node.sh" "$root"
put() { mkdir -p "$root${1%/*}" && rm -f "$root$1" && cat >"$root$1"; }

put /etc/hostname <<<node-01
put /etc/hosts <<<'127.0.0.1 localhost node-01'
put /etc/resolv.conf </dev/null
put /etc/systemd/system/scenario.service <<'END'
[Unit]
After=prepare.service
[Service]
ExecStart=bash -c 'tr -d "\\0" </dev/vdb >/run/scenario; bash /run/scenario 2>&1 | cat >/dev/ttyS1'
ExecStopPost=systemctl poweroff -ff
Environment=HOME=/root
UnsetEnvironment=INVOCATION_ID JOURNAL_STREAM
IgnoreSIGPIPE=no
[Install]
WantedBy=multi-user.target
END
put /etc/systemd/system/prepare.service <<'END'
[Unit]
After=containerd.service
Before=kubelet.service
[Service]
Type=oneshot
RemainAfterExit=yes
ExecStart=ip address add 192.0.2.10/32 dev lo
ExecStart=sh -c '[ ! -e /busybox.tar ] || { ctr -n k8s.io images import /busybox.tar && rm /busybox.tar; }'
[Install]
WantedBy=multi-user.target
END
put /usr/lib/systemd/system/kubelet.service <<'END'
[Unit]
StartLimitIntervalSec=0
[Service]
ExecStart=/usr/bin/kubelet
Restart=always
RestartSec=10
[Install]
WantedBy=multi-user.target
END
put /usr/lib/systemd/system/kubelet.service.d/10-flags.conf <<'END'
[Service]
EnvironmentFile=-/etc/default/kubelet
ExecStart=
ExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --node-ip=192.0.2.10 $KUBELET_EXTRA_ARGS
END
put /etc/containerd/config.toml <<'END'
version = 2
[plugins."io.containerd.grpc.v1.cri"]
  sandbox_image = "docker.io/library/busybox:1"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
  runtime_type = "io.containerd.runc.v2"
[plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc.options]
  SystemdCgroup = true
END
put /var/lib/kubelet/config.yaml <<'END'
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
authentication:
  webhook:
    enabled: false
authorization:
  mode: AlwaysAllow
enableServer: false
address: 127.0.0.1
readOnlyPort: 10255
cgroupDriver: systemd
containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
staticPodPath: /etc/kubernetes/manifests
cpuManagerPolicy: static
cpuManagerReconcilePeriod: 3s
reservedSystemCPUs: "0"
topologyManagerPolicy: best-effort
memoryManagerPolicy: Static
systemReserved:
  memory: 400Mi
evictionHard:
  memory.available: 100Mi
reservedMemory:
- numaNode: 0
  limits:
    memory: 500Mi
END

pod() {
	put "/etc/kubernetes/manifests/$1.yaml" <<END
apiVersion: v1
kind: Pod
metadata: {name: $1, namespace: prod}
spec: {hostNetwork: true, terminationGracePeriodSeconds: 1, $2}
END
}
pod web 'containers: [{name: main, image: "busybox:1", resources: {requests: {cpu: 100m}}}]'
pod dpdk 'containers: [{name: main, image: "busybox:1", resources: {limits: {cpu: 2, memory: 200Mi, hugepages-2Mi: 64Mi}}}]'
pod db 'initContainers: [{name: init, image: "busybox:1", command: ["true"], resources: {limits: {cpu: 1, memory: 100Mi}}}],
  containers: [{name: main, image: "busybox:1", resources: {limits: {cpu: 2, memory: 300Mi}}},
    {name: metrics, image: "busybox:1", resources: {limits: {cpu: 500m, memory: 64Mi}}}]'

chroot "$root" sh -ec '
	dpkg -i /ckpt.deb
	systemctl -q enable containerd kubelet prepare scenario
	systemctl -q disable ssh
	systemctl -q mask timers.target e2scrub_reap.service getty.target ldconfig.service systemd-hwdb-update.service systemd-journal-catalog-update.service'
