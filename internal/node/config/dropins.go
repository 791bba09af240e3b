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
// mergeKubeletConfigurations in cmd/kubelet/app/server.go does.
func (l *loader) mergeDropIns(dir *File, dropIns []File) error {
	walkError := func(err error) error {
		return fmt.Errorf("failed to walk through kubelet dropin directory %q: %w", dir.Name, err)
	}
	if dir.Err != "" {
		return walkError(fileError{*dir, errors.New(dir.Err)})
	}
	// With asMergePatch, the drop-ins patch the configuration itself. Otherwise they are merged with each other, and the result is
	// decoded on top of the configuration.
	asMergePatch := mergesByName.Has(l.release)
	fields, err := l.config.jsonTree()
	if err != nil {
		return err
	}
	merged := map[string]any{}
	if asMergePatch {
		merged = fields
		maps.DeleteFunc(merged, func(_ string, value any) bool { return isEmpty(value) }) // the kubelet's conversion drops empty fields
	}
	for _, f := range dropIns {
		patch, err := f.readDropIn(asMergePatch)
		if err != nil {
			return walkError(fmt.Errorf("failed to load kubelet dropin file, path: %s, %w", f.Name, fileError{f, err}))
		}
		mergePatch(merged, patch)
	}
	if asMergePatch {
		err = l.decodeLayers(merged)
	} else {
		err = l.decodeLayers(fields, merged)
		l.config.Kind, _ = merged["kind"].(string)
		l.config.APIVersion, _ = merged["apiVersion"].(string)
	}
	if err != nil {
		if !asMergePatch { // the kubelet's error uses the Go names of the fields
			err = rewordedError{err}
		}
		return fmt.Errorf("failed to unmarshal merged JSON into kubelet configuration: %w", l.withBadDropIn(err, merged, dropIns))
	}
	if asMergePatch {
		l.config.dropZeros(zeroIsDefault...)
		l.setDefaults()
	}
	return nil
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

// withBadDropIn adds to err, the error of decoding the merged configuration, the value that causes it and the last
// drop-in that sets that value.
func (l *loader) withBadDropIn(err error, merged map[string]any, dropIns []File) error {
	doc, _ := json.Marshal(merged) // it was decoded from JSON
	if bad, found := errors.AsType[valueError](l.withBadValue(err, doc, oldjson.Unmarshal)); found {
		for _, f := range slices.Backward(dropIns) {
			if f.hasValueAt(bad.path) {
				return fileError{f, bad}
			}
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
	doc, err := toJSON(f.Bytes)
	if err == nil {
		_, err = readKind(doc)
	}
	var duplicates []error
	if err == nil {
		duplicates, err = kjson.UnmarshalStrict(doc, &patch)
	}
	if err != nil {
		return nil, fmt.Errorf("error: %w", err)
	}
	fileKind, _ := patch["kind"].(string)
	version, _ := patch["apiVersion"].(string)
	duplicates = append(f.duplicateKeyErrors(), duplicates...)
	switch {
	case fileKind == "":
		return nil, fmt.Errorf("error: %w", missingKindError("Kind", f.Bytes))
	case len(duplicates) > 0:
		return nil, fmt.Errorf("error: %w", StrictError(duplicates))
	case mustSayKind && (fileKind != kind || version != apiVersion):
		if !strings.Contains(version, "/") {
			version = "/" + version
		}
		return nil, fmt.Errorf("unknown apiVersion/kind: %s, Kind=%s", version, fileKind)
	}
	return patch, nil
}

// jsonTree returns the configuration as generic JSON values. It starts from all the fields that were decoded, and replaces those
// that Config also has as typed fields with their current values.
func (c *Config) jsonTree() (tree map[string]any, err error) {
	for _, part := range []any{c.fields, c} {
		blob, err := json.Marshal(part)
		if err == nil {
			err = addMembers(&tree, blob)
		}
		if err != nil {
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
