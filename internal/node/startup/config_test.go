package startup_test

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/node/machine"
	"github.com/kubeckpt/ckpt/internal/node/startup"
)

// configOfFile returns the configuration of a kubelet that has only a file with the content doc.
func configOfFile(doc []byte) config.PerRelease {
	return config.Source{Main: &config.File{Name: "config.yaml", Bytes: doc}, Part: true}.Config()
}

// failedToDecode is how the kubelet's error for such a file begins.
const failedToDecode = "failed to load kubelet config file, path: config.yaml, error: failed to load Kubelet config file config.yaml, error failed to decode: "

func TestParseConfig(t *testing.T) {
	for doc, change := range map[string]func(*startup.Config){
		`{}`: func(*startup.Config) {},
		`{"kind":"KubeletConfiguration","port":10250,"cpuManagerPolicy":"static","cpuManagerPolicyOptions":{"full-pcpus-only":"true"}}`: func(c *startup.Config) {
			c.CPUManagerPolicy, c.CPUManagerPolicyOptions = "static", map[string]string{"full-pcpus-only": "true"}
		},
		`{"cpuManagerPolicy":"","evictionHard":null}`: func(*startup.Config) {},
		`{"evictionHard":{}}`:                         func(c *startup.Config) { c.EvictionHard = map[string]string{} },
		`{"reservedMemory":[{"numaNode":1,"limits":{"memory":"1Gi","hugepages-2Mi":5}},null,{"limits":{"memory":null}}]}`: func(c *startup.Config) {
			c.ReservedMemory = []startup.MemoryReservation{{NUMANode: 1, Limits: map[string]string{"memory": "1Gi", "hugepages-2Mi": "5"}}, {}, {Limits: map[string]string{"memory": "0"}}}
		},
		`{"x-ignoreEvictionThreshold":true,"featureGates":{"LoggingAlphaOptions":true}}`: func(c *startup.Config) {
			c.IgnoreEvictionThreshold, c.FeatureGates = true, map[string]bool{"LoggingAlphaOptions": true}
		},
	} {
		want := config.PerRelease{}.In("1.37") // with its defaults
		change(&want)
		got := configOfFile([]byte(doc)).In("1.37")
		if diff := cmp.Diff(want, got, cmpopts.IgnoreUnexported(startup.Config{})); diff != "" {
			t.Errorf("%s: configuration (-want +got):\n%s", doc, diff)
		}
	}
}

// TestBrokenConfigs: the texts are those of kubelet 1.35 and 1.37, if it is
// JSON at all.
func TestBrokenConfigs(t *testing.T) {
	const wrong = "json: cannot unmarshal "
	for doc, want := range map[string]string{
		`{"a":`:                              "unexpected end of JSON input",
		`{"a":1`:                             "unexpected end of JSON input",
		`{} {}`:                              "invalid character '{' after top-level value",
		`[]`:                                 "json: cannot unmarshal array into Go value of type v1beta1.KubeletConfiguration",
		`{"a" 1}`:                            "invalid character '1' after object key",
		`{"cpuManagerPolicy":1}`:             wrong + "number into Go struct field KubeletConfiguration.cpuManagerPolicy of type string",
		`{"systemReserved":{"cpu":1}}`:       wrong + "number into Go struct field KubeletConfiguration.systemReserved of type string",
		`{"systemReserved":[]}`:              wrong + "array into Go struct field KubeletConfiguration.systemReserved of type map[string]string",
		`{"reservedMemory":{}}`:              wrong + "object into Go struct field KubeletConfiguration.reservedMemory of type []v1beta1.MemoryReservation",
		`{"reservedMemory":[5]}`:             wrong + "number into Go struct field KubeletConfiguration.reservedMemory of type v1beta1.MemoryReservation",
		`{"reservedMemory":[{"limits":[]}]}`: wrong + "array into Go struct field MemoryReservation.reservedMemory.limits of type v1.ResourceList",
		`{"reservedMemory":[{"limits":{"memory":"x"}}]}`: "quantities must match the regular expression '^([+-]?[0-9.]+)([eEinumkKMGTP]*[-+]?[0-9]*)$'",
		`{"reservedMemory":[{"numaNode":99999999999}]}`:  wrong + "number 99999999999 into Go struct field MemoryReservation.reservedMemory.numaNode of type int32",
		`{"featureGates":{"A":"x"}}`:                     wrong + "string into Go struct field KubeletConfiguration.featureGates of type bool",
	} {
		parsed, want := configOfFile([]byte(doc)), failedToDecode+want
		if newest := parsed.In(config.NewestRelease()); !newest.Unreadable || newest.Refusals[0].Lines[0] != want {
			t.Errorf("%s: %+v, want %s", doc, newest.Refusals, want)
			continue
		}
		a := startOne(t, startup.Input{Releases: []string{"1.37"}, Config: parsed})
		if a.Starts || a.Stage != startup.StageConfig || a.Error != want {
			t.Errorf("%s: %s %q, want %q", doc, a.Stage, a.Error, want)
		}
	}
}

// TestKeys: the texts are those of kubelet 1.38.
func TestKeys(t *testing.T) {
	for doc, want := range map[string]string{
		`{"clientCertificateKeyAlgorithm":"ML-DSA-44","serverCertificateKeyAlgorithm":"RSA-2048"}`: "",
		`{"clientCertificateKeyAlgorithm":"RSA-1024"}`:                                             `clientCertificateKeyAlgorithm "RSA-1024" is not a supported algorithm`,
		`{"serverCertificateKeyAlgorithm":"ML-DSA-44","tlsMinVersion":"VersionTLS13"}`:             "",
		`{"serverCertificateKeyAlgorithm":"ML-DSA-44","tlsMinVersion":"VersionTLS12"}`:             `tlsMinVersion "VersionTLS12" is incompatible with serverCertificateKeyAlgorithm "ML-DSA-44", ML-DSA requires VersionTLS13`,
	} {
		c := configOfFile([]byte(doc))
		for _, release := range []string{"1.37", "1.38"} { // 1.37 ignores the fields
			a := startOne(t, startup.Input{Releases: []string{release}, Config: c, Lenient: true, Machine: machine.Machine{CPUs: 1, MemoryCapacity: 1 << 30}})
			if good := want == "" || release == "1.37"; good != a.Starts || !good && !strings.Contains(a.Error, "invalid configuration: "+want+", path:") {
				t.Errorf("%s on %s: %t %q", doc, release, a.Starts, a.Error)
			}
		}
	}
}

// The texts and their order are those of ValidateKubeletConfiguration.
func TestNegativePodLimits(t *testing.T) {
	c := configOfFile([]byte(`{"topologyManagerScope":"x","podsPerCore":-2,"maxPods":-1}`))
	const want = "error: [invalid configuration: maxPods (--max-pods) -1 must not be a negative number, " +
		"invalid configuration: podsPerCore (--pods-per-core) -2 must not be a negative number, invalid configuration: topologyManagerScope "
	a := startOne(t, startup.Input{Releases: []string{"1.37"}, Config: c, Machine: machine.Machine{CPUs: 1, MemoryCapacity: 1 << 30}})
	if a.Starts || !strings.Contains(a.Error, want) {
		t.Errorf("starts: %t, error %q, want %q", a.Starts, a.Error, want)
	}
}
