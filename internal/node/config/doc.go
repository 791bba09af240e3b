// Package config loads a kubelet's command line, configuration file and drop-in files as the kubelet does. The result
// is the configuration, or the error with which the kubelet refuses it.
//
// # Guarantees
//   - [Source.Config] follows cmd/kubelet/app/server.go in each release. The tests compare configurations and error
//     texts with those of real kubelets.
//   - The differences between releases are in flags.txt, fields.txt, feature_gates.txt and releases.go. A [Vendor]
//     describes the differences of a patched kubelet.
//   - Each flag, field and feature gate has a [Class], which says whether ckpt simulates it.
//   - Files that pass [CheckSize] are loaded in bounded time and memory.
//
// # Limits
//   - A value is checked only for its type and against rules.go. That leaves out the syntax of labels, sysctls, image
//     patterns and the tracing endpoint, the values of soft eviction and qosReserved, and the logging options. It also
//     leaves out everything that depends on the node or its cluster, such as a file or a port.
//   - Kubelet 1.29 accepts --config-dir only if KUBELET_CONFIG_DROPIN_DIR_ALPHA is in its environment. This package
//     assumes that the variable is set.
package config
