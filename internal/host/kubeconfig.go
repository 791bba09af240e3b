package host

import (
	"crypto/x509"
	"encoding/pem"
	"errors"
	"net/url"
	"path"
	"strings"
	"time"

	kjson "sigs.k8s.io/json"

	"github.com/kubeckpt/ckpt/internal/node/config"
	"github.com/kubeckpt/ckpt/internal/text/yamldoc"
)

// kubeconfig is the part of a kubeconfig that ckpt checks. Each list has its own type, because client-go ignores a member that
// belongs in another list.
type kubeconfig struct {
	APIVersion     string `json:"apiVersion"`
	Kind           string `json:"kind"`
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
	IsInsecure    bool   `json:"insecure-skip-tls-verify"`
}

type kubeconfigUser struct {
	CertificateFile string `json:"client-certificate"`
	CertificateData []byte `json:"client-certificate-data"`
	KeyFile         string `json:"client-key"`
	KeyData         []byte `json:"client-key-data"`
}

// current returns the cluster and the user of the current context. As in client-go, an unknown name gives an empty entry, and an
// empty name matches an unnamed entry. hasDuplicate is set if any list has a name twice.
func (k kubeconfig) current() (cluster kubeconfigCluster, user kubeconfigUser, hasDuplicate bool) {
	contexts := map[string]kubeconfigContext{}
	for _, entry := range k.Contexts {
		contexts[entry.Name] = entry.Context
	}
	clusters := map[string]kubeconfigCluster{}
	for _, entry := range k.Clusters {
		clusters[entry.Name] = entry.Cluster
	}
	users := map[string]kubeconfigUser{}
	for _, entry := range k.Users {
		users[entry.Name] = entry.User
	}
	hasDuplicate = len(contexts) < len(k.Contexts) || len(clusters) < len(k.Clusters) || len(users) < len(k.Users)
	context := contexts[k.CurrentContext]
	return clusters[context.Cluster], users[context.User], hasDuplicate
}

// usesTLS reports whether the server is an https URL. Otherwise client-go ignores the authority and the user's credentials.
func (c kubeconfigCluster) usesTLS() bool {
	server, err := url.Parse(c.Server)
	return err == nil && server.Scheme == "https" && server.Host != ""
}

// hasBadServer reports whether client-go refuses the server. A server without a scheme must not have a path. Other mistakes are not
// checked, because each kubelet parses URLs by the rules of its own Go release.
func (c kubeconfigCluster) hasBadServer() bool {
	address := c.Server
	if end := strings.IndexAny(address, "?#"); end >= 0 {
		address = address[:end]
	}
	_, afterHost, _ := strings.Cut(address, "/")
	return c.Server == "" || (afterHost != "" && !strings.Contains(c.Server, "://"))
}

// hasBadAuthority reports whether client-go refuses the authority when it sets up TLS.
func (c kubeconfigCluster) hasBadAuthority() bool {
	if c.IsInsecure {
		return c.AuthorityFile != "" || len(c.AuthorityData) > 0
	}
	block, rest := pem.Decode(c.AuthorityData)
	for block != nil && block.Type != "CERTIFICATE" {
		block, rest = pem.Decode(rest)
	}
	return len(c.AuthorityData) > 0 && block == nil
}

// kubeconfigFacts is what the content of a kubeconfig shows.
type kubeconfigFacts struct {
	isDamaged      bool
	hasCertificate bool
	// expiry is when the certificate within the file expires, or zero if the user has no such certificate.
	expiry time.Time
	// files are the absolute paths that client-go opens.
	files []string
}

// examineKubeconfig checks a kubeconfig in the directory dir by client-go's rules. The result is zero for a file that is too large.
//
// hasBootstrapFlag is set if the kubelet has --bootstrap-kubeconfig. Such a kubelet uses its kubeconfig only if the server is an
// https URL, and the user has a certificate that loads.
func examineKubeconfig(content []byte, dir string, hasBootstrapFlag bool) kubeconfigFacts {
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

	cluster, user, hasDuplicate := k.current()
	facts := kubeconfigFacts{hasCertificate: user.CertificateFile != "" || len(user.CertificateData) > 0, expiry: expiryOf(user.CertificateData)}
	facts.files = absolutePaths(dir, cluster.AuthorityFile)
	if facts.hasCertificate { // client-go ignores a key without a certificate
		facts.files = append(facts.files, absolutePaths(dir, user.CertificateFile, user.KeyFile)...)
	}
	isGivenTwice := func(file string, data []byte) bool { return file != "" && len(data) > 0 }
	switch {
	case hasDuplicate, k.APIVersion != "" && k.APIVersion != "v1", k.Kind != "" && k.Kind != "Config":
		facts.isDamaged = true
	case cluster.hasBadServer(), isGivenTwice(cluster.AuthorityFile, cluster.AuthorityData):
		facts.isDamaged = true
	case cluster.usesTLS() && cluster.hasBadAuthority(), !cluster.usesTLS() && hasBootstrapFlag:
		facts.isDamaged = true
	case !facts.hasCertificate:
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

// absolutePaths resolves each relative path against dir, and leaves out the empty ones.
func absolutePaths(dir string, files ...string) (paths []string) {
	for _, file := range files {
		if path.IsAbs(file) {
			paths = append(paths, file)
		} else if file != "" {
			paths = append(paths, path.Join(dir, file))
		}
	}
	return paths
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
