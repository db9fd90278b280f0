package signin

import (
	"context"
	"net/http"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/internal/fairshare"
)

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
	if c.Admin != nil {
		origin.Browser = c.Admin.KnownBrowser(browserCookie(c).Value, name)
	}
	if origin.Browser != "" {
		fairshare.SetBusy(ctx, true)
	}
	return fairshare.WithOrigin(ctx, origin)
}

// rememberBrowser makes the browser known for the user of a session. Signing out does not reverse it.
func rememberBrowser(c *endpoint.Call, session accounts.SignedIn) {
	if c.Admin == nil {
		return
	}
	cookie := browserCookie(c)
	cookie.Value, cookie.Expires = c.Admin.RememberBrowser(cookie.Value, session)
	if cookie.Value != "" {
		http.SetCookie(c.W, cookie)
	}
}
