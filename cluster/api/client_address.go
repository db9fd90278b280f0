package api

import (
	"net/http"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/auth/fairshare"
)

// This file determines the client of a request, once and before routing. Only a listed proxy can
// name it: others may pass on the header that their client has written.
//
//	connection from    limits, logs, sessions     access rules
//	http_proxy_from    the forwarded address      the forwarded address; without one, no prefix matches
//	proxy_from alone   the forwarded address      the proxy, except for DynDNS2
//	elsewhere          the connection's address   the connection's address
//
// With proxy_from alone, the forwarded address would make existing rules match other clients.

// proxyLists are the proxies of a node at the start of a request.
type proxyLists struct {
	http []netip.Prefix // http_proxy_from
	all  []netip.Prefix // with proxy_from
}

func (s *Server) proxyLists() (lists proxyLists) {
	if s.HTTPProxies != nil {
		lists.http = s.HTTPProxies()
	}

	lists.all = lists.http
	if s.Proxies != nil {
		lists.all = slices.Concat(lists.http, s.Proxies())
	}
	return lists
}

func containsAddr(prefixes []netip.Prefix, addr netip.Addr) bool {
	addr = addr.Unmap().WithZone("")
	return slices.ContainsFunc(prefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// sender describes where a request comes from.
type sender struct {
	origin fairshare.Origin
	client netip.AddrPort // or else the closest known sender; a forwarded address has the port 0
	// errClient is the reason why the client is unknown, as a reply of DynDNS2.
	errClient error
	// isForwarded reports whether a listed proxy has passed the request on. Otherwise a program on
	// the host of the proxy may have sent it.
	isForwarded bool
}

// senderOf determines the client of a request as it was received.
func (s *Server) senderOf(r *http.Request) (from sender) {
	proxies := s.proxyLists()
	from.client, from.errClient = forwardedClient(r, proxies.all)
	peer, _ := netip.ParseAddrPort(r.RemoteAddr) // zero at a Unix socket
	isListed := containsAddr(proxies.all, peer.Addr())
	from.isForwarded = isListed && (hasProxyHeader(r) || s.env.IsExternalHost(r.Host))

	origin := &from.origin
	origin.Addr = from.client.Addr()
	origin.Peer = r.RemoteAddr

	switch {
	case !containsAddr(proxies.http, peer.Addr()):
		origin.RuleAddr = peer.Addr().Unmap()
	case from.errClient == nil:
		origin.RuleAddr = from.client.Addr()
	}

	switch {
	case isListed:
		origin.IsProxy = from.errClient != nil
	case s.Plaintext && r.TLS == nil:
		origin.IsProxy = true
	case origin.Addr.IsLoopback():
		hasExternalURL := s.External != nil && s.External() != ""
		origin.IsProxy = from.errClient != nil || hasExternalURL
	}
	return from
}

// attachTo returns a copy of a request with the origin in its context, and the client as RemoteAddr.
func (s *sender) attachTo(r *http.Request) *http.Request {
	r = r.WithContext(fairshare.WithOrigin(r.Context(), s.origin))
	if s.client.IsValid() {
		r.RemoteAddr = s.client.String()
	}
	return r
}

// SplitForwarded returns a handler that passes the requests that a listed proxy has forwarded to
// public, and all others to direct.
func (s *Server) SplitForwarded(direct, public http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		from := s.senderOf(r)
		next := direct
		if from.isForwarded {
			next = public
		}
		next.ServeHTTP(w, from.attachTo(r))
	})
}

// hasProxyHeader reports whether a request has one of the headers with which proxies name a client.
func hasProxyHeader(r *http.Request) bool {
	hasForwardedFor := len(splitValues(r.Header.Values("X-Forwarded-For"))) > 0
	return hasForwardedFor || r.Header.Get("Forwarded") != "" || r.Header.Get("X-Real-IP") != ""
}

// forwardedClient returns the client of a request. Each of the trusted proxies appends its own client to
// X-Forwarded-For, so the last entry that is not one of them counts; it has the port 0. If the client
// is unknown, the result is the closest known sender, with an error for DynDNS2.
func forwardedClient(r *http.Request, proxies []netip.Prefix) (netip.AddrPort, error) {
	from, err := netip.ParseAddrPort(r.RemoteAddr)
	if err != nil {
		return from, dynDNSErrorf(replyBadAgent, "the connection has no IP address; send myip")
	}
	from = netip.AddrPortFrom(from.Addr().Unmap().WithZone(""), from.Port())

	if !containsAddr(proxies, from.Addr()) && hasProxyHeader(r) {
		return from, dynDNSErrorf(replyBadAgent, "%v has forwarded the request, but http_proxy_from does not list it; "+
			"send myip, or list all proxies: eider config set http_proxy_from=PREFIXES", from.Addr())
	}

	forwarded := splitValues(r.Header.Values("X-Forwarded-For"))
	for ; containsAddr(proxies, from.Addr()); forwarded = forwarded[:len(forwarded)-1] {
		var next netip.Addr
		if len(forwarded) > 0 {
			next = parseForwardedAddress(forwarded[len(forwarded)-1])
		}
		if !next.IsValid() {
			return from, dynDNSErrorf(replyBadAgent, "the proxy %v sent no client address in X-Forwarded-For; configure it, or send myip",
				from.Addr())
		}
		from = netip.AddrPortFrom(next, 0)
	}
	return from, nil
}

// parseForwardedAddress parses an address with an optional port. The result is zero if it is invalid.
func parseForwardedAddress(text string) netip.Addr {
	a, err := netip.ParseAddr(text)
	if err != nil {
		withPort, _ := netip.ParseAddrPort(text)
		a = withPort.Addr()
	}
	return a.Unmap().WithZone("")
}
