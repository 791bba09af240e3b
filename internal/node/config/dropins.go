package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// mergeDropIns merges the drop-in files of the directory dir into the loader's configuration, in order, as
// mergeKubeletConfigurations in cmd/kubelet/app/server.go does. How the kubelet merges them depends on its release.
func (l *loader) mergeDropIns(dir *File, dropIns []File) error {
	if dir.Err != "" {
		return walkError(dir, fileError{*dir, errors.New(dir.Err)})
	}
	fields, err := l.config.jsonTree()
	if err != nil {
		return err
	}
	if usesMergePatches.Has(l.release) {
		return l.patchWithDropIns(fields, dir, dropIns)
	}
	return l.overlayWithDropIns(fields, dir, dropIns)
}

// patchWithDropIns applies each drop-in of the directory dir as a JSON merge patch to fields, the configuration so far,
// as newer kubelets do. The result, with its defaults filled in again, becomes the loader's configuration.
func (l *loader) patchWithDropIns(fields map[string]any, dir *File, dropIns []File) error {
	maps.DeleteFunc(fields, func(_ string, value any) bool { return isEmpty(value) }) // the kubelet's conversion drops empty fields
	const mustSayKind = true
	if err := mergeFiles(fields, dropIns, mustSayKind); err != nil {
		return walkError(dir, err)
	}
	if err := l.decodeLayers(fields); err != nil {
		return fmt.Errorf(badMergedConfig+"%w", l.withBadDropIn(err, fields, dropIns))
	}
	l.config.dropZeros(zeroIsDefault...)
	l.setDefaults()
	return nil
}

// overlayWithDropIns merges the drop-ins of the directory dir with each other, and decodes the result on top of fields,
// the configuration so far, as older kubelets do. That becomes the loader's configuration.
func (l *loader) overlayWithDropIns(fields map[string]any, dir *File, dropIns []File) error {
	merged := map[string]any{}
	const mustSayKind = false
	if err := mergeFiles(merged, dropIns, mustSayKind); err != nil {
		return walkError(dir, err)
	}
	err := l.decodeLayers(fields, merged)
	// Such a kubelet ends its validation errors with the kind and apiVersion of the drop-ins, never with those of the main file.
	// decodeLayers leaves these two fields alone, so set them here. They are empty if no drop-in has them.
	l.config.Kind, _ = merged["kind"].(string)
	l.config.APIVersion, _ = merged["apiVersion"].(string)
	if err != nil {
		reworded := rewordedError{err} // the kubelet's own error uses the Go names of the fields
		return fmt.Errorf(badMergedConfig+"%w", l.withBadDropIn(reworded, merged, dropIns))
	}
	return nil
}

const badMergedConfig = "failed to unmarshal merged JSON into kubelet configuration: "

// mergeFiles applies each drop-in to tree as a JSON merge patch, in order. It returns the kubelet's error for the first
// file that cannot be loaded. With mustSayKind, each file has to declare itself a KubeletConfiguration.
func mergeFiles(tree map[string]any, dropIns []File, mustSayKind bool) error {
	for _, f := range dropIns {
		patch, err := f.readDropIn(mustSayKind)
		if err != nil {
			return fmt.Errorf("failed to load kubelet dropin file, path: %s, %w", f.Name, fileError{f, err})
		}
		mergePatch(tree, patch)
	}
	return nil
}

// walkError wraps err as the kubelet does for any failure in reading dir, its directory of drop-ins.
func walkError(dir *File, err error) error {
	return fmt.Errorf("failed to walk through kubelet dropin directory %q: %w", dir.Name, err)
}

// isEmpty reports whether a JSON value is null, or an empty text, list or object.
func isEmpty(value any) bool {
	switch v := value.(type) {
	case nil:
		return true
	case string:
		return v == ""
	case []any:
		return len(v) == 0
	case map[string]any:
		return len(v) == 0
	}
	return false
}

// withBadDropIn wraps err, the error of decoding the merged configuration, so that it names the value that causes it
// and the last drop-in that sets that value. It returns err unchanged if either is not found.
func (l *loader) withBadDropIn(err error, merged map[string]any, dropIns []File) error {
	doc, _ := json.Marshal(merged) // it was decoded from JSON
	bad, found := errors.AsType[valueError](l.withBadValue(err, doc, oldjson.Unmarshal))
	if !found {
		return err
	}
	for _, f := range slices.Backward(dropIns) {
		if f.hasValueAt(bad.path) {
			return fileError{f, bad}
		}
	}
	return err
}

// readDropIn decodes a drop-in file as a merge patch. It refuses duplicate fields and a missing kind. With mustSayKind,
// it also refuses a file whose kind and apiVersion are not those of a KubeletConfiguration.
func (f *File) readDropIn(mustSayKind bool) (patch map[string]any, err error) {
	if err := f.checkReadable("drop-in kubelet"); err != nil {
		return nil, fmt.Errorf("error: %w", err)
	}
	patch, duplicates, err := decodePatch(f.Bytes)
	if err != nil {
		return nil, fmt.Errorf("error: %w", err)
	}
	fileKind, _ := patch["kind"].(string)
	version, _ := patch["apiVersion"].(string)
	duplicates = append(f.duplicateKeyErrors(), duplicates...)
	switch {
	case fileKind == "":
		return nil, fmt.Errorf("error: %w", missingTypeError("Kind", f.Bytes))
	case len(duplicates) > 0:
		return nil, fmt.Errorf("error: %w", StrictError(duplicates))
	case mustSayKind && (fileKind != kind || version != apiVersion):
		if !strings.Contains(version, "/") { // the kubelet prints GROUP/VERSION even if the group is empty
			version = "/" + version
		}
		return nil, fmt.Errorf("unknown apiVersion/kind: %s, Kind=%s", version, fileKind)
	}
	return patch, nil
}

// decodePatch decodes the YAML or JSON of a drop-in file. duplicates has an error for each field that is still repeated
// after the conversion to JSON.
func decodePatch(content []byte) (patch map[string]any, duplicates []error, err error) {
	doc, err := toJSON(content)
	if err != nil {
		return nil, nil, err
	}
	// The kubelet reads the kind before the rest, so an error in the kind or apiVersion comes first.
	if _, err := readKind(doc); err != nil {
		return nil, nil, err
	}
	duplicates, err = kjson.UnmarshalStrict(doc, &patch)
	return patch, duplicates, err
}

// jsonTree returns the configuration as generic JSON values. It starts from all the fields that were decoded, and replaces those
// that Config also has as typed fields with their current values.
func (c *Config) jsonTree() (tree map[string]any, err error) {
	for _, part := range []any{c.fields, c} { // the second overrides the first
		blob, err := json.Marshal(part)
		if err != nil {
			return nil, err
		}
		if err := addMembers(&tree, blob); err != nil {
			return nil, err
		}
	}
	return tree, nil
}

// addMembers decodes a JSON object into tree. Numbers keep all their digits.
func addMembers(tree *map[string]any, object []byte) error {
	d := json.NewDecoder(bytes.NewReader(object))
	d.UseNumber()
	return d.Decode(tree)
}

// mergePatch applies a JSON merge patch (RFC 7386) to doc in place. Objects are merged, null deletes a member, and any
// other value replaces the old one.
func mergePatch(doc, patch map[string]any) {
	for name, value := range patch {
		inner, isObject := value.(map[string]any)
		switch {
		case value == nil:
			delete(doc, name)
		case isObject:
			old, _ := doc[name].(map[string]any)
			if old == nil {
				old = map[string]any{}
			}
			mergePatch(old, inner)
			doc[name] = old
		default:
			doc[name] = value
		}
	}
}
