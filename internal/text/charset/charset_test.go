package charset

import (
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"strings"
	"testing"
	"testing/iotest"
	"unicode/utf16"
)

func toUTF16(text string, order binary.AppendByteOrder) (encoded []byte) {
	for _, unit := range utf16.Encode([]rune(text)) {
		encoded = order.AppendUint16(encoded, unit)
	}
	return encoded
}

func FuzzDecode(f *testing.F) {
	for _, seed := range []string{"", "ä\r\n🚀", "\xff\xfe\x00", "\x00\x00\x00\x00", strings.Repeat("pod ", 3000)} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, raw string) {
		Decode([]byte(raw))
		text := "a:" + strings.ToValidUTF8(raw, "?")
		for _, saved := range [][]byte{
			[]byte(text), []byte("\ufeff" + text),
			toUTF16("\ufeff"+text, binary.LittleEndian), toUTF16("\ufeff"+text, binary.BigEndian),
		} {
			streamed, err := io.ReadAll(NewReader(iotest.OneByteReader(bytes.NewReader(saved))))
			if decoded := Decode(saved); err != nil || string(streamed) != text || string(decoded) != text {
				t.Errorf("%q: streamed %q, %v, and decoded %q; want %q", saved, streamed, err, decoded, text)
			}
		}
	})
}

func TestEarlyErrorIsKept(t *testing.T) {
	src := iotest.TimeoutReader(strings.NewReader("a")) // fails once only
	if _, err := io.ReadAll(NewReader(src)); !errors.Is(err, iotest.ErrTimeout) {
		t.Errorf("got %v, want the source's error", err)
	}
}
