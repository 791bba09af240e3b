package assess

import (
	"cmp"
	"slices"
	"strconv"
	"strings"

	"github.com/kubeckpt/ckpt/checkpoint/kubelet"
	"github.com/kubeckpt/ckpt/internal/node"
	"github.com/kubeckpt/ckpt/internal/node/cpulist"
	"github.com/kubeckpt/ckpt/internal/node/problem"
	"github.com/kubeckpt/ckpt/internal/node/startup"
	"github.com/kubeckpt/ckpt/internal/quantity"
	"github.com/kubeckpt/ckpt/internal/text/termtext"
	"github.com/kubeckpt/ckpt/internal/text/words"
)

// addOnce appends the texts that are neither empty nor in the list.
func addOnce(list []string, texts ...string) []string {
	for _, text := range texts {
		if text != "" && !slices.Contains(list, text) {
			list = append(list, text)
		}
	}
	return list
}

// filter returns a copy of list with only the elements that keep accepts.
func filter[E any](list []E, keep func(E) bool) []E {
	return slices.DeleteFunc(slices.Clone(list), func(e E) bool { return !keep(e) })
}

// findFirst returns a pointer to the first element of list that matches, or nil if none does. It points into list, so
// the caller can change the element.
func findFirst[E any](list []E, matches func(E) bool) *E {
	if i := slices.IndexFunc(list, matches); i >= 0 {
		return &list[i]
	}
	return nil
}

// maxNamedPods is how many pods a phrase names one by one.
const maxNamedPods = 3

// podsPhrase names the pods, or only counts them if there are more than maxNamedPods.
func podsPhrase(n *node.Snapshot, held []startup.Holder) string {
	names := distinctPodNames(n, held)
	if len(names) > maxNamedPods {
		return words.Count(len(names), "pod", "pods")
	}
	return words.And(names...)
}

func podName(n *node.Snapshot, uid string) string { return cmp.Or(n.PodName(uid), uid) }

// nodeArgument returns the node's name for a command line, or NODE if it is unknown.
func nodeArgument(n *node.Snapshot) string { return termtext.ShellWord(cmp.Or(n.Name, "NODE")) }

// namedPods names all the pods, as in "a, b and c".
func namedPods(n *node.Snapshot, held []startup.Holder) string {
	return words.And(distinctPodNames(n, held)...)
}

// distinctPodNames returns the sorted names of the pods, each once. A static pod has its name under several UIDs.
func distinctPodNames(n *node.Snapshot, held []startup.Holder) []string {
	return slices.Compact(podNames(n, held))
}

// podNames returns the sorted names of the pods. A pod whose name is not known appears with its UID.
func podNames(n *node.Snapshot, held []startup.Holder) (names []string) {
	for _, h := range held {
		names = append(names, podName(n, h.Pod))
	}
	slices.Sort(names)
	return names
}

// podsHave returns "A has WHAT" or "A and B have WHAT"; "" without pods.
func podsHave(n *node.Snapshot, held []startup.Holder, what string) string {
	if len(held) == 0 {
		return ""
	}
	return podsPhrase(n, held) + words.Plural(len(distinctPodNames(n, held)), " has ", " have ") + what
}

// withPodNames replaces the UIDs of known pods in a text with their names. A UID that follows a double quote stays,
// because the text then quotes a state file.
func withPodNames(snap *node.Snapshot, text string) string {
	var pairs []string
	for uid, pod := range snap.Pods {
		// Replacing a quoted UID with itself keeps the second pair from matching it.
		quoted := `"` + uid
		pairs = append(pairs, quoted, quoted)
		pairs = append(pairs, uid, pod.String())
	}
	return strings.NewReplacer(pairs...).Replace(text)
}

// cpusPhrase is "CPU 3" or "CPUs 3-4".
func cpusPhrase(cpus []int) string { return words.CPUs(cpulist.New(cpus).String()) }

// willOrMay returns the verb for a sentence about a problem: "will" if it is certain, and otherwise "may".
func willOrMay(p problem.Problem) string {
	if p.Uncertain {
		return "may"
	}
	return "will"
}

// ordinal returns 1st for 1, and so on.
func ordinal(n int) string {
	suffix := map[int]string{1: "st", 2: "nd", 3: "rd"}[n%10]
	if isTeen := n%100/10 == 1; isTeen || suffix == "" {
		suffix = "th"
	}
	return strconv.Itoa(n) + suffix
}

// holderKinds name the pods that have entries in a kind of file.
var holderKinds = map[kubelet.Kind]string{
	kubelet.CPU:       "pods with exclusive CPUs",
	kubelet.Memory:    "pods with guaranteed memory",
	kubelet.Device:    "running pods",
	kubelet.DRA:       "pods with resource claims",
	kubelet.Allocated: "pods",
}

// KindName returns the name of a kind of state file for sentences, such as "CPU manager state". It is "" for a kind
// that is not the kubelet's.
func KindName(kind kubelet.Kind) string { return kindNames[kind] }

var kindNames = map[kubelet.Kind]string{
	kubelet.CPU: "CPU manager state", kubelet.Memory: "memory manager state", kubelet.Device: "device manager state",
	kubelet.DRA: "resource claims", kubelet.Allocated: "pod resources",
}

// SetFlags formats settings as " --set field=value" each, quoted for a shell.
func SetFlags(settings []string) (flags string) {
	for _, setting := range settings {
		flags += " --set " + termtext.ShellWord(setting)
	}
	return flags
}

// bytesOf parses an amount of memory such as "1Gi", rounded up to whole bytes. A negative amount becomes 0. valid is
// false if the text is not a quantity, or if the amount does not fit an int64.
func bytesOf(amount string) (bytes uint64, valid bool) {
	q, err := quantity.Parse(amount)
	const wholeUnits = 0 // the scale is a power of ten
	n, fits := q.Scaled(wholeUnits)
	return uint64(max(n, 0)), err == nil && fits
}

// formatAmount writes bytes as a configuration does, such as "1Gi".
func formatAmount(bytes uint64) string {
	const inThousandths = false
	return quantity.New(int64(bytes), inThousandths, quantity.BinarySI).String()
}

// ApplyOtherSettings is the instruction for a node whose own settings differ from those that flags such as --config describe.
const ApplyOtherSettings = "give the kubelet the settings that your flags describe"

// configHeader names the two fields that every configuration file of the kubelet needs.
const configHeader = "apiVersion: kubelet.config.k8s.io/v1beta1 and kind: KubeletConfiguration"

// reloadCommand makes systemd read its units again. Until then, it starts the kubelet with the old command line.
const reloadCommand = "sudo systemctl daemon-reload"

// ReloadHint is the advice for a unit that has failed after a change of its files, if that change may be harmless.
func ReloadHint(unit string) string {
	return "a file of " + unit + " may have changed since systemd loaded it; if the kubelet keeps failing, run: " + reloadCommand
}

// reloadAfterEditOf returns the words that end an instruction to edit a file. They are "" unless the file belongs to a unit.
func reloadAfterEditOf(file string) string {
	if !node.IsUnitFile(file) {
		return ""
	}
	return "; after the edit, run " + reloadCommand
}
