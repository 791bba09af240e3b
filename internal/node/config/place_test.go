package config

import (
	"strings"
	"testing"
)

func TestPlace(t *testing.T) {
	inFile, inGates := Place{File: "config.yaml"}, Place{Flag: "--feature-gates"}
	for _, c := range []struct {
		line, field string
		want        Place
	}{
		{"--feature-gates=NodeSwap=true", "featureGates.NodeSwap", inGates},
		{"--feature-gates CPUManager=true,NodeSwap=true", "featureGates.NodeSwap", inGates},
		{"--feature_gates NodeSwap=true", "featureGates", inGates},
		{"--feature-gates=WindowsGracefulNodeShutdown=false", "featureGates.GracefulNodeShutdown", inFile},
		{"--reserved-cpus 0-1", "reservedSystemCPUs", Place{Flag: "--reserved-cpus"}},
		{"--node-labels --reserved-cpus=0", "reservedSystemCPUs", inFile},
	} {
		s := Source{Line: NewLine(strings.Fields(c.line)), Main: &File{Name: "config.yaml"}}
		if got := s.Place(c.field); got != c.want {
			t.Errorf("with %s, %s is set in %+v, want %+v", c.line, c.field, got, c.want)
		}
	}
}
