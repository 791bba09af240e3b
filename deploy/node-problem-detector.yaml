# A patch for node-problem-detector's DaemonSet. It mounts ckpt's image, the node's
# files, and the plugin's configuration. Add --config.custom-plugin-monitor=/ckpt-config/ckpt.json to
# its command.
apiVersion: apps/v1
kind: DaemonSet
metadata: {name: node-problem-detector, namespace: kube-system}
spec:
  template:
    spec:
      containers:
      - name: node-problem-detector
        # ckpt runs in this container. The usual limits, 10m and 80Mi, would kill ckpt just
        # when it examines a corrupt file.
        resources:
          limits: {cpu: 250m, memory: 256Mi}
        volumeMounts:
        - {name: ckpt, mountPath: /ckpt, readOnly: true}
        - {name: ckpt-config, mountPath: /ckpt-config, readOnly: true}
        - {name: host, mountPath: /host, readOnly: true, mountPropagation: HostToContainer}
      volumes:
      - {name: ckpt, image: {reference: ghcr.io/kubeckpt/ckpt}}
      - {name: ckpt-config, configMap: {name: ckpt-problem-detector}}
      - {name: host, hostPath: {path: /}}
