package format

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
)

// These limits bound the memory for decoding a file, which does not follow from its length alone. The two bytes {} in a list
// become a whole struct, and the path of each value repeats the names above it.
const (
	maxValues     = 500_000
	maxListLength = 200_000
	usualPath     = 256      // bytes
	maxLongPaths  = 32 << 20 // the total bytes of all paths that are longer than usualPath

	alwaysSmall = 8 << 10 // a file of this length needs little memory, whatever it contains
)

// whyTooLarge returns the limit that a valid JSON text exceeds, or "". The JSON in a top-level string counts too.
func whyTooLarge(blob []byte) string {
	if len(blob) <= alwaysSmall {
		return ""
	}
	var size jsonSize
	size.add(blob, true /* withEmbedded */)
	switch {
	case size.longestList > maxListLength:
		return fmt.Sprintf("a list in the file has more than %d entries", maxListLength)
	case size.values > maxValues:
		return fmt.Sprintf("the file has more than %d values", maxValues)
	case size.longPaths > maxLongPaths:
		return "the file has very long names with many values below them"
	}
	return ""
}

type jsonSize struct{ values, longestList, longPaths int64 }

// add measures text up to its end or its first syntax error.
func (s *jsonSize) add(text []byte, withEmbedded bool) {
	in := jsontext.NewDecoder(bytes.NewBuffer(text), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	pathLengths := []int64{0} // for each depth, the length of the path of the current value
	for s.values <= maxValues {
		depth := in.StackDepth()
		parent, position := in.StackIndex(depth)
		token, err := in.ReadToken()
		if err != nil {
			return
		}
		kind := token.Kind()
		if kind == '}' || kind == ']' {
			continue
		}
		if isName := parent == '{' && position%2 == 0; isName {
			pathLengths[depth] = pathLengths[depth-1] + int64(len(token.String()))
			continue
		}
		s.values++
		if parent == '[' {
			s.longestList = max(s.longestList, position+1)
		}
		if pathLengths[depth] > usualPath {
			s.longPaths += pathLengths[depth]
		}
		switch {
		case kind == '{' || kind == '[':
			pathLengths = append(pathLengths[:depth+1], pathLengths[depth])
		case kind == '"' && depth == 1 && withEmbedded:
			s.add([]byte(token.String()), false /* withEmbedded */)
		}
	}
}
