package host

import (
	"testing"

	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

func FuzzExamineKubeconfig(f *testing.F) {
	f.Add("current-context: a\ncontexts: [{name: a, context: {user: b}}]\nusers: [{name: b, user: {client-certificate-data: LS0t}}]\n")
	f.Add("{clusters: [&a {cluster: {}}, *a]}")
	f.Add("clusters: [{cluster: {server: a}}]\nusers: [{user: {client-certificate-data: LS0t, client-key-data: LS0t}}]\n")
	f.Add("\x00")
	f.Fuzz(func(t *testing.T, content string) {
		isDamaged := examineKubeconfig([]byte(content), "/etc", false).isDamaged
		if isDamaged && !examineKubeconfig([]byte(content), "/etc", true).isDamaged {
			t.Error("the kubeconfig is damaged only without --bootstrap-kubeconfig")
		}
		if _, err := yamldoc.YAMLToJSON([]byte(content)); err != nil && err != yamldoc.ErrTooLarge && len(content) < 1000 && !isDamaged {
			t.Errorf("the kubeconfig is not damaged, although it does not parse: %v", err)
		}
	})
}
