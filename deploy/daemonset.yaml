apiVersion: apps/v1
kind: DaemonSet
metadata:
  name: ckpt
  labels: {app.kubernetes.io/name: ckpt}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: ckpt}
  template:
    metadata:
      labels: {app.kubernetes.io/name: ckpt}
    spec:
      automountServiceAccountToken: false
      nodeSelector: {kubernetes.io/os: linux}
      # A node under disk pressure, where files get damaged, admits only critical pods.
      priorityClassName: system-node-critical
      tolerations: [{operator: Exists}]
      terminationGracePeriodSeconds: 1
      containers:
      - name: ckpt
        image: ghcr.io/kubeckpt/ckpt
        args: [verify, --root=/host, '--kubelet=current,next', --output=prom, --write=/metrics/ckpt.prom, --every=5m]
        # The pod requests no resources, so that it also runs on a full node.
        resources:
          requests: {cpu: 0, memory: 0}
          limits: {memory: 128Mi}
        securityContext:
          runAsUser: 0 # owns the kubelet's files
          seLinuxOptions: {type: spc_t} # container_t may not read them
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          # The directory for metrics usually belongs to node_exporter's user.
          capabilities: {drop: [ALL], add: [DAC_OVERRIDE]}
        volumeMounts:
        # Without propagation, this pod would keep the volumes of deleted pods mounted.
        - {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
        - {name: metrics, mountPath: /metrics}
      volumes:
      - name: host
        hostPath: {path: /}
      - name: metrics # node_exporter's --collector.textfile.directory
        hostPath: {path: /var/lib/node_exporter/textfile_collector, type: DirectoryOrCreate}
