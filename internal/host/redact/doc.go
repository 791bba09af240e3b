// Package redact masks the kubelet's flags, configuration and state files. It knows what each place in them
// should hold, and keeps only the text that package secret finds to be of that kind.
//
// Flags and configuration are masked as they are read, so no answer can quote a secret from them. State files are masked
// when they leave their node.
//
// It overwrites words in place where it can, so that errors keep their positions and a kubelet treats the result as it
// does the original. A masked state file gets a new checksum, and a configuration that cannot be masked in place becomes JSON.
package redact
