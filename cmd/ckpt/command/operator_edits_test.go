package command

import (
	"cmp"
	"maps"
	"regexp"
	"strings"

	"github.com/kubeckpt/ckpt/internal/node/assess"
	"github.com/kubeckpt/ckpt/internal/node/config"
)

// edit changes a setting where the action says. Without a file, the distribution generates the one that its unit names.
func (o *operator) edit(a assess.Action) {
	file := strings.TrimPrefix(a.File, "/")
	if m := regexp.MustCompile(`--config=/(\S+)`).FindStringSubmatch(o.Others[kubeletUnit]); file == "" && m != nil {
		file = m[1]
	}
	if l := o.launcher; l != nil && a.Flag != "" {
		o.requirePlace(a, l.flagPlace)
		l.editFlag(a)
		return
	} else if l != nil && file == "" {
		o.requirePlace(a, l.configPlace)
		file = l.configFile
		o.Others[file] = cmp.Or(o.Others[file], emptyConfig)
	}
	if strings.Contains(a.Text, "a new file also needs apiVersion") {
		o.Others[file] = emptyConfig
	}
	inEnvFile := strings.HasSuffix(file, ".env")
	if a.Flag != "" && inEnvFile {
		text := regexp.MustCompile(a.Flag+`=[^ "]*`).ReplaceAllString(o.Others[file], "")
		if a.Kind == assess.SetConfig {
			text = strings.Replace(text, `"`, `"`+a.Flag+"="+config.FlagValue(a.Flag, a.Value)+" ", 1)
		}
		o.Others[file] = text
		return
	}
	if a.Flag != "" && file == kubeletUnit && a.Kind != assess.SetConfig {
		o.Others[file] = regexp.MustCompile(" "+a.Flag+`\S*`).ReplaceAllString(o.Others[file], "")
		return
	}
	if a.Flag != "" { // the node has no unit yet
		others := o.Others
		o.LaunchWithFlags(a.Flag+"="+a.Value, "")
		maps.Copy(o.Others, others)
		return
	}
	var value any
	switch {
	case a.YAML != "":
		value = parseYAML(o.T, a.YAML)
	case a.Kind == assess.SetConfig: // Bottlerocket has its own forms
		value = parseYAML(o.T, new(config.Source).Literal(a.Field, a.Value))
	}
	text, isOther := o.Others[file]
	if !isOther {
		setField(o.Config, a.Field, value)
		return
	}
	fields := parseYAML(o.T, text).(map[string]any)
	setField(fields, a.Field, value)
	o.Others[file] = toJSON(fields)
}

// setField sets a field of a configuration, or a key of one; nil removes it.
func setField(fields map[string]any, field string, value any) {
	name, key, isKey := strings.Cut(field, ".")
	if isKey {
		group := map[string]any{}
		if old, ok := fields[name].(map[string]any); ok {
			maps.Copy(group, old)
		}
		group[key] = value
		maps.DeleteFunc(group, func(_ string, v any) bool { return v == nil })
		value = group
		if len(group) == 0 {
			value = nil
		}
	}
	fields[name] = value
	if value == nil {
		delete(fields, name)
	}
}
