package config

import (
	"cmp"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
)

// Names of the files that `eider certificate` creates next to the CA certificate.
const (
	CAKeyName          = "ca.key"
	nodeCertPrefix     = "node-"
	operatorCertPrefix = "operator-"
	certSuffix         = ".pem"
	keySuffix          = ".key"
)

// NodeFiles returns the default certificate and key files of a node in dir.
func NodeFiles(dir, id string) (cert, key string) {
	base := filepath.Join(dir, nodeCertPrefix+id)
	return base + certSuffix, base + keySuffix
}

// OperatorFiles returns the certificate and key files of an operator in dir.
func OperatorFiles(dir, name string) (cert, key string) {
	base := filepath.Join(dir, operatorCertPrefix+name)
	return base + certSuffix, base + keySuffix
}

// Operators returns the names of the operators that have a certificate in dir.
func Operators(dir string) (names []string) {
	files, _ := os.ReadDir(dir) // a missing directory has none
	for _, f := range files {
		name, ok := strings.CutPrefix(f.Name(), operatorCertPrefix)
		if name, pem := strings.CutSuffix(name, certSuffix); ok && pem {
			names = append(names, name)
		}
	}
	return names
}

// fillTLS sets the default certificate and key files, next to the CA certificate.
func (c *Config) fillTLS() {
	if !c.TLS() {
		return
	}
	for i := range c.Nodes {
		n := &c.Nodes[i]
		cert, key := NodeFiles(filepath.Dir(c.CAFile), n.ID)
		n.CertFile = cmp.Or(n.CertFile, cert)
		n.KeyFile = cmp.Or(n.KeyFile, key)
	}
}

// checkTLS reports settings that conflict with TLS or require it.
func (d *decoder) checkTLS(c *Config) {
	if c.TLS() && c.Plaintext {
		d.problem("plaintext: true conflicts with tls.ca_file (%q); remove one of them", c.CAFile)
	}
	if c.HTTPAuth && c.HTTPPlaintext {
		d.problem("http_plaintext: true conflicts with http_auth, which enables TLS on http_loc; remove one of them")
	}
	if c.HTTPAuth && !c.TLS() {
		d.problem("http_auth: true requires \"tls\", or tokens would be sent unencrypted; add it, for example %s", tlsExample)
	}
	if c.AutoJoin && !c.TLS() {
		d.problem("auto_join: true requires \"tls\", or any host could join; "+
			"add it, for example %s, or remove auto_join and admit nodes with `eider cluster admit`",
			tlsExample)
	}

	dirs := map[string]string{}
	for _, n := range c.Nodes {
		path := join("nodes", n.ID)
		if !c.TLS() {
			needTLS := []struct{ key, value string }{{"cert_file", n.CertFile}, {"key_file", n.KeyFile}, {"operator_loc", n.OperatorLoc}}
			for _, k := range needTLS {
				if k.value != "" {
					d.problem("%s.%s: %q requires \"tls\"; add it, for example %s", path, k.key, k.value, tlsExample)
				}
			}
			continue
		}

		d.checkUnique(dirs, "cert_file", path, filepath.Clean(n.CertFile))
		d.checkUnique(dirs, "key_file", path, filepath.Clean(n.KeyFile))
	}
}

// queryTransport lists the addresses of a node for one DNS transport.
type queryTransport struct {
	key, network, example string
	locs                  []string
}

// encrypted returns the transports that use the query certificate.
func (n Node) encrypted() []queryTransport {
	return []queryTransport{
		{"query_tls_loc", "tcp", "192.0.2.1:853", n.QueryTLSLoc},
		{"query_quic_loc", "quic", "192.0.2.1:853", n.QueryQUICLoc},
		{"query_https_loc", "tcp", "192.0.2.1:443", n.QueryHTTPSLoc},
	}
}

// checkEncrypted validates the certificate files for encrypted DNS. Without them, `eider https` provides one.
func (d *decoder) checkEncrypted(path string, n Node) {
	var enabled queryTransport // the first enabled transport
	for _, e := range n.encrypted() {
		if len(e.locs) > 0 {
			enabled = e
			break
		}
	}
	for _, f := range [2]struct {
		key, value,
		example string
	}{{"query_cert_file", n.QueryCert, "fullchain.pem"}, {"query_key_file", n.QueryKey, "privkey.pem"}} {
		switch {
		case enabled.key != "" && f.value == "" && n.QueryCert+n.QueryKey != "":
			d.problem("%s.%s: missing, but %s is %q; for example %q", path, f.key, enabled.key, enabled.locs, f.example)
		case enabled.key == "" && f.value != "":
			d.problem("%s.%s: %q requires query_tls_loc, query_quic_loc or query_https_loc; for example \"192.0.2.1:853\"",
				path, f.key, f.value)
		}
	}
	if enabled.key != "" && n.ServesNoDNS() {
		d.problem("%s.%s: %q has no effect, since %s", path, enabled.key, enabled.locs, n.whyNoDNS())
	}
}

// checkHTTPTLS validates the certificate settings for http_loc and dyndns_loc.
func (d *decoder) checkHTTPTLS(path string, c *Config, n Node) {
	if n.HTTPCert == "" && n.HTTPKey == "" {
		if isExposed(n.DynDNSLoc) && !c.HTTPAuth && !c.HTTPPlaintext {
			d.problem("%s.dyndns_loc: %q would receive tokens unencrypted; set http_cert_file and http_key_file, "+
				"or http_plaintext behind a proxy that terminates TLS", path, n.DynDNSLoc)
		}
		return
	}
	for _, f := range [2]struct {
		key, value,
		example string
	}{{"http_cert_file", n.HTTPCert, "fullchain.pem"}, {"http_key_file", n.HTTPKey, "privkey.pem"}} {
		if f.value == "" {
			d.problem("%s.%s: missing; certificate and key must be set together, for example %q", path, f.key, f.example)
		}
	}
	switch {
	case n.HTTPLoc == "" && n.DynDNSLoc == "":
		d.problem("%s.http_cert_file: %q requires http_loc; for example \"192.0.2.1:443\"", path, n.HTTPCert)
	case c.HTTPPlaintext:
		d.problem("%s.http_cert_file: %q conflicts with http_plaintext, which is for a proxy that terminates TLS; remove one of them",
			path, n.HTTPCert)
	}
}

var errPlainText = errors.New("not a loopback address, and its connections are unencrypted")

// PlaintextError returns the error for unencrypted cluster ports that other hosts can reach.
func PlaintextError(what string) error {
	return fmt.Errorf("%s: %w; create certificates (eider certificate init) and set \"tls\", "+
		"or set \"plaintext\": true if the network between the nodes is private, or use a loopback address",
		what, errPlainText)
}

// CheckPlainText returns a PlaintextError for the nodes that would refuse to start. Load does not
// call it, because commands must read such a file to create the certificates. Host names are
// skipped: only the node itself knows their address.
func (c *Config) CheckPlainText() error {
	if c.TLS() || c.Plaintext {
		return nil
	}
	var exposed []string
	for _, n := range c.Nodes {
		key := "raft_loc"
		if n.RaftListen != "" {
			key = "raft_listen"
		}
		if isExposed(n.RaftBind()) {
			exposed = append(exposed, join(join("nodes", n.ID), key))
		}
	}
	if len(exposed) == 0 {
		return nil
	}
	return PlaintextError(strings.Join(exposed, ", "))
}

// isExposed reports whether other hosts can reach a listen address. It is false for a host name, and
// for an invalid address.
func isExposed(loc string) bool {
	host, _, err := net.SplitHostPort(loc)
	if err != nil {
		return false
	}
	ip, err := netip.ParseAddr(host)
	return host == "" || (err == nil && !ip.Unmap().IsLoopback())
}
