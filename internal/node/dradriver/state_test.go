package dradriver

import (
	"bytes"
	"testing"

	"github.com/kubeckpt/ckpt/internal/state/chain"
	"github.com/kubeckpt/ckpt/internal/state/statefile"
)

// A driver that keeps a checkpoint.State has a checksum for each version.
func TestFileOfAState(t *testing.T) {
	file := statefile.Encode([]chain.Document{{Version: "v2", JSON: []byte(`{"preparedClaims":{"a":[]}}`)}})
	if Read(file).Corrupt {
		t.Error("the file is corrupt as written")
	}
	if !Read(bytes.Replace(file, []byte(`"a"`), []byte(`"b"`), 1)).Corrupt {
		t.Error("a changed claim goes unnoticed")
	}
}
