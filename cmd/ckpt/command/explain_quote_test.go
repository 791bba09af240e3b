package command

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/kubeckpt/ckpt/internal/node/message"
)

func TestEveryMessageIsExplainedWithoutItsPrefix(t *testing.T) {
	prefix, noNode := regexp.MustCompile(`\[\w+\] `), t.TempDir()
	values := message.Values{"policy": "Static", "recorded": "None", "uid": "1234", "container": "app", "found": "0-3", "count": "5"}
	check := func(line string) {
		wantCode, want := runWithInput(line, "explain", "-", "--root", noNode, "-o", "json")
		code, got := runWithInput(prefix.ReplaceAllString(line, ""), "explain", "-", "--root", noNode, "-o", "json")
		if want = prefix.ReplaceAllString(want, ""); code != wantCode || got != want {
			t.Errorf("%s\nwithout its prefix: exit code %d and %s\nwant %d and %s", line, code, got, wantCode, want)
		}
	}
	for _, topic := range message.Topics() {
		for _, entry := range topic.Entries {
			for _, text := range entry.Texts {
				if line := text.Fill(values); prefix.MatchString(line) {
					check(line)
					check(fmt.Sprintf(`%s"invalid state, please drain node and remove policy state file" err=%q`, logHeader, line))
				}
			}
		}
	}
}

func TestExplainShortenedMessage(t *testing.T) {
	const otherProgram, unknown = "Mar 03 09:00:00 node-07 storaged[7]: ", "no known error"
	for _, c := range []struct{ text, want string }{
		{"no healthy devices present", "the node offers no healthy device of the requested resource"},
		{"previously allocated devices are no longer healthy", "are unhealthy or gone"},
		{"requested number of devices unavailable", "too few devices of the requested resource are free"},
		{"requested number of devices unavailable for example.com/gpu.", "too few devices of example.com/gpu are free"},
		{`configured policy "static" differs from state checkpoint policy "none"`, "cpuManagerPolicy"},
		{`configured policy "static" differs from state checkpoint policy "None"`, "cpuManagerPolicy"},
		{`configured policy "None" differs from state checkpoint policy "Static"`, "memoryManagerPolicy"},
		{`start cpu manager error: configured policy "Static" differs from state checkpoint policy "none"`, "cpuManagerPolicy"},
		{logHeader + "[cpumanager] the expected machine state is different from the real one", unknown},
		{logHeader + "failed to find the socket, so there is no preferred hint", unknown},
		{otherProgram + "no healthy devices present", unknown},
		{otherProgram + "failed to find the default preferred hint", unknown},
	} {
		if _, out := runWithInput(c.text, "explain", "-", "--root", t.TempDir()); !strings.Contains(out, c.want) {
			t.Errorf("%s: want %q in\n%s", c.text, c.want, out)
		}
	}
}

func TestRemovalOfStaleStateIsNormal(t *testing.T) {
	const removal, normal = logHeader + `"RemoveStaleState: removing container" podUID="1" containerName="app"` + "\n", "which is normal"
	onHosts := func(count int) (log string) {
		for i := range count {
			log += strings.Replace(removal, "node-07", fmt.Sprint("host", i), 1)
		}
		return log
	}
	for i, c := range []struct {
		log, text   string
		count, code int
	}{
		{removal, normal, 1, exitUndecided},
		{"RemoveStaleState removing state", normal, 1, exitUndecided},
		{onHosts(3), normal, 1, exitUndecided},
		{logHeader + `"RemoveStaleState: failed to remove container"`, normal, 0, exitUndecided},
		{noDriver + "\n" + onHosts(200), "is not registered with the kubelet", 1, exitBad},
		{removal + "Mar 03 09:00:00 node-07 kubelet[900]: panic: index out of range", "index out of range", 1, exitUndecided},
	} {
		if code, out := runWithInput(c.log, "explain", "-", "--root", t.TempDir()); code != c.code || strings.Count(out, c.text) != c.count {
			t.Errorf("case %d: exit code %d, want %d and %d times %q in\n%s", i, code, c.code, c.count, c.text, out)
		}
	}
}
