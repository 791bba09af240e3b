package checksum_test

import (
	"encoding/json"
	"io/fs"
	"log/slog"
	"math/big"
	"net"
	"net/netip"
	"net/url"
	"os"
	"strings"
	"sync"
	"testing"
	"time"

	"k8s.io/utils/dump"
)

// A new Go can rename a standard type, or change its unexported fields. Files that cover such a type then no longer match their
// checksums. So if this test fails, do not just update testdata/standard.txt: Verify must first accept the old text too, as it does
// for json.RawMessage. Go 1.26 and 1.27 print all the other values alike.
func TestDumpsOfStandardTypesStayTheSame(t *testing.T) {
	at := time.Date(2027, 1, 8, 11, 32, 33, 5, time.UTC)
	values := []any{
		at,
		at.In(time.FixedZone("CET", 3600)),
		time.Time{},
		time.Minute,
		time.January,
		json.Number("1.5"),
		json.RawMessage("{}"),
		[]byte("a"),
		map[string]any{"a": 1.5, "b": nil},
		net.IP{10, 0, 0, 1},
		net.IPNet{IP: net.IP{10, 0, 0, 0}, Mask: net.CIDRMask(8, 32)},
		net.HardwareAddr{2, 0, 0, 0, 0, 1},
		netip.MustParseAddr("10.0.0.1"),
		netip.MustParsePrefix("fd00::/64"),
		netip.MustParseAddrPort("10.0.0.1:80"),
		url.URL{Scheme: "unix", Path: "/run/a.sock"},
		url.Values{"a": {"b"}},
		big.NewInt(-5),
		fs.FileMode(0o600),
		slog.LevelWarn,
		new(sync.Mutex),
		new(sync.RWMutex),
	}
	file, err := os.ReadFile("testdata/standard.txt")
	want := strings.Split(strings.TrimSpace(string(file)), "\n")
	if err != nil || len(want) != len(values) {
		t.Fatalf("got %d lines and the error %v, want %d lines", len(want), err, len(values))
	}
	for i, value := range values {
		if got := dump.ForHash(value); got != want[i] {
			t.Errorf("the text of %T has changed from\n%s\nto\n%s", value, want[i], got)
		}
	}
}
