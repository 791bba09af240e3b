package page

import (
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func text(p *Page) string {
	var b strings.Builder
	p.WriteTo(&b)
	return b.String()
}

func TestAnswer(t *testing.T) {
	write := func(columns int, color bool) string {
		p := New(columns, color)
		p.Answer(Bad, "kubelet 1.37 will not start: cpuManagerPolicy changed from static to none.",
			Row{"cause", ""},
			Row{"fix", "in /var/lib/kubelet/config.yaml set cpuManagerPolicy: static"},
			Row{"note", "to change the policy, drain the node first: prod/a\x1b[2J and prod/dpdk-7x have exclusive CPUs"})
		return text(p)
	}
	for _, tt := range []struct {
		name    string
		columns int
		color   bool
		want    string
	}{
		{"no terminal", 0, false, `kubelet 1.37 will not start: cpuManagerPolicy changed from static to none.
  fix    in /var/lib/kubelet/config.yaml set cpuManagerPolicy: static
  note   to change the policy, drain the node first: prod/a\x1b[2J and prod/dpdk-7x have exclusive CPUs
`},
		{"narrow", 50, false, `kubelet 1.37 will not start: cpuManagerPolicy
changed from static to none.
  fix    in /var/lib/kubelet/config.yaml set cpuManagerPolicy: static
  note   to change the policy, drain the node
         first: prod/a\x1b[2J and prod/dpdk-7x
         have exclusive CPUs
`},
		{"colour", 80, true, "\x1b[31mkubelet 1.37 will not start: cpuManagerPolicy changed from static to none.\x1b[0m\n" +
			"  \x1b[2mfix  \x1b[0m  in /var/lib/kubelet/config.yaml set cpuManagerPolicy: static\n" +
			"  \x1b[2mnote \x1b[0m  to change the policy, drain the node first: prod/a\\x1b[2J and\n         prod/dpdk-7x have exclusive CPUs\n"},
	} {
		if diff := cmp.Diff(tt.want, write(tt.columns, tt.color)); diff != "" {
			t.Errorf("%s: output differs (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestWrap(t *testing.T) {
	for _, tt := range []struct {
		name, in string
		want     []string
	}{
		{"empty", "", []string{""}},
		{"spaces", " a  b ", []string{"a b"}},
		{"a long word", "see /var/lib/kubelet/device-plugins/kubelet_internal_checkpoint there",
			[]string{"see", "/var/lib/kubelet/device-plugins/kubelet_internal_checkpoint", "there"}},
		{"sizes", "there are 12345 GiB, and NUMA 11 has 22222 KiB.", []string{"there are 12345 GiB, and", "NUMA 11 has 22222 KiB."}},
		{"more sizes", "of these there are 12 GiB on NUMA 0.", []string{"of these there are", "12 GiB on NUMA 0."}},
		{"quotes", `it logs "could not restore state" and ends`, []string{"it logs", `"could not restore state"`, "and ends"}},
		{"a quote left open", `5" is no quote that ever ends, is it`, []string{`5" is no quote that ever`, "ends, is it"}},
		{"wide letters", "検証検証検証 検証検証 検証検証", []string{"検証検証検証 検証検証", "検証検証"}},
	} {
		if diff := cmp.Diff(tt.want, New(24, false).wrap(tt.in, 0)); diff != "" {
			t.Errorf("%s: output differs (-want +got):\n%s", tt.name, diff)
		}
	}
}

func TestTable(t *testing.T) {
	table := Table{Columns: "lrlp"}
	table.Head("NODE", "CPUS", "FILE", "PROBLEM")
	table.Row("node-03", "8", "/var/lib/kubelet/cpu_manager_state", "it is corrupt, and the machine has less memory")
	table.Row("n\n", "128", "-")
	table.Row("node-05", "16", "", "")
	p := New(80, false)
	p.Table(&table)
	want := `NODE     CPUS  FILE                                PROBLEM
node-03     8  /var/lib/kubelet/cpu_manager_state  it is corrupt, and the
                                                   machine has less memory
n\x0a     128  -
node-05    16
`
	if diff := cmp.Diff(want, text(p)); diff != "" {
		t.Error(diff)
	}
}

func TestWords(t *testing.T) {
	for _, tt := range []struct{ got, want string }{
		{And(), ""}, {And("a"), "a"}, {And("a", "b"), "a and b"}, {And("a", "b", "c"), "a, b and c"},
		{Count(0, "pod", "pods"), "0 pods"}, {Count(1, "pod", "pods"), "1 pod"}, {Count(1234567, "pod", "pods"), "1,234,567 pods"},
		{Count(-100, "pod", "pods"), "-100 pods"},
		{Size(0), "0 B"}, {Size(1023), "1023 B"}, {Size(4096), "4 KiB"}, {Size(27 << 29), "13.5 GiB"}, {Size(100 << 30), "100 GiB"}, {Size(1<<64 - 1), "16 EiB"},
	} {
		if tt.got != tt.want {
			t.Errorf("got %q, want %q", tt.got, tt.want)
		}
	}
}
