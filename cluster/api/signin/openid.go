package signin

import (
	"context"
	"errors"
	"log/slog"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/oidc"
)

const (
	signInPath         = endpoint.EiderPath + "/signin"
	openIDPath         = signInPath + "/openid"
	openIDCallbackPath = openIDPath + "/back"
	// redirectedParam is the query parameter of a request that was redirected to the external URL.
	redirectedParam = "arrived"
	// openIDTimeout limits the time between the redirect to the provider and the return.
	openIDTimeout = 15 * time.Minute
)

// signInMethods lists sign-in methods other than passwords, tokens and links.
type signInMethods struct {
	OpenID string `json:"openid,omitempty"` // host name of the provider; empty: none is configured
}

var errNoOpenID = endpoint.Errorf(http.StatusNotFound,
	`Not Found: OpenID Connect is disabled on this node: set "openid" in the configuration`)

func openIDClient(env *endpoint.Env) *oidc.Client {
	if env.OpenID == nil {
		return nil
	}
	return env.OpenID()
}

func getSignInMethods(c *endpoint.Call) error {
	out := signInMethods{}
	if provider := openIDClient(c.Env); provider != nil {
		out.OpenID = provider.Host()
	}
	return c.WriteJSON(http.StatusOK, out)
}

// pendingCookie returns an empty cookie for the state of a pending sign-in. The provider redirects
// the browser back from another site, which excludes SameSite=Strict.
func pendingCookie(env *endpoint.Env, r *http.Request) *http.Cookie {
	cookie := sessionCookie(env, r)
	cookie.Name = cookie.Name + "-trip"
	cookie.SameSite = http.SameSiteLaxMode
	cookie.MaxAge = int(openIDTimeout / time.Second)
	return cookie
}

// callbackURL returns the redirect URI for the provider. Without an external URL, it contains the host
// name of the request.
func callbackURL(env *endpoint.Env, r *http.Request) string {
	if u := externalURL(env); u != nil {
		return u.JoinPath(openIDCallbackPath).String()
	}
	u := url.URL{Scheme: "http", Host: r.Host, Path: openIDCallbackPath}
	if sessionCookie(env, r).Secure {
		u.Scheme = "https"
	}
	return u.String()
}

// startOpenID redirects the browser to the provider.
func startOpenID(c *endpoint.Call) error {
	provider := openIDClient(c.Env)
	if provider == nil {
		return errNoOpenID
	}
	if u := externalURL(c.Env); u != nil && !c.IsExternalHost(c.R.Host) && c.R.URL.Query().Get(redirectedParam) == "" {
		// The provider redirects the browser to the external URL, so the cookie must be set for
		// that host. Redirect only once, since a proxy may change the Host header.
		target := u.JoinPath(openIDPath)
		target.RawQuery = redirectedParam + "=1"
		http.Redirect(c.W, c.R, target.String(), http.StatusFound)
		return nil
	}
	target, pending, err := provider.Begin(c.R.Context(), callbackURL(c.Env, c.R))
	if err != nil {
		return redirectOpenIDError(c, err)
	}
	cookie := pendingCookie(c.Env, c.R)
	cookie.Value = pending.Text()
	http.SetCookie(c.W, cookie)
	http.Redirect(c.W, c.R, target, http.StatusFound)
	return nil
}

// finishOpenID signs in a user whom the provider has redirected back.
func finishOpenID(c *endpoint.Call) error {
	provider := openIDClient(c.Env)
	if provider == nil {
		return errNoOpenID
	}

	cookie := pendingCookie(c.Env, c.R)
	pending, err := c.R.Cookie(cookie.Name)
	cookie.MaxAge = -1 // the state is valid only once
	http.SetCookie(c.W, cookie)
	if err != nil {
		return redirectOpenIDError(c, oidc.ErrExpired)
	}

	signIn, ok := oidc.ParsePendingSignIn(pending.Value)
	if !ok {
		return redirectOpenIDError(c, oidc.ErrExpired)
	}

	identity, err := provider.End(c.R.Context(), callbackURL(c.Env, c.R), signIn, c.R.URL.Query())
	if err != nil {
		return redirectOpenIDError(c, err, claimAttrs(&identity)...)
	}

	session, err := c.Admin.SignInWithSSO(identity.Name, identity.Groups, c.R.RemoteAddr)
	if err != nil {
		return redirectOpenIDError(c, err, claimAttrs(&identity)...)
	}

	setSessionCookie(c, session)
	http.Redirect(c.W, c.R, "/ui/", http.StatusFound)
	return nil
}

// maxLoggedClaims is the maximum length of a list of groups or claims in a log line, in bytes.
const maxLoggedClaims = 2000

// claimAttrs returns log attributes with the groups and the names of all claims from the provider,
// so that an operator can compare them with the configuration.
func claimAttrs(identity *oidc.Identity) []slog.Attr {
	if len(identity.Claims) == 0 {
		return nil
	}
	groups := strings.Join(identity.Groups, ", ")
	claims := strings.Join(identity.Claims, ", ")
	out := []slog.Attr{
		slog.String("user", identity.Name),
		slog.String("groups", groups[:min(len(groups), maxLoggedClaims)]),
		slog.String("claims", claims[:min(len(claims), maxLoggedClaims)]),
	}
	if identity.GroupsOmitted() {
		out = append(out,
			slog.String("hint", "the provider omitted the groups because the user has too many; configure it to send application roles"))
	}
	return out
}

// redirectOpenIDError redirects the browser to the sign-in page with a code for the error, and logs
// the details.
func redirectOpenIDError(c *endpoint.Call, err error, attrs ...slog.Attr) error {
	reason := oidc.ErrorCode(err)
	if errors.Is(err, accounts.ErrNoGroup) {
		reason = "nobody"
	}
	if c.Log != nil {
		c.Log.LogAttrs(context.Background(), slog.LevelWarn, "failed to sign in with OpenID Connect",
			append([]slog.Attr{slog.String("from", c.R.RemoteAddr), slog.Any("err", err)}, attrs...)...)
	}
	http.Redirect(c.W, c.R, "/ui/#refused="+reason, http.StatusFound)
	return nil
}
