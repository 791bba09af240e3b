package config

// FailSwapOnField is the setting that keeps the kubelet from starting on a node with swap.
const FailSwapOnField = "failSwapOn"

// PrerequisiteFields are the settings that decide whether swap or a bad credential stops the kubelet.
var PrerequisiteFields = []string{FailSwapOnField, clientCAFile, "rotateCertificates", "serverTLSBootstrap", "tlsCertFile",
	"tlsPrivateKeyFile", "enableServer"}

// Text returns the value of a field that has a single value, which may be its default. isSet is true if a file or a flag sets the field.
func (e Effective) Text(field string) (value string, isSet bool) {
	return e.setting(field).text(), e.lookUp(field) != nil
}

// RefusesSwap reports whether the kubelet exits if the node has swap.
func (e Effective) RefusesSwap() bool { return isSet(e.setting(FailSwapOnField)) }

const clientCAFile = "authentication.x509.clientCAFile"

// ClientCAFile returns the path of the file with which the kubelet verifies its clients, or "" if it has none.
func (e Effective) ClientCAFile() string { return e.setting(clientCAFile).text() }

// RotatesClientCertificate reports whether the kubelet renews its client certificate itself.
func (e Effective) RotatesClientCertificate() bool { return isSet(e.setting("rotateCertificates")) }

// RequestsServingCertificate reports whether the kubelet has the cluster sign the certificate for its HTTPS API.
func (e Effective) RequestsServingCertificate() bool { return isSet(e.setting("serverTLSBootstrap")) }

// SignsServingCertificate reports whether the kubelet uses a self-signed certificate for its HTTPS API.
func (e Effective) SignsServingCertificate() bool {
	hasOperatorsPair := isSet(e.setting("tlsCertFile")) || isSet(e.setting("tlsPrivateKeyFile"))
	return !hasOperatorsPair && !e.RequestsServingCertificate()
}

// LoadsServingCertificate reports whether the kubelet loads that certificate at its start. A kubelet that watches the file does so
// even if its server is off.
func (e Effective) LoadsServingCertificate() bool {
	return isSet(e.setting("enableServer")) || e.GateOn("ReloadKubeletServerCertificateFile")
}
