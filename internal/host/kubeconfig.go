package host

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"slices"
	"time"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// kubeconfig is the part of a kubeconfig that ckpt checks.
type kubeconfig struct {
	CurrentContext string            `json:"current-context"`
	Clusters       []kubeconfigEntry `json:"clusters"`
	Contexts       []kubeconfigEntry `json:"contexts"`
	Users          []kubeconfigEntry `json:"users"`
}

// kubeconfigEntry is a cluster, a context or a user.
type kubeconfigEntry struct {
	Name    string `json:"name"`
	Context struct {
		User string `json:"user"`
	} `json:"context"`
	User struct {
		Certificate []byte `json:"client-certificate-data"`
	} `json:"user"`
}

// examineKubeconfig reports whether a kubeconfig is certainly damaged, and when the certificate within it expires. expiry is zero if the
// current user has no such certificate. Both results are zero for a file that is too large, or that has unexpected types.
func examineKubeconfig(content []byte) (isDamaged bool, expiry time.Time) {
	if len(content) > config.MaxSize {
		return false, time.Time{}
	}
	doc, err := yamldoc.YAMLToJSON(content) // client-go parses even JSON as YAML
	if err != nil {
		return !errors.Is(err, yamldoc.ErrTooLarge), time.Time{}
	}
	var k kubeconfig
	if kjson.UnmarshalCaseSensitivePreserveInts(doc, &k) != nil {
		return false, time.Time{}
	}
	// Without a current context, client-go looks up the empty name.
	isUnnamed := func(e kubeconfigEntry) bool { return e.Name == "" }
	if k.CurrentContext == "" && !slices.ContainsFunc(slices.Concat(k.Contexts, k.Clusters), isUnnamed) {
		return true, time.Time{}
	}
	user := entryNamed(k.Users, entryNamed(k.Contexts, k.CurrentContext).Context.User)
	return false, expiryOf(user.User.Certificate)
}

// entryNamed returns an empty entry if none has the name, as client-go does.
func entryNamed(entries []kubeconfigEntry, name string) kubeconfigEntry {
	for _, e := range entries {
		if e.Name == name {
			return e
		}
	}
	return kubeconfigEntry{}
}

// expiryOf returns when the first certificate in a PEM text expires, or the zero time if that does not parse.
func expiryOf(text []byte) time.Time {
	block, _ := pem.Decode(text)
	if block == nil {
		return time.Time{}
	}
	certificate, err := x509.ParseCertificate(block.Bytes)
	if err != nil {
		return time.Time{}
	}
	return certificate.NotAfter
}
