# Rules for Prometheus. "kubectl apply -f" passes them to the Prometheus operator. Without
# the operator, use the part below "spec" as a rule file.
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: ckpt
  labels: {app.kubernetes.io/name: ckpt}
spec:
  groups:
  - name: ckpt
    rules:
    - alert: KubeletWillNotStart
      expr: ckpt_kubelet_start_fails{current="true"} == 1
      for: 10m
      labels: {severity: critical}
      annotations:
        summary: The kubelet on {{ $labels.instance }} will not start again.
        description: Do not restart the kubelet. Run "sudo ckpt verify" on the node to see the cause and the fix.
    - alert: KubeletRestartWillHarmPods
      expr: ckpt_kubelet_good{current="true"} == 0 and ckpt_kubelet_start_fails == 0
      for: 10m
      labels: {severity: warning}
      annotations:
        summary: If the kubelet on {{ $labels.instance }} restarts, pods may stop, or lose CPUs, memory or devices.
        description: Before you restart the kubelet, run "sudo ckpt verify" on the node to see the pods and the fix.
    - alert: KubeletUpgradeWillFail
      # Fires if the next release has a worse answer than the current one.
      expr: >-
        (ckpt_kubelet_good{current="false"} == 0 unless on (instance) ckpt_kubelet_good{current="true"} == 0)
        or (ckpt_kubelet_start_fails{current="false"} == 1 and on (instance) ckpt_kubelet_start_fails{current="true"} == 0)
      for: 1h
      labels: {severity: warning}
      annotations:
        summary: Kubelet {{ $labels.release }} will not start on {{ $labels.instance }}, or its pods will lose CPUs, memory or devices.
        description: Before you upgrade the node, run "sudo ckpt verify --kubelet {{ $labels.release }}" on it.
    - alert: KubeletAssignmentMismatch
      expr: sum without (code) (ckpt_assignment_mismatches) > 0
      for: 15m
      labels: {severity: warning}
      annotations:
        summary: Containers on {{ $labels.instance }} do not have the CPUs, memory or devices that the kubelet assigned.
        description: Run "sudo ckpt verify" on the node to list the containers.
    - alert: KubeletStateUnknown
      # Fires if the metrics file is stale, if a node has no answer although other nodes of its job have the file,
      # or if no node has the file. Devices that cannot be checked do not count, because the DaemonSet has no list of pods.
      expr: >-
        time() - node_textfile_mtime_seconds{file=~"(.*/)?ckpt.prom"} > 900
        or (node_textfile_scrape_error and on (job) node_textfile_mtime_seconds{file=~"(.*/)?ckpt.prom"}
        unless on (instance) (ckpt_kubelet_good{current="true"} or ckpt_kubelet_devices_unchecked{current="true"}))
        or absent(node_textfile_mtime_seconds{file=~"(.*/)?ckpt.prom"})
      for: 45m
      labels: {severity: warning}
      annotations:
        summary: ckpt gives no answer for the kubelet on {{ or $labels.instance "any node" }}.
        description: Check that the DaemonSet ckpt runs and that node_exporter reads its directory. To see what cannot be read, run "sudo ckpt verify" on the node.
