package format

import "encoding/json"

// Holders calls yield for each container in a map of pods to containers. It also calls yield once for each pod,
// with an empty container name.
func Holders[M ~map[string]map[string]V, V any](pods M, yield func(pod, container string)) {
	for pod, containers := range pods {
		yield(pod, "")
		for name := range containers {
			yield(pod, name)
		}
	}
}

// As converts a document to the Go type of another release, by encoding it as JSON and decoding it again.
func As[To, From any](from From) (to To) {
	if same, ok := any(from).(To); ok {
		return same
	}
	text, _ := json.Marshal(from) // neither step can fail: the releases' types differ only in which fields they have
	json.Unmarshal(text, &to)
	return to
}
