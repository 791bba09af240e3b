package dra

import (
	"hash/crc32"
	"maps"
	"slices"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/kubelet/release"
)

// v3 embeds its claims as JSON in the string Data, which is decoded into claims. Checksum is the CRC-32 of that string. D is
// the type in which a release stores the state of one driver.
type v3[D any] struct {
	Data     string
	Checksum uint32

	claims v3Data[D]
}

type v3Data[D any] struct {
	typeMeta
	ClaimInfoStateList v3Claims[D]
}

type typeMeta struct {
	Kind       string `json:"kind,omitempty"`
	APIVersion string `json:"apiVersion,omitempty"`
}

type v3Claims[D any] []v3Claim[D]

type v3Claim[D any] struct {
	ClaimUID    uid
	ClaimName   string
	Namespace   string
	PodUIDs     NameSet
	DriverState map[string]D
}

// driver131 is a driver's part of a claim in kubelets 1.31 to 1.34.
type driver131 struct {
	Devices []device131
}

type device131 struct {
	PoolName     string
	DeviceName   string
	RequestNames []string
	CDIDeviceIDs []string
}

// driver135 is a driver's part of a claim in kubelets 1.35 and 1.36. Devices have gained a ShareID.
type driver135 struct {
	Devices []device135
}

type device135 struct {
	PoolName     string
	DeviceName   string
	ShareID      *uid
	RequestNames []string
	CDIDeviceIDs []string
}

// driver137 is a driver's part of a claim from kubelet 1.37 on.
type driver137 struct {
	Devices            []device135
	SkipNodeOperations []skip `json:"skipNodeOperations,omitempty"`
}

type skip string

var v3Names = checksum.Merge(
	v3NamesOf[driver131](), v3NamesOf[driver135](), v3NamesOf[driver137](),
	checksum.Name[typeMeta]("v1.TypeMeta"),
	checksum.Name[device131]("state.Device"),
	checksum.Name[device135]("state.Device"),
	checksum.Name[skip]("v1.SkipNodeOperation"),
)

// v3NamesOf returns the kubelet's names for the Go types of v3, for the releases that store each driver's state as a D.
func v3NamesOf[D any]() checksum.Names {
	return checksum.Merge(
		checksum.Name[v3Data[D]]("state.CheckpointData"),
		checksum.Name[v3Claims[D]]("state.ClaimInfoStateList"),
		checksum.Name[v3Claim[D]]("state.ClaimInfoState"),
		checksum.Name[D]("state.DriverState"),
	)
}

// v3Empty is the default of Data before the kubelet decodes a file. Because of it, a file without members is
// accepted as empty.
const v3Empty = `{"kind":"DRACheckpoint","apiVersion":"checkpoint.dra.kubelet.k8s.io/v1","ClaimInfoStateList":null}`

var (
	versionV3Of131 = v3Version[driver131]()
	versionV3Of135 = v3Version[driver135]()
	versionV3      = v3Version[driver137](versionV3Of135, versionV3Of131)
)

// v3Version returns the version v3 for the releases that store the state of each driver as a D. older lists its
// variants in earlier releases, which know fewer fields.
func v3Version[D any](older ...*format.Version[State]) *format.Version[State] {
	about := format.About{
		Name:  "v3",
		Title: "prepared claims as a JSON string under a CRC-32",
		Shape: `{"Data":"{\"kind\":\"DRACheckpoint\",\"apiVersion\":\"checkpoint.dra.kubelet.k8s.io/v1\",\"ClaimInfoStateList\":[{\"ClaimUID\":…,` +
			`\"ClaimName\":…,\"Namespace\":…,\"PodUIDs\":{POD:{}},\"DriverState\":{DRIVER:{\"Devices\":[…]}}}]}","Checksum":N}`,
		Source: "pkg/kubelet/cm/dra/state of Kubernetes 1.31, 1.35 (ShareID) and 1.37 (skipNodeOperations)",
	}
	sum := format.Sum{Field: "Checksum", Member: "Data", CRC: true}
	const noErrorPrefix = "" // the kubelet reports an error in the embedded JSON as it is
	return format.Within(about, types, sum, noErrorPrefix, func() format.InString[State] {
		// Like the kubelet, decoding starts from an empty checkpoint, whose values remain if the file lacks a member.
		return &v3[D]{Data: v3Empty, Checksum: crc32.ChecksumIEEE([]byte(v3Empty))}
	}, older...)
}

// Inner returns the string that contains the embedded JSON, and the value that this JSON is decoded into.
func (d *v3[D]) Inner() (*string, any) { return &d.Data, &d.claims }

// Sure reports whether the file is certainly of v3, the only version that has a string in the member Data. Like the
// kubelet, ckpt sets d.Data to v3Empty before it decodes a file. So that value does not prove that the file has the member.
func (d *v3[D]) Sure() bool { return d.Data != "" && d.Data != v3Empty }

// Content returns the state in d. It first converts the claims to the types of the newest release, which has all fields.
func (d *v3[D]) Content() *State {
	newest := format.As[v3Data[driver137]](d.claims)
	return &State{ClaimInfoStateList: collections.MapSlice(newest.ClaimInfoStateList, loadClaim)}
}

// loadClaim converts a claim from the form in the file to the form in a State.
func loadClaim(c v3Claim[driver137]) Claim {
	drivers := collections.MapValues(c.DriverState, loadDriver)
	return Claim{string(c.ClaimUID), c.ClaimName, c.Namespace, c.PodUIDs, drivers}
}

// loadDriver converts a driver's part of a claim from the form in the file to the form in a State.
func loadDriver(d driver137) DriverState {
	return DriverState{
		Devices:            collections.MapSlice(d.Devices, loadDevice),
		SkipNodeOperations: collections.MapSlice(d.SkipNodeOperations, func(op skip) string { return string(op) }),
	}
}

// loadDevice converts a device from the form in the file to the form in a State.
func loadDevice(d device135) Device {
	return Device{d.PoolName, d.DeviceName, (*string)(d.ShareID), d.RequestNames, d.CDIDeviceIDs}
}

// Write fills d from s. It builds the claims in the types of the newest release, and then drops the fields that D lacks.
func (d *v3[D]) Write(s *State) error {
	newest := v3Data[driver137]{
		typeMeta:           typeMeta{"DRACheckpoint", "checkpoint.dra.kubelet.k8s.io/v1"},
		ClaimInfoStateList: collections.MapSlice(s.ClaimInfoStateList, storeClaim),
	}
	d.claims = format.As[v3Data[D]](newest)
	return nil
}

// storeClaim converts a claim from the form in a State to the form in the newest release's file.
func storeClaim(c Claim) v3Claim[driver137] {
	drivers := collections.MapValues(c.DriverState, storeDriver)
	return v3Claim[driver137]{uid(c.ClaimUID), c.ClaimName, c.Namespace, c.PodUIDs, drivers}
}

// storeDriver converts a driver's part of a claim from the form in a State to the form in the newest release's file.
func storeDriver(d DriverState) driver137 {
	return driver137{
		Devices:            collections.MapSlice(d.Devices, storeDevice),
		SkipNodeOperations: collections.MapSlice(d.SkipNodeOperations, func(op string) skip { return skip(op) }),
	}
}

// storeDevice converts a device from the form in a State to the form that the file has from 1.35 on.
func storeDevice(d Device) device135 {
	return device135{d.PoolName, d.DeviceName, (*uid)(d.ShareID), d.RequestNames, d.CDIDeviceIDs}
}

// isKnownTo reports whether kubelet k knows every field that is set in s.
func (s *State) isKnownTo(k release.Kubelet) bool {
	for _, c := range s.ClaimInfoStateList {
		for _, d := range c.DriverState {
			losesSkip := k.Release < 37 && d.SkipNodeOperations != nil
			losesShare := k.Release < 35 && slices.ContainsFunc(d.Devices, func(d Device) bool { return d.ShareID != nil })
			if losesSkip || losesShare {
				return false
			}
		}
	}
	return true
}

// asKnownTo returns a copy of s without the fields that kubelet k does not know. k must be older than 1.37, which
// knows them all.
func (s *State) asKnownTo(k release.Kubelet) *State {
	// s.Claims has the claims of kubelets up to 1.30, which have none of these fields.
	out := &State{s.Claims, slices.Clone(s.ClaimInfoStateList)}
	for i, c := range out.ClaimInfoStateList {
		drivers := maps.Clone(c.DriverState)
		for name, driver := range drivers {
			driver.SkipNodeOperations = nil // since 1.37
			if k.Release < 35 {
				driver.Devices = slices.Clone(driver.Devices)
				for j := range driver.Devices {
					driver.Devices[j].ShareID = nil
				}
			}
			drivers[name] = driver
		}
		out.ClaimInfoStateList[i].DriverState = drivers
	}
	return out
}
