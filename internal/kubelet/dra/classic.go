package dra

import (
	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/collections"
	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// classicDoc is the file of kubelets up to 1.30. H is the Go type of a resource handle, which changed in 1.30. The checksum
// covers that type, so the two forms are separate versions.
type classicDoc[H handle] struct {
	Version  string            `json:"version"`
	Entries  classicClaims[H]  `json:"entries,omitempty"`
	Checksum checksum.Checksum `json:"checksum"`
}

type classicClaims[H any] []classicClaim[H]

type classicClaim[H any] struct {
	DriverName      string
	ClassName       string
	ClaimUID        uid
	ClaimName       string
	Namespace       string
	PodUIDs         NameSet
	ResourceHandles []H
	CDIDevices      map[string][]string
}

// handle is a resource handle of one of the two releases.
type handle interface {
	v1Handle | v2Handle
	plain() Handle
}

// bareDoc is a classicDoc without resource handles. It is used only to compute a checksum; see [classicDoc.OwnDump].
type bareDoc struct {
	Version  string
	Entries  bareClaims
	Checksum checksum.Checksum
}

type bareClaims []bareClaim

type bareClaim struct {
	DriverName string
	ClassName  string
	ClaimUID   uid
	ClaimName  string
	Namespace  string
	PodUIDs    NameSet
	CDIDevices map[string][]string
}

var classicNames = checksum.Merge(
	checksum.Name[classicClaims[v1Handle]]("state.ClaimInfoStateList"),
	checksum.Name[classicClaim[v1Handle]]("state.ClaimInfoState"),
	checksum.Name[v1Handle]("v1alpha2.ResourceHandle"),
	checksum.Name[classicClaims[v2Handle]]("state.ClaimInfoStateList"),
	checksum.Name[classicClaim[v2Handle]]("state.ClaimInfoState"),
	v2Names,
	checksum.Name[bareDoc](classic),
	checksum.Name[bareClaims]("state.ClaimInfoStateList"),
)

// classicVersion returns the on-disk version that about describes, for kubelets up to 1.30. H is the type in which its
// release stores a resource handle. The file stores one checksum, which may cover either of two texts.
func classicVersion[H handle](about format.About) *format.Version[State] {
	sum := format.Sum{
		Field: "checksum",
		Names: []string{classic}, // the Go type name for the usual text, the whole document
		Own:   bare,              // the Go type name for the text without resource handles; see classicDoc.OwnDump
	}
	about.Tag = "v1"
	return format.Plain(about, types, sum, func() format.Document[State] {
		return &classicDoc[H]{Version: about.Tag, Entries: classicClaims[H]{}}
	})
}

// OwnDump returns a second text over which kubelets accept the checksum. Early kubelets stored claims without resource
// handles. To read their files, a later kubelet tries the checksum again with the handles left out. It then always uses
// the version "v1", whatever the file says.
func (d *classicDoc[H]) OwnDump() (string, error) {
	all := &bareDoc{Version: "v1", Entries: bareClaims{}}
	for _, c := range d.Entries {
		claim := bareClaim{c.DriverName, c.ClassName, c.ClaimUID, c.ClaimName, c.Namespace, c.PodUIDs, c.CDIDevices}
		all.Entries = append(all.Entries, claim)
	}
	return checksum.Dump(all, types.Names)
}

// Others yields another Go value from which a kubelet may have computed the checksum, with a description of the
// difference. A kubelet that never had a claim computes the checksum over a nil list of claims. The file omits that list,
// so it is read back as an empty list, which has another checksum.
func (d *classicDoc[H]) Others(yield func(any, string) bool) {
	if len(d.Entries) > 0 {
		return
	}
	c := *d
	c.Entries = nil
	yield(&c, "the checksum covers a nil list of claims, but the kubelet reads it back as an empty list")
}

// Content returns the claims of the file. An empty list stays empty rather than nil, because [State.MarshalJSON] tells by
// a non-nil State.Claims that the state is from a kubelet up to 1.30.
func (d *classicDoc[H]) Content() *State {
	if d.Entries == nil {
		return &State{}
	}
	claims := make([]ClassicClaim, 0, len(d.Entries))
	for _, c := range d.Entries {
		claims = append(claims, ClassicClaim{
			DriverName:      c.DriverName,
			ClassName:       c.ClassName,
			ClaimUID:        string(c.ClaimUID),
			ClaimName:       c.ClaimName,
			Namespace:       c.Namespace,
			PodUIDs:         c.PodUIDs,
			ResourceHandles: collections.MapSlice(c.ResourceHandles, H.plain),
			CDIDevices:      c.CDIDevices,
		})
	}
	return &State{Claims: claims}
}

func (d *classicDoc[H]) Write(s *State) error {
	// The file omits an empty list of claims, and the kubelet reads it back as empty. A nil list would have another checksum.
	d.Entries = classicClaims[H]{}
	for _, c := range s.Claims {
		d.Entries = append(d.Entries, classicClaim[H]{
			DriverName:      c.DriverName,
			ClassName:       c.ClassName,
			ClaimUID:        uid(c.ClaimUID),
			ClaimName:       c.ClaimName,
			Namespace:       c.Namespace,
			PodUIDs:         c.PodUIDs,
			ResourceHandles: collections.MapSlice(c.ResourceHandles, handleOf[H]),
			CDIDevices:      c.CDIDevices,
		})
	}
	return nil
}

// handleOf converts a resource handle to H, the type in which one release stores it. Only v2Handle has structured data.
func handleOf[H handle](from Handle) (stored H) {
	switch target := any(&stored).(type) {
	case *v1Handle:
		*target = v1Handle{DriverName: from.DriverName, Data: from.Data}
	case *v2Handle:
		data, _ := from.Structured.(*structured)
		*target = v2Handle{DriverName: from.DriverName, Data: from.Data, StructuredData: data}
	}
	return stored
}
