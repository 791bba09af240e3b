package kubelet

import (
	"encoding/json"
	"reflect"
	"slices"
	"strconv"
	"strings"
)

const hidden = "********"

// podChanges compares the whole pod objects that are in both files, except for their resources. It masks values
// that may be secret.
func podChanges(old, new *AllocatedState) (list []Change) {
	if old == nil || new == nil || old.Objects(hidden) == nil || new.Objects(hidden) == nil {
		return nil
	}
	differ := func(hide string) (found changeList) {
		now := podTree(new, hide)
		for uid, was := range podTree(old, hide) {
			if now[uid] != nil {
				found.compare("pods["+strconv.Quote(uid)+"]", reflect.ValueOf(was), reflect.ValueOf(now[uid]))
			}
		}
		slices.SortFunc(found, func(a, b Change) int { return strings.Compare(a.Path, b.Path) })
		return found
	}
	list = differ(hidden)
	shown := list
	for _, c := range differ("") {
		if !slices.ContainsFunc(shown, func(s Change) bool { return strings.HasPrefix(c.Path, s.Path) }) {
			list = append(list, Change{Path: c.Path, Old: hidden, New: hidden})
		}
	}
	return list
}

// podTree returns the pods as decoded JSON, by UID, in the form that byName gives them.
func podTree(s *AllocatedState, hide string) map[string]any {
	pods := map[string]any{}
	for _, text := range s.Objects(hide) {
		var pod struct {
			Metadata struct{ UID string }
		}
		var tree any
		if json.Unmarshal(text, &pod) == nil && json.Unmarshal(text, &tree) == nil {
			pods[pod.Metadata.UID] = byName(tree)
		}
	}
	return pods
}

// byName turns each list of named objects in tree into a map by name, so that their order does not matter. It also
// removes all "resources" members, which are compared elsewhere.
func byName(tree any) any {
	switch t := tree.(type) {
	case map[string]any:
		delete(t, "resources")
		for key, v := range t {
			t[key] = byName(v)
		}
	case []any:
		named := map[string]any{}
		for _, v := range t {
			if m, ok := v.(map[string]any); ok {
				if name, ok := m["name"].(string); ok {
					named[name] = byName(m)
				}
			}
		}
		if len(named) == len(t) {
			return named
		}
	}
	return tree
}
