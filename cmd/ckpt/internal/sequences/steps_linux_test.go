package sequences

import (
	"regexp"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/kubeckpt/ckpt/cmd/ckpt/command"
)

// mistakes are replacements in the configuration with which no kubelet starts.
var mistakes = [][2]string{
	{`{`, `{{`},
	{`"reservedMemory"`, `"reservedMemry"`},
	{`"reservedSystemCPUs":"0-1"`, `"reservedSystemCPUs":"0-99"`},
}

// playMistake has an operator break the configuration, restart the kubelet, and spoil state files in the hope that this helps.
// The operator then follows ckpt's steps.
func (n *node) playMistake() {
	config, mistake := n.original[configFile], pick(n, mistakes...)
	n.t.Logf("replace %s by %s in the configuration, and restart the kubelet", mistake[0], mistake[1])
	n.write(configFile, file{true, strings.Replace(config.text, mistake[0], mistake[1], 1)})
	n.stopKubelet()
	n.startKubelet()
	for _, name := range []string{cpuFile, memoryFile} {
		if n.oneIn(2) {
			n.t.Log("delete", name)
			n.spoil(name, file{}, fault{from: n.original[name]})
		} else if n.oneIn(2) {
			n.damage(name)
		}
	}
	n.followSteps(pick(n, "sudo ckpt verify --root "+root, "sudo ckpt fix --root "+root))
	n.write(configFile, config) // the operator may have given up before this step
}

var (
	stepRow      = regexp.MustCompile(`(?m)^  (?:fix|next|then) +(.*)`)
	recoveryList = regexp.MustCompile(`take these steps:\n((?:  .*\n)+)`)
)

func stepsIn(output string) (steps []string) {
	if list := recoveryList.FindStringSubmatch(output); list != nil {
		return strings.Split(strings.TrimSpace(list[1]), "\n  ")
	}
	for _, row := range stepRow.FindAllStringSubmatch(output, -1) {
		steps = append(steps, row[1])
	}
	return steps
}

// followSteps takes the first step and those that ckpt prints, with a pause after each. The steps of a new answer replace the
// remaining ones. The operator gives up at a step that accepts a loss, or that needs more than this node has, such as kubectl.
func (n *node) followSteps(first string) {
	const maxSteps = 12
	steps, lastCode := []string{first}, 0
	for taken := 0; len(steps) > 0; taken++ {
		step := steps[0]
		steps = steps[1:]
		if taken == maxSteps {
			n.t.Fatal("the steps go round in a circle")
		}
		n.t.Log("the operator takes the step:", step)
		var output string
		switch {
		case step == "sudo ckpt fix --root "+root:
			r := &run{request: request{consent: flagYes}}
			n.execute(r)
			lastCode, output = r.code, r.output
		case step == "sudo ckpt verify --root "+root:
			lastCode, output = n.verify()
		case strings.Contains(step, configFile):
			n.write(configFile, n.original[configFile])
		case matches(step, `systemctl stop|stop the kubelet`):
			n.stopKubelet()
		case matches(step, `systemctl start|start the kubelet`) && lastCode == 0:
			n.startKubelet()
			n.checkNoPodWasHarmed(step)
		default:
			n.t.Log("the operator gives up")
			return
		}
		n.counts["followed steps"]++
		if n.letTimePass() {
			n.checkNoPodWasHarmed(step)
		}
		if next := stepsIn(output); next != nil {
			steps = next
		}
	}
	if n.unit != running && n.unit != failed {
		n.t.Fatalf("the steps have ended, but the kubelet is not running: %s", n.unit)
	}
}

func (n *node) verify() (code int, output string) {
	var out strings.Builder
	later := time.Now().Add(time.Hour) // see execute
	synctest.Test(n.t, func(*testing.T) {
		time.Sleep(time.Until(later))
		code = command.Run(command.Env{Stdin: strings.NewReader(""), Stdout: &out, Stderr: &out}, []string{"verify", "--root", root})
	})
	n.t.Logf("%sexit code %d", &out, code)
	return code, out.String()
}

func (n *node) checkNoPodWasHarmed(step string) {
	for _, name := range []string{cpuFile, memoryFile} {
		if harmed := n.harmedBy(name, n.loaded[name]); n.unit == running && len(harmed) > 0 {
			n.t.Fatalf("after the step %q, the kubelet has started with a %s that harms %v", step, name, harmed)
		}
	}
}
