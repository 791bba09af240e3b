// Command ckpt verifies, explains and repairs the kubelet's checkpoint files.
package main

import (
	"os"
	"runtime/debug"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
)

func main() {
	if os.Getenv("GOGC") == "" {
		debug.SetGCPercent(75) // keeps an archive of many nodes under 64 MB
	}
	os.Exit(command.Run(command.System(), os.Args[1:]))
}
