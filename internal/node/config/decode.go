package config

import (
	"encoding/json"
	"errors"
	"fmt"
	"reflect"
	"strings"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/text/oldjson"
)

// decode replaces the loader's configuration with a KubeletConfiguration in JSON, read as a kubelet reads its file.
// Names are case-sensitive. Unknown or duplicate fields are no error, but are recorded in [Config.Strict].
func (l *loader) decode(doc []byte) error {
	into := reflect.New(configType(l.release)).Interface()
	strict, err := kjson.UnmarshalStrict(doc, into)
	if err != nil {
		return withKubeletTypeNames(err)
	}
	l.config.Strict = append(l.config.Strict, strict...)
	return l.storeFields(into)
}

// StrictError joins faults, such as unknown or duplicate fields, into Kubernetes' "strict decoding error".
func StrictError(faults []error) error {
	var texts []string
	for _, fault := range faults {
		texts = append(texts, fault.Error())
	}
	return errors.New("strict decoding error: " + strings.Join(texts, ", "))
}

// decodeLayers replaces the loader's configuration with the layers, each encoded as JSON and decoded over the one
// before. Field names match in any case, as when a kubelet decodes its merged configuration.
func (l *loader) decodeLayers(layers ...any) error {
	into := reflect.New(configType(l.release)).Interface()
	for _, layer := range layers {
		blob, err := json.Marshal(layer)
		if err != nil {
			return err
		}
		if err := oldjson.Unmarshal(blob, into); err != nil {
			return withKubeletTypeNames(err)
		}
	}
	return l.storeFields(into)
}

// storeFields replaces the loader's configuration with the fields of decoded, a whole KubeletConfiguration, and keeps
// its refusals, strict errors, kind and version.
func (l *loader) storeFields(decoded any) error {
	blob, err := json.Marshal(decoded)
	if err != nil {
		return err
	}
	next := Config{Refusals: l.config.Refusals, Strict: l.config.Strict, Kind: l.config.Kind, APIVersion: l.config.APIVersion}
	typedErr := oldjson.Unmarshal(blob, &next)
	fieldsErr := addMembers(&next.fields, blob)
	l.config = next
	return errors.Join(typedErr, fieldsErr)
}

// withKubeletTypeNames rewrites a decoding error to name the Go types as a kubelet does.
func withKubeletTypeNames(err error) error {
	te, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	if te.Field == "" {
		return fmt.Errorf("json: cannot unmarshal %s into Go value of type v1beta1.KubeletConfiguration", te.Value)
	}
	// The decoder knows only the types that structOf has built. fields.txt has the kubelet's names for the field's type and its
	// struct.
	goType := te.Type.String()
	parent := ""
	if dot := strings.LastIndexByte(te.Field, '.'); dot >= 0 {
		parent = te.Field[:dot]
	}
	structType := "KubeletConfiguration"
	for _, f := range fieldTable() {
		basic, name, isNamed := strings.Cut(f.kind, ":")
		switch {
		case f.name == parent:
			structType = basic[strings.LastIndexByte(basic, '.')+1:]
		case f.name != te.Field: // a row of another field
		case isNamed:
			goType = name
		case te.Type.Kind() == reflect.Struct: // also an element of a list
			goType = strings.TrimPrefix(basic, "[]")
		case strings.ContainsAny(goType, ".{"): // a type of this program
			goType = basic
		}
	}
	return fmt.Errorf("json: cannot unmarshal %s into Go struct field %s.%s of type %s", te.Value, structType, te.Field, goType)
}

// typeMeta is the kind and version that a document declares. The struct is spelled as in
// k8s.io/apimachinery, since errors show it.
type typeMeta = struct {
	APIVersion string `json:"apiVersion,omitempty"`
	Kind       string `json:"kind,omitempty"`
}

// readKind returns the kind and apiVersion that a JSON document declares. An apiVersion with more than one slash
// is an error.
func readKind(doc []byte) (meta typeMeta, err error) {
	if err := oldjson.Unmarshal(doc, &meta); err != nil {
		return meta, fmt.Errorf("couldn't get version/kind; json parse error: %w", err)
	}
	if strings.Count(meta.APIVersion, "/") > 1 {
		return meta, fmt.Errorf("unexpected GroupVersion string: %s", meta.APIVersion)
	}
	return meta, nil
}

const apiVersion, kind = "kubelet.config.k8s.io/v1beta1", "KubeletConfiguration"

// checkKind returns the kubelet's error unless the JSON document doc declares itself a KubeletConfiguration. original
// is the file before its conversion to JSON, which some errors quote.
func (l *loader) checkKind(doc, original []byte) error {
	switch is, err := readKind(doc); {
	case err != nil:
		return err
	case is.Kind == "":
		return missingKindError("Kind", original)
	case is.APIVersion == "":
		return missingKindError("apiVersion", original)
	case is.Kind != kind || is.APIVersion != apiVersion:
		for _, at := range kindLines {
			if at.Has(l.release) {
				return fmt.Errorf("no kind %q is registered for version %q in scheme \"pkg/runtime/scheme.go:%d\"", is.Kind, is.APIVersion, at.line)
			}
		}
	}
	return nil
}

// missingKindError returns the kubelet's error for a document that lacks "Kind" or "apiVersion", whichever missing
// names. The error quotes the document, but only the start of a long one.
func missingKindError(missing string, doc []byte) error {
	const most = 16 << 10
	text := fmt.Sprintf("Object '%s' is missing in '%s", missing, doc[:min(len(doc), most)])
	err := errors.New(text + "'")
	if len(doc) > most {
		err = rewordedError{errors.New(text + "…'")}
	}
	return valueError{path: []string{"kind"}, error: err}
}
