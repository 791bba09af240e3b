package kubelet

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strconv"
	"strings"

	"k8s.io/utils/cpuset"

	"github.com/kubeckpt/ckpt/internal/kubelet/format"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/sorted"
)

// Changes returns the paths at which two contents of the same type (see [Verdict.Content]) differ in meaning.
//
// Cpusets and quantities are compared by value. The order of lists of NUMA nodes, devices and names is ignored.
// Null and empty values are equal. If only one content has a value, the other side of the change is "".
func Changes(old, new any) []Change {
	var list changeList
	list.compare("", reflect.ValueOf(old), reflect.ValueOf(new))
	a, _ := old.(*AllocatedState)
	b, _ := new.(*AllocatedState)
	return append(list, podChanges(a, b)...)
}

type changeList []Change

func (l *changeList) add(path, old, new string) {
	*l = append(*l, Change{Path: path, Old: old, New: new})
}

func (l *changeList) compare(path string, a, b reflect.Value) {
	a, b = pointee(a), pointee(b)
	if isNullOrEmpty(a) && isNullOrEmpty(b) {
		return
	}
	if isNullOrEmpty(a) || isNullOrEmpty(b) || a.Type() != b.Type() {
		l.add(path, jsonText(a), jsonText(b))
		return
	}
	switch x := a.Interface().(type) {
	case quantity.Quantity:
		if y := b.Interface().(quantity.Quantity); !x.Equal(y) {
			l.add(path, x.String(), y.String())
		}
		return
	case cpuset.CPUSet:
		if y := b.Interface().(cpuset.CPUSet); !x.Equals(y) {
			l.add(path, x.String(), y.String())
		}
		return
	case []byte:
		if !bytes.Equal(x, b.Bytes()) {
			l.add(path, fmt.Sprintf("%d bytes", len(x)), fmt.Sprintf("%d bytes", b.Len()))
		}
		return
	}
	switch a.Kind() {
	case reflect.Struct:
		for i := range a.NumField() {
			if f := a.Type().Field(i); f.IsExported() {
				name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
				l.compare(format.Join(path, cmp.Or(name, f.Name)), a.Field(i), b.Field(i))
			}
		}
	case reflect.Map:
		keys := map[string]reflect.Value{}
		for _, k := range slices.Concat(a.MapKeys(), b.MapKeys()) {
			keys[fmt.Sprint(k.Interface())] = k
		}
		for _, name := range sorted.Keys(keys) {
			l.compare(path+"["+strconv.Quote(name)+"]", a.MapIndex(keys[name]), b.MapIndex(keys[name]))
		}
	case reflect.Slice:
		l.compareLists(path, a, b)
	default:
		x, y := fmt.Sprint(a.Interface()), fmt.Sprint(b.Interface())
		if x != y && !sameCPUs(x, y) {
			l.add(path, x, y)
		}
	}
}

// compareLists compares lists of plain values as sets, lists of structs by what
// identifies their elements, and others one by one.
func (l *changeList) compareLists(path string, a, b reflect.Value) {
	if a.Type().Elem().Kind() != reflect.Struct {
		if !slices.Equal(jsonTexts(a), jsonTexts(b)) {
			l.add(path, jsonText(a), jsonText(b))
		}
		return
	}
	x, y := elementsByID(a), elementsByID(b)
	all := maps.Clone(x)
	maps.Copy(all, y)
	for _, k := range sorted.Keys(all) {
		l.compare(path+"["+k+"]", x[k], y[k])
	}
}

func jsonTexts(v reflect.Value) (list []string) {
	for i := range v.Len() {
		list = append(list, fmt.Sprint(v.Index(i).Interface()))
	}
	slices.Sort(list)
	return list
}

// elementsByID returns the elements of a list of structs by their Identity, or by their index if they have none.
func elementsByID(v reflect.Value) map[string]reflect.Value {
	out := map[string]reflect.Value{}
	for i := range v.Len() {
		key := strconv.Itoa(i)
		if e, ok := v.Index(i).Interface().(interface{ Identity() string }); ok {
			key = strconv.Quote(e.Identity())
		}
		if _, twice := out[key]; twice {
			key += "#" + strconv.Itoa(i)
		}
		out[key] = v.Index(i)
	}
	return out
}

func pointee(v reflect.Value) reflect.Value {
	for v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface {
		v = v.Elem()
	}
	return v
}

// isNullOrEmpty reports whether v is absent, null or an empty list or map.
func isNullOrEmpty(v reflect.Value) bool {
	if !v.IsValid() {
		return true
	}
	return (v.Kind() == reflect.Map || v.Kind() == reflect.Slice) && v.Len() == 0
}

func sameCPUs(x, y string) bool {
	const long = 1 << 16
	if len(x) > long || len(y) > long {
		return false
	}
	a, errA := ParseCPUs(x)
	b, errB := ParseCPUs(y)
	return errA == nil && errB == nil && slices.Equal(a, b)
}

// jsonText is v as JSON, strings without their quotes.
func jsonText(v reflect.Value) string {
	if !v.IsValid() {
		return ""
	}
	if v.Kind() == reflect.String {
		return v.String()
	}
	b, err := json.Marshal(v.Interface())
	if err != nil {
		return fmt.Sprint(v.Interface())
	}
	return string(b)
}
