# What ckpt writes, the kubelet must accept.

restore-cpu:
- edit: {cpu_manager_state: {4-7: 4-6}}
- ckpt: fix
restore-memory:
- edit: {memory_manager_state: {'(size\\?":)5368709120': '${1}5368709121'}}
- ckpt: fix

adapt-more-cpus:
- machine: {threads: 2}
- machine: {threads: 1, numa: 3, memoryKiB: [8388608, 8388608, 8388608]}
  config: {memoryManagerPolicy: None, reservedMemory: null}
  files: {memory_manager_state: null}
- ckpt: fix
adapt-policies:
- files: {cpu_manager_state: null, memory_manager_state: null}
  config: {cpuManagerPolicy: none, memoryManagerPolicy: None, reservedMemory: null}
- config: {cpuManagerPolicy: static, memoryManagerPolicy: Static, reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}]}
- ckpt: fix
adapt-memory-drift:
- machine: {memoryKiB: [8388600, 8388620]}
- ckpt: fix
adapt-reserved-cpu:
- files: # nothing tells of pods
    cpu_manager_state: null
    memory_manager_state: null
    allocated_pods_state: null
    actuated_pods_state: null
    device-plugins/kubelet_internal_checkpoint: null
  config: {cpuManagerPolicyOptions: {strict-cpu-reservation: 'true'}}
- config: {reservedSystemCPUs: '7'}
- ckpt: fix

# The larger reservation includes a CPU of a pod. The third step follows ckpt's advice.
strict-reservation-enlarged:
- config: {cpuManagerPolicyOptions: {strict-cpu-reservation: 'true'}}
  ckpt: fix
- config: {reservedSystemCPUs: '0-1'}
- config: {reservedSystemCPUs: '0'}

kubelet-runs:
- edit: {device-plugins/kubelet_internal_checkpoint: {'$': '}'}}
  beside: fix --yes --kubelet 1.37
