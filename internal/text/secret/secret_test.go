package secret

import "testing"

func TestLooksSecret(t *testing.T) {
	secret := [][2]string{{"DB_PASSWORD", "x"}, {"dbPassword", "x"}, {"API-KEY", "x"}, {"auth.header", "x"}, {"AWS_SECRET_ACCESS_KEY", "x"},
		{"", "-----BEGIN RSA PRIVATE KEY-----"}, {"", "Bearer eyJhbGciOiJ.eyJzdWIi.c2ln"}, {"", "AKIAIOSFODNN7EXAMPLE"},
		{"", "ghp_0123456789abcdefghijklmn"}, {"", "postgres://u:p@db/x"}, {"LICENSE_KEY", "x"}}
	for _, kv := range secret {
		if !Likely(kv[0], kv[1]) {
			t.Errorf("%q=%q is shown", kv[0], kv[1])
		}
	}
	plain := [][2]string{{"NVIDIA_VISIBLE_DEVICES", "GPU-8f1d6c3e-0000-1111"}, {"AUTHOR", "x"}, {"PCIDEVICE_INTEL_COM_SRIOV", "0000:3b:02.1"},
		{"", "https://example.com/a@b:c"}, {"PASSTHROUGH", "1"}, {"DB_PASSWORD", ""}, {"KEYBOARD", "us"}, {"", "sk-short"}}
	for _, kv := range plain {
		if Likely(kv[0], kv[1]) {
			t.Errorf("%q=%q is hidden", kv[0], kv[1])
		}
	}
}
