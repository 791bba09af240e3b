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
	// Go up to the struct field that contains n, and count the maps on the way. For example, entries[pod][container] is at
	// depth 2 below the field entries. The table fields gives the kind of the keys at each depth.
	owner, mapDepth := n, 0
	for owner.Up != nil && !isField(owner) {
		if owner.Key {
			mapDepth++
		}
		owner = owner.Up
	}
	described := fields[owner.Name]
	if n.Key {
		name = freeTextKind
		if mapDepth <= len(described.names) {
			name = described.names[mapDepth-1]
		}
	}
	isScalar := len(n.Parts) == 0 && !isNullOrEmpty(n)
	if !isScalar || n.Up == nil || n.Unknown {
		return name, nil
	}
	switch {
	case described.value != nil:
		value = described.value
	case n.Type == nil || n.Type.Kind() == reflect.String:
		value = freeTextKind
	case n.Type.Kind() == reflect.Int || n.Type.Kind() == reflect.Int64 || n.Type.Kind() == reflect.Uint64:
		value = countKind
	}
	return name, value
}

// isField reports whether n is neither an entry of a map nor an element of a list. Such a node is a field of a struct,
// or the whole document.
func isField(n *node) bool { return !n.Key && !n.Element }

// isNullOrEmpty reports whether n is null, or an empty list or map. n.Kind is the first byte of the value's JSON.
func isNullOrEmpty(n *node) bool {
	return len(n.Parts) == 0 && (n.Kind == 'n' || n.Kind == '[' || n.Kind == '{')
}
