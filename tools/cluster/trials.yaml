# Nodes whose kubelet loses its state files while pods run. A container sleeps unless it
# has a command. The machine has two NUMA nodes with four CPUs and 8 GiB each, unless
# there is another one.

full:
  pods:
    a: {containers: [{resources: {limits: {cpu: 3, memory: 1Gi}}}]}
    b: {containers: [{resources: {limits: {cpu: 2, memory: 1Gi}}}, {resources: {limits: {cpu: 2, memory: 1Gi}}}]}
    shared: {containers: [{}]}

# The file has an entry for each init container, for as long as the pod lives.
full-init:
  pods:
    a:
      initContainers: [{command: ['true'], resources: {limits: {cpu: 2, memory: 32Mi}}}]
      containers: [{resources: {limits: {cpu: 3, memory: 64Mi}}}]
    b: {containers: [{resources: {limits: {cpu: 4, memory: 64Mi}}}]}

# A kubelet that starts reserves the memory of init containers again, and there is none left.
full-init-memory:
  pods:
    a:
      initContainers: [{command: ['true'], resources: {limits: {cpu: 1, memory: 5Gi}}}]
      containers: [{resources: {limits: {cpu: 1, memory: 5Gi}}}]
    b: {containers: [{resources: {limits: {cpu: 1, memory: 5Gi}}}]}

sidecar:
  pods:
    a:
      initContainers:
      - {command: ['true'], resources: {limits: {cpu: 1, memory: 32Mi}}}
      - {restartPolicy: Always, resources: {limits: {cpu: 1, memory: 16Mi}}}
      containers: [{resources: {limits: {cpu: 1, memory: 64Mi}}}]

crash:
  pods:
    a: {containers: [{command: ['false'], resources: {limits: {cpu: 1, memory: 32Mi}}}]}
    b: {containers: [{resources: {limits: {cpu: 2, memory: 32Mi}}}, {command: ['false'], resources: {limits: {cpu: 1, memory: 32Mi}}}]}

ended:
  pods:
    a: {restartPolicy: Never, containers: [{command: ['true'], resources: {limits: {cpu: 1, memory: 32Mi}}}]}
    b: {containers: [{resources: {limits: {cpu: 2, memory: 32Mi}}}]}

static:
  static:
    a: {containers: [{resources: {limits: {cpu: 2, memory: 32Mi}}}]}
  pods:
    b: {containers: [{resources: {limits: {cpu: 1, memory: 32Mi}}}]}

# More than one NUMA node has.
memory-of-two-nodes:
  pods:
    a: {containers: [{resources: {limits: {cpu: 1, memory: 10Gi}}}]}

# By default, containerd does not write down how many hugepages a container has.
hugepages:
  machine: {numa: 2, cores: 4, threads: 1, memoryKiB: [8388608, 8388608], huge2M: [512, 512]}
  pods:
    a: {containers: [{resources: {limits: {cpu: 1, memory: 64Mi, hugepages-2Mi: 600Mi}}}]}
    b: {containers: [{resources: {limits: {cpu: 1, memory: 64Mi, hugepages-2Mi: 700Mi}}}, {resources: {limits: {cpu: 1, memory: 64Mi}}}]}

# Some CPUs are the pod's, others are shared.
classes:
  pods: &classes
    burstable: {containers: [{resources: {requests: {cpu: 1, memory: 32Mi}}}]}
    exclusive: {containers: [{resources: {limits: {cpu: 2, memory: 32Mi}}}]}
    half: {containers: [{resources: {limits: {cpu: 500m, memory: 32Mi}}}]}

pod-level:
  since: '1.34'
  pods: &pod-level
    a:
      resources: {requests: {cpu: 2, memory: 64Mi}, limits: {cpu: 2, memory: 64Mi}}
      containers: [{resources: {limits: {cpu: 1, memory: 32Mi}}}, {}]
    b: {containers: [{resources: {limits: {cpu: 1, memory: 32Mi}}}]}

# With this feature gate, such a pod has CPUs and memory of its own.
pod-level-managers:
  since: '1.36'
  config: {featureGates: {PodLevelResourceManagers: true}}
  pods: *pod-level

pod-level-scope:
  since: '1.38' # older kubelets move the pod at each start, whatever their files say
  config: {featureGates: {PodLevelResourceManagers: true}, topologyManagerPolicy: best-effort, topologyManagerScope: pod}
  pods: *pod-level

# With this policy, the kubelet writes all CPUs to a real cgroup, so they must exist.
memory-alone:
  machine: {numa: 2, cores: 1, threads: 1, memoryKiB: [8388608, 8388608]}
  config: {cpuManagerPolicy: none}
  pods:
    a: {containers: [{resources: {limits: {cpu: 1, memory: 7500Mi}}}]}

strict:
  since: '1.33'
  config: {cpuManagerPolicyOptions: {strict-cpu-reservation: 'true'}}
  pods: *classes
