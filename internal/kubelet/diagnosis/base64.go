package diagnosis

import (
	"encoding/base64"
)

// tryBase64Edits tests whether one character was changed in p, a group of four base64 characters. It records each
// original with which the checksum matches. The checksum covers the decoded bytes, printed as decimal numbers.
func (s *search) tryBase64Edits(p *place) {
	candidate := []byte(p.Value)
	var decoded [3]byte
	var printed [len("255 255 255")]byte
	for i, current := range candidate {
		for letter := range len(base64Kind.letters) {
			candidate[i] = base64Kind.letters[letter]
			s.tried++
			s.spend(1, workPerCandidate)
			n, err := base64.StdEncoding.Decode(decoded[:], candidate)
			if err != nil || candidate[i] == current {
				continue
			}
			if s.text.FitsWithBytes(p.From, p.To, appendNumbers(printed[:0], decoded[:n])) {
				s.recordOldValue(p, string(candidate))
			}
		}
		candidate[i] = current
	}
}
