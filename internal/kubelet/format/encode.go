package format

import "encoding/json"

// Encode returns the file that a kubelet writes for content in version v. The checksums are those that the kubelet
// computes when it reads the file back.
func (v *Version[S]) Encode(content *S) ([]byte, error) {
	doc := v.New()
	if err := doc.Write(content); err != nil {
		return nil, err
	}
	if in, ok := doc.(InString[S]); ok {
		text, embedded := in.Inner()
		inner, err := json.Marshal(embedded)
		if err != nil {
			return nil, err
		}
		*text = string(inner)
	}
	blob, err := json.Marshal(doc)
	if err != nil {
		return nil, err
	}
	// Compute the checksums from the decoded file, which can differ from doc. For example, an omitted empty list
	// is read back as nil.
	readBack := v.New()
	if err := json.Unmarshal(blob, readBack); err != nil {
		return nil, err
	}
	if err := v.seal(readBack); err != nil {
		return nil, err
	}
	return json.Marshal(readBack)
}
