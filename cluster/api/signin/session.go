package signin

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Names of the session cookie. Browsers accept the __Host- prefix only over TLS, and then prevent
// other hosts from setting the cookie. The other name is for plain HTTP on this host.
const (
	SecureCookie = "__Host-eider"
	plainCookie  = "eider"
)

// sessionCookie returns an empty cookie with the name and attributes for the client's connection.
func sessionCookie(env *endpoint.Env, r *http.Request) *http.Cookie {
	c := &http.Cookie{Name: plainCookie, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode}
	if r.TLS != nil || env.Plaintext || isProxied(env, r) {
		c.Name = SecureCookie
		c.Secure = true
	}
	return c
}

// externalURL returns the URL of the node behind a reverse proxy, or nil if none is configured.
func externalURL(env *endpoint.Env) *url.URL {
	if env.External == nil || env.External() == "" {
		return nil
	}
	u, err := url.Parse(env.External()) // was validated with the configuration
	if err != nil {
		return nil
	}
	return u
}

// isProxied reports whether a request came from a reverse proxy on this host that terminates TLS
// and preserves the Host header.
func isProxied(env *endpoint.Env, r *http.Request) bool {
	u := externalURL(env)
	hasHTTPSURL := u != nil && u.Scheme == "https"
	return hasHTTPSURL && env.IsExternalHost(r.Host) && isFromThisHost(r)
}

// browserSession returns the session from the cookie of a request.
func browserSession(env *endpoint.Env, r *http.Request) (accounts.SignedIn, error) {
	cookie, err := r.Cookie(sessionCookie(env, r).Name)
	if err != nil {
		return accounts.SignedIn{}, endpoint.LabeledErrorf(http.StatusUnauthorized,
			"send a token as X-API-Key; create one with `eider token add NAME`, or open the web interface with `eider web`")
	}

	if err := checkSameOrigin(env, r); err != nil {
		return accounts.SignedIn{}, err
	}

	session, err := env.Admin.Resume(cookie.Value, r.RemoteAddr)
	if err != nil {
		return session, signInError(err)
	}
	return session, nil
}

// checkSameOrigin returns an error if a page of another origin sent a request that can change data.
// Browsers add the cookie to requests of any page.
func checkSameOrigin(env *endpoint.Env, r *http.Request) error {
	// Without Sec-Fetch-Site, Origin is compared with Host, from which a proxy may have removed the port.
	if env.IsExternalHost(r.Host) && strings.EqualFold(r.Header.Get("Origin"), env.External()) {
		return nil
	}

	if err := new(http.CrossOriginProtection).Check(r); err != nil {
		return endpoint.Errorf(http.StatusForbidden, "the request was sent by a page of another origin: %v", err)
	}
	return nil
}

// maxSignInBody is the maximum length of the body of an unauthenticated request, in bytes.
const maxSignInBody = 8 << 10

type signInBody = accounts.SignIn

// sessionBody describes the caller and their permissions.
type sessionBody struct {
	Who           string       `json:"who"` // name in the change history
	Role          callers.Role `json:"role"`
	Until         string       `json:"until,omitempty"`    // expiration of the session; empty for tokens
	Node          string       `json:"node"`               // ID of the node that responded
	Password      bool         `json:"password,omitempty"` // the caller signed in with a password and can change it
	Factor        bool         `json:"factor,omitempty"`   // has a second factor
	RecoveryCodes int          `json:"paper_codes"`        // number of unused recovery codes

	Groups        []string      `json:"groups,omitempty"` // for role admin: groups of the OpenID provider that access rules may name
	Rules         []string      `json:"rules,omitempty"`  // for role rules: access rules of the caller, as flags of `eider acl add`
	RuleObjects   []access.Rule `json:"may,omitempty"`    // the same access rules as objects
	Views         []string      `json:"views,omitempty"`  // for role rules: names of all views, if the caller may change VIEW records
	AdminContacts string        `json:"ask,omitempty"`    // for role rules: who can grant more permissions
}

// writeSession responds with the description of a session. It makes the session's caller that of c.
func writeSession(c *endpoint.Call, session accounts.SignedIn) error {
	out := sessionBody{Who: session.Who, Role: session.Role, Node: c.Admin.Status().ID}
	if !session.Until.IsZero() {
		out.Until = session.Until.Format(time.RFC3339)
	}

	if user, ok := c.Admin.UserOf(session.Caller); ok {
		out.Password = true
		out.Factor = user.Factor
		out.RecoveryCodes = user.RecoveryCodes
	}
	if session.Role == callers.Admin && c.Groups != nil {
		out.Groups = c.Groups()
	}

	c.Caller = session.Caller
	if c.IsRestricted() {
		view, err := c.OpenView()
		if err != nil {
			return err
		}
		defer view.Close()

		out.AdminContacts = c.AdminContacts()
		for _, r := range c.Rules(view).RulesFor(c.AccessIdentity(), access.Update) {
			out.Rules = append(out.Rules, audit.RuleText(&r))
			out.RuleObjects = append(out.RuleObjects, r)
			if out.Views == nil && slices.Contains(r.Types, record.TypeView) {
				for _, v := range zoneconfig.ClientViews(view) {
					out.Views = append(out.Views, v.Name)
				}
			}
		}
	}

	return c.WriteJSON(http.StatusOK, out)
}

// getSession describes the caller, who may have a session or a token.
func getSession(c *endpoint.Call) error {
	session, err := browserSession(c.Env, c.R)
	if err != nil || session.Who != c.Caller.Who { // the request was authenticated by a token
		session = accounts.SignedIn{Caller: c.Caller}
	} else {
		c.Admin.RegisterSession(session, c.R.UserAgent()) // the session may have started without a quorum
		if c.Admin.KnownBrowser(browserCookie(c).Value, session.User) == "" {
			rememberBrowser(c, session)
		}
	}
	return writeSession(c, session)
}

// postSession signs a user in.
func postSession(c *endpoint.Call) error {
	if err := checkSameOrigin(c.Env, c.R); err != nil {
		return err
	}

	var in signInBody
	if err := c.ReadJSON(&in); err != nil {
		return err
	}

	session, err := c.Admin.SignIn(passwordContext(c, in.Name), in, c.R.RemoteAddr)
	if err != nil {
		return signInError(err)
	}

	setSessionCookie(c, session)
	return writeSession(c, session)
}

// setSessionCookie sets the session cookie, remembers the browser, and registers the session.
func setSessionCookie(c *endpoint.Call, session accounts.SignedIn) {
	cookie := sessionCookie(c.Env, c.R)
	cookie.Value = session.Text
	cookie.Expires = session.Until
	http.SetCookie(c.W, cookie)
	rememberBrowser(c, session)
	c.Admin.RegisterSession(session, c.R.UserAgent())
}

// lockoutSeconds is the duration of a lockout for wrong passwords, and of the first one for wrong codes.
const lockoutSeconds = 60

// signInError returns the HTTP error for a failed sign-in or authentication.
func signInError(err error) error {
	retryable, outcomeKnown := operator.Retryable(err)
	switch {
	case errors.Is(err, tokens.ErrCodeRequired), errors.Is(err, tokens.ErrWrongCode), errors.Is(err, tokens.ErrUsedCode):
		e := endpoint.LabeledErrorf(http.StatusUnauthorized, "%v", err)
		e.NeedsCode = true
		return e
	case errors.Is(err, tokens.ErrTooManyAttempts), errors.Is(err, tokens.ErrTooManyCodes):
		return &endpoint.Error{Status: http.StatusTooManyRequests, Text: err.Error(), RetryAfter: lockoutSeconds}
	case errors.Is(err, tokens.ErrInvalidPassword):
		return endpoint.Invalidf("%v", err)
	case retryable || !outcomeKnown: // setting a password is a change
		return endpoint.ChangeError(err)
	}
	return endpoint.LabeledErrorf(http.StatusUnauthorized, "%v", err)
}

// deleteSession signs the caller out. It removes the cookie even if the session is no longer valid.
func deleteSession(c *endpoint.Call) error {
	if err := checkSameOrigin(c.Env, c.R); err != nil {
		return err
	}

	if session, err := browserSession(c.Env, c.R); err == nil {
		c.Admin.SignOut(c.R.Context(), session)
	}

	cookie := sessionCookie(c.Env, c.R)
	cookie.MaxAge = -1 // deletes the cookie
	http.SetCookie(c.W, cookie)
	return c.NoContent()
}

// getSessions lists sessions, and marks the one of this request.
func getSessions(c *endpoint.Call) error {
	if err := c.CatchUp(); err != nil {
		return err
	}

	out, err := c.Admin.Sessions(c.Caller)
	if err != nil {
		return endpoint.AccessError(err)
	}

	if cookie, err := c.R.Cookie(sessionCookie(c.Env, c.R).Name); err == nil {
		id := tokens.SessionID(cookie.Value)
		for i := range out {
			out[i].Current = out[i].ID == id
		}
	}

	return c.WriteJSON(http.StatusOK, out)
}

// endSession ends the session whose ID is in the path.
func endSession(c *endpoint.Call) error {
	if err := c.CatchUp(); err != nil { // another node may have listed the session
		return err
	}

	ctx, cancel := c.WriteContext()
	defer cancel()
	err := c.Admin.EndSession(ctx, c.Caller, c.R.PathValue("id"))

	var missing *accounts.NoSessionError
	switch {
	case errors.As(err, &missing):
		return endpoint.NotFoundf("%v", err)
	case err != nil:
		return endpoint.AccessError(err)
	}
	return c.NoContent()
}
