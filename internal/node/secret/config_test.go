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
		"maxPods: 0x10\nmemoryThrottlingFactor: 0.90\n":                                   "",
		`{"kubeReserved":{"cpu":"2"},"kubeReserved":{"memory":"3Gi"}}`:                    "",
		"syncFrequency: 1m30.5s\nclientCertificateKeyAlgorithm: ECDSA-P256\n":             "",
		"maxPods: 1GB\nport: \"250\"\nfailSwapOn: ture\nrunOnce: yes\nhealthzPort: 11O\n": "",
		"maxPods: swordfish\nfailSwapOn: hunter2\n":                                       "maxPods: xxxxxxxxx\nfailSwapOn: xxxxxxx\n",
		"vKpQzRtWxYbNmLsD: 1\n":                                 "xxxxxxxxxxxxxxxx: 1\n",
		"maxPods: 110 # pin 4242\n":                             "maxPods: 110 # xxx 1111\n",
		"staticPodURL: https://me:pw@box\n":                     "staticPodURL: xxxxx://xx:xa@xxx\n",
		"staticPodURLHeader:\n  'Key: abc': []\n  def: []\n":    "staticPodURLHeader:\n  'Key: xxx': []\n  xxa: []\n",
		"providerID: aws:///i-0abc\n":                           "providerID: xxx:///x-xxxx\n",
		"cpuManagerPolicy: static\n  Bearer abc\n":              "cpuManagerPolicy: static\n  xxxxxx xxx\n",
		`{"users":[{"pin":"a\nb\u20ac"}]}`:                      `{"users":[{"xxx":"x\na\u0078"}]}`,
		"k9Xw2mQv: 1\n":                                         "xxxxxxxx: 1\n",
		"kind: [\nsecret: abc\n":                                "kind: [\nxxxxxx: xxx\n",
		"maxPods: !!int abc\n":                                  "maxPods: !!int xxx\n",
		"\xff\xfek\x00i\x00n\x00d\x00:\x00 \x00a\x00b\x00@\x00": `{"kind":"xx@"}`,
	} {
		if got := string(Config([]byte(text))); got != cmp.Or(want, text) {
			t.Errorf("%q became %q, want %q", text, got, cmp.Or(want, text))
		}
	}
}

func TestArgs(t *testing.T) {
	exists := func(path string) bool { return path == "/my disk" }
	for line, want := range map[string]string{ // "": unchanged
		"--reserved-cpus|0-3|-v|2|--address=fe80::1|--fail-swap-on|false|#":           "",
		"--reserved-memory=0:memory=1Gi;1:hugepages-2Mi=2Gi|--root-dir=/my disk":      "",
		"--cpu-manger-policy=static|--version=v1.34.0-gke.1|--hostname-override=N7a":  "",
		"--max-pods=swordfish|--fail-swap-on=flase":                                   "--max-pods=xxxxxxxxx|--fail-swap-on=flase",
		"--manifest-url-header=Auth:Bearer|abc":                                       "--manifest-url-header=Auth:xxxxxx|********",
		"--vendor-token|abc|--storage_driver_password|123456":                         "--vendor-token|********|--storage_driver_password|111111",
		"-storage-driver-password=abc|-pabc|--k9Xw2mQv":                               "-storage-driver-password=********|-********|--********",
		"--max-pods|PROXY=http://me:pw@box":                                           "--max-pods|xxxxx=http://xx:xa@xxx",
		"--config=/etc/k.yaml --token abc|--container-runtime-endpoint=tcp://me:pw@b": "--config=/etc/k.yaml ********|--container-runtime-endpoint=********",
	} {
		if got := strings.Join(Args(strings.Split(line, "|"), exists), "|"); got != cmp.Or(want, line) {
			t.Errorf("%s became %s, want %s", line, got, cmp.Or(want, line))
		}
	}
}

// outcome is what a kubelet makes of its configuration, without the texts that masking may change.
func outcome(s config.Source) string {
	c := s.Config()
	amounts, _ := json.Marshal([]any{c.MaxPods, c.PodsPerCore, c.FailCgroupV1, c.StaticCPU(), c.StaticMemory(), len(c.ReservedMemory)})
	return fmt.Sprint(len(c.Refusals), c.Unreadable, string(amounts))
}

// A kubelet accepts a masked file if it accepts the original, and with the same settings.
func FuzzConfig(f *testing.F) {
	const head = "apiVersion: kubelet.config.k8s.io/v1beta1\nkind: KubeletConfiguration\n"
	for _, text := range []string{"maxPods: 0x10 # c\nother: &a [b]\nmore: *a\n", "maxPods: 1\nmaxPods: 2_0\n", "cpuManagerPolicy: static\nsyncFrequency: 1m0s"} {
		f.Add([]byte(head + text))
	}
	f.Fuzz(func(t *testing.T, blob []byte) {
		blob = bytes.Clone(blob) // the fuzzer reuses its buffer, and config keeps recent sources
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
	})
}

func FuzzArgs(f *testing.F) {
	f.Add("--max-pods|0x10|-v=2|--register-with-taints=a=b:NoSchedule,c:NoExecute|--vmodule=a=2|--feature-gates=AllBeta=true")
	f.Add("--cpu-manager-policy=static|--reserved-memory=0:memory=1Gi|--address=::1|--qos-reserved=memory=5%")
	f.Fuzz(func(t *testing.T, line string) {
		args := strings.Split(line, "|")
		masked := Args(args, func(string) bool { return false })
		if got, want := outcome(config.Source{Line: config.NewLine(masked)}), outcome(config.Source{Line: config.NewLine(args)}); got != want {
			t.Errorf("%q became %q, which gives %s, want %s", args, masked, got, want)
		}
	})
}
