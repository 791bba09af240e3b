package migrate_test

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/migrate"
)

// An author sets forms in two releases. Each release must read the files of the earlier ones.
func TestFilesStayReadableAfterFormsAreSet(t *testing.T) {
	r := rand.New(rand.NewPCG(3, 4))
	for range effort.Times(300) {
		setters := randomFormSetters(r)
		release := func(count int) migrate.Version[*nodeV3] {
			return migrate.First[*nodeV3]("v1").Sealed(nil, func(c **nodeV3) *checksum.Checksum {
				for _, set := range setters[:count] {
					set(&(*c).Node)
				}
				return &(*c).Checksum
			})
		}
		counts := []int{r.IntN(len(setters)), r.IntN(len(setters) + 1)}
		earlier, later := release(slices.Min(counts)), release(slices.Max(counts))

		written, err := earlier.EncodeAs("v1", &nodeV3{Node: randomNode(r), Owner: "web-0"})
		must(t, err)
		doc, err := later.Detect(written.JSON)
		must(t, err)
		value, err := later.Decode(doc)
		must(t, err)
		before := hashOf(value)
		for _, set := range setters[:slices.Max(counts)] {
			set(&value.Node)
		}
		if value.Owner != "web-0" || hashOf(value) != before {
			t.Fatalf("%s is decoded with other content, or without the forms that are set", written.JSON)
		}

		doc.JSON = bytes.Replace(doc.JSON, []byte("web-0"), []byte("web-1"), 1)
		_, detectErr := later.Detect(doc.JSON)
		_, decodeErr := later.Decode(doc)
		if !errors.Is(detectErr, checksum.ErrCorruptCheckpoint) || !errors.Is(decodeErr, checksum.ErrCorruptCheckpoint) {
			t.Fatalf("the edited file %s gives %v and %v", doc.JSON, detectErr, decodeErr)
		}
	}
}

// randomFormSetters returns functions that each give one field a random form, in a random order.
func randomFormSetters(r *rand.Rand) []func(*nodeV2) {
	emptyBits := r.Uint()
	setMap := func(m *map[string]string, field int) {
		if len(*m) == 0 {
			*m = []map[string]string{nil, {}}[emptyBits>>field&1]
		}
	}
	setters := []func(*nodeV2){
		func(c *nodeV2) { setMap(&c.Devices, 0) },
		func(c *nodeV2) { setMap(&c.Shared, 1) },
		func(c *nodeV2) { setMap(&c.Labels, 2) },
		func(c *nodeV2) { c.Reserved = append([]int{}, c.Reserved...) },
		func(c *nodeV2) {
			for _, pod := range c.Pods {
				if pod != nil {
					setMap(&pod.Tags, 3)
				}
			}
		},
	}
	r.Shuffle(len(setters), func(i, j int) { setters[i], setters[j] = setters[j], setters[i] })
	return setters
}

func TestGuessedFileMustStillBeVerified(t *testing.T) {
	doc, err := sealedV1.EncodeAs("v1", V1{})
	must(t, err)
	makesMap := sealedV1.Sealed(names, func(c *V1) *checksum.Checksum { c.makeMaps(); return &c.Checksum })
	for _, accepts := range []struct{ nilMap, emptyMap bool }{{true, false}, {false, true}, {false, false}} {
		_, err := makesMap.Verified(func(c *V1) error {
			if (c.Devices == nil && accepts.nilMap) || (c.Devices != nil && accepts.emptyMap) {
				return nil
			}
			return errors.New("refused")
		}).Decode(doc)
		if (err == nil) != (accepts.nilMap || accepts.emptyMap) {
			t.Errorf("verify accepts %+v, and Decode returns %v", accepts, err)
		}
	}
}
