package command

import (
	"fmt"
	"strings"
	"testing"
)

func TestExplainRefusedManifest(t *testing.T) {
	const (
		path   = "/etc/kubernetes/manifests/db.yaml"
		hidden = "walnut" // a password that looks like any word
		// The manifest has a known message, and text that looks like the fields of a log.
		manifest = `{"spec":{"containers":[{"args":["unknown flag: --walnut","a\" path=\"/walnut\" pod=\"a/walnut\"","walnut"]}]}}`
	)
	notAPod := func(reason string) string {
		return path + ": couldn't parse as pod(" + reason + "), please check config file"
	}
	forms := map[string]func(err string) string{
		"klog": func(err string) string {
			return fmt.Sprintf(`%s"Could not process manifest file" err=%q path=%q`, logHeader, err, path)
		},
		"JSON": func(err string) string {
			return fmt.Sprintf(`{"ts":1772528400000.1,"caller":"config/file.go:187","msg":"Could not process manifest file","path":%q,"err":%q}`, path, err)
		},
		"several lines": func(err string) string {
			return fmt.Sprintf("%s\"Could not process manifest file\" err=<\n\t%s\n > path=%q", logHeader, err, path)
		},
	}
	for err, reason := range map[string]string{
		"static pods may not reference secrets (via secret volumes)":           "static pods may not reference secrets (via secret volumes)",
		"invalid pod: name is needed for the pod":                              "name is needed for the pod",
		`invalid pod: [spec.volumes[0].name: Invalid value: "walnut": no]`:     "spec.volumes[0].name: Invalid value: ********]",
		`invalid pod: [spec.a: Required value, spec.b: Not found: {"walnut"}]`: "[spec.a: Required value, spec.b: Not found: ********]",
		`unknown volume type for volume  "walnut"`:                             "unknown volume type for volume",

		notAPod("Object 'Kind' is missing in '" + manifest + "'"):                                   "Object 'Kind' is missing",
		notAPod("Object 'apiVersion' is missing in '" + strings.Repeat(manifest, 100) + "'"):        "Object 'apiVersion' is missing",
		notAPod(`invalid pod: &core.ConfigMap{Data:map[string]string{"a":"walnut"}}`):               "invalid pod: ********",
		notAPod(`yaml: invalid map key: map[interface {}]interface {}{"walnut":interface {}(nil)}`): "invalid map key",
		notAPod("yaml: unknown anchor 'walnut' referenced"):                                         "unknown anchor",
		notAPod("yaml: line 9: mapping values are not allowed in this context"):                     "line 9: mapping values are not allowed",
		notAPod(`parsing time "walnut" as "2006-01-02T15:04:05Z07:00"`):                             "parsing time",
		notAPod(`no kind "Pod" is registered for version "apps/v1" in scheme "scheme.go:30"`):       `"Pod" is registered for version "apps/v1"`,

		notAPod("json: cannot unmarshal number into Go struct field EnvVar.spec.containers.env.value of type string"): "env.value of type string",
	} {
		for name, form := range forms {
			line := form(err) + "\n"
			code, out := runWithInput(line, "explain", "-", "--root", t.TempDir())
			if code != exitBad || !strings.Contains(out, "manifest "+path+".") || !strings.Contains(out, reason) || strings.Contains(out, "kubectl") {
				t.Errorf("%s: exit code %d, want 1 with the file and %q:\n%s", name, code, reason, out)
			}
			for _, text := range []string{line, line[:len(line)*9/10], line[:len(line)*3/4]} {
				_, asText := runWithInput(text, "explain", "-", "--root", t.TempDir())
				_, asJSON := runWithInput(text, "explain", "-", "--root", t.TempDir(), "-o", "json")
				if strings.Contains(asText+asJSON, hidden) {
					t.Errorf("%s: the manifest is quoted:\n%s%s", name, asText, asJSON)
				}
			}
		}
	}
	line := forms["klog"](`invalid pod: [spec.volumes[0].name: Not found: "walnut"]`)
	_, out := runWithInput(line, "explain", "-", "--root", t.TempDir(), "--show-secrets", "-o", "json")
	if !strings.Contains(out, hidden) || !strings.Contains(out, `"manifest-invalid"`) {
		t.Errorf("with --show-secrets, want the value and the finding's code:\n%s", out)
	}
}

// A kubelet logs a refusal again every 20 seconds, until the manifest is corrected.
func TestExplainManifestThatWasCorrected(t *testing.T) {
	const refusal = `"Could not process manifest file" err="invalid pod: name is needed for the pod" path="/etc/kubernetes/manifests/db.yaml"`
	line := func(writer string, pid int, clock, text string) string {
		return fmt.Sprintf("Mar 03 %s %s[%d]: E0303 %[1]s.000000 %7[3]d file.go:187] %[4]s\n", clock, writer, pid, text)
	}
	const kubelet = "node-a kubelet"
	other := func(writer string, pid int, clocks ...string) (lines string) {
		for _, clock := range clocks {
			lines += line(writer, pid, clock, `"Other"`)
		}
		return lines
	}
	refused, later := line(kubelet, 900, "09:00:00", refusal), other(kubelet, 900, "09:02:00")
	for title, c := range map[string]struct {
		log        string
		isResolved bool
	}{
		"two minutes later":    {refused + later, true},
		"in reverse order":     {later + refused, true},
		"in a long log":        {strings.Repeat(other(kubelet, 900, "08:00:00"), 1500) + refused + later, true},
		"months ago":           {refused + later + strings.NewReplacer("Mar", "May", "E03", "E05").Replace(later), true},
		"after a restart":      {refused + other(kubelet, 901, "09:30:00", "09:32:00"), true},
		"too soon":             {refused + other(kubelet, 900, "09:01:59"), false},
		"just restarted":       {refused + other(kubelet, 901, "09:30:00", "09:30:01"), false},
		"in a crash loop":      {refused + other(kubelet, 901, "09:10:00") + other(kubelet, 902, "09:20:00"), false},
		"refused again":        {refused + later + line(kubelet, 900, "09:02:20", refusal), false},
		"only on another host": {refused + other("node-b kubelet", 900, "09:10:00", "09:30:00"), false},
		"by another program":   {refused + other("node-a kube-proxy", 7, "09:10:00", "09:30:00"), false},
	} {
		want, wantCode := "if /etc/kubernetes/manifests/db.yaml is a backup, move it out of the directory; otherwise, correct it "+
			"(a change shows in the log only after two minutes)", exitBad
		if c.isResolved {
			want, wantCode = "the kubelet has stopped repeating this earlier error", exitUndecided
		}
		if code, out := runWithInput(c.log, "explain", "-", "--root", t.TempDir()); code != wantCode || !strings.Contains(out, want) {
			t.Errorf("%s: exit code %d, want %d and %q:\n%s", title, code, wantCode, want, out)
		}
	}
}

func TestExplainNamesABackupThatEndsLikeAToken(t *testing.T) {
	for _, name := range []string{"kube-apiserver.yaml.bak20270108113233", "etcd.yaml-202701081132"} {
		path := "/etc/kubernetes/manifests/" + name
		line := fmt.Sprintf(`%s"Could not process manifest file" err="invalid pod: name is needed for the pod" path=%q`+"\n", logHeader, path)
		if _, out := runWithInput(line, "explain", "-", "--root", t.TempDir()); !strings.Contains(out, "if "+path+" is a backup") {
			t.Errorf("want the path %s:\n%s", path, out)
		}
	}
}

func TestExplainHidesAWholeTokenInThePathOfAManifest(t *testing.T) {
	const token = "abcdef.0123456789abcdef"
	for _, path := range []string{"/etc/kubernetes/manifests/" + token, "/etc/kubernetes/" + token + "/a.yaml"} {
		line := fmt.Sprintf(`%s"Could not process manifest file" err="%s: couldn't parse as pod(yaml: line 3: did not find expected key), `+
			`please check config file" path=%q`+"\n", logHeader, path, path)
		if _, out := runWithInput(line, "explain", "-", "--root", t.TempDir()); strings.Contains(out, token) || !strings.Contains(out, "manifest") {
			t.Errorf("want an answer about the manifest without the token:\n%s", out)
		}
	}
}
