# Machines that are not what the state files were written on: two NUMA nodes
# with four CPUs and 8 GiB each.

machine-free-cpu-offline:
- machine: {offline: [7]}
machine-cpu-of-a-pod-offline:
- machine: {offline: [1]}
machine-reserved-cpu-offline:
- machine: {offline: [0]}
machine-4-kib-less:
- machine: {memoryKiB: [8388604, 8388608]}
machine-huge-pages:
- machine: {huge2M: [16]}
machine-one-numa-node:
- machine: {numa: 1, cores: 8}
machine-too-many-numa-nodes:
- machine: {numa: 9, cores: 1, memoryKiB: [4194304, 4194304, 4194304, 4194304, 4194304, 4194304, 4194304, 4194304, 4194304]}
  config: {topologyManagerPolicy: best-effort}
  files: {cpu_manager_state: null, memory_manager_state: null}
machine-real:
- machine: {numa: 0}
  files: {cpu_manager_state: null, memory_manager_state: null}

# As on a hybrid processor, only some cores have two threads: 0,8 and 4,12. Before 1.38,
# the new pod gets the reserved CPU 0. The third step follows ckpt's advice.
machine-partly-reserved-core:
- machine: {threads: 2, offline: [9, 10, 11, 13, 14, 15]}
  ckpt: fix
  pods: {late: {containers: [{name: c, image: 'i:1', resources: {limits: {cpu: 2, memory: 256Mi}}}]}}
- {}
- config: {reservedSystemCPUs: '5'}
  pods: {later: {containers: [{name: c, image: 'i:1', resources: {limits: {cpu: 2, memory: 256Mi}}}]}}
- {}
