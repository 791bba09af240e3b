package dra

import (
	"bytes"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// v2Handle is a driver's own data, as 1.30 knows it.
type v2Handle struct {
	DriverName     string      `json:"driverName,omitempty"`
	Data           string      `json:"data,omitempty"`
	StructuredData *structured `json:"structuredData,omitempty"`
}

type structured struct {
	VendorClassParameters raw      `json:"vendorClassParameters,omitempty"`
	VendorClaimParameters raw      `json:"vendorClaimParameters,omitempty"`
	NodeName              string   `json:"nodeName,omitempty"`
	Results               []result `json:"results"`
}

type result struct {
	VendorRequestParameters raw `json:"vendorRequestParameters,omitempty"`
	AllocationResultModel
}

// AllocationResultModel is part of a claim's structured parameters in 1.30. It
// is embedded, and the dump shows the name of an embedded type as a field.
type AllocationResultModel struct {
	NamedResources *named `json:"namedResources,omitempty"`
}

type named struct {
	Name string `json:"name"`
}

// raw keeps any JSON as it stands in the file.
type raw struct {
	Raw    []byte `json:"-"`
	Object object `json:"-"`
}

// object is never set by a decoder, but its type is part of the checksum.
type object interface{ object() }

// UnmarshalJSON keeps a copy of the JSON b, unless it is null, as the kubelet's runtime.RawExtension does.
func (r *raw) UnmarshalJSON(b []byte) error {
	if !bytes.Equal(b, []byte("null")) {
		r.Raw = bytes.Clone(b)
	}
	return nil
}

func (r raw) MarshalJSON() ([]byte, error) {
	if r.Raw == nil {
		return []byte("null"), nil
	}
	return r.Raw, nil
}

var v2Names = checksum.Merge(
	checksum.Name[v2Handle]("v1alpha2.ResourceHandle"),
	checksum.Name[structured]("v1alpha2.StructuredResourceHandle"),
	checksum.Name[result]("v1alpha2.DriverAllocationResult"),
	checksum.Name[AllocationResultModel]("v1alpha2.AllocationResultModel"),
	checksum.Name[named]("v1alpha2.NamedResourcesAllocationResult"),
	checksum.Name[raw]("runtime.RawExtension"),
	checksum.Name[object]("runtime.Object"),
)

var versionV2 = classicVersion[v2Handle](format.About{
	Name:  "v2",
	Title: "prepared claims with their resource handles, which may be structured",
	Shape: `{"version":"v1","entries":[{…,"ResourceHandles":[{"driverName":…,"data":…,"structuredData":…}],` +
		`"CDIDevices":{DRIVER:["ID"]}}],"checksum":N}`,
	Source: "pkg/kubelet/cm/dra/state of Kubernetes 1.30 (DRAManagerCheckpoint)",
})

// plain converts h to Handle, the form that is the same for all releases.
func (h v2Handle) plain() Handle {
	out := Handle{DriverName: h.DriverName, Data: h.Data}
	if h.StructuredData != nil { // a nil pointer would make the interface value non-nil
		out.Structured = h.StructuredData
	}
	return out
}
