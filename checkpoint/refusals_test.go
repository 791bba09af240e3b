package checkpoint_test

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/spf13/afero"

	"github.com/kubeckpt/ckpt/checkpoint"
	"github.com/kubeckpt/ckpt/checksum"
)

func TestIncompatibleFiles(t *testing.T) {
	sumOf := func(version string) checksum.Checksum { return checksum.New([]byte(`{"checksum":0,` + version + `}`)) }
	for text, want := range map[string]string{
		`{"Claims":{"a":"gpu-0"}}`: "not written by a State",
		fmt.Sprintf(`{"checksum":%d,"v1":{"Claims":5}}`, sumOf(`"v1":{"Claims":5}`)): "cannot unmarshal number",
		fmt.Sprintf(`{"checksum":%d,"v1":{},"v2":{}}`, sumOf(`"v1":{}`)):             "covers only a part",
	} {
		disk := afero.NewMemMapFs()
		must(t, afero.WriteFile(disk, dir+"/claims", []byte(text), 0o600))
		s, err := openV2(disk)
		must(t, err)
		err = s.Update(t.Context(), prepare("b", claimV2{}))
		if !errors.Is(err, checkpoint.ErrIncompatible) || !strings.Contains(err.Error(), want) || string(fileOn(t, disk)) != text {
			t.Errorf("%s: got %v, want ErrIncompatible with %q, and an unchanged file", text, err, want)
		}
	}
}

// With StartEmpty, no damage makes an Update fail.
func TestChangedByteIsDamage(t *testing.T) {
	for name, update := range map[string]func(afero.Fs) error{
		"one version":  updateOn(t, checkpoint.Options[claimsV2]{StartEmpty: true}),
		"two versions": updateOn(t, checkpoint.Options[claimsV2]{StartEmpty: true, Version: v2}),
	} {
		disk := afero.NewMemMapFs()
		must(t, update(disk))
		intact := fileOn(t, disk)
		for at := range intact {
			for _, b := range []byte(`vc12"{}[],: ` + "\x00") {
				changed := bytes.Clone(intact)
				changed[at] = b
				disk := afero.NewMemMapFs()
				must(t, afero.WriteFile(disk, dir+"/claims", changed, 0o600))
				if err := update(disk); err != nil {
					t.Errorf("%s: %s: %v", name, changed, err)
				}
			}
		}
	}
}

func updateOn(t *testing.T, options checkpoint.Options[claimsV2]) func(afero.Fs) error {
	return func(disk afero.Fs) error {
		s, err := openOn(disk, options)
		must(t, err)
		return s.Update(t.Context(), prepare("a", claimV2{Device: "gpu-0"}))
	}
}

func TestLongestKey(t *testing.T) {
	path := filepath.Join(t.TempDir(), strings.Repeat("k", 237))
	must(t, os.WriteFile(path, []byte("damaged"), 0o600))
	s := open(t, path, &checkpoint.Options[claimsV2]{StartEmpty: true, Observe: quietV2.Observe})
	must(t, s.Update(t.Context(), prepare("a", claimV2{})))
	glob(t, path+".old-*", 1)
	for _, more := range []int{1, 20} {
		_, err := checkpoint.Open[claimsV2](path+strings.Repeat("k", more), nil)
		if !strings.HasSuffix(fmt.Sprint(err), "up to 237 characters") {
			t.Errorf("a key of %d characters: got %v, want an error that names the limit", 237+more, err)
		}
	}
}
