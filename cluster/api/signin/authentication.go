package signin

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/netip"
	"strings"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/fairshare"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
)

// Authorize returns the caller of a request, or an error if they may not use the route. Callers at
// the admin socket and at operator_loc were authenticated there.
func Authorize(env *endpoint.Env, r *http.Request, target *route.Route) (operator.Caller, error) {
	caller, authenticated, err := env.Admin.RequestCaller(r)
	switch {
	case !authenticated:
		caller, err = authenticate(env, r, target.Role == route.NoAuth)
	case err != nil:
		err = endpoint.LabeledErrorf(http.StatusUnauthorized, "%v", err)
	}
	if err != nil {
		return caller, err
	}
	if caller.Role == callers.FactorRequired && !target.Allows(caller.Role) {
		return caller, endpoint.Errorf(http.StatusForbidden, "%s must set up a second factor first: open Account in the web interface",
			caller.Who)
	}
	if !target.Allows(caller.Role) {
		reason := fmt.Sprintf("%s has the role %s, but this requires the role %s", caller.Who, caller.Role, target.Role)
		if caller.Role == callers.Rules {
			reason += "; " + (&endpoint.Call{Env: env, Caller: caller}).AdminContacts()
		}
		return caller, endpoint.Errorf(http.StatusForbidden, "%s", reason)
	}
	return caller, nil
}

// authenticate returns the caller of a request at http_loc. On an open route, the caller has no
// name. A token in the header takes precedence over a browser session.
func authenticate(env *endpoint.Env, r *http.Request, noAuth bool) (operator.Caller, error) {
	if r.TLS == nil && !acceptsPlainHTTP(env, r) {
		return operator.Caller{}, endpoint.Errorf(http.StatusForbidden, "this interface accepts plain HTTP only from this host; "+
			"set http_auth with tls, or behind a proxy that terminates TLS, set http_plaintext and run `eider config set external_url=URL`")
	}

	if noAuth {
		return operator.Caller{From: r.RemoteAddr}, nil
	}
	return checkCredentials(env, r)
}

// acceptsPlainHTTP reports whether a request without TLS is served.
func acceptsPlainHTTP(env *endpoint.Env, r *http.Request) bool {
	if env.Plaintext {
		return true
	}

	isLocal := isFromThisHost(r) && isLoopback(r.Host)
	return isLocal || isProxied(env, r)
}

// checkCredentials returns the caller by the token, session cookie or client certificate of the
// request.
func checkCredentials(env *endpoint.Env, r *http.Request) (operator.Caller, error) {
	key := strings.TrimSpace(r.Header.Get("X-API-Key"))
	if key == "" {
		key, _ = accounts.CutBearer(r.Header.Get("Authorization"))
	}
	if key == "" {
		session, err := browserSession(env, r)
		if err != nil && r.TLS != nil && len(r.TLS.PeerCertificates) > 0 { // http_auth requested it
			if err := checkSameOrigin(env, r); err != nil {
				return operator.Caller{}, err
			}
			caller, err := env.Admin.Operator(r.TLS, r.RemoteAddr)
			if err != nil {
				err = endpoint.LabeledErrorf(http.StatusUnauthorized, "%v", err)
			}
			return caller, err
		}
		return session.Caller, err
	}
	caller, err := env.Admin.Redeem(key, r.RemoteAddr)
	if err != nil {
		return caller, signInError(err)
	}
	return caller, nil
}

// isFromThisHost reports whether the connection of a request stays on this host. The client that a
// proxy names does not show which hop is unencrypted.
func isFromThisHost(r *http.Request) bool {
	return isLoopback(cmp.Or(fairshare.OriginOf(r.Context()).Peer, r.RemoteAddr))
}

// isLoopback reports whether a host, with or without a port, is this host.
func isLoopback(host string) bool {
	hasPort := !strings.HasSuffix(host, "]") && strings.Count(host, ":") == 1
	isIPv6WithPort := strings.HasPrefix(host, "[") && strings.Contains(host, "]:")
	if hasPort || isIPv6WithPort {
		host = host[:strings.LastIndexByte(host, ':')]
	}
	host = strings.Trim(host, "[]")
	if strings.EqualFold(host, "localhost") {
		return true
	}
	ip, err := netip.ParseAddr(host)
	return err == nil && ip.Unmap().IsLoopback()
}

// browserCookie returns the cookie that lists who has signed in with the browser of a request. Its
// value may be empty.
func browserCookie(c *endpoint.Call) *http.Cookie {
	cookie := sessionCookie(c.Env, c.R)
	cookie.Name += "-browser"
	if received, err := c.R.Cookie(cookie.Name); err == nil {
		cookie.Value = received.Value
	}
	return cookie
}

// passwordContext returns the context in which to check the password of a user. It identifies a known
// browser, whose connection then stays open however many strangers connect.
func passwordContext(c *endpoint.Call, name string) context.Context {
	ctx := c.R.Context()
	origin := fairshare.OriginOf(ctx)
	origin.Browser = c.Admin.KnownBrowser(browserCookie(c).Value, name)
	if origin.Browser != "" {
		fairshare.SetBusy(ctx, true)
	}
	return fairshare.WithOrigin(ctx, origin)
}

// rememberBrowser makes the browser known for the user of a session. Signing out does not reverse it.
func rememberBrowser(c *endpoint.Call, session accounts.SignedIn) {
	cookie := browserCookie(c)
	cookie.Value, cookie.Expires = c.Admin.RememberBrowser(cookie.Value, session)
	if cookie.Value != "" {
		http.SetCookie(c.W, cookie)
	}
}
