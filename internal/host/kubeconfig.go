package host

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"time"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// kubeconfig is the part of a kubeconfig that ckpt checks. Each list has its own type, because client-go ignores a member that
// belongs in another list.
type kubeconfig struct {
	CurrentContext string `json:"current-context"`
	Contexts       []struct {
		Name    string            `json:"name"`
		Context kubeconfigContext `json:"context"`
	} `json:"contexts"`
	Clusters []struct {
		Name    string            `json:"name"`
		Cluster kubeconfigCluster `json:"cluster"`
	} `json:"clusters"`
	Users []struct {
		Name string         `json:"name"`
		User kubeconfigUser `json:"user"`
	} `json:"users"`
}

type kubeconfigContext struct {
	Cluster string `json:"cluster"`
	User    string `json:"user"`
}

type kubeconfigCluster struct {
	Server        string `json:"server"`
	AuthorityFile string `json:"certificate-authority"`
	AuthorityData []byte `json:"certificate-authority-data"`
}

type kubeconfigUser struct {
	CertificateFile string `json:"client-certificate"`
	CertificateData []byte `json:"client-certificate-data"`
	KeyFile         string `json:"client-key"`
	KeyData         []byte `json:"client-key-data"`
}

// current returns the cluster and the user of the current context. As in client-go, an unknown name gives an empty entry, and an
// empty name matches an unnamed entry.
func (k kubeconfig) current() (cluster kubeconfigCluster, user kubeconfigUser) {
	var context kubeconfigContext
	for _, entry := range k.Contexts {
		if entry.Name == k.CurrentContext {
			context = entry.Context
		}
	}
	for _, entry := range k.Clusters {
		if entry.Name == context.Cluster {
			cluster = entry.Cluster
		}
	}
	for _, entry := range k.Users {
		if entry.Name == context.User {
			user = entry.User
		}
	}
	return cluster, user
}

// kubeconfigFacts is what the content of a kubeconfig shows.
type kubeconfigFacts struct {
	isDamaged bool
	// expiry is when the certificate within the file expires, or zero if the user has no such certificate.
	expiry time.Time
	// files are the paths that client-go opens. Some may be empty.
	files []string
}

// examineKubeconfig checks a kubeconfig by client-go's rules. The result is zero for a file that is too large.
//
// hasBootstrapFlag is set if the kubelet has --bootstrap-kubeconfig. Such a kubelet uses its kubeconfig only if the user has a
// certificate that loads.
func examineKubeconfig(content []byte, hasBootstrapFlag bool) kubeconfigFacts {
	if len(content) > config.MaxSize {
		return kubeconfigFacts{}
	}
	doc, err := yamldoc.YAMLToJSON(content) // client-go parses even JSON as YAML
	if err != nil {
		return kubeconfigFacts{isDamaged: !errors.Is(err, yamldoc.ErrTooLarge)}
	}
	var k kubeconfig
	if kjson.UnmarshalCaseSensitivePreserveInts(doc, &k) != nil {
		return kubeconfigFacts{isDamaged: true}
	}

	cluster, user := k.current()
	hasCertificate := user.CertificateFile != "" || len(user.CertificateData) > 0
	facts := kubeconfigFacts{expiry: expiryOf(user.CertificateData), files: []string{cluster.AuthorityFile}}
	if hasCertificate { // client-go ignores a key without a certificate
		facts.files = append(facts.files, user.CertificateFile, user.KeyFile)
	}
	isGivenTwice := func(file string, data []byte) bool { return file != "" && len(data) > 0 }
	switch {
	case cluster.Server == "", isGivenTwice(cluster.AuthorityFile, cluster.AuthorityData):
		facts.isDamaged = true
	case !hasCertificate:
		facts.isDamaged = hasBootstrapFlag
	case user.KeyFile == "" && len(user.KeyData) == 0:
		facts.isDamaged = true
	case isGivenTwice(user.CertificateFile, user.CertificateData), isGivenTwice(user.KeyFile, user.KeyData):
		facts.isDamaged = true
	case hasBootstrapFlag && user.CertificateFile == "" && user.KeyFile == "":
		_, loads := loadPair(user.CertificateData, user.KeyData)
		facts.isDamaged = !loads
	}
	return facts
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
