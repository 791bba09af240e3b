# Configurations that do not fit the state files, the machine or the release.

# --- policies
cpu-policy-none:
- config: {cpuManagerPolicy: none}
memory-policy-none:
- config: {memoryManagerPolicy: None, reservedMemory: null}
policies-none-then-static:
- files: {cpu_manager_state: null, memory_manager_state: null}
  config: {cpuManagerPolicy: none, memoryManagerPolicy: None, reservedMemory: null}
- config: {cpuManagerPolicy: static, memoryManagerPolicy: Static, reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}]}
policy-unknown:
- config: {cpuManagerPolicy: Static}
option-unknown:
- config: {cpuManagerPolicyOptions: {nope: 'true'}}
strict-cpu-reservation:
- config: {cpuManagerPolicyOptions: {strict-cpu-reservation: 'true'}}
align-by-socket-single-numa-node:
- config:
    topologyManagerPolicy: single-numa-node
    cpuManagerPolicyOptions: {align-by-socket: 'true'}
    featureGates: {CPUManagerPolicyAlphaOptions: true}
topology-policy-unknown:
- config: {topologyManagerPolicy: best}
topology-option:
- config: {topologyManagerPolicy: best-effort, topologyManagerPolicyOptions: {max-allowable-numa-nodes: '1'}}
several-faults:
- config:
    topologyManagerPolicy: best
    topologyManagerScope: node
    reservedMemory: [{numaNode: 0, limits: {cpu: '1'}}]

# --- reserved CPUs: pod "two" holds CPUs 1-2
reserved-cpu-of-a-pod:
- config: {reservedSystemCPUs: '1'}
reserved-cpu-more:
- config: {reservedSystemCPUs: '0,7'}
reserved-cpu-not-there:
- config: {reservedSystemCPUs: '0,9'}
reserved-cpu-none:
- config: {reservedSystemCPUs: null}
reserved-cpu-unreadable:
- config: {reservedSystemCPUs: 0-x}

# --- reserved memory
reserved-memory-more:
- config: {systemReserved: {memory: 1948Mi}, reservedMemory: [{numaNode: 0, limits: {memory: 2Gi}}]}
reserved-memory-other-node:
- config: {reservedMemory: [{numaNode: 1, limits: {memory: 1Gi}}]}
reserved-memory-wrong-sum:
- config: {reservedMemory: [{numaNode: 0, limits: {memory: 2Gi}}]}
reserved-memory-twice:
- config: {reservedMemory: [{numaNode: 0, limits: {memory: 1Gi}}, {numaNode: 0, limits: {memory: 1Gi}}]}
reserved-memory-zero:
- config: {reservedMemory: [{numaNode: 0, limits: {memory: '0'}}]}
reserved-memory-no-such-node:
- config: {reservedMemory: [{numaNode: 5, limits: {memory: 1Gi}}]}
reserved-memory-wrong-type:
- config: {reservedMemory: {numaNode: 0}}
system-reserved-too-large:
- files: {cpu_manager_state: null, memory_manager_state: null}
  config: {cpuManagerPolicy: none, memoryManagerPolicy: null, reservedMemory: null, systemReserved: {memory: 100Gi}}
system-reserved-unreadable:
- config: {systemReserved: {memory: 924Mx}}
system-reserved-negative:
- config: {systemReserved: {memory: -1Gi}}
system-reserved-unknown-resource:
- config: {systemReserved: {memory: 924Mi, gpu: '1'}}

# --- eviction thresholds count as reserved memory
eviction-default:
- config: {evictionHard: null}
eviction-percent:
- config: {evictionHard: {memory.available: 5%}}
eviction-other-signal:
- config: {evictionHard: {nodefs.available: 5%}}
eviction-merged:
- config: {evictionHard: {nodefs.available: 10%}, mergeDefaultEvictionSettings: true}
eviction-unreadable:
- config: {evictionHard: {memory.available: x%}}
eviction-unknown-signal:
- config: {evictionHard: {memory.available: 100Mi, mem.free: 1Gi}}
eviction-over-100-percent:
- config: {evictionHard: {memory.available: 120%}}

# --- feature gates
gate-unknown:
- config: {featureGates: {NoSuchGate: true}}
gate-locked:
- config: {featureGates: {MemoryManager: false}}
gate-pod-level-resources:
- config: {featureGates: {PodLevelResourceManagers: true}}

# --- the file itself
config-unknown-field:
- config: {cpuManagerPolice: static}
config-field-in-other-case:
- config: {reservedSystemCPUs: null, ReservedSystemCPUs: '1'}
config-field-twice:
- edit: {config.yaml: {'$': "\nreservedSystemCPUs: '1'\n"}}
config-not-yaml:
- files: {config.yaml: 'a: b: c'}
config-empty:
- files: {config.yaml: ''}
config-missing:
- files: {config.yaml: null}
config-without-kind:
- config: {kind: null}
config-of-other-version:
- config: {apiVersion: kubelet.config.k8s.io/v1}

# --- hugepages in reservations, and NUMA scoring: from 1.38 on
reserved-hugepages:
- &hugepages
  machine: {huge2M: [16, 16]}
  files: {memory_manager_state: null}
  config:
    kubeReserved: {hugepages-2Mi: 4Mi}
    systemReserved: {memory: 924Mi, hugepages-2Mi: 4Mi}
    reservedMemory: [{numaNode: 0, limits: {memory: 1Gi, hugepages-2Mi: 8Mi}}]
reserved-hugepages-changed:
- *hugepages
- config: {kubeReserved: null, reservedMemory: [{numaNode: 0, limits: {memory: 1Gi, hugepages-2Mi: 4Mi}}]}
reserved-hugepages-not-in-reserved-memory:
- config: {kubeReserved: {hugepages-2Mi: 4Mi}}
reserved-hugepages-too-many:
- machine: {huge2M: [16, 16]}
  files: {memory_manager_state: null}
  config: {kubeReserved: {hugepages-2Mi: 66Mi}, memoryManagerPolicy: None, reservedMemory: null}
reserved-hugepages-of-another-size:
- config: {kubeReserved: {hugepages-32Mi: 64Mi, hugepages-2048Ki: 2Mi}}
reserved-hugepages-half-a-page:
- config: {kubeReserved: {hugepages-2Mi: 3Mi}}
reserved-hugepages-without-size:
- config: {kubeReserved: {hugepages-big: 2Mi}}
numa-scoring:
- config:
    topologyManagerPolicy: best-effort
    topologyManagerPolicyOptions: {numa-allocation-strategy: most-allocated, numa-score-weights: 'cpu=3,example.com/gpu=10'}
    featureGates: {TopologyManagerPolicyAlphaOptions: true}
numa-scoring-without-gate:
- config: {topologyManagerPolicy: best-effort, topologyManagerPolicyOptions: {numa-allocation-strategy: none}}
