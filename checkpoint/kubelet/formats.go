package kubelet

import (
	"fmt"
	"slices"
	"strings"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
)

// FormatInfo is one on-disk version of a kind of file.
type FormatInfo struct {
	ID        string    `json:"id"` // "cpu/v2"
	Kind      Kind      `json:"kind"`
	Title     string    `json:"title"`
	Shape     string    `json:"shape"` // the JSON; capitals stand for values
	Written   []string  `json:"written"`
	Read      []string  `json:"read"`
	Sums      []SumInfo `json:"sums"`
	Prefilled bool      `json:"prefilled"` // a file that sets neither data nor checksum passes as an empty one
	Source    string    `json:"source"`
}

// SumInfo says what one stored checksum covers.
type SumInfo struct {
	Field         string   `json:"field"`
	Algorithm     string   `json:"algorithm"`
	TypeNames     []string `json:"typeNames"`            // printed names that are accepted; the first is written
	ZeroPasses    []string `json:"zeroPasses,omitempty"` // the releases that do not check a 0
	Authoritative bool     `json:"authoritative"`
}

// Formats returns every known on-disk version, oldest first within a kind.
func Formats() (all []FormatInfo) {
	for _, k := range kinds {
		all = append(all, k.formats()...)
	}
	return all
}

func (k typed[S]) formats() (all []FormatInfo) {
	for _, v := range k.Versions() {
		info := FormatInfo{ID: k.Name() + "/" + v.Name, Kind: Kind(k.Name()), Title: v.Title, Shape: v.Shape, Source: v.Source,
			Prefilled: v.Prefilled, Written: format.Writers(k.Kind, v)}
		var unchecked []string
		info.Read, unchecked = format.Readers(k.Kind, v)
		for i := range v.Sums {
			s := &v.Sums[i]
			sum := SumInfo{Field: s.Field, Algorithm: s.Algorithm(), TypeNames: s.AllNames(), Authoritative: i == 0}
			if i == 0 && len(unchecked) > 0 {
				sum.ZeroPasses = unchecked
			}
			info.Sums = append(info.Sums, sum)
		}
		all = append(all, info)
	}
	slices.SortFunc(all, func(a, b FormatInfo) int { return strings.Compare(a.ID, b.ID) })
	return all
}

// version returns the version of this id, or nil.
func (k typed[S]) version(id string) *format.Version[S] {
	for _, v := range k.Versions() {
		if k.Name()+"/"+v.Name == id {
			return v
		}
	}
	return nil
}

// Text is one text that a checksum covers.
type Text struct {
	Format   string `json:"format"`
	Field    string `json:"field"` // JSON name of the stored sum
	TypeName string `json:"typeName"`
	Text     string `json:"text"`
	Sum      uint64 `json:"sum"`
	Stored   uint64 `json:"stored"`
}

// Texts returns the texts that the checksums of a file cover, when it is read as the format id, such as "cpu/v2".
// If id is empty, the format is detected. The first text belongs to the checksum that the newest kubelet checks.
func Texts(blob []byte, id string, o Options) ([]Text, error) {
	if d := format.SyntaxDamage(blob); d != nil {
		return nil, fmt.Errorf("the file cannot be decoded (%s): %s", d.Reason, d.Error)
	}
	if id != "" {
		for _, f := range Formats() {
			if f.ID == id {
				return kindNamed(f.Kind).texts(blob, id)
			}
		}
		return nil, fmt.Errorf("unknown format %q", id)
	}
	k := kindNamed(o.kind())
	if k == nil {
		k = kindNamed(Judge(blob, o).Kind)
	}
	if k == nil {
		return nil, fmt.Errorf("not a kubelet checkpoint file")
	}
	return k.texts(blob, "")
}

func (k typed[S]) texts(blob []byte, id string) (all []Text, err error) {
	v, texts, err := format.Open(k.Kind, blob).Texts(k.version(id))
	for _, t := range texts {
		all = append(all, Text{k.Name() + "/" + v.Name, t.Field, t.TypeName, t.Text, t.Sum, t.Stored})
	}
	return all, err
}
