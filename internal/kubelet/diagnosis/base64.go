package diagnosis

import (
	"encoding/base64"
)

// oneOfBase64 tries every single-character change in one group of four base64 characters.
func (s *search) oneOfBase64(p *place) {
	now := []byte(p.Value)
	var b [3]byte
	var text [12]byte
	for i, c := range now {
		for l := range len(blob.letters) {
			now[i] = blob.letters[l]
			s.tried++
			n, err := base64.StdEncoding.Decode(b[:], now)
			if err == nil && now[i] != c && s.text.ReplaceBytes(p.From, p.To, appendNumbers(text[:0], b[:n])) {
				s.recordOldValue(p, string(now))
			}
		}
		now[i] = c
	}
}
