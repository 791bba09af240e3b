package command

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/testkit/effort"
	"github.com/kubeckpt/ckpt/internal/testkit/fakenode"
)

func inDocker(n *fakenode.Node) {
	n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/docker start -a kubelet\n"
}

// launchInDocker has Docker run the kubelet, so that ckpt can read neither its flags nor its release.
func launchInDocker(n *fakenode.Node) *launcher {
	l := newLauncher(n, "etc/kubelet.yaml", true /* inFlags */)
	inDocker(n)
	l.flags["--config"], l.flagPlace = "/etc/kubelet.yaml", "the kubelet's command line"
	l.writeFlags = func(args []string) { l.hiddenArgs = args }
	return l.applyFlags()
}

func (o *operator) givesFlags() bool { return o.launcher != nil && o.launcher.hiddenArgs != nil }

// wholeQuestion adds the kubelet's real flags and release to the question, if ckpt cannot read them.
func (o *operator) wholeQuestion() []string {
	if !o.givesFlags() {
		return o.question
	}
	return append([]string{"--kubelet", o.Release, "--kubelet-flags", strings.Join(o.launcher.hiddenArgs, " ")}, o.question...)
}

// requireRealFlags fails unless the arguments of a printed command have the flags that the kubelet has now.
func (o *operator) requireRealFlags(args []string) {
	if !o.givesFlags() {
		return
	}
	i := slices.Index(args, "--kubelet-flags")
	if i < 0 || !slices.Equal(slices.Sorted(strings.FieldsSeq(args[i+1])), slices.Sorted(slices.Values(o.launcher.hiddenArgs))) {
		o.T.Errorf("a step runs ckpt %q, but the kubelet has the flags %q:\n%s", args, o.launcher.hiddenArgs, &o.log)
	}
}

// followWithGivenFlags is the part of TestAdviceEndsWell whose steps edit flags that ckpt cannot read.
func followWithGivenFlags(t *testing.T) {
	for title, c := range effort.FewOf(2, map[string]struct {
		flags      map[string]string
		question   string
		isFileLost bool
	}{
		"a field":             {question: "--set cpuManagerPolicy=none"},
		"a flag":              {question: "--set cpu-manager-policy=none"},
		"a check":             {question: "--set reservedSystemCPUs=0-3"},
		"one manager":         {question: "--set reservedSystemCPUs=0-3 --only cpu"},
		"gates":               {question: "--set reservedSystemCPUs=0-3 --gates CPUManagerPolicyBetaOptions=true"},
		"an undo":             {flags: map[string]string{"--reserved-cpus": "0-3"}, isFileLost: true},
		"two faults of flags": {flags: map[string]string{"--feature-gates": "Foo=true", "--cpu-manager-policy": "none"}, isFileLost: true},
		"a key": {flags: map[string]string{"--cpu-manager-policy-options": "strict-cpu-reservation=false"},
			question: "--set cpuManagerPolicyOptions.strict-cpu-reservation=true"},
	}) {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			o := newOperator(newFakeNode(t), strings.Fields(c.question))
			o.StartContainers()
			if c.isFileLost {
				o.Files[fakenode.CPUFile] = []byte{}
			}
			o.launcher = launchInDocker(o.Node)
			maps.Copy(o.launcher.flags, c.flags)
			o.launcher.applyFlags()
			if _, isBad := o.verify(); !isBad {
				t.Fatalf("want a bad answer at first:\n%s", &o.log)
			}
			o.followAdvice()
			if said, _ := o.verify(); !said.Good {
				t.Errorf("want a good answer in the end:\n%s", &o.log)
			}
		})
	}
}

func TestPrintedCommandsFollowTheEditsOfFlags(t *testing.T) {
	const applySettings = "give the kubelet the settings that your flags describe"
	inUnit := func(n *fakenode.Node) {
		n.Others[kubeletUnit] = "[Service]\nExecStart=/usr/bin/kubelet --config=/var/lib/kubelet/config.yaml --cpu-manager-policy=static\n"
		n.Others["new.yaml"] = strings.Replace(toJSON(n.Config), "{", `{"maxPods":50,`, 1)
	}
	onTalos := func(n *fakenode.Node) { launchByTalos("v1.14.1", false /* inFlags */)(n) }
	withEmptyFile := func(n *fakenode.Node) { inDocker(n); n.Files[fakenode.CPUFile] = []byte{} }
	for title, c := range effort.FewOf(3, map[string]struct {
		change      func(*fakenode.Node)
		flags, line string
		want        []string // in this order
		unsaid      string
	}{
		"the note on a safe change": {change: inDocker, flags: "--cpu-manager-policy none --max-pod 50", line: "verify --root ROOT",
			want: []string{"afterwards: sudo ckpt verify --root ROOT --kubelet-flags '--max-pods 50 --cpu-manager-policy=static' --kubelet 1.37 --set"}},
		"an alternative that skips one edit": {change: withEmptyFile, flags: "--cpu-manager-policy=none --feature-gates=Foo=true", line: "explain --root ROOT",
			want: []string{"--kubelet-flags --cpu-manager-policy=static ", "keep the policy off", "--kubelet-flags --cpu-manager-policy=none "}},
		"an alternative with an edit": {change: func(n *fakenode.Node) { inDocker(n); n.Offline[14] = true },
			flags: "--reserved-cpus=0,14", line: "verify --root ROOT",
			want: []string{"offline on purpose", "sudo ckpt fix --root ROOT --kubelet-flags --reserved-cpus=0 "}},
		"the choices of fix": {change: withEmptyFile, flags: "--reserved-cpus=0-3", line: "fix --dry-run --root ROOT",
			want: []string{"--kubelet-flags --reserved-cpus=0-1 ", "repair only the files", "--kubelet-flags --reserved-cpus=0-3 "}},
		"all of the JSON": {change: withEmptyFile, flags: "--reserved-cpus=0-3", line: "verify -o json --root ROOT",
			want: []string{`"tool": "ckpt fix --root ROOT --kubelet-flags --reserved-cpus=0-1 `}, unsaid: "--reserved-cpus=0-3"},
		"an archive": {change: withEmptyFile, flags: "--reserved-cpus=0-3", line: "verify ROOT/node.tar.gz",
			want: []string{"on the node: sudo ckpt fix --kubelet-flags --reserved-cpus=0-1 --kubelet 1.37\n"}},
		"no flag is left": {change: withEmptyFile, flags: "--feature-gates=Foo=true", line: "verify --root ROOT",
			want: []string{"sudo ckpt fix --root ROOT --kubelet-flags '' "}},
		"secrets": {change: withEmptyFile, flags: "--reserved-cpus=0-3 --node-labels=token=hunter2", line: "verify --root ROOT",
			want: []string{"--node-labels=token=REDACTED", "--reserved-cpus=0-1'"}, unsaid: "hunter2"},
		"a second option": {change: inDocker, flags: "--cpu-manager-policy-options=full-pcpus-only=false",
			line: "verify --root ROOT --set cpuManagerPolicyOptions.strict-cpu-reservation=true",
			want: []string{"repeat the flag", "only=false --cpu-manager-policy-options=strict-cpu-reservation=true'"}},
		"a value to correct": {change: withEmptyFile, flags: "--max-pods=x", line: "verify --root ROOT",
			want: []string{"make the same change in --kubelet-flags", "--kubelet-flags --max-pods=x "}},
		"making room": {change: inDocker, flags: "--max-pods=2", line: "verify --root ROOT",
			want: []string{"make room", "put any new value of --max-pods into --kubelet-flags", "daemon-reload"}},
		"no configuration file": {change: func(n *fakenode.Node) { n.Config = nil }, flags: "--reserved-cpus=0-1", line: "verify --root ROOT --only cpu",
			want: []string{"in the kubelet's command line set --cpu-manager-policy=static"}},
		"a release that only the container shows": {change: onTalos, flags: "--reserved-cpus=0-1", line: "verify --root ROOT --set reservedSystemCPUs=0-3",
			want: []string{"ckpt verify --kubelet-flags --reserved-cpus=0-3 --kubelet 1.37\n"}, unsaid: applySettings},
		"the node's own flags": {change: inUnit, flags: "--cpu-manager-policy=static", line: "verify --root ROOT --set cpuManagerPolicy=none",
			want: []string{"ckpt fix --root ROOT --kubelet-flags --cpu-manager-policy=none\n"}, unsaid: applySettings},
		"other settings": {change: inUnit, flags: "--cpu-manager-policy=static",
			line: "verify --root ROOT --config /new.yaml --set cpuManagerPolicy=none --set maxPods=60",
			want: []string{"in /new.yaml set maxPods: 60", applySettings, "set --cpu-manager-policy=none", "daemon-reload", "ckpt fix"}},
		"a copy of the configuration": {change: func(n *fakenode.Node) { inUnit(n); n.Others["new.yaml"] = toJSON(n.Config) },
			flags: "--cpu-manager-policy=static", line: "verify --root ROOT --config /new.yaml --set reservedSystemCPUs=0-3",
			want: []string{"in /new.yaml set", "have the edited values too", "ckpt verify"}, unsaid: applySettings},
		"an edit that ends the difference": {change: func(n *fakenode.Node) { withEmptyFile(n); inUnit(n) },
			flags: "--reserved-cpus=0-3", line: "verify --root ROOT", want: []string{"set --reserved-cpus=0-1", "ckpt fix"}, unsaid: applySettings},
		"other flags before the drain": {change: func(n *fakenode.Node) { inUnit(n); addBrace(n, fakenode.CPUFile) },
			flags: "--cpu-manager-policy=static --max-pods=50", line: "verify --root ROOT --set cpuManagerPolicy=none",
			want: []string{applySettings, "ckpt fix", "kubectl drain"}},
		"assumed gates": {change: withEmptyFile, line: "verify --root ROOT --gates CPUManagerPolicyAlphaOptions=true",
			want: []string{"--kubelet-flags '' --gates", "already has the feature gates"}},
		"a repair before the drain": {change: func(n *fakenode.Node) { inUnit(n); addBrace(n, fakenode.CPUFile) },
			flags: "--cpu-manager-policy=static", line: "verify --root ROOT --set cpuManagerPolicy=none",
			want: []string{"--kubelet-flags --cpu-manager-policy=static\n", "kubectl drain", "--kubelet-flags --cpu-manager-policy=none\n"}},
	}) {
		t.Run(title, func(t *testing.T) {
			t.Parallel()
			n := newFakeNode(t)
			n.StartContainers()
			c.change(n)
			newOperator(n, nil).inTree(false /* kubeletRuns */, func(dir string) {
				if strings.HasSuffix(c.line, ".tar.gz") {
					says(t, "collect --root "+dir+" --kubelet-flags "+c.flags+" "+dir+"/node.tar.gz", exitGood)
				}
				args := strings.Fields(strings.ReplaceAll(c.line, "ROOT", dir))
				_, out, errs := runCkpt(append(args, "--kubelet", n.Release, "--kubelet-flags", c.flags)...)
				rest := strings.ReplaceAll(out, dir, "ROOT")
				for _, text := range c.want {
					var found bool
					if _, rest, found = strings.Cut(rest, text); !found {
						t.Fatalf("ckpt says\n%s%swant %q in this order", out, errs, c.want)
					}
				}
				if c.unsaid != "" && strings.Contains(out, c.unsaid) {
					t.Errorf("ckpt says\n%swant no %q", out, c.unsaid)
				}
			})
		})
	}
}

func TestStepToOneOfManyNodesRepeatsTheQuestion(t *testing.T) {
	n := madeHere(t)
	n.Write("a")
	n.Write("b")
	for question, verb := range map[string]string{
		" --kubelet-flags --reserved-cpus=0-1 --kubelet 1.37 --set reservedSystemCPUs=0-3":                              "verify",
		" --kubelet-flags --reserved-cpus=0-3 --gates CPUManagerPolicyAlphaOptions=true --only cpu --kubelet 1.36,1.37": "explain",
	} {
		says(t, "verify a b"+question, exitBad, "ckpt "+verb+question+" a\n")
		says(t, verb+question+" a", exitBad, "which prod/cache-0 uses")
	}
}
