package poolcheck

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// probeHTTP performs an HTTP or HTTPS check of the address a. It follows as many redirects as the
// check allows.
func (p *Prober) probeHTTP(ctx context.Context, a netip.Addr, c *record.Check) Outcome {
	u, err := url.Parse(c.Kind + "://" + hostHeader(a, c) + c.Path)
	if err != nil { // the path contains an invalid escape; it is sent unchanged
		u = &url.URL{Scheme: c.Kind, Host: hostHeader(a, c), Path: "/"}
	}

	target := c.Path
	addresses := map[string]netip.Addr{u.Hostname(): a}
	for redirects := 0; ; redirects++ {
		out, location := p.sendGet(ctx, netip.AddrPortFrom(addresses[u.Hostname()], portOf(u)), u, target, c)
		if redirects > 0 && out == forbidden {
			return badRedirect
		}
		if location == "" || redirects == c.Redirects {
			return out
		}

		next, ok := parseRedirect(u, location)
		if !ok {
			return badRedirect
		}

		if _, known := addresses[next.Hostname()]; !known {
			to, out := p.resolveRedirect(ctx, next)
			if out != healthy {
				return out
			}
			addresses[next.Hostname()] = to
		}
		u = next
		target = next.RequestURI()
	}
}

// parseRedirect returns the URL to which a response from current redirects. ok is false unless it
// is an HTTP or HTTPS URL with a host and a valid port.
func parseRedirect(current *url.URL, location string) (next *url.URL, ok bool) {
	next, err := current.Parse(location)
	if err != nil {
		return nil, false
	}
	next.Host = strings.ToLower(next.Host)

	isHTTP := next.Scheme == record.CheckHTTP || next.Scheme == record.CheckHTTPS
	return next, isHTTP && next.Hostname() != "" && portOf(next) != 0
}

// resolveRedirect returns the first address of the host of a redirect that the policy allows.
func (p *Prober) resolveRedirect(ctx context.Context, u *url.URL) (netip.Addr, Outcome) {
	var found []netip.Addr
	if a, err := netip.ParseAddr(u.Hostname()); err == nil {
		found = []netip.Addr{a}
	} else if p.Resolve != nil {
		if found, err = p.Resolve(ctx, u.Hostname()); err != nil {
			return netip.Addr{}, lookupFailed
		}
	}
	for _, a := range found {
		if shouldProbe, err := p.Policy.ShouldProbe(netip.AddrPortFrom(a, portOf(u))); err == nil && shouldProbe {
			return a, healthy
		}
	}
	return netip.Addr{}, badRedirect
}

// sendGet sends a GET request for target, the path and query of u, to an address. location is the
// target of a redirect, or empty.
func (p *Prober) sendGet(
	ctx context.Context, to netip.AddrPort, u *url.URL, target string, c *record.Check,
) (out Outcome, location string) {
	conn, err := p.connect(ctx, to)
	if err != nil {
		return connectOutcome(err), ""
	}
	defer conn.Close()
	if end, ok := ctx.Deadline(); ok {
		if err := conn.SetDeadline(end); err != nil {
			return closedEarly, ""
		}
	}
	if u.Scheme == record.CheckHTTPS {
		conn, out = startTLS(ctx, conn, u.Hostname())
		if out != healthy {
			return out, ""
		}
	}
	_, err = fmt.Fprintf(conn,
		"GET %s HTTP/1.1\r\nHost: %s\r\nUser-Agent: eider-check (node %s)\r\nAccept: */*\r\nConnection: close\r\n\r\n",
		target, u.Host, p.Node)
	if err != nil {
		return readOutcome(err), ""
	}
	return readResponse(conn, c)
}

// cipherSuites are all cipher suites of crypto/tls, including insecure ones.
var cipherSuites = func() (ids []uint16) {
	for _, s := range slices.Concat(tls.CipherSuites(), tls.InsecureCipherSuites()) {
		ids = append(ids, s.ID)
	}
	return ids
}()

// startTLS performs a TLS handshake on conn. It accepts any certificate, old versions of TLS and
// weak ciphers: no secret is sent, and the response is not trusted. Verification would remove all
// servers from DNS responses when their shared certificate expires.
func startTLS(ctx context.Context, conn net.Conn, name string) (net.Conn, Outcome) {
	if _, err := netip.ParseAddr(name); err == nil {
		name = "" // a server name must not be an IP address (RFC 6066 section 3)
	}
	out := tls.Client(conn, &tls.Config{
		ServerName:         name,
		InsecureSkipVerify: true,
		MinVersion:         tls.VersionTLS10,
		CipherSuites:       cipherSuites,
		NextProtos:         []string{"http/1.1"},
	}) //nolint:gosec // see above
	switch err := out.HandshakeContext(ctx); {
	case isTimeout(err):
		return nil, timedOut
	case err != nil:
		return nil, tlsFailed
	}
	return out, healthy
}

// readResponse reads the response to a GET request and evaluates it against the check.
func readResponse(conn net.Conn, c *record.Check) (out Outcome, location string) {
	in := bufio.NewReader(io.LimitReader(conn, maxResponse))
	request := &http.Request{Method: http.MethodGet}
	response, err := http.ReadResponse(in, request)
	for err == nil && awaitsFinalResponse(c, response.StatusCode) {
		response, err = http.ReadResponse(in, request)
	}
	if err != nil {
		return readOutcome(err), ""
	}
	defer response.Body.Close()
	switch response.StatusCode {
	case http.StatusMovedPermanently, http.StatusFound, http.StatusSeeOther, http.StatusTemporaryRedirect, http.StatusPermanentRedirect:
		location = response.Header.Get("Location")
	}
	if !c.AcceptsStatus(response.StatusCode) {
		return badStatus, location
	}
	if c.Word == "" {
		return healthy, location
	}
	body, err := io.ReadAll(response.Body) // up to maxResponse bytes, including the header
	switch {
	case bytes.Contains(body, []byte(c.Word)):
		return healthy, location
	case isTimeout(err):
		return timedOut, ""
	}
	return textMissing, location
}

// awaitsFinalResponse reports whether a status is that of an interim response (RFC 9110 section 15.2), and
// does not decide the check.
func awaitsFinalResponse(c *record.Check, status int) bool {
	isInterim := status < http.StatusOK && status != http.StatusSwitchingProtocols
	isWanted := c.AcceptsStatus(status) && c.To < http.StatusOK
	return isInterim && !isWanted
}

// hostHeader returns the Host header of the first request. It omits the default port.
func hostHeader(a netip.Addr, c *record.Check) string {
	name := c.Name
	if name == "" {
		name = a.String()
		if a.Is6() {
			name = "[" + name + "]"
		}
	}

	isUnusualHTTPPort := c.Kind == record.CheckHTTP && c.Port != 80
	isUnusualHTTPSPort := c.Kind == record.CheckHTTPS && c.Port != 443
	if isUnusualHTTPPort || isUnusualHTTPSPort {
		name += ":" + strconv.Itoa(int(c.Port))
	}
	return name
}

// portOf returns the port of a URL, or 0 if it is invalid.
func portOf(u *url.URL) uint16 {
	switch port := u.Port(); {
	case port != "":
		n, _ := strconv.ParseUint(port, 10, 16)
		return uint16(n)
	case u.Scheme == record.CheckHTTPS:
		return 443
	}
	return 80
}
