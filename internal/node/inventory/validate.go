package inventory

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// knowsSwapAndPIDs are the releases in which a pod can have limits for swap and for process IDs.
var knowsSwapAndPIDs = kubelet.Span{From: "1.38"}

// toValidSpec converts a pod that no API server has validated. Beyond toSpec, it refuses the resources that an API server
// refuses.
func (o *podObject) toValidSpec() (*Spec, error) {
	spec, err := o.toSpec()
	if err != nil {
		return nil, err
	}
	if err := spec.validateContainers(); err != nil {
		return nil, err
	}
	if spec.Resources == nil {
		return spec, nil
	}
	defaulted := withHugePageLimits(*spec.WithPodLevelLimits().Resources, o.Spec.Resources.Requests)
	return spec, spec.validatePodLevel(defaulted)
}

// withHugePageLimits adds to the pod-level resources the limits that Kubernetes takes from the containers: those of the
// hugepages that the manifest names only in its containers. podLevel already has the default requests, and written has
// only those of the manifest.
func withHugePageLimits(podLevel kubelet.Requirements, written kubelet.ResourceList) kubelet.Requirements {
	limits := kubelet.ResourceList{}
	for name, request := range podLevel.Requests {
		if _, isWritten := written[name]; IsHugePages(name) && !isWritten {
			limits[name] = request
		}
	}
	maps.Copy(limits, podLevel.Limits)
	return kubelet.Requirements{Requests: podLevel.Requests, Limits: limits}
}

// validateContainers returns an error for the first container whose resources are invalid.
func (s *Spec) validateContainers() error {
	for _, c := range s.Containers {
		if _, limited := c.Resources.Limits["pids"]; limited {
			return errors.New(`a container cannot have a limit for "pids"`)
		}
		if err := validate(c.Resources); err != nil {
			return err
		}
	}
	return nil
}

// CheckKnownTo returns an error if the pod has a limit that this release of Kubernetes does not know yet.
func (s *Spec) CheckKnownTo(release string) error {
	for _, r := range s.requirements() {
		for _, name := range sorted.Keys(r.Limits) {
			if hasOnlyLimit(name) && !knowsSwapAndPIDs.Has(release) {
				return fmt.Errorf("a limit for %q needs Kubernetes %s or later", name, knowsSwapAndPIDs.From)
			}
		}
	}
	return nil
}

// validatePodLevel returns an error if podLevel is invalid as the pod's spec.resources, or leaves its containers too little.
// The caller applies the defaults, because they differ between API servers and kubelets.
func (s *Spec) validatePodLevel(podLevel kubelet.Requirements) error {
	for _, name := range resourceNames(podLevel) {
		if !isPodLevelResource(name) {
			return fmt.Errorf("%q cannot be a pod-level resource: move it to a container", name)
		}
	}
	for name, peak := range sorted.All(s.peakRequests()) {
		request, requested := podLevel.Requests[name]
		limit, limited := podLevel.Limits[name]
		exceedsRequest := requested && compareRounded(peak, request) > 0
		exceedsLimit := limited && compareRounded(peak, limit) > 0
		// Kubernetes compares the sum of the containers' CPU and memory only with the pod's request, which must not exceed the limit.
		if exceedsRequest || (exceedsLimit && (requested || IsHugePages(name))) {
			return fmt.Errorf("the containers request more %s than the pod-level resources allow", name)
		}
	}
	for _, c := range s.Containers {
		for name, limit := range sorted.All(c.Resources.Limits) {
			if podLimit, limited := podLevel.Limits[name]; c.Role == App && limited && compareRounded(limit, podLimit) > 0 {
				return fmt.Errorf("a container's limit for %q exceeds the pod-level limit", name)
			}
		}
	}
	if err := validate(podLevel); err != nil {
		return fmt.Errorf("in the pod-level resources, %w", err)
	}
	return nil
}

func isPodLevelResource(name kubelet.ResourceName) bool {
	return name == "cpu" || name == "memory" || IsHugePages(name)
}

// resourceNames returns the resources that have a request or a limit, sorted. It leaves out the limits that need no request.
func resourceNames(r kubelet.Requirements) []kubelet.ResourceName {
	limited := slices.DeleteFunc(sorted.Keys(r.Limits), hasOnlyLimit)
	return sorted.Unique(append(limited, sorted.Keys(r.Requests)...))
}

// validate returns an error for the requests and limits of one container, or of a whole pod, if Kubernetes refuses them.
func validate(r kubelet.Requirements) error {
	names := resourceNames(r)
	for _, name := range names {
		request, requested := r.Requests[name]
		limit, limited := r.Limits[name]
		if err := cmp.Or(checkName(name), checkIsWhole(name, request), checkIsWhole(name, limit)); err != nil {
			return err
		}
		mayOvercommit := !IsHugePages(name) && !IsExtended(name)
		switch {
		case request.Sign() < 0:
			return fmt.Errorf("the request for %q is negative", name)
		case limit.Sign() < 0:
			return fmt.Errorf("the limit for %q is negative", name)
		case limited && compareRounded(request, limit) > 0:
			return fmt.Errorf("the request for %q exceeds its limit", name)
		case requested && !mayOvercommit && (!limited || compareRounded(request, limit) != 0):
			return fmt.Errorf("the request for %q needs a limit of the same amount", name)
		}
	}
	if slices.ContainsFunc(names, IsHugePages) && !slices.Contains(names, "cpu") && !slices.Contains(names, "memory") {
		return errors.New("hugepages need a request or a limit for cpu or memory beside them")
	}
	return nil
}

// checkName returns an error for the name of a resource that no container can request.
func checkName(name kubelet.ResourceName) error {
	isStandard := isPodLevelResource(name) || name == "ephemeral-storage"
	isValidNative := IsNative(name) && config.IsQualifiedName(string(name))
	if !isStandard && !isValidNative && !IsExtended(name) {
		return fmt.Errorf("unknown resource %q: expected cpu, memory, hugepages-SIZE or VENDOR/DEVICE", name)
	}
	return nil
}

// compareRounded compares two amounts as Kubernetes does after it has rounded them up to thousandths.
func compareRounded(a, b quantity.Quantity) int {
	first, firstFits := a.MilliValue()
	second, secondFits := b.MilliValue()
	if !firstFits || !secondFits {
		return a.Cmp(b)
	}
	return cmp.Compare(first, second)
}

// checkIsWhole returns an error for a partial hugepage, or a fraction of an extended resource. Like the API server, it first
// rounds hugepages up to whole bytes, and other amounts to thousandths.
func checkIsWhole(name kubelet.ResourceName, amount quantity.Quantity) error {
	switch {
	case IsExtended(name):
		if thousandths, _ := amount.MilliValue(); thousandths%1000 != 0 {
			return fmt.Errorf("the amount of %q must be a whole number", name)
		}
	case IsHugePages(name):
		size, err := quantity.Parse(strings.TrimPrefix(string(name), "hugepages-"))
		pageBytes, isInteger := size.Int64()
		if err != nil || !isInteger || pageBytes <= 0 {
			return fmt.Errorf("%q has no valid page size: expected a name such as hugepages-2Mi", name)
		}
		if total, _ := amount.Scaled(0); total%pageBytes != 0 {
			return fmt.Errorf("the amount of %q is in bytes, and must be a multiple of the page size, %s", name, size)
		}
	}
	return nil
}
