package https

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/monitor"
)

var errNoCertificate = errors.New("this node has no certificate; see `eider https status`")

// Certificate returns the certificate for listeners without certificate files. It never waits.
func (s *Service) Certificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	switch state := s.active.Load(); {
	case state.manager != nil:
		order := state.manager.Status()
		isFor := func(pair *tls.Certificate) bool {
			return pair != nil && hello != nil && pair.Leaf.VerifyHostname(hello.ServerName) == nil
		}
		if isFor(order.Previous) && !isFor(order.Certificate) { // other nodes may still lack a certificate for the new name
			return order.Previous, nil
		}
		if order.Certificate != nil {
			return order.Certificate, nil
		}
	case state.isEnabled() && state.directory == "" && s.NodeCertificate != nil:
		return s.NodeCertificate(hello)
	}
	return nil, errNoCertificate
}

func (s *Service) listenerCertificate(hello *tls.ClientHelloInfo) (*tls.Certificate, error) {
	if s.FileCertificate != nil {
		return s.FileCertificate(hello)
	}
	return s.Certificate(hello)
}

// WebURL returns the URL at which this node serves the web interface, or "".
func (s *Service) WebURL() string {
	if st := s.Status(); st.Serve == serveWeb {
		return st.URL
	}
	return ""
}

// Status returns the state of this node. It never waits.
func (s *Service) Status() (st monitor.HTTPSStatus) {
	state := s.active.Load()
	full := s.fullListeners(state)
	if !state.isEnabled() {
		st.FullListeners = full
		st.DNSLacksCertificate = s.IsNeededForDNS && !s.wanted.Load().isEnabled()
		return st
	}

	st = monitor.HTTPSStatus{
		Revision: state.revisionNumber(), Name: state.name, Serve: state.serve, Port: state.port, Allow: state.allow,
		Directory: state.directory, ClusterCA: state.directory == "", ListenError: state.listenError,
		UsesFile: s.FileCertificate != nil && state.serve != serveNone, NameLacksAddress: state.lacksAddress, FullListeners: full,
	}

	isRequested := true
	name := state.name
	if state.manager != nil {
		order := state.manager.Status()
		isRequested = order.IsRequested && order.Revision == st.Revision
		if order.Revision == st.Revision {
			st.Step = order.Step
			st.OrderError = order.Error
			st.NextOrder = order.NextOrder
		}
		if strings.Contains(st.OrderError, "DNS") { // the CA could not look up the challenge or CAA records
			st.OrderError = withACLWarning(st.OrderError, s.QueryACL())
		}
		if state.nameError != "" {
			isRequested = false
			st.OrderError = state.nameError
		}

		isCertified := func(name string) bool {
			return order.Certificate != nil && order.Certificate.Leaf.VerifyHostname(name) == nil
		}
		if i := slices.IndexFunc(state.previous, isCertified); i >= 0 && !isCertified(name) && !st.UsesFile {
			name = state.previous[i]
		}
		if isCertified(name) {
			st.Issued = order.Certificate.Leaf.NotBefore
			st.Expires = order.Certificate.Leaf.NotAfter
			isRequested = isRequested && s.Now().Before(st.Expires)
		}
	}

	pair, err := s.listenerCertificate(nil)
	if err != nil {
		if state.manager == nil || st.UsesFile {
			st.ListenError = "its certificate files are missing or invalid"
		}
		return st
	}
	if name != "" && pair.Leaf.VerifyHostname(name) != nil {
		if state.manager != nil && !st.UsesFile { // it is for an earlier name, which has lost its addresses
			return st
		}
		st.FileLacksName = st.UsesFile
	}

	isServing := state.isListening || state.serve == serveNone
	st.Ready = isRequested && st.ListenError == "" && isServing
	if host := certifiedHost(pair.Leaf, name); host != "" && state.isListening && s.Now().Before(pair.Leaf.NotAfter) {
		st.URL = "https://" + strings.TrimSuffix(net.JoinHostPort(host, state.port), ":"+defaultPort)
	}
	return st
}

// fullListeners returns the addresses of the HTTP listeners that have turned clients away.
func (s *Service) fullListeners(state *activeState) string {
	all := state.listeners
	if s.OtherListeners != nil {
		all = slices.Concat(all, s.OtherListeners())
	}
	var full []string
	for _, l := range all {
		if l.WasFull() {
			full = append(full, l.Addr().String())
		}
	}
	slices.Sort(full)
	return strings.Join(full, ",")
}

// certifiedHost returns name if a certificate is valid for it, and otherwise prefers a host that it is
// valid for, and that other computers can reach.
func certifiedHost(leaf *x509.Certificate, name string) string {
	if leaf.VerifyHostname(name) == nil {
		return name
	}
	hosts := slices.DeleteFunc(slices.Clone(leaf.DNSNames), func(host string) bool { return strings.HasPrefix(host, "*") })
	for _, ip := range leaf.IPAddresses {
		if !ip.IsUnspecified() {
			hosts = append(hosts, ip.String())
		}
	}
	isRemote := func(host string) bool { return host != "localhost" && !net.ParseIP(host).IsLoopback() }
	return append(hosts, name)[max(0, slices.IndexFunc(hosts, isRemote))]
}
