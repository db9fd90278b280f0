package main

import (
	"crypto/x509"
	"fmt"
	"path/filepath"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// Encrypted transports, as dnsperf names them. Both reuse connections.
const (
	overTLS   = "dot"
	overHTTPS = "doh"
)

// encrypted holds the TLS and HTTPS listeners of one server.
type encrypted struct {
	ports     map[string]int // by transport
	cert, key string
}

// setUpTLS allocates ports and a certificate if a selected workload uses an encrypted transport.
func (q *querySession) setUpTLS(in *instance, dir string) error {
	if !slices.ContainsFunc(workloads, func(w workload) bool {
		return (w.transport == overTLS || w.transport == overHTTPS) && slices.Contains(q.workloads, w.name)
	}) {
		return nil
	}
	ports, err := eidertest.FreePorts(2)
	if err != nil {
		return err
	}
	in.encrypted = encrypted{
		map[string]int{overTLS: ports[0], overHTTPS: ports[1]}, filepath.Join(dir, "cert.pem"), filepath.Join(dir, "key.pem"),
	}
	ca, err := pki.NewCA("bench", time.Now(), 48*time.Hour)
	if err != nil {
		return err
	}
	cert, key, err := ca.Issue(pki.Name{Cluster: "bench", Role: pki.RoleNode, ID: in.name}, []string{"localhost"}, time.Now(), 24*time.Hour)
	if err != nil {
		return err
	}
	return pki.WritePair(in.cert, in.key, []*x509.Certificate{cert}, key, true)
}

// nodeConfig returns the configuration keys for an Eider node.
func (e *encrypted) nodeConfig() map[string]any {
	return map[string]any{
		"query_tls_loc": fmt.Sprintf("127.0.0.1:%d", e.ports[overTLS]), "query_https_loc": fmt.Sprintf("127.0.0.1:%d", e.ports[overHTTPS]),
		"query_cert_file": e.cert, "query_key_file": e.key,
	}
}

// configure adds the listeners to a third-party server's setup, and drops the ports of transports
// that it does not support.
func (e *encrypted) configure(name string, s *otherservers.Setup) {
	switch {
	case e.ports == nil:
	case name == "bind":
		s.Options += fmt.Sprintf("  listen-on port %d tls bench { 127.0.0.1; };\n"+
			"  listen-on port %d tls bench http bench { 127.0.0.1; };\n",
			e.ports[overTLS], e.ports[overHTTPS])
		s.Config += fmt.Sprintf("tls bench { cert-file %q; key-file %q; };\nhttp bench { endpoints { \"/dns-query\"; }; };\n",
			e.cert, e.key)
	case name == "nsd":
		s.Options += fmt.Sprintf("  ip-address: 127.0.0.1@%[1]d\n  tls-port: %[1]d\n  tls-service-pem: %[2]q\n  tls-service-key: %[3]q\n",
			e.ports[overTLS], e.cert, e.key)
		delete(e.ports, overHTTPS)
	default:
		e.ports = nil
	}
}

// portFor returns the server's port for a transport, or 0 if it is unsupported.
func (in *instance) portFor(transport string) int {
	if transport == overTLS || transport == overHTTPS {
		return in.ports[transport]
	}
	return in.port
}
