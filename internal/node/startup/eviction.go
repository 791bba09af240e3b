package startup

import (
	"errors"
	"math"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/gap"
	"github.com/kubeckpt/ckpt/internal/node/message"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

const signalMemory = "memory.available"

// evictionSignals are the signals in pkg/kubelet/eviction. They are the same in all releases from 1.29 on.
var evictionSignals = []string{signalMemory, "allocatableMemory.available", "nodefs.available", "nodefs.inodesFree",
	"imagefs.available", "imagefs.inodesFree", "containerfs.available", "containerfs.inodesFree", "pid.available"}

// checkEviction validates evictionHard, and fails the start for bad thresholds. If there are several, the kubelet may
// print any of them.
//
// It returns the memory that the memory.available threshold reserves. ok is false if that amount is unknown, because
// the threshold is invalid, may be misspelt, or is a percentage of an unknown machine's memory.
func (s *start) checkEviction() (memory quantity.Quantity, ok bool) {
	if s.config.IgnoreEvictionThreshold { // nothing is validated or reserved
		return memory, true
	}
	ok = true
	var faults []Step
	for signal, text := range sorted.All(s.config.EvictionHard) {
		if s.input.Only != "" && signal != signalMemory {
			continue // a manager that is simulated alone receives only the memory threshold
		}
		threshold, err := s.evictionThreshold(signal, text)
		if err != nil {
			faults = append(faults, Step{Path: "evictionHard." + signal, File: text, Error: err.Error()})
		}
		if signal != signalMemory {
			continue
		}
		isShareOfUnknownMemory := strings.HasSuffix(text, "%") && s.input.Gaps.Has(gap.Machine)
		ok = err == nil && !isShareOfUnknownMemory
		if ok {
			memory = threshold
		}
	}
	s.fail(StageReservation, faults...)
	_, isSet := s.config.EvictionHard[signalMemory]
	mayBeMisspelt := !isSet && faults != nil // a refused signal may have been meant as memory.available
	return memory, ok && !mayBeMisspelt
}

// evictionThreshold parses one hard eviction threshold, a quantity or a percentage of the machine's memory, and
// returns the amount or the kubelet's error.
func (s *start) evictionThreshold(signal, text string) (quantity.Quantity, error) {
	var none quantity.Quantity
	switch {
	case !slices.Contains(evictionSignals, signal):
		return none, errors.New(message.UnknownEvictionSignal.With(signal))
	case config.IsThresholdOff(text):
		return none, nil
	case strings.HasSuffix(text, "%"):
		return percentageThreshold(signal, text, int64(s.input.Machine.MemoryCapacity))
	}
	amount, err := quantity.Parse(text)
	if err != nil {
		return none, err
	}
	if amount.Sign() <= 0 {
		return none, errors.New(message.EvictionAmountNegative.With(signal, amount))
	}
	return amount, nil
}

// percentageThreshold converts an eviction threshold such as "10%" to that share of capacity, or returns the kubelet's
// error. Like the kubelet, it keeps the share as a float32, which affects the resulting number of bytes.
func percentageThreshold(signal, text string, capacity int64) (quantity.Quantity, error) {
	var none quantity.Quantity
	percent, err := strconv.ParseFloat(strings.TrimRight(text, "%"), 32)
	if err != nil {
		return none, err
	}
	share := float32(percent) / 100
	switch {
	case share < 0:
		return none, errors.New(message.EvictionShareOutside.With(signal, ">= 0%", text))
	case share > 1:
		return none, errors.New(message.EvictionShareOutside.With(signal, "<= 100%", text))
	case math.IsNaN(float64(share)): // the kubelet accepts "NaN%", and amd64 converts NaN to the smallest integer
		return byteQuantity(math.MinInt64), nil
	}
	return byteQuantity(int64(float64(capacity) * float64(share))), nil
}
