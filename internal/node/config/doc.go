// Package config is what a kubelet makes of its command line, its
// configuration file and its drop-in files: the configuration that it starts with, or
// the words with which it refuses one.
//
// # What is promised
//
//   - [Source.Config] goes the way of cmd/kubelet/app/server.go in each release. The
//     tests hold configurations and error texts against those of real kubelets.
//   - Three tables say what differs: flags.txt, fields.txt and feature_gates.txt. A
//     release is a few words in them.
//   - A document has at most MaxSize bytes, and at most MaxExpanded once its aliases
//     are written out.
//
// # What is not
//
//   - Of the fields, only those of [Config] are looked at further than their type.
//   - Labels and taints of the node, and how a kubelet logs, may stop it as well.
//   - Kubelet 1.29 takes --config-dir only with KUBELET_CONFIG_DROPIN_DIR_ALPHA in its
//     environment. It is taken to be there.
package config
