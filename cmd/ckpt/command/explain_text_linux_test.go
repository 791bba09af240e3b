package command

import "testing"

func TestExplainOfUnknownText(t *testing.T) {
	t.Chdir(t.TempDir())
	for _, text := range []string{"memory may not be zero\n", "error: too few CPUs", "\ufeffno room\r\n", `"a quoted message"`, "[manager] no room"} {
		setContent(t, "text", text)
		says(t, "explain text", exitUndecided, "text is neither a state file nor a message that ckpt knows", "the whole line")
		saysNot(t, "verify text", "the whole line")
	}
	for _, text := range []string{"", "\n"} {
		setContent(t, "k.log", text)
		says(t, "explain k.log", exitUndecided, "k.log is empty.")
	}
	for _, text := range []string{`{"a":1}`, `{"a"`, "\x01\x02", "kind: KubeletConfiguration\n", "apiVersion: v1\nkind: Pod\n"} {
		setContent(t, "other", text)
		saysNot(t, "explain other", "the whole line")
	}
}
