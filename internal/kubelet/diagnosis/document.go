package diagnosis

import (
	"encoding/base64"
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/checksum"
	"github.com/kubeckpt/ckpt/internal/kubelet/jsontree"
	"github.com/kubeckpt/ckpt/internal/text/jsonfields"
)

type node = jsontree.Node

// document is a text together with the position of each value in it. The text is either JSON or a dump, which is
// the printed Go value that most checksums cover. The search finds a change in the checksummed text, and then
// undoes the same change in the file.
type document struct {
	*jsontree.Tree
	isDump             bool                  // the text is a dump, and not JSON; only a dump uses the fields below
	text               string                // Tree.Text as a string
	names              checksum.Names        // the printed names of Go types in a dump
	printedDifferently map[reflect.Type]bool // types that a dump spells in another way than a file
	dumps              map[dumpKey]string    // a cache for the method dump
	cachedSize         int                   // the approximate memory that dumps takes
	work               int                   // the work of the method dump that the search has not paid for yet
}

// dumpDocument prints v as the kubelet does for its checksum, and returns that text with the position of each value.
// member is the name of the file's member that contains v, or empty if v is the whole file. The tree gets a node for
// that member, so that each value has the same path as in the file.
func dumpDocument(v any, names checksum.Names, member string) (*document, error) {
	text, root, err := checksum.DumpParts(v, names)
	if err != nil {
		return nil, err
	}
	d := &document{Tree: &jsontree.Tree{Text: []byte(text)}, isDump: true, text: text, names: names,
		printedDifferently: map[reflect.Type]bool{}, dumps: map[dumpKey]string{}}
	top := &node{To: len(text), Whole: true}
	d.Nodes = append(d.Nodes, top)
	if member != "" {
		top.Add(&node{Name: member, To: len(text)})
		top = top.Parts[0]
		d.Nodes = append(d.Nodes, top)
	}
	d.add(top, root)
	return d, nil
}

// add fills the node n from a part of the dump, the printed Go value that a checksum covers. It also adds a node for
// everything within that part. Kinds and values are set as in the JSON file, so that n can later be found there.
func (d *document) add(n *node, part *checksum.Part) {
	v := part.Value
	for v.Kind() == reflect.Pointer && !v.IsNil() {
		v = v.Elem()
	}
	n.Type, n.Whole = v.Type(), true
	if isNilPointer := v.Kind() == reflect.Pointer; isNilPointer {
		n.Type = n.Type.Elem()
	}
	n.Raw = d.text[n.From:n.To]
	if !v.CanInterface() { // an unexported field is not in the file
		n.Value, n.Kind = n.Raw, '0'
		return
	}
	if text, ok := customJSONString(v); ok {
		n.Value, n.Kind = text, '"'
		d.printedDifferently[n.Type] = true // the search must convert its candidates for this type; see spell
		return
	}
	// n.Kind is the first byte of the value's JSON. In a dump, '0' stands for any value that is not a string or empty.
	if v.Kind() == reflect.String {
		n.Value, n.Kind = n.Raw, '"'
	} else if i := slices.Index(emptyInDump, n.Raw); i >= 0 {
		n.Value, n.Kind = emptyInJSON[i], emptyInJSON[i][0]
	} else {
		n.Value, n.Kind = n.Raw, '0'
	}
	if data, ok := v.Interface().([]byte); ok {
		d.addGroups(n, data)
	} else {
		d.addChildren(n, v, part.Parts)
	}
}

// addChildren adds a node below n for each of the parts, which are the printed fields, entries or elements of the Go
// value v. A field gets its JSON name. Checksums and fields that are not in the JSON get no node.
func (d *document) addChildren(n *node, v reflect.Value, parts []*checksum.Part) {
	var fields []jsonfields.Field
	if n.Type.Kind() == reflect.Struct {
		fields = jsonfields.Of(n.Type)
	}
	for _, p := range parts {
		child := &node{Name: p.Name, Start: p.Start, NameEnd: p.Start + len(p.Name), From: p.From, To: p.To,
			Element: v.Kind() == reflect.Slice, Key: v.Kind() == reflect.Map}
		if fields != nil {
			hasGoName := func(f jsonfields.Field) bool { return v.Type().FieldByIndex(f.Index).Name == p.Name }
			i := slices.IndexFunc(fields, hasGoName)
			if i < 0 || strings.EqualFold(p.Name, "checksum") {
				continue
			}
			child.Name = fields[i].Name
		}
		n.Add(child)
		d.Nodes = append(d.Nodes, child)
		d.add(child, p)
	}
}

// addGroups adds a node below n for each group of three bytes of data, because a damaged base64 character changes only its
// own group. The node's Value is the group's four base64 characters in the file, but its offsets refer to the dump, which
// has decimal numbers. For example, the dump [1 2 3 4 5 6] has the groups "1 2 3" and "4 5 6".
func (d *document) addGroups(n *node, data []byte) {
	from := n.From + len("[")
	for group := range slices.Chunk(data, 3) {
		to := from + len(dumpBytes(group))
		encoded := base64.StdEncoding.EncodeToString(group)
		child := &node{Element: true, Whole: true, Value: encoded, Start: from, NameEnd: from, From: from, To: to}
		n.Add(child)
		d.Nodes = append(d.Nodes, child)
		from = to + len(" ")
	}
}

// isBase64Group reports whether n stands for up to three bytes of a []byte, which are four base64 characters in the
// file.
func isBase64Group(n *node) bool { return n.Element && n.Up.Type == reflect.TypeFor[[]byte]() }

// dumpBytes formats bytes as the kubelet prints them for a checksum: decimal numbers with spaces between them.
func dumpBytes(b []byte) string { return string(appendNumbers(nil, b)) }

// appendNumbers appends the bytes b to out as decimal numbers with spaces between them.
func appendNumbers(out, b []byte) []byte {
	for i, c := range b {
		if i > 0 {
			out = append(out, ' ')
		}
		out = strconv.AppendUint(out, uint64(c), 10)
	}
	return out
}

// How null, an empty list and an empty map are written in a file and in a dump.
var (
	emptyInJSON = []string{"null", "[]", "{}"}
	emptyInDump = []string{"<nil>", "[]", "map[]"}
)

// customJSONString returns the string that the file has for v, if v is a cpuset or encodes itself as a JSON string, like
// a quantity. It returns false for any other value.
func customJSONString(v reflect.Value) (string, bool) {
	switch custom := v.Interface().(type) {
	case cpuset.CPUSet:
		return custom.String(), true
	case json.Marshaler:
		encoded, err := custom.MarshalJSON()
		if isString := err == nil && len(encoded) > 0 && encoded[0] == '"'; !isString {
			return "", false
		}
		var text string
		err = json.Unmarshal(encoded, &text)
		return text, err == nil
	}
	return "", false
}

// isVerbatim reports whether the document's text has the value of n in the same spelling as the file. That is always so
// for JSON. A dump of Go values spells byte strings, cpusets and quantities differently.
func (d *document) isVerbatim(n *node) bool {
	return !d.isDump || (!isBase64Group(n) && !d.printedDifferently[n.Type])
}

// spell returns the text that the document would have at n if n had the given value. The value is given as in the file,
// without quotes. spell returns false if the value is invalid for n's type.
func (d *document) spell(n *node, value string) (string, bool) {
	switch {
	case d.isDump && isBase64Group(n):
		b, err := base64.StdEncoding.DecodeString(value)
		return dumpBytes(b), err == nil && len(b) > 0
	case d.printedDifferently[n.Type]: // such as a cpuset, which is hashed as a printed Go struct
		return d.dump(dumpKey{typ: n.Type, value: value, isString: true})
	case !d.isDump && n.Kind == '"':
		return jsontree.Quote(value), true
	}
	return value, true
}

// spellJSON returns how value, the JSON of a Go value of type t, is written in the document. That is the JSON itself,
// unless the document is a dump of Go values. It returns false if the value must be decoded and cannot be.
func (d *document) spellJSON(t reflect.Type, value string) (string, bool) {
	if !d.isDump {
		return value, true
	}
	return d.dump(dumpKey{typ: t, value: value})
}

// dumpKey identifies a value of type typ, given as JSON or as the content of a string.
type dumpKey struct {
	typ      reflect.Type
	value    string
	isString bool
}

// dump decodes the value in key as a kubelet does, and returns it printed as in the text that a checksum covers,
// without its type name. It returns false if the value does not decode. The results are cached.
func (d *document) dump(key dumpKey) (string, bool) {
	const maxCachedSize, sizeOfEntry = 8 << 20, 100
	if text, ok := d.dumps[key]; ok {
		return text, text != "" // an empty text records that the value does not decode
	}
	text := ""
	if v, ok := key.decoded(); ok {
		if dump, root, err := checksum.DumpParts(v, d.names); err == nil {
			text = dump[root.From:] // the value starts at root.From, after its type name
		}
	}
	d.work += workPerDecodedValue + (len(key.value)+len(text))*workPerDecodedByte
	if d.cachedSize < maxCachedSize {
		d.cachedSize += sizeOfEntry + len(key.value) + len(text)
		d.dumps[key] = text
	}
	return text, text != ""
}

// decoded returns the Go value that k stands for, and whether it decodes. A cpuset must be in the form that a kubelet
// writes.
func (k dumpKey) decoded() (any, bool) {
	if k.typ == reflect.TypeFor[cpuset.CPUSet]() {
		if !isCPUSet(k.value) {
			return nil, false
		}
		set, err := cpuset.Parse(k.value)
		return set, err == nil
	}
	doc := k.value
	if k.isString {
		doc = jsontree.Quote(doc)
	}
	v := reflect.New(k.typ)
	err := json.Unmarshal([]byte(doc), v.Interface())
	return v.Elem().Interface(), err == nil
}
