package command

import (
	"encoding/json"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

// unmetPrerequisites has a fault for each finding, under a part of its text.
var unmetPrerequisites = map[string][]nodeChange{
	"swap is on":                    {turnSwapOn},
	"expired":                       {expireClient},
	"expired on":                    {embedExpired},
	"current-context":               {emptyKubeconfig},
	"may contain a secret":          {withUser(pairInFiles(clientPair, clientPair+madeUpToken))},
	"own.key is missing":            {withUser(pairInFiles(clientPair, ownKey))},
	"ca.crt is damaged":             {trustClientCA, emptyClientCA},
	"has no line":                   {withIDRange(defaultIDs, 110*defaultIDs), withoutNodeFile("etc/subuid")},
	"enough for 1 pod":              {withIDRange(defaultIDs, defaultIDs)},
	"outside":                       {withIDRange(defaultIDs, 110*defaultIDs), withRecordAt(lastBlock)},
	"131072 user IDs":               {func(n *fakenode.Node) { n.RecordUserNamespace(fakenode.CachePod, wideIDs) }},
	"damaged user namespace record": {func(n *fakenode.Node) { n.Files[recordOfCache] = []byte("{") }},
}

var scopesOfFix = []string{"", "--only cpu", "/var/lib/kubelet/cpu_manager_state"}

// joinedServiceNode is like serviceNode, for a node with credentials whose CPU file needs a repair.
func joinedServiceNode(t *testing.T, state string, changes ...nodeChange) {
	serviceNode(t, state, func(n *fakenode.Node) {
		joinCluster(n)
		n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
		changedNode(n, changes...)
	})
}

// loseDevices empties the device file of a node on which a pod has a GPU.
func loseDevices(n *fakenode.Node) {
	n.Files[fakenode.DeviceFile] = nil
	n.EditAllocated(func(pods map[string]kubelet.PodResources) {
		pods[fakenode.DPDKPod].ContainerResources["worker"].Requests["example.com/gpu"], _ = kubelet.ParseQuantity("1")
	})
}

func TestFixKeepsAKubeletThatLacksAPrerequisite(t *testing.T) {
	const otherFlags = "--allow-loss --kubelet-flags=--max-pods=90"
	for fault, changes := range unmetPrerequisites {
		t.Run(fault, func(t *testing.T) {
			joinedServiceNode(t, "active running", changes...)
			for _, args := range append(scopesOfFix, "--allow-loss", ownFlags, otherFlags) {
				wantRefusalFor(t, fault, args)
			}
		})
	}
}

var verifyInRefusal = regexp.MustCompile(`(?s)would not come back.*run (?:sudo )?ckpt (verify.*), and follow its advice`)

// wantRefusalFor checks that ckpt fix leaves the kubelet running, and names a ckpt verify that shows the fault.
func wantRefusalFor(t *testing.T, fault, args string) {
	t.Helper()
	code, said := runWithInput("", strings.Fields("fix --yes --root host "+args)...)
	wantVerbs(t, "")
	advice := verifyInRefusal.FindStringSubmatch(said)
	if code != exitBad || advice == nil {
		t.Fatalf("fix %s: exit code %d, want 1 and a refusal:\n%s", args, code, said)
	}
	says(t, advice[1], exitBad, fault)
}

// The user's flags may be only some of the kubelet's.
func TestFixWithSomeFlagsBesideAPrerequisite(t *testing.T) {
	const someFlags = "--allow-loss --kubelet-flags=--max-pods=90"
	allowSwap := withKubeletFlag("--fail-swap-on=false")
	copyConfig := func(n *fakenode.Node) {
		text, err := json.Marshal(n.Config)
		if err != nil {
			n.T.Fatal(err)
		}
		n.Others["etc/other.yaml"] = string(text)
	}
	for title, c := range map[string]struct {
		changes     []nodeChange
		args, fault string
	}{
		"a flag allows swap":              {[]nodeChange{turnSwapOn, allowSwap}, someFlags, ""},
		"that flag overrides the file":    {[]nodeChange{turnSwapOn, allowSwap, withSetting("failSwapOn", true)}, someFlags, ""},
		"another file omits the field":    {[]nodeChange{turnSwapOn, copyConfig, allowSwap}, "--allow-loss --kubelet-flags=--config=/etc/other.yaml", ""},
		"a given flag refuses swap":       {[]nodeChange{turnSwapOn, allowSwap}, "--allow-loss --kubelet-flags=--fail-swap-on=true", "swap is on"},
		"a given flag allows swap":        {[]nodeChange{turnSwapOn}, "--allow-loss --kubelet-flags=--fail-swap-on=false", ""},
		"a flag replaces a bad pair":      {[]nodeChange{withNodeFile(selfSignedCert, ""), withKubeletFlag("--rotate-server-certificates")}, someFlags, ""},
		"a given flag selects a bad pair": {[]nodeChange{withNodeFile(serverPair, "")}, "--allow-loss --kubelet-flags=--rotate-server-certificates", "is damaged"},
		"a flag names a bad client CA":    {[]nodeChange{withKubeletFlag(clientCAFlag), emptyClientCA}, someFlags, "ca.crt is damaged"},
		"a given flag replaces that CA":   {[]nodeChange{trustClientCA, emptyClientCA}, "--allow-loss --kubelet-flags=--client-ca-file=/etc/new.crt", ""},
	} {
		t.Run(title, func(t *testing.T) {
			// The given flags lack --max-pods=100, so they always describe a change.
			joinedServiceNode(t, "active running", append(c.changes, withKubeletFlag("--max-pods=100"))...)
			if c.fault != "" {
				wantRefusalFor(t, c.fault, c.args)
				return
			}
			says(t, "fix --yes --root host "+c.args, exitGood)
			wantVerbs(t, "stop")
		})
	}

	// A flag that repeats the node's own setting is no change to ask about.
	joinedServiceNode(t, "active running", turnSwapOn, withKubeletFlag("--max-pods=100"))
	says(t, "fix --yes --allow-loss --root host --kubelet-flags=--fail-swap-on=true", exitBad, "ckpt verify --root host, and follow")
}

func TestFixPointsToTheCure(t *testing.T) {
	n := joinedNode(t, turnSwapOn)
	n.Files[fakenode.CPUFile] = nil
	says(t, "fix --yes --root "+withKubelet(t, n, true), exitBad, "swapoff", `Start with the step marked "fix"`)
}

func TestUndoKeepsAKubeletThatLacksAPrerequisite(t *testing.T) {
	joinedServiceNode(t, "active running")
	says(t, "fix --yes --root host", exitGood)
	wantVerbs(t, "stop start")
	setContent(t, "host/proc/swaps", noSwap+"/swap.img file 1 0 -2\n")
	says(t, "fix --undo --yes --root host", exitBad, "swap is on", "would not come back")
	wantVerbs(t, "")
}

// The damaged CPU file is all that keeps the kubelet from losing the devices of running pods, once the other fault is cured.
func TestFixNeedsConsentBesideAnUnmetPrerequisite(t *testing.T) {
	for fault, changes := range unmetPrerequisites {
		t.Run(fault, func(t *testing.T) {
			joinedServiceNode(t, "activating auto-restart", append(changes, loseDevices)...)
			before := contents(t, "host")
			for _, args := range scopesOfFix {
				says(t, "fix --yes --root host "+args, exitBad, fault, "devices that are in use")
				wantVerbs(t, "")
			}
			if contents(t, "host") != before {
				t.Error("ckpt fix has changed the node")
			}
		})
	}
}

// The node without swap is the oracle for what ckpt fix does and says beside swap.
func TestFixWarnsAlikeBesideAnUnmetPrerequisite(t *testing.T) {
	type outcome struct {
		said, verbs string
		hasWritten  bool
	}
	fix := func(t *testing.T, state, args string, changes ...nodeChange) (o outcome) {
		t.Run("", func(t *testing.T) {
			joinedServiceNode(t, state, changes...)
			before := contentOf(t, dir+fakenode.CPUFile)
			_, o.said = runWithInput("", strings.Fields("fix --yes --root host "+args)...)
			verbs, _ := os.ReadFile("log") // missing if systemctl was told nothing
			o.verbs, o.hasWritten = string(verbs), contentOf(t, dir+fakenode.CPUFile) != before
		})
		return o
	}
	risks := map[string]nodeChange{
		"lost devices":    loseDevices,
		"rejected pods":   withSetting("maxPods", 1),
		"a possible loss": withUnitLine("ExecStartPre=/usr/bin/find /var/lib/kubelet -name memory_manager_state -delete"),
	}
	for title, risk := range risks {
		for _, state := range effort.Few(1, []string{"inactive dead", "activating auto-restart"}) {
			for _, args := range append(scopesOfFix, "--allow-loss", "--only cpu --allow-loss", "--only cpu -o json") {
				want, got := fix(t, state, args, risk), fix(t, state, args, risk, turnSwapOn)
				if got.verbs != want.verbs || got.hasWritten != want.hasWritten {
					t.Errorf("%s, %s, %q: got %+v, want %+v", title, state, args, got, want)
				}
				for line := range strings.Lines(want.said) {
					isWarning := strings.Contains(line, "impact") || strings.Contains(line, "Do not start") || strings.Contains(line, "cannot tell how")
					if isWarning && !strings.Contains(got.said, line) {
						t.Errorf("%s, %s, %q: the line %q is missing in:\n%s", title, state, args, line, got.said)
					}
				}
			}
		}
	}
}

// The cure of a prerequisite does not keep any pod from being rejected.
func TestCureOfAPrerequisiteAvoidsNoImpact(t *testing.T) {
	joinedServiceNode(t, "inactive dead", withSetting("maxPods", 1), withIDsPerPod(3*defaultIDs))
	const line = "fix --dry-run --allow-loss --root host"
	saysInOrder(t, line, "to avoid this impact")
	saysNot(t, line, "set idsPerPod")
}

func TestBootRepairsBesideAnUnmetPrerequisite(t *testing.T) {
	for fault, changes := range unmetPrerequisites {
		n := changedNode(newFakeNode(t), joinCluster, afterBoot)
		n.ReplaceText(fakenode.CPUFile, "8,10,12", "8,10,13")
		says(t, "fix --boot --root "+withKubelet(t, changedNode(n, changes...), false), exitGood, "Done: wrote cpu_manager_state", fault)
	}
}
