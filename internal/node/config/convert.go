package config

import (
	"errors"
	"fmt"
	"sync"

	"sigs.k8s.io/yaml"

	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// MaxSize bounds the configuration file, and all drop-in files together.
const MaxSize = 1 << 20

// CheckSize returns an error if the files together have more than MaxSize bytes once their YAML aliases are expanded. A
// kubelet has no such limit, so it is not known how it starts with such files.
func CheckSize(files ...File) error {
	total := 0
	for _, f := range files {
		size, err := sizeForLimit(f)
		if err != nil {
			return fmt.Errorf("%q is too large: %w", f.Name, err)
		}
		total += size
		if size > MaxSize {
			return fmt.Errorf("%q is too large: the limit is %d MiB", f.Name, MaxSize>>20)
		}
		if total > MaxSize {
			return fmt.Errorf("%q was not read: the limit for all drop-in files together is %d MiB", f.Name, MaxSize>>20)
		}
	}
	return nil
}

// sizeForLimit returns the size of a file with its YAML aliases expanded. A file that exceeds MaxSize as it is will be
// refused anyway, so it is not parsed, and its plain size is returned.
func sizeForLimit(f File) (int, error) {
	if len(f.Bytes) > MaxSize {
		return len(f.Bytes), nil
	}
	return yamldoc.ExpandedSize(f.Bytes)
}

// conversion is the result of converting a YAML or JSON document to JSON, as a kubelet does.
type conversion struct {
	json       []byte
	err        error
	duplicates error // the error for duplicate YAML keys, or nil
}

// conversions caches the results of convert by document, because each release and each simulated change loads the same
// files again.
var conversions struct {
	sync.Mutex
	byDocument map[string]conversion
	bytes      int
}

// convert converts a YAML document to JSON, or returns the cached result. A JSON document is returned as it is.
func convert(doc []byte) conversion {
	const cacheSize = 6 * MaxSize // in bytes; one node's files and their JSON fit
	const entryCost = 128         // the bytes that an entry takes besides its texts
	if yamldoc.IsJSON(doc) {
		return conversion{json: doc}
	}
	conversions.Lock()
	defer conversions.Unlock()
	c, cached := conversions.byDocument[string(doc)]
	if cached {
		return c
	}
	c.json, c.err = yamldoc.ToJSON(doc)
	if c.err == nil { // only the strict conversion reports duplicate keys
		_, c.duplicates = yaml.YAMLToJSONStrict(doc)
	}
	if conversions.byDocument == nil || conversions.bytes > cacheSize { // a full cache starts again empty
		conversions.byDocument, conversions.bytes = map[string]conversion{}, 0
	}
	conversions.byDocument[string(doc)] = c
	conversions.bytes += entryCost + len(doc) + len(c.json)
	return c
}

// toJSON returns the JSON of a document in JSON or YAML. The caller must not change it.
func toJSON(doc []byte) ([]byte, error) {
	c := convert(doc)
	return c.json, c.err
}

// checkReadable returns the kubelet's error for a file that could not be read or is empty. what names the kind of
// file in the message.
func (f *File) checkReadable(what string) error {
	switch {
	case f.Err != "":
		return fmt.Errorf("failed to read %s config file %q, error: %w", what, f.Name, errors.New(f.Err))
	case len(f.Bytes) == 0:
		return fmt.Errorf("kubelet config file %q was empty", f.Name)
	}
	return nil
}

// duplicateKeyErrors returns the error for a YAML document with duplicate keys, if it has any.
func (f *File) duplicateKeyErrors() []error {
	if err := convert(f.Bytes).duplicates; err != nil {
		return []error{err}
	}
	return nil
}
