package secret

import (
	"cmp"
	"fmt"
	"strings"
	"testing"
)

func TestText(t *testing.T) {
	for text, want := range map[string]string{ // "": unchanged
		`E0303 09:00:00.000000 900 cpu_manager.go:226] "Policy start error" err="not all reserved cpus: \"0-1,16\" are present"`: "",
		"rpc error: code = DeadlineExceeded desc = no binding pod found on node node-a":                                          "",
		"could not load v4 checkpoint: checkpoint is corrupted, expected 2044510208":                                             "",
		"huawei.com/Ascend310P, nvidia.com/GA102GL_A10 and 17179869184 bytes for shop/cart-7d9f8b6c5d":                           "",
		"open /var/lib/kubelet/pods/922acc1f-d886-5cc8-b44f-9ca08bae216a/x: no such file":                                        "",
		`secret "db" not found; the token has expired; policy=static`:                                                            "",
		"login failed with token q7Zr2LxV9tKp4WmB8sYd.":                                                                          "login failed with token ********.",
		`duplicate name "a" in list: [{a {swordfish}}]`:                                                                          `duplicate name "a" in list: ********`,
		"empty plugin list: [a b], or no match in list: c":                                                                       "",
		"joining with abcdef.0123456789abcdef":                                                                                   "joining with ********",
		"unknown command HTTPS_PROXY=http://ops:1234@proxy":                                                                      "unknown command HTTPS_PROXY=********",
		`Get "https://ops:swordfish@proxy/x": EOF`:                                                                               `Get "https://********@proxy/x": EOF`,
		`Get "https://192.0.2.10:6443/api?sig=abc"`:                                                                              `Get "https://192.0.2.10:6443/api?********"`,
		"EnvVar{Name:A,Value:swordfish,} of coredns-6bcb989558-sjczg":                                                            "EnvVar{Name:A,Value:******** of coredns-6bcb989558-sjczg",
		"'t' in -token=swordfish, --agent-token swordfish":                                                                       "'t' in -token=******** --agent-token ********",
		`{"password": "swordfish"} apiKey=\"swordfish\"`:                                                                         `{"password": "********"} apiKey=\"********\"`,
		"Authorization: Basic abc and Bearer def":                                                                                "Authorization: Basic ******** and Bearer ********",
		"dial app:swordfish@tcp(db:3306)/shop failed":                                                                            "dial app:********@tcp(db:3306)/shop failed",
		`dsn="app:sword@fish/x@db:5432"`:                                                                                         `dsn="app:********@db:5432"`,
		"open :swordfish@cache and app:swordfish@/shop":                                                                          "open :********@cache and app:********@/shop",
		"connect scott/swordfish@db:1521/shop":                                                                                   "connect scott/********@db:1521/shop",
		"image shop/web:1.2@sha256:abc, k8s.io/utils@v0.1.0/a.go:12, /etc/systemd/getty@.service and root@node-a:~":              "",
		"connect scott/swordfish@latest":                                                                                         "connect scott/********@latest",
		"connect first.last/swordfish@v1.2.3":                                                                                    "connect first.last/********@v1.2.3",
		"dial app:sword/fish@latest":                                                                                             "dial app:********@latest",
		"go install example.com/shop/web@latest":                                                                                 "",
		"code 739201846655":                                                                                                      "code ********",
	} {
		want = cmp.Or(want, text)
		if got := Text(text, WordsOf("shop/cart-7d9f8b6c5d")); got != want {
			t.Errorf("Text(%q) = %q, want %q", text, got, want)
		}
	}
}

// A value is masked after a key that names a secret, even if it looks like a word or a UID.
func TestTextMasksAnnouncedValues(t *testing.T) {
	const uid = "5d1c0e7a-3b52-4c8e-9f10-6a7b8c9d0e1f"
	forms := []string{
		"Bearer %s", "bearer=%s", "map[Authorization:[Bearer %s]]", `{"Authorization":["Basic %s"]}`, "authorization: %s was refused",
		`Header{"Authorization":[]string{"Bearer %s"}}`, "token: Bearer %s", "no secret: db_password: %s", `password="two words %s"`,
		"yaml: unknown anchor '%s' referenced",
	}
	for _, key := range []string{"token", "password", "secretKey", "AccessKey", "client_secret", "X-Api-Key", "passphrase"} {
		for _, rest := range []string{"=%s", ":%s", ": %s", " = %s", " => '%s'", " := %s", "\t:\t%s", `": "%s"`, `\":\"%s\"`, `': '%s'`, ":[%s]"} {
			forms = append(forms, key+rest)
		}
	}
	for _, form := range forms {
		for _, value := range []string{"swordfish", uid} {
			text := fmt.Sprintf(form, value)
			if got := Text(text); strings.Contains(got, value) {
				t.Errorf("Text(%q) = %q, want it without the value", text, got)
			}
		}
	}
	if got, want := Text("the token "+uid+" has expired"), "the token ******** has expired"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestKinds(t *testing.T) {
	for text, want := range map[string]string{
		"0-3,8":              "numbers ID",
		"1h30m":              "numbers name ID path",
		"1.5Gi":              "numbers name ID path",
		"5%":                 "numbers",
		"cpuManagerPolcy":    "name ID path",
		"GPU-8f6a3c1e":       "ID path",
		"0000:3b:02.1":       "ID",
		"a.io/Ascend910B3":   "ID path",
		"a.io/gpu=Gpu0a":     "ID",
		"-token=abc123":      "",
		"k9Xw2mQv7LpZ":       "path",
		"/etc/k.yaml --v=2":  "",
		"http://ops:pw@host": "",
	} {
		var got []string
		for i, is := range []func(string) bool{IsNumbers, IsName, IsID, IsPath} {
			if is(text) {
				got = append(got, []string{"numbers", "name", "ID", "path"}[i])
			}
		}
		if strings.Join(got, " ") != want {
			t.Errorf("%q counts as %q, want %q", text, got, want)
		}
	}
}

// Whatever stands around a token, Text does not show it.
func FuzzText(f *testing.F) {
	f.Add(`err="x \"`, `\" y"`)
	f.Fuzz(func(t *testing.T, before, after string) {
		const marker = "k9Xw2mQv7LpZ"
		if got := Text(before + marker + after); strings.Contains(got, marker) {
			t.Errorf("got %q, want it without %s", got, marker)
		}
	})
}

func TestChange(t *testing.T) {
	for _, tt := range []struct{ path, old, now, want string }{
		{`entries["uid"]["app"]`, "2-3", "2;3", `entries["uid"]["app"] 2-3 2;3`},
		{"Claims[0].ResourceHandles[0].Data", "abc", "abd", "Claims[0].ResourceHandles[0].Data ******** ********"},
		{"PodDeviceEntries[0]", "", `{"PodUID":"uid","AllocResp":"abcd"}`, `PodDeviceEntries[0]  {"PodUID":"uid","AllocResp":"********"}`},
	} {
		if got := tt.path + " " + maskValue(tt.path, tt.old) + " " + maskValue(tt.path, tt.now); got != tt.want {
			t.Errorf("got %s, want %s", got, tt.want)
		}
	}
}
