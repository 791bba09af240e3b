package config

import (
	"cmp"
	"slices"
	"sync"
)

// PerRelease is a configuration that no particular kubelet has loaded yet. It has no settings of its own, because defaults,
// known flags and refusals differ between releases. The zero value stands for a configuration file without any field.
type PerRelease struct {
	loadFor func(release string) Config // nil if all releases start from fields
	fields  Config
}

// OfFields returns a configuration that has the fields of c, and no files or flags. Each release adds its own defaults.
func OfFields(c Config) PerRelease { return PerRelease{fields: c} }

// SetFields changes a configuration that has no files or flags: the zero value, or the result of [OfFields].
func (p *PerRelease) SetFields(edit func(*Config)) { edit(&p.fields) }

// loadPerRelease returns a configuration that runs load for each release on first use. An error of load becomes a refusal.
func loadPerRelease(load func(*loader) error) PerRelease {
	var mu sync.Mutex
	byRelease := map[string]Config{}
	return PerRelease{loadFor: func(release string) Config {
		mu.Lock()
		defer mu.Unlock()
		if _, cached := byRelease[release]; !cached {
			l := loader{release: release}
			if err := load(&l); err != nil {
				l.config.Refusals = append(l.config.Refusals, refusalOf(err))
				l.config.Unreadable = true
			}
			l.config.Version = l.version
			byRelease[release] = l.config
		}
		return byRelease[release]
	}}
}

// In returns the configuration as the kubelet of a release loads it.
func (p PerRelease) In(release string) Config {
	if p.loadFor != nil {
		return p.loadFor(release)
	}
	l := loader{release: release, config: p.fields}
	l.completeFields()
	return l.config
}

// LastReadable returns the last of releases for which the configuration is not Unreadable. If there is none, it returns the last
// of them all, or "" for an empty list.
func (p PerRelease) LastReadable(releases []string) (last string) {
	for _, release := range slices.Backward(releases) {
		if !p.In(release).Unreadable {
			return release
		}
		last = cmp.Or(last, release)
	}
	return last
}
