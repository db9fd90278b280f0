package clustertest

import (
	"crypto/x509"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/config/pki"
)

// keyPollInterval is the interval at which the nodes check for new certificates.
const keyPollInterval = 50 * time.Millisecond

// makeKeys creates a CA and a certificate for each node, in the files named in the configuration.
func (c *Cluster) makeKeys() {
	c.tb.Helper()
	dir := filepath.Join(c.dir, "tls")
	c.Config.CAFile = filepath.Join(dir, "ca.pem")
	ca := c.NewCA()
	c.ca = ca
	c.Trust(ca)
	for i := range c.Config.Nodes {
		n := &c.Config.Nodes[i]
		n.CertFile, n.KeyFile = config.NodeFiles(dir, n.ID)
		c.Certify(ca, i, time.Hour)
	}
}

// NewCA returns a new CA for the cluster. No node trusts it yet.
func (c *Cluster) NewCA() *pki.CA {
	c.tb.Helper()
	ca, err := pki.NewCA(c.Config.Cluster, time.Now(), 24*time.Hour)
	if err != nil {
		c.tb.Fatal(err)
	}
	return ca
}

// CA returns the initial CA of the cluster.
func (c *Cluster) CA() *pki.CA { return c.ca }

// Trust makes all nodes trust exactly these CAs, without a restart.
func (c *Cluster) Trust(cas ...*pki.CA) {
	c.tb.Helper()
	certs := make([]*x509.Certificate, len(cas))
	for i, ca := range cas {
		certs[i] = ca.Cert
	}
	if err := pki.WriteBundle(c.Config.CAFile, certs); err != nil {
		c.tb.Fatal(err)
	}
}

// Certify issues a new certificate to node i, without a restart.
func (c *Cluster) Certify(ca *pki.CA, i int, life time.Duration) {
	c.tb.Helper()
	n := c.Config.Nodes[i]
	cert, key, err := ca.Issue(pki.Name{Cluster: c.Config.Cluster, Role: pki.RoleNode, ID: n.ID}, nil, time.Now(), life)
	if err == nil {
		err = pki.WritePair(n.CertFile, n.KeyFile, []*x509.Certificate{cert}, key, true)
	}
	if err != nil {
		c.tb.Fatal(err)
	}
}

// Keys returns the certificates of node i, or nil without TLS.
func (c *Cluster) Keys(i int) *pki.Keeper {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.keepers[i]
}

func (c *Cluster) openKeys(own *config.Config, n *config.Node) (*pki.Keeper, error) {
	interval := keyPollInterval
	if c.options.Network != nil {
		interval = 5 * time.Second // in virtual time, polls cost and waiting does not
	}
	return pki.Open(pki.Options{
		Self:  pki.Name{Cluster: own.Cluster, Role: pki.RoleNode, ID: n.ID},
		Files: pki.Files{CA: own.CAFile, Cert: n.CertFile, Key: n.KeyFile}, Log: c.options.Log, Look: interval,
	})
}
