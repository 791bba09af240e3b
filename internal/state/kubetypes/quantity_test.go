package kubetypes

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/spf13/afero"
	"k8s.io/apimachinery/pkg/api/resource"

	"github.com/kubeckpt/ckpt/internal/testkit/faultfs"
)

func TestQuantitiesAreStored(t *testing.T) {
	disk := afero.NewMemMapFs()
	sizes := []resource.Quantity{{}, resource.MustParse("1024Mi"), *resource.NewQuantity(1000, resource.BinarySI), *resource.NewQuantity(5e8, resource.BinarySI)}
	must(t, openOn[[]resource.Quantity](t, disk).Update(t.Context(), func(v *[]resource.Quantity) error { *v = sizes; return nil }))
	got, err := openOn[[]resource.Quantity](t, disk).Load()
	if err != nil || !slices.EqualFunc(got, sizes, resource.Quantity.Equal) {
		t.Errorf("got %v, %v, want %v", got, err, sizes)
	}
}

func TestTypeDefinedFromQuantityIsRefused(t *testing.T) {
	type memory resource.Quantity
	disk := afero.NewMemMapFs()
	sizes := []memory{{}, memory(resource.MustParse("4Gi"))}
	err := openOn[[]memory](t, disk).Update(t.Context(), func(v *[]memory) error { *v = sizes; return nil })
	if !strings.Contains(fmt.Sprint(err), "value[1]") {
		t.Errorf("got %v, want an error about value[1]", err)
	}
	if got, err := openOn[[]memory](t, disk).Load(); err != nil || len(got) > 0 {
		t.Errorf("got %v, %v, want nothing stored", got, err)
	}
}

// Decoding makes a nil map empty, and gives a Quantity another notation.
func TestValueThatDecodingChangesIsWrittenOnce(t *testing.T) {
	type claim struct {
		Labels map[string]string `json:",omitzero"`
		Size   resource.Quantity
	}
	for _, entries := range []int{1, 10} {
		fill := func(m *map[string]claim) error {
			for i := range entries {
				(*m)[strconv.Itoa(i)] = claim{Size: *resource.NewQuantity(100_000_000, resource.BinarySI)}
			}
			return nil
		}
		disk := faultfs.Wrap(afero.NewMemMapFs())
		for range 2 { // the second time after a restart
			s := openOn[map[string]claim](t, disk)
			must(t, s.Update(t.Context(), fill))
			disk.Inject(faultfs.Rule{Call: faultfs.Write, Err: syscall.ENOSPC, To: -1})
			must(t, s.Update(t.Context(), func(*map[string]claim) error { return nil }))
			must(t, s.Update(t.Context(), fill))
		}
	}
}
