package format

import "encoding/json"

// Holders yields each pod and container of a map of both; a pod without containers
// with none.
func Holders[M ~map[string]map[string]V, V any](pods M, yield func(pod, container string)) {
	for pod, containers := range pods {
		yield(pod, "")
		for name := range containers {
			yield(pod, name)
		}
	}
}

// As returns the content of a document as another release has it, by its JSON.
func As[To, From any](from From) (to To) {
	if same, ok := any(from).(To); ok {
		return same
	}
	text, _ := json.Marshal(from) // plain data marshals, and decodes as any release's
	json.Unmarshal(text, &to)
	return to
}
