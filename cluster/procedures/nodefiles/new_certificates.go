package nodefiles

import (
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
)

// NewCertificates creates a CA in memory, with certificates for all nodes of a configuration and for one
// operator. All expire with the CA. It returns the files of the directory tls by name, and the CA key apart.
func NewCertificates(conf *config.Config, operator string) (files map[string][]byte, caKey []byte, err error) {
	ca, err := pki.NewCA(conf.Cluster, time.Now(), pki.CALife)
	if err != nil {
		return nil, nil, err
	}
	files = map[string][]byte{filepath.Base(conf.CAFile): encodeCertificate(ca.Cert)}

	for _, node := range conf.Nodes {
		cert, key := config.NodeFiles("", node.ID)
		name := pki.Name{Cluster: conf.Cluster, Role: pki.RoleNode, ID: node.ID}
		if files[cert], files[key], err = issueLasting(ca, name, CertificateHosts(node)); err != nil {
			return nil, nil, err
		}
	}

	cert, key := config.OperatorFiles("", operator)
	name := pki.Name{Cluster: conf.Cluster, Role: pki.RoleOperator, ID: operator}
	if files[cert], files[key], err = issueLasting(ca, name, nil); err != nil {
		return nil, nil, err
	}

	caKey, err = ca.EncodeKey()
	return files, caKey, err
}

// issueLasting returns a new certificate that expires with the CA, and its key, both in PEM.
func issueLasting(ca *pki.CA, name pki.Name, hosts []string) (certText, keyText []byte, err error) {
	cert, key, err := Issue(ca, name, hosts, time.Until(ca.Cert.NotAfter))
	if err != nil {
		return nil, nil, err
	}

	keyText, err = pki.EncodeKey(key)
	return encodeCertificate(cert), keyText, err
}
