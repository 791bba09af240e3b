// Command kubelet-1.38 is the oracle of Kubernetes 1.38.0. See ../README.md.
package main

import "github.com/kubeckpt/ckpt/testdata/oracle/kinds"

func main() { kinds.Main() }
