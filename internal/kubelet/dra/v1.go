package dra

import "github.com/kubeckpt/ckpt/internal/kubelet/format"

// v1Handle is a driver's own data, as 1.29 knows it.
type v1Handle struct {
	DriverName string `json:"driverName,omitempty"`
	Data       string `json:"data,omitempty"`
}

var versionV1 = classicVersion[v1Handle](format.About{
	Name:  "v1",
	Title: "prepared claims with their resource handles",
	Shape: `{"version":"v1","entries":[{"DriverName":…,"ClassName":…,"ClaimUID":…,"ClaimName":…,"Namespace":…,"PodUIDs":{POD:{}},` +
		`"ResourceHandles":[{"driverName":…,"data":…}],"CDIDevices":{DRIVER:["ID"]}}],"checksum":N}`,
	Source: "pkg/kubelet/cm/dra/state of Kubernetes 1.29 (DRAManagerCheckpoint)",
})

// plain converts h to Handle, the form that is the same for all releases.
func (h v1Handle) plain() Handle { return Handle{DriverName: h.DriverName, Data: h.Data} }
