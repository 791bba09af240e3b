package checksum_test

import (
	"fmt"
	"hash/fnv"
	"math/rand/v2"
	"testing"

	"k8s.io/utils/dump"

	"github.com/kubeckpt/ckpt/checksum"
)

func TestBytesByTable(t *testing.T) {
	random := rand.NewChaCha8([32]byte{})
	for _, size := range []int{0, 1, 2, 200_000} {
		b, hash := make([]byte, size), fnv.New32a()
		_, _ = random.Read(b)
		fmt.Fprint(hash, dump.ForHash(b))
		if got := checksum.New(b); got != checksum.Checksum(hash.Sum32()) {
			t.Errorf("%d bytes: %d, want %d", size, got, hash.Sum32())
		}
	}
}
