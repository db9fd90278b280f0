package node

import (
	"crypto/tls"
	"fmt"
	"log/slog"
	"net"
	"strings"

	"github.com/eider-dns/eider/cluster/api/metrics"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
)

// certificateFiles holds the certificates that the configuration names. Its fields do not change after
// open; a reload replaces their content.
type certificateFiles struct {
	settings     *Settings
	log          *slog.Logger
	activeConfig func() *activeConfig

	keys      *pki.Keeper            // certificates of the cluster; nil without "tls"
	httpCert  *pki.PublicCertificate // certificate of http_loc; nil if it has none of its own
	queryCert *pki.PublicCertificate // certificate for DNS over TLS, QUIC and HTTPS; nil if there is none
}

// open loads the certificates of the node and watches their files.
func (c *certificateFiles) open() (err error) {
	s := c.settings
	if s.Node.QueryCert != "" {
		log := c.log.With(slog.String("of", "query_cert_file"))
		// An expired public certificate must not prevent plain DNS and Raft.
		if c.queryCert, err = pki.OpenPublic(s.Node.QueryCert, s.Node.QueryKey, log); err != nil {
			log.Error("DNS over TLS, QUIC and HTTPS is disabled until the certificate and its key are valid", slog.Any("err", err))
		}
	}

	if s.Node.HTTPCert != "" {
		log := c.log.With(slog.String("of", "http_loc"))
		if c.httpCert, err = pki.OpenPublic(s.Node.HTTPCert, s.Node.HTTPKey, log); err != nil {
			log.Error("http_loc is disabled until the certificate and its key are valid", slog.Any("err", err))
		}
	}

	if !s.Config.TLS() {
		return nil
	}
	c.keys, err = pki.Open(pki.Options{
		Self:  pki.Name{Cluster: s.Config.Cluster, Role: pki.RoleNode, ID: s.Node.ID},
		Files: pki.Files{CA: s.Config.CAFile, Cert: s.Node.CertFile, Key: s.Node.KeyFile},
		Log:   c.log,
	})
	if err != nil {
		c.close()
		return datadir.ExplainPermission(fmt.Errorf("tls: %w", err))
	}
	return nil
}

// queryCertificate returns the certificate for DNS over TLS, QUIC and HTTPS.
func (n *Node) queryCertificate() func(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	if n.certs.queryCert == nil {
		return n.https.Certificate
	}
	return n.certs.queryCert.Get
}

// quicResetKey returns the key for stateless resets (RFC 9000, section 10.3), with which the
// restarted node closes old QUIC connections. It is nil without the cluster secret.
func (n *Node) quicResetKey() []byte {
	key, err := n.secret.Derive("reset of QUIC at node " + n.settings.Node.ID)
	if err != nil {
		return nil
	}
	return key
}

func (c *certificateFiles) close() {
	if c.keys != nil {
		c.keys.Close()
	}
	if c.httpCert != nil {
		c.httpCert.Close()
	}
	if c.queryCert != nil {
		c.queryCert.Close()
	}
}

// metricsSecurity returns the TLS configuration and the access check for metrics. By default metrics
// are public over plain HTTP.
func (n *Node) metricsSecurity() *metrics.Security {
	var security *metrics.Security
	if n.settings.Config.HTTPAuth {
		security = &metrics.Security{TLS: n.certs.keys.AdminServer(), Allow: n.admin.AuthorizeMetrics}
	}

	if n.certs.httpCert != nil {
		if security == nil {
			security = &metrics.Security{TLS: &tls.Config{NextProtos: []string{"http/1.1"}}}
		}

		// For browsers and HTTP libraries.
		security.TLS.MinVersion = tls.VersionTLS12
		security.TLS.GetCertificate = n.certs.httpCert.Get
	}

	if security != nil {
		// The handshake fails if a client offers only unknown protocols.
		security.TLS.NextProtos = append(security.TLS.NextProtos, "http/1.0")
	}
	return security
}

// webURL returns the URL of the web interface, with the name in the certificate, if there is one.
// A public name does not lead to a port on loopback.
func (c *certificateFiles) webURL() string {
	now := c.activeConfig()
	if at := c.certifiedURL(c.settings.Node.HTTPLoc); at != "" && now.node.ExternalURL == "" {
		return at
	}
	return now.config.WebURL(now.node)
}

// certifiedURL returns the URL of an HTTP listener with the name in the certificate, or "".
func (c *certificateFiles) certifiedURL(loc string) string {
	host, port, err := net.SplitHostPort(loc)
	if c.httpCert == nil || err != nil {
		return ""
	}

	pair, err := c.httpCert.Get(nil)
	if err != nil || len(pair.Leaf.DNSNames) == 0 || strings.HasPrefix(pair.Leaf.DNSNames[0], "*") {
		return ""
	}

	name := pair.Leaf.DNSNames[0]
	if isLoopbackHost(host) && !isLoopbackHost(name) {
		return ""
	}
	return "https://" + net.JoinHostPort(name, port)
}

// isLoopbackHost reports whether an address or a name (RFC 6761, section 6.3) always means this host.
func isLoopbackHost(host string) bool {
	return net.ParseIP(host).IsLoopback() || strings.HasSuffix("."+host, ".localhost")
}

// connectionStats returns the statistics of rejected connections and certificate reloads, or false
// if the node is still starting.
func (sr *statusReporter) connectionStats() (metrics.PortStats, bool) {
	c := sr.raft.get()
	if c == nil {
		return metrics.PortStats{}, false
	}

	server := sr.admin()
	st := metrics.PortStats{
		RejectedConnections: c.RejectedConnections(),
		Operators:           server.Refused(),
		FailedSignIns:       server.FailedSignIns(),
	}
	if sr.certs.keys != nil {
		st.FailedReloads = sr.certs.keys.FailedReloads()
	}
	if sr.certs.httpCert != nil {
		st.FailedReloads += sr.certs.httpCert.FailedReloads()
	}
	if sr.certs.queryCert != nil {
		st.FailedReloads += sr.certs.queryCert.FailedReloads()
	}
	return st, true
}
