# What a node finds as its own. NUMBER, PLUGINS, RUNC and ALLOW_CGROUP_V1 are filled in.
etc/systemd/system/kubelet.service: |
  [Service]
  ExecStart=/var/lib/kubelet/bin/kubelet --config=/var/lib/kubelet/config.yaml --config-dir=/var/lib/kubelet/config.d --kubeconfig=/var/lib/kubelet/kubeconfig --node-ip=10.99.NUMBER.2 -v=2
  Restart=always

# resolvConf is empty because /etc/resolv.conf may link into the machine's /run, which a node does not see.
var/lib/kubelet/config.yaml: |
  kind: KubeletConfiguration
  apiVersion: kubelet.config.k8s.io/v1beta1
  authentication:
    anonymous: {enabled: false}
    x509: {clientCAFile: /var/lib/kubelet/pki/ca.crt}
  tlsCertFile: /var/lib/kubelet/pki/kubelet.crt
  tlsPrivateKeyFile: /var/lib/kubelet/pki/kubelet.key
  containerRuntimeEndpoint: unix:///run/containerd/containerd.sock
  staticPodPath: /var/lib/kubelet/manifests
  volumePluginDir: /var/lib/kubelet/volumeplugins
  readOnlyPort: 10255
  clusterDNS: [10.96.0.10]
  resolvConf: ""
  cgroupDriver: cgroupfs
  ALLOW_CGROUP_V1
  failSwapOn: false
  makeIPTablesUtilChains: false
  imageGCHighThresholdPercent: 100
  cpuManagerPolicy: static
  cpuManagerReconcilePeriod: 1s
  reservedSystemCPUs: '0'
  memoryManagerPolicy: Static
  reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}]
  systemReserved: {memory: 924Mi}
  evictionHard: {memory.available: 100Mi}

var/lib/kubelet/manifests/.keep: ''
var/lib/kubelet/config.d/.keep: ''
var/lib/gates/.keep: ''

var/lib/cni/net.d/10-pods.conflist: |
  {"cniVersion": "1.0.0", "name": "pods", "plugins": [{"type": "ptp", "ipam": {"type": "host-local", "dataDir": "/run/cni",
    "ranges": [[{"subnet": "10.244.NUMBER.0/24"}]], "routes": [{"dst": "0.0.0.0/0"}]}}]}

# Root that is confined itself may not lower oom_score_adj, and no pod would start.
etc/containerd/config.toml: |
  version = 2
  disabled_plugins = ["io.containerd.snapshotter.v1.btrfs", "io.containerd.snapshotter.v1.zfs", "io.containerd.snapshotter.v1.devmapper", "io.containerd.snapshotter.v1.aufs"]
  [plugins."io.containerd.internal.v1.opt"]
    path = "/var/lib/containerd/opt"
  [plugins."io.containerd.grpc.v1.cri"]
    sandbox_image = "busybox:1"
    restrict_oom_score_adj = true
    enable_cdi = true
    [plugins."io.containerd.grpc.v1.cri".cni]
      bin_dir = "PLUGINS"
      conf_dir = "/var/lib/cni/net.d"
    [plugins."io.containerd.grpc.v1.cri".containerd.runtimes.runc]
      runtime_type = "io.containerd.runc.v2"
      options = {BinaryName = "RUNC"}
