package config

import (
	"strconv"
	"strings"
	"time"

	"github.com/kubeckpt/ckpt/internal/quantity"
)

// memorySignal is the eviction signal for available memory.
const memorySignal = "memory.available"

// GateHugepageEviction makes a kubelet count all hugepages as used memory when it decides whether to evict pods.
const GateHugepageEviction = "HugepageAwareEviction"

// ReservedMemoryBytes returns the memory of kubeReserved and systemReserved together.
func (e Effective) ReservedMemoryBytes() uint64 {
	return parseBytes(e.KubeReserved["memory"]) + parseBytes(e.SystemReserved["memory"])
}

// MemoryThreshold returns the amount of available memory below which the kubelet evicts pods, on a machine with the
// given capacity. That is the higher of the hard and the soft threshold, and field names which one. Without a
// threshold, bytes is 0.
func (e Effective) MemoryThreshold(capacity uint64) (field string, bytes uint64) {
	hard := thresholdBytes(e.EvictionHard[memorySignal], capacity)
	soft := thresholdBytes(e.setting("evictionSoft").member(memorySignal), capacity)
	if soft > hard {
		return "evictionSoft." + memorySignal, soft
	}
	return "evictionHard." + memorySignal, hard
}

// HardMemoryThreshold returns the threshold that the kubelet also applies to the memory that is left below the limit of
// all pods. The kubelet counts a soft threshold as hard if its grace period is zero.
func (e Effective) HardMemoryThreshold(capacity uint64) uint64 {
	gracePeriod, err := time.ParseDuration(e.setting("evictionSoftGracePeriod").member(memorySignal))
	if err == nil && gracePeriod == 0 {
		_, higher := e.MemoryThreshold(capacity)
		return higher
	}
	return thresholdBytes(e.EvictionHard[memorySignal], capacity)
}

// thresholdBytes converts an amount, or a percentage of capacity. It returns 0 for a threshold that is off or invalid.
func thresholdBytes(threshold string, capacity uint64) uint64 {
	number, isPercentage := strings.CutSuffix(threshold, "%")
	if !isPercentage {
		return parseBytes(threshold)
	}
	percent, err := strconv.ParseFloat(number, 64)
	isInRange := percent > 0 && percent <= 100
	if err != nil || !isInRange || IsThresholdOff(threshold) {
		return 0
	}
	return uint64(float64(capacity) * percent / 100)
}

// parseBytes converts an amount such as "1Gi" to bytes. It returns 0 for one that is empty, invalid, negative or too large.
func parseBytes(amount string) uint64 {
	q, err := quantity.Parse(amount)
	if err != nil {
		return 0
	}
	bytes, fits := q.Scaled(0) // in units of 10^0
	if !fits || bytes < 0 {
		return 0
	}
	return uint64(bytes)
}
