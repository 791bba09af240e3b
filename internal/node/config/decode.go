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

// storeFields replaces the fields of the loader's configuration with those of decoded, a whole KubeletConfiguration.
// The refusals, strict errors, kind and apiVersion that were recorded so far are kept.
func (l *loader) storeFields(decoded any) error {
	blob, err := json.Marshal(decoded)
	if err != nil {
		return err
	}
	next := Config{Refusals: l.config.Refusals, Strict: l.config.Strict, Kind: l.config.Kind, APIVersion: l.config.APIVersion}
	// Config has typed fields for what ckpt simulates, and a generic map with every field.
	typedErr := oldjson.Unmarshal(blob, &next)
	genericErr := addMembers(&next.fields, blob)
	l.config = next
	return errors.Join(typedErr, genericErr)
}

// withKubeletTypeNames rewrites a JSON type error so that it names the Go types as a kubelet does. The decoder knows
// only the anonymous types that ckpt builds at run time. Other errors are returned unchanged.
func withKubeletTypeNames(err error) error {
	typeErr, ok := errors.AsType[*json.UnmarshalTypeError](err)
	if !ok {
		return err
	}
	if typeErr.Field == "" { // the document itself is not an object
		return fmt.Errorf("json: cannot unmarshal %s into Go value of type v1beta1.KubeletConfiguration", typeErr.Value)
	}
	return fmt.Errorf("json: cannot unmarshal %s into Go struct field %s.%s of type %s",
		typeErr.Value, kubeletStructName(typeErr.Field), typeErr.Field, kubeletTypeName(typeErr.Field, typeErr.Type))
}

// kubeletStructName returns the name, without its package, of the kubelet's Go struct that has a field such as
// "logging.format".
func kubeletStructName(field string) string {
	parent := ""
	if dot := strings.LastIndexByte(field, '.'); dot >= 0 {
		parent = field[:dot]
	}
	parentRow := fieldTable().find(parent)
	if parentRow.name == "" { // as for a top-level field, which has no parent
		return "KubeletConfiguration"
	}
	// A kind is a Go type, such as "v1beta1.KubeletAuthentication". A colon may add the name of a type that is defined
	// from the first, as in "uint32:v1.VerbosityLevel".
	qualified, _, _ := strings.Cut(parentRow.kind, ":")
	return qualified[strings.LastIndexByte(qualified, '.')+1:]
}

// kubeletTypeName returns the name by which a kubelet's error calls the Go type of a field, such as
// "v1beta1.KubeletAuthentication". ckptType is the type into which ckpt failed to decode the field's value, or an item
// of it. A built-in type such as int32 normally has the same name in both programs.
func kubeletTypeName(field string, ckptType reflect.Type) string {
	ckptName := ckptType.String()
	fieldRow := fieldTable().find(field)
	// The table has TYPE:NAME if the kubelet defines a named type for a basic one, as in string:v1.TaintEffect.
	tableType, definedName, hasDefinedName := strings.Cut(fieldRow.kind, ":")
	switch {
	case fieldRow.name == "": // the table lacks the field
		return ckptName
	case hasDefinedName:
		return definedName
	case ckptType.Kind() == reflect.Struct: // if the field is a list of structs, the error is about one item
		return strings.TrimPrefix(tableType, "[]")
	case strings.ContainsAny(ckptName, ".{"): // the name mentions a package or a struct of ckpt, which the kubelet lacks
		return tableType
	}
	return ckptName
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
	declared, err := readKind(doc)
	switch {
	case err != nil:
		return err
	case declared.Kind == "":
		return missingTypeError("Kind", original)
	case declared.APIVersion == "":
		return missingTypeError("apiVersion", original)
	case declared.Kind == kind && declared.APIVersion == apiVersion:
		return nil
	}
	// The kubelet's error includes a line number of its own source, which depends on the release.
	// The ranges in kindLines cover all releases, so this loop always returns the error.
	for _, source := range kindLines {
		if source.Has(l.release) {
			return fmt.Errorf("no kind %q is registered for version %q in scheme \"pkg/runtime/scheme.go:%d\"",
				declared.Kind, declared.APIVersion, source.line)
		}
	}
	return nil
}

// missingTypeError returns the kubelet's error for a document that does not declare its type. missing is the field that it
// lacks, "Kind" or "apiVersion". ckpt reports both cases at the path "kind".
//
// The kubelet quotes the whole document, but this quotes only the start of a long one.
func missingTypeError(missing string, doc []byte) error {
	const maxQuoted = 16 << 10
	quoting := func(text string) string { return "Object '" + missing + "' is missing in '" + text + "'" }
	var err error
	if len(doc) <= maxQuoted {
		err = errors.New(quoting(string(doc)))
	} else {
		err = rewordedError{errors.New(quoting(string(doc[:maxQuoted]) + "…"))} // no longer the kubelet's exact text
	}
	return valueError{path: []string{"kind"}, error: err}
}
