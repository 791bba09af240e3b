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
	c := &s.config
	if c.IgnoreEvictionThreshold { // nothing is validated or reserved
		return memory, true
	}
	ok = true
	var faults []Step
	for signal, text := range sorted.All(c.EvictionHard) {
		if s.input.Only != "" && signal != signalMemory {
			continue // a manager that is simulated alone receives only the memory threshold
		}
		threshold, err := s.evictionThreshold(signal, text)
		if signal == signalMemory && err == nil && s.input.Gaps.Has(gap.Machine) && strings.HasSuffix(text, "%") {
			ok = false // a percentage of an unknown capacity
			continue
		}
		if err != nil {
			faults = append(faults, Step{Path: "evictionHard." + signal, File: text, Error: err.Error()})
		}
		if signal == signalMemory {
			memory = threshold
			ok = err == nil
		}
	}
	s.fail(StageReservation, faults...)
	_, isSet := c.EvictionHard[signalMemory] // if it is not set, a refused signal may be a misspelling of it
	return memory, ok && (isSet || faults == nil)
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
		f, err := strconv.ParseFloat(strings.TrimRight(text, "%"), 32)
		share := float32(f) / 100
		switch {
		case err != nil:
			return none, err
		case share < 0:
			return none, errors.New(message.EvictionShareOutside.With(signal, ">= 0%", text))
		case share > 1:
			return none, errors.New(message.EvictionShareOutside.With(signal, "<= 100%", text))
		case math.IsNaN(float64(share)): // "NaN%", which amd64 converts to this number
			return quantity.New(math.MinInt64, false, quantity.BinarySI), nil
		}
		amount := float64(int64(s.input.Machine.MemoryCapacity)) * float64(share)
		return quantity.New(int64(amount), false, quantity.BinarySI), nil
	}
	q, err := quantity.Parse(text)
	switch {
	case err != nil:
		return none, err
	case q.Sign() <= 0:
		return none, errors.New(message.EvictionAmountNegative.With(signal, q))
	}
	return q, nil
}
