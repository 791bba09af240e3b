package inventory

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// toValidSpec converts a pod that no API server has validated. Beyond toSpec, it refuses invalid requests,
// and containers that request more than the pod-level resources allow.
func (o *podObject) toValidSpec() (*Spec, error) {
	spec, err := o.toSpec()
	if err != nil {
		return nil, err
	}
	if spec.Resources != nil {
		peak := spec.peakRequests()
		for _, name := range sorted.Keys(peak) {
			request, requested := spec.Resources.Requests[name]
			limit, limited := spec.Resources.Limits[name]
			exceedsRequest := requested && peak[name].Cmp(request) > 0
			exceedsLimit := limited && peak[name].Cmp(limit) > 0
			if exceedsRequest || exceedsLimit {
				return nil, fmt.Errorf("the containers request more %s than the pod-level resources allow", name)
			}
		}
	}
	for _, r := range spec.requirements() {
		if err := validate(r); err != nil {
			return nil, err
		}
	}
	return spec, nil
}

// validate returns an error for a request that is negative, exceeds its limit, or names an unknown resource. It also refuses
// partial hugepages and fractions of extended resources.
func validate(r kubelet.Requirements) error {
	for _, name := range sorted.Keys(r.Requests) {
		isStandard := name == "cpu" || name == "memory" || name == "ephemeral-storage" || IsHugePages(name)
		limit, limited := r.Limits[name]
		switch {
		case !isStandard && !IsExtended(name):
			return fmt.Errorf("unknown resource %q: expected cpu, memory, hugepages-SIZE or VENDOR/DEVICE", name)
		case r.Requests[name].Sign() < 0:
			return fmt.Errorf("the request for %q is negative", name)
		case limited && r.Requests[name].Cmp(limit) > 0:
			return fmt.Errorf("the request for %q exceeds its limit", name)
		}
		if err := cmp.Or(checkIsWhole(name, r.Requests[name]), checkIsWhole(name, limit)); err != nil {
			return err
		}
	}
	return nil
}

// checkIsWhole returns an error for a partial hugepage, or a fraction of an extended resource. Like the API server, it first
// rounds hugepages up to whole bytes, and other amounts to thousandths.
func checkIsWhole(name kubelet.ResourceName, amount quantity.Quantity) error {
	switch {
	case IsHugePages(name):
		size, err := quantity.Parse(strings.TrimPrefix(string(name), "hugepages-"))
		pageBytes, isInteger := size.Int64()
		if err != nil || !isInteger || pageBytes <= 0 {
			return fmt.Errorf("%q has no valid page size: expected a name such as hugepages-2Mi", name)
		}
		if total, _ := amount.Scaled(0); total%pageBytes != 0 {
			return fmt.Errorf("the amount of %q is in bytes, and must be a multiple of the page size, %s", name, size)
		}
	case IsExtended(name) && !IsNative(name):
		if thousandths, _ := amount.MilliValue(); thousandths%1000 != 0 {
			return fmt.Errorf("the amount of %q must be a whole number", name)
		}
	}
	return nil
}
