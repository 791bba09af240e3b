package command

import (
	"slices"
	"strings"
	"testing"
)

// Real kubelets from 1.30.3 to 1.38.0 have printed these errors.
func TestExplainPrerequisiteErrors(t *testing.T) {
	const (
		failed   = `"command failed" err="failed to `
		running  = failed + "run Kubelet: "
		creating = running + "failed to create kubelet: "
		userns   = creating + "create user namespace manager: "
		noPEM    = `\" into cert/key pair: tls: failed to find any PEM data in certificate input"`
		noFile   = ": no such file or directory"
		noConfig = `invalid configuration: no configuration has been provided, try setting KUBERNETES_MASTER environment variable"`
		notYAML  = `error loading config file \"/` + ownKubeconfig + `\": yaml: control characters are not allowed"`
		noCA     = failed + "construct kubelet dependencies: unable to load client CA file /" + clientCA + ": "
	)
	explain := func(text string) (int, string) {
		return runWithInput("E0109 19:04:00.650494     916 run.go:72] "+text+"\n", "explain", "-", "--root", t.TempDir())
	}
	for text, want := range map[string]string{
		running + `running with swap on is not supported, please disable swap or set --fail-swap-on flag to false"`:     "swap is on",
		running + "unable to load bootstrap kubeconfig: stat /" + bootstrapFile + noFile + `"`:                          "a damaged kubeconfig, or a failed join",
		running + "unable to load kubeconfig: " + noConfig:                                                              "its kubeconfig is damaged or unreadable",
		running + "invalid kubeconfig: " + noConfig:                                                                     "its kubeconfig is damaged or unreadable",
		running + "unable to load kubeconfig: " + notYAML:                                                               "its kubeconfig is damaged or unreadable",
		running + "invalid kubeconfig: " + notYAML:                                                                      "its kubeconfig is damaged or unreadable",
		running + `invalid kubeconfig: error loading config file \"/a\": read /a: is a directory"`:                      "is a directory",
		noCA + "open /" + clientCA + noFile + `"`:                                                                       clientCA + " is missing or unusable",
		noCA + "error creating pool from /" + clientCA + `: data does not contain any valid RSA or ECDSA certificates"`: clientCA + " is missing or unusable",
		userns + `kubelet mappings: error retrieving additional uids for user \"kubelet\": exit status 1"`:              "/etc/subuid",
		userns + `kubelet mappings: error retrieving additional gids for user \"kubelet\""`:                             "/etc/subgid",
		running + "unable to load kubeconfig: stat /" + ownKubeconfig + noFile + `"`:                                    ownKubeconfig + " is missing",
		running + "invalid kubeconfig: invalid configuration: [unable to read client-cert /" + clientPair + " for u due to open /" + clientPair + noFile +
			`, unable to read client-key]"`: clientPair + " is missing",
		running + `failed to initialize client certificate manager: could not convert data from \"/` + clientPair + noPEM: clientPair + " is damaged",
		creating + `failed to initialize certificate manager: failed to initialize server certificate manager: could not convert data from \"/` +
			serverPair + noPEM: serverPair + " is damaged",
		creating + "failed to initialize file based certificate manager: unable to set up dynamic certificate manager for kubelet server cert files: " +
			`tls: private key does not match public key"`: "delete kubelet.crt",
		`"Failed to listen and serve" err="tls: failed to find any PEM data in certificate input"`:                                       "delete kubelet.crt",
		failed + "construct kubelet dependencies: error reading /" + selfSignedKey + `, certificate and key must be supplied as a pair"`: "delete kubelet.crt",
		userns + `kubelet user assigned IDs are not enough to support 110 pods"`:                                                         "/etc/subuid",
		userns + `kubelet user assigned ID 65536 with assigned IDs length 4294901760 ends past the last mappable ID 4294967294"`:         "/etc/subuid",
		userns + `record pod mappings: id 1357774848 is out of range"`:                                                                   "outside the kubelet's range",
	} {
		if code, said := explain(text); code != exitBad || !strings.Contains(said, want) || strings.Count(said, "did not start") != 1 {
			t.Errorf("%s: exit code %d, want 1, one failure and %q:\n%s", text, code, want, said)
		}
	}
	if _, said := explain(running + `unable to load bootstrap kubeconfig: invalid configuration: no server found"`); strings.Contains(said, "expired") {
		t.Errorf("a faulty bootstrap kubeconfig is blamed on the client certificate:\n%s", said)
	}
	// Other faults keep the kubelet's own words.
	for text, want := range map[string]string{
		running + "unable to load bootstrap kubeconfig: " + noConfig:                    "no configuration has been provided",
		running + "unable to load bootstrap kubeconfig: " + notYAML:                     "control characters",
		userns + `kubelet mappings: user: lookup username kubelet: connection refused"`: "lookup username kubelet",
	} {
		if _, said := explain(text); !strings.Contains(said, want) || strings.Contains(said, "damaged") || strings.Contains(said, "subuid") {
			t.Errorf("%s: want only a quote with %q:\n%s", text, want, said)
		}
	}
	// A running kubelet logs this error, by its source.
	if _, said := explain(`"Unable to store the new cert/key pair" err="could not convert data from \"/` + clientPair + noPEM); strings.Contains(said, "did not start") {
		t.Errorf("a failed rotation is taken for a failed start:\n%s", said)
	}
}

func TestExplainPrerequisiteErrorsOfOtherPrograms(t *testing.T) {
	for program, text := range map[string]string{
		"Multus":             `failed to initialize the certificate manager: could not convert data from "/etc/cni/certs/client.pem" into cert/key pair`,
		"the API server":     `"command failed" err="unable to load client CA file: open /etc/kubernetes/pki/ca.crt: no such file or directory"`,
		"a newer API server": `"command failed" err="missing content for CA bundle \"client-ca-bundle::/etc/kubernetes/pki/ca.crt\""`,
		"a controller":       "unable to load kubeconfig: invalid configuration: no configuration has been provided",
	} {
		code, said := runWithInput("E0109 10:00:00.000000 1 main.go:80] "+text+"\n", "explain", "-", "--root", t.TempDir())
		if code != exitUndecided || strings.Contains(said, "did not start") {
			t.Errorf("the error of %s: exit code %d, want 3 and no failed kubelet:\n%s", program, code, said)
		}
	}
}

// Real kubelets 1.35.4 and 1.37.2 have printed errors with these words.
func TestExplainKubeconfigAndClientCA(t *testing.T) {
	const (
		noKey        = "unable to read client-key /etc/platform/a.pem for me due to open /etc/platform/a.pem: no such file or directory"
		isDamaged    = "its kubeconfig is damaged or unreadable"
		keyIsGone    = "did not start: /etc/platform/a.pem is missing."
		bundle       = `\"client-ca-bundle::/` + clientCA + `\"`
		caIsUnusable = "did not start: /" + clientCA + " is missing or unusable."
	)
	noCertificate, noAuthority := strings.Replace(noKey, "client-key", "client-cert", 1), strings.Replace(noKey, "client-key", "certificate-authority", 1)
	cases := map[string][]string{
		"missing content for CA bundle " + bundle: {caIsUnusable, "missing content"},
		"error loading CA bundle for " + bundle + ": data does not contain any valid RSA or ECDSA certificates": {caIsUnusable, "error  data does not contain"},
	}
	for _, prefix := range []string{"unable to load kubeconfig: invalid configuration: ", "invalid kubeconfig: invalid configuration: "} {
		cases[prefix+"default cluster has no server defined"] = []string{isDamaged, "error  default cluster has no server"}
		cases[prefix+"[context was not found for specified context: other, cluster has no server defined]"] = []string{isDamaged, "context was not found"}
		cases[prefix+"[unable to read client-cert /etc/plat>"] = []string{"names an unreadable file", "error  client-cert /etc/plat"} // cut by a pager
		for _, reason := range []string{noKey, noCertificate, noAuthority, "[" + noCertificate + ", " + noKey + "]"} {
			cases[prefix+reason] = []string{keyIsGone}
		}
	}
	for text, want := range cases {
		for _, input := range []string{failedKubelet + text + `"`, text} {
			code, said := runWithInput(input+"\n", "explain", "-", "--root", t.TempDir())
			lacks := func(part string) bool { return !strings.Contains(said, part) }
			if code != exitBad || slices.ContainsFunc(want, lacks) || strings.Count(said, "did not start") != 1 || strings.Contains(said, "2 times") {
				t.Errorf("%s: exit code %d, want 1, one failure and %q:\n%s", input, code, want, said)
			}
		}
	}

	// Nothing shows that this file is the client CA file.
	code, said := runWithInput(failedKubelet+"open /"+clientCA+`: no such file or directory"`+"\n", "explain", "-", "--root", t.TempDir())
	if code != exitUndecided || !strings.Contains(said, clientCA) {
		t.Errorf("exit code %d, want 3 and a quote:\n%s", code, said)
	}
}

const failedKubelet = `E0109 19:04:00.650494     916 run.go:72] "command failed" err="failed to run Kubelet: `

// client-go logs all users if two have the same name. It prints a key as a list of numbers.
func TestExplainMasksTheUsersOfAKubeconfig(t *testing.T) {
	const duplicate = `error loading config file \"/etc/k.conf\": error converting *[]NamedAuthInfo into *map[string]*api.AuthInfo: ` +
		`duplicate name \"me\" in list: [{me { [] [] [] map[] admin swordfish}} {me { []  [45 45 66 69 71] [] map[] <nil> []}}]"`
	for _, prefix := range []string{"invalid kubeconfig: ", "unable to load kubeconfig: ", "unable to load bootstrap kubeconfig: "} {
		line := failedKubelet + prefix + duplicate + "\n"
		inputs := []string{line}
		for i := range len("in list: [") { // a terminal has wrapped the line
			at := strings.Index(line, "in list") + i
			inputs = append(inputs, line[:at]+"\n"+line[at:])
		}
		for _, input := range inputs {
			for _, format := range []string{"text", "json"} {
				_, said := runWithInput(input, "explain", "-", "-o", format, "--root", t.TempDir())
				if !strings.Contains(said, "duplicate") || strings.Contains(said, "swordfish") || strings.Contains(said, "45 66") {
					t.Errorf("%s: want the error without the list:\n%s", input, said)
				}
			}
		}
		if _, said := runWithInput(line, "explain", "-", "--show-secrets", "--root", t.TempDir()); !strings.Contains(said, "swordfish") {
			t.Errorf("--show-secrets does not show the list:\n%s", said)
		}
	}
}

func TestExplainMasksATokenInAPath(t *testing.T) {
	const path = "/" + clientPair + madeUpToken
	line := failedKubelet + "invalid kubeconfig: invalid configuration: unable to read client-key " + path + " for me due to open " + path +
		`: no such file or directory"` + "\n"
	for _, format := range []string{"text", "json"} {
		_, said := runWithInput(line, "explain", "-", "-o", format, "--root", t.TempDir())
		if !strings.Contains(said, "is missing") || strings.Contains(said, madeUpToken[7:]) {
			t.Errorf("want the error without the token:\n%s", said)
		}
	}
	if _, said := runWithInput(line, "explain", "-", "--show-secrets", "--root", t.TempDir()); !strings.Contains(said, path+" is missing") {
		t.Errorf("--show-secrets does not show the path:\n%s", said)
	}
	const namedAfterHost = "/etc/k8sworker01.key"
	line = strings.ReplaceAll(line, path, namedAfterHost)
	if _, said := runWithInput(line, "explain", "-", "--root", t.TempDir()); !strings.Contains(said, namedAfterHost+" is missing") {
		t.Errorf("an ordinary path is masked:\n%s", said)
	}
}

func TestExplainMasksAWholeTokenInAnyElementOfAPath(t *testing.T) {
	explain := func(template, path string) string {
		_, said := runWithInput(failedKubelet+strings.ReplaceAll(template, "PATH", path)+`"`+"\n", "explain", "-", "-o", "json", "--root", t.TempDir())
		return said
	}
	for _, template := range []string{
		"invalid kubeconfig: invalid configuration: unable to read client-key PATH for me due to open PATH: no such file or directory",
		"unable to load client CA file PATH: open PATH: no such file or directory",
	} {
		for _, token := range []string{madeUpToken, tokenOfLetters} {
			for _, path := range []string{"/etc/" + token + "/own.pem", "/etc/pki" + token + "/own.pem", "/etc/own.pem" + token} {
				if said := explain(template, path); !strings.Contains(said, "is missing") || strings.Contains(said, token[7:]) {
					t.Errorf("%s: want the error without the token:\n%s", path, said)
				}
			}
		}
		const ordinary = "/etc/productioncluster/own.pem"
		if said := explain(template, ordinary); !strings.Contains(said, ordinary+" is missing") {
			t.Errorf("an ordinary path is masked:\n%s", said)
		}
	}
}
