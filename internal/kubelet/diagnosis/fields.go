package diagnosis

import "reflect"

// field describes a field of a state file: the kinds of its map keys, from the outermost map inwards, and the kind
// of its values.
type field struct {
	names []*Kind
	value *Kind
}

// NOTE: a new field of a kubelet's file gets a row here. A field without a row is treated as free text.
var fields = map[string]field{
	"policyName":           {value: policyKind},
	"defaultCpuSet":        {value: cpusetKind},
	"cpuSet":               {value: cpusetKind},
	"baseline":             {value: cpusetKind},
	"entries":              {names: []*Kind{uidKind, nameKind}, value: cpusetKind},
	"podEntries":           {names: []*Kind{uidKind}},
	"baselines":            {names: []*Kind{uidKind, nameKind}},
	"machineState":         {names: []*Kind{numaKind}},
	"numberOfAssignments":  {value: countKind},
	"memoryMap":            {names: []*Kind{resourceKind}},
	"cells":                {value: numaKind},
	"numaAffinity":         {value: numaKind},
	"type":                 {value: resourceKind},
	"total":                {value: bytesKind},
	"systemReserved":       {value: bytesKind},
	"allocatable":          {value: bytesKind},
	"reserved":             {value: bytesKind},
	"free":                 {value: bytesKind},
	"size":                 {value: bytesKind},
	"PodUID":               {value: uidKind},
	"PodUIDs":              {names: []*Kind{uidKind}, value: uidKind},
	"ClaimUID":             {value: uidKind},
	"ContainerName":        {value: nameKind},
	"ResourceName":         {value: resourceKind},
	"DeviceIDs":            {names: []*Kind{numaKind}},
	"AllocResp":            {value: base64Kind},
	"RegisteredDevices":    {names: []*Kind{resourceKind}},
	"allocationEntries":    {names: []*Kind{uidKind, nameKind, resourceKind}, value: quantityKind},
	"resizeStatusEntries":  {names: []*Kind{uidKind}},
	"ContainerResources":   {names: []*Kind{nameKind}},
	"limits":               {names: []*Kind{resourceKind}, value: quantityKind},
	"requests":             {names: []*Kind{resourceKind}, value: quantityKind},
	"EmptyDirVolumeLimits": {names: []*Kind{nameKind}, value: quantityKind},
}

// isSecret reports whether the value of n must not be shown, because it can contain the environment variables of
// containers.
func isSecret(n *node) bool { return n.Name == "AllocResp" || n.Name == "podList" }

// kindsOf returns what the name and the value of n stand for, such as a pod UID or a cpuset. This decides which
// originals the search tries. A result is nil if the search should try none there.
func kindsOf(n *node) (name, value *Kind) {
	owner, mapDepth := enclosingField(n)
	described := fields[owner.Name]
	return kindOfName(n, described, mapDepth), kindOfValue(n, described)
}

// enclosingField returns the nearest struct field at or above n, or the root if there is none. mapDepth is the number of
// map keys that lead from there to n. For example, entries[pod][container] is at depth 2 below the field entries.
func enclosingField(n *node) (owner *node, mapDepth int) {
	for owner = n; owner.Up != nil && !isField(owner); owner = owner.Up {
		if owner.Key {
			mapDepth++
		}
	}
	return owner, mapDepth
}

// kindOfName returns the kind of n's map key, or nil if n is not a map entry. mapDepth counts n's own key, so it is at
// least 1 for a map entry.
func kindOfName(n *node, described field, mapDepth int) *Kind {
	switch {
	case !n.Key:
		return nil
	case mapDepth <= len(described.names):
		return described.names[mapDepth-1]
	}
	return freeTextKind
}

// kindOfValue returns the kind of n's value, or nil if the search should try no originals for it. If the field's row
// gives no kind, the Go type decides.
func kindOfValue(n *node, described field) *Kind {
	isScalar := len(n.Parts) == 0 && !isNullOrEmpty(n)
	switch {
	case !isScalar || n.Up == nil || n.Unknown:
		return nil
	case described.value != nil:
		return described.value
	case n.Type == nil || n.Type.Kind() == reflect.String:
		return freeTextKind
	case n.Type.Kind() == reflect.Int || n.Type.Kind() == reflect.Int64 || n.Type.Kind() == reflect.Uint64:
		return countKind
	}
	return nil
}

// isField reports whether n is neither an entry of a map nor an element of a list. Such a node is a field of a struct,
// or the whole document.
func isField(n *node) bool { return !n.Key && !n.Element }

// isNullOrEmpty reports whether n is null, or an empty list or map. n.Kind is the first byte of the value's JSON.
func isNullOrEmpty(n *node) bool {
	return len(n.Parts) == 0 && (n.Kind == 'n' || n.Kind == '[' || n.Kind == '{')
}
