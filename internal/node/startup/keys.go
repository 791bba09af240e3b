package startup

// KnownKeys returns the keys that a release accepts in a field of the configuration that is a map, such as
// evictionHard. It returns nil for a field whose keys ckpt does not know.
func KnownKeys(release, field string) (keys []string) {
	switch field {
	case "evictionHard":
		return evictionSignals
	case "kubeReserved", "systemReserved":
		return reservable
	}
	for _, row := range levelsByField[field] {
		if row.span.Has(release) {
			keys = append(keys, row.option)
		}
	}
	return keys
}
