package secret

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/config"
)

func TestConfig(t *testing.T) {
	for text, want := range map[string]string{ // "": unchanged
		"maxPods: 110\nfailSwapOn: no\nstaticPodPath: /etc/k8s/m\n":                       "",
		"cpuManagerPolcy: static\nmemoryManagerPolicy: Dynamic\n":                         "",
		"evictionHard: {memory.available: 5%}\nreservedCpus: 0-1,16\n":                    "",
		"maxPods: 10\nmemoryThrottlingFactor: 0.90\n":                                     "",
		`{"kubeReserved":{"cpu":"2"},"kubeReserved":{"memory":"3Gi"}}`:                    "",
		"syncFrequency: 1m30.5s\nclientCertificateKeyAlgorithm: ECDSA-P256\n":             "",
		"maxPods: 1GB\nport: \"250\"\nfailSwapOn: ture\nrunOnce: yes\nhealthzPort: 11O\n": "",
		"kubeReserved: {memory: 512 MB, cpu: 2 cores, pid: 924Mx}\n":                      "",
		"reservedSystemCPUs: \"0\u20133\"\napiVersion: kubelet.config.k8s.io/v1beta2\n":   "",
		`{"reservedSystemCPUs":"0\u20133","providerID":123456}`:                           "",
		"authentication: {x509: {clientCAFile: /etc/pki/site.crt}}":                       "",
		"authentication: {x509: {clientCAFile: 123456}}":                                  "",
		"authentication: {x509: {clientCAFile: swordfish}}":                               "authentication: {x509: {clientCAFile: REDACTED-1}}",
		"authentication: {x509: {clientCAFile: /site=swordfish}}":                         "authentication: {x509: {clientCAFile: /REDACTED-1=REDACTED-2}}",
		"maxPods: swordfish\nfailSwapOn: hunter2\n":                                       "maxPods: REDACTED-2\nfailSwapOn: REDACTED-1\n",
		"kubeReserved: {cpu: 1, password: Autumn2030}\n":                                  "kubeReserved: {cpu: 1, password: REDACTED-1}\n",
		"featureGates: {VendorToken: true, apiKey: Autumn}\n":                             "featureGates: {VendorToken: true, apiKey: REDACTED-1}\n",
		"maxPods: 1 # Winter2024!\n":                                                      "maxPods: 1 # REDACTED-1\n",
		`{"providerID":"Tr0ub4dor\u00263"}`:                                               `{"providerID":"REDACTED-1"}`,
		"vKpQzRtWxYbNmLsD: 1\n":                                                           "REDACTED-1: 1\n",
		"maxPods: 110 # pin 424242\n":                                                     "maxPods: 110 # REDACTED-1 REDACTED-2\n",
		"staticPodURL: https://me:pw@box\n":                                               "staticPodURL: REDACTED-1://REDACTED-2:REDACTED-3\n",
		"staticPodURLHeader:\n  'Key: abc': []\n  def: [424242]\n":                        "staticPodURLHeader:\n  'Key: REDACTED-2': []\n  REDACTED-3: [0]\n",
		"cpuManagerPolicy: static\n  Bearer abc\n":                                        "cpuManagerPolicy: static\n  REDACTED-1 REDACTED-2\n",
		`{"users":[{"pin":"ab\ncd\u0416"}]}`:                                              `{"users":[{"REDACTED-1":"REDACTED-2\nREDACTED-3REDACTED-4"}]}`,
		"a: &abc 1\nb: *abc\n":                                                            "a: &REDACTED-1 1\nb: *REDACTED-1\n",
		"kind: [\nswordfish: abc\n":                                                       "kind: [\nREDACTED-1: REDACTED-2\n",
		`{"port":10250,}`:                                                                 `{"port":0,}`,
		"\xff\xfek\x00i\x00n\x00d\x00:\x00 \x00a\x00@\x00b\x00":                           `{"kind":"a@b"}`,
	} {
		if got := string(Config([]byte(text))); got != cmp.Or(want, text) {
			t.Errorf("%q became %q, want %q", text, got, cmp.Or(want, text))
		}
	}
}

func TestArgs(t *testing.T) {
	exists := func(path string) bool { return path == "/my disk" }
	for line, want := range map[string]string{ // "": unchanged
		"--reserved-cpus|0-3|-v|2|--address=fe80::1|--fail-swap-on|false|#":          "",
		"--reserved-memory=0:memory=1Gi;1:hugepages-2Mi=2Gi|--root-dir=/my disk":     "",
		"--cpu-manger-policy=static|--version=v1.34.0-gke.1|--hostname-override=N7a": "",
		`--kube-reserved="cpu=750m"|--register-with-taints=a/b/c:NoSchedule`:         "",
		"-i)|-hx":                               "-i********|-hx",
		"-hh|-h=t|-h=0|-hv2|-hv=12345|-v|12345": "",
		"--client-ca-file=/etc/pki/site.crt|--client-ca-file=swordfish":               "--client-ca-file=/etc/pki/site.crt|--client-ca-file=REDACTED-1",
		"--max-pods=swordfish|--fail-swap-on=flase":                                   "--max-pods=REDACTED-1|--fail-swap-on=flase",
		"--manifest-url-header=Auth:Bearer|abc":                                       "--manifest-url-header=Auth:REDACTED-1|********",
		"--vendor-token|abc|--storage_driver_password|123456":                         "--vendor-token|********|--storage_driver_password|REDACTED-1",
		"-storage-driver-password=abc|-pabc|--k9Xw2mQv":                               "-storage-driver-password=********|-p********|--********",
		"--feature-gates=VendorToken=true|--kube-reserved=MEMORY=1536000Ki":           "",
		"--kube-reserved=cpu=1,PIN=swordfish":                                         "--kube-reserved=cpu=1,REDACTED-1=REDACTED-2",
		"--config=/etc/k.yaml --token abc|--container-runtime-endpoint=tcp://me:pw@b": "--config=/etc/k.yaml ********|--container-runtime-endpoint=********",
	} {
		if got := strings.Join(Args(strings.Split(line, "|"), exists), "|"); got != cmp.Or(want, line) {
			t.Errorf("%s became %s, want %s", line, got, cmp.Or(want, line))
		}
	}
}

func TestLine(t *testing.T) {
	for line, want := range map[string]string{
		`--root-dir '/my dir' --v=2`:           `--root-dir '/my dir' --v=2`,
		`--root-dir=a/kubelet --token hunter2`: `--root-dir=a/kubelet --token ********`,
		`--config="/a --token=hunter2"`:        `'--config=/a ********'`,
	} {
		parsed, err := config.ParseLine(line)
		if got := Line(parsed).String(); err != nil || got != want {
			t.Errorf("Line(%s) = %s (%v), want %s", line, got, err, want)
		}
	}
}

// outcome is what a kubelet makes of its configuration, without the texts that masking may change.
func outcome(s config.Source) string {
	c := config.Resolve(s.Config(), config.NewestRelease(), nil)
	amounts, _ := json.Marshal([]any{c.MaxPods, c.PodsPerCore, c.FailCgroupV1, c.StaticCPU(), c.StaticMemory(), len(c.ReservedMemory)})
	var invalid []string
	for at := config.AtFlags; at <= config.AtSetup && !c.Unreadable; at++ {
		for _, fault := range c.Violations(at, false) {
			invalid = append(invalid, fault.Path)
		}
	}
	return fmt.Sprint(len(c.Refusals), c.Unreadable, string(amounts), invalid)
}

const configHead = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"

func checkMaskedArgs(t *testing.T, args []string) {
	masked := Args(args, func(string) bool { return false })
	if got, want := outcome(config.Source{Line: config.NewLine(masked)}), outcome(config.Source{Line: config.NewLine(args)}); got != want {
		t.Errorf("%q became %q, which gives %s, want %s", args, masked, got, want)
	}
}

func checkMaskedConfig(t *testing.T, blob []byte) {
	masked := Config(blob)
	for _, source := range []func([]byte) config.Source{
		func(b []byte) config.Source { return config.Source{Main: &config.File{Bytes: b}} },
		func(b []byte) config.Source {
			return config.Source{Dir: &config.File{}, DropIns: []config.File{{Bytes: b}}}
		},
	} {
		if got, want := outcome(source(masked)), outcome(source(blob)); got != want {
			t.Errorf("%q became %q, which gives %s, want %s", blob, masked, got, want)
		}
	}
}

// A mask must neither mend a value nor break one, wherever the kubelet checks the syntax of a word.
func TestMaskKeepsValidity(t *testing.T) {
	words := []string{
		"x9Qz7Lm2Pw", "x9Qz@7Lm2Pw", "x9Qz7Lm2Pw-", "kubernetes.io/x9Qz7Lm2Pw", "x9Qz7Lm2Pw/", "pöds", "AAA A",
		strings.Repeat("x9Q", 30), "hugepages-x9Qz7Lm2Pw", "1234567", "1h2m3.5s4ms5us",
	}
	for _, word := range words {
		for _, flag := range []string{
			"--feature-gates=%s=t", "--vmodule=%s=1234567", "--reserved-memory=0:%s=1536000Ki", "--node-labels=%s=1",
			"--register-with-taints=%s:NoSchedule", "--register-with-taints=a=%s:NoSchedule", "--sync-frequency=%s",
		} {
			checkMaskedArgs(t, []string{fmt.Sprintf(flag, word)})
		}
		for _, field := range []string{
			"registerWithTaints: [{key: %s}]", "registerWithTaints: [{key: a, value: %q}]", "podLogsDir: /var/%s", "syncFrequency: %s",
		} {
			checkMaskedConfig(t, fmt.Appendf([]byte(configHead), field, word))
		}
	}
}

// A kubelet accepts a masked file if it accepts the original, and with the same settings.
func FuzzConfig(f *testing.F) {
	for _, text := range []string{"maxPods: 0x10 # c\nother: &a [b]\nmore: *a\n", "maxPods: 1\nmaxPods: 2_0\n", "cpuManagerPolicy: static\nsyncFrequency: 1m0s"} {
		f.Add([]byte(configHead + text))
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		checkMaskedConfig(t, bytes.Clone(blob)) // the fuzzer reuses its buffer, and config keeps recent sources
	})
}

func FuzzArgs(f *testing.F) {
	f.Add("--max-pods|0x10|-v=2|--register-with-taints=a=b:NoSchedule,c:NoExecute|--vmodule=a=2|--feature-gates=AllBeta=true")
	f.Add("--cpu-manager-policy=static|--reserved-memory=0:memory=1Gi|--address=::1|--qos-reserved=memory=5%")
	f.Fuzz(func(t *testing.T, line string) { checkMaskedArgs(t, strings.Split(line, "|")) })
}
