package api

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// Names of the session cookie. Browsers accept the __Host- prefix only over TLS, and then prevent
// other hosts from setting the cookie. The other name is for plain HTTP on this host.
const (
	secureCookie = "__Host-eider"
	plainCookie  = "eider"
)

// sessionCookie returns an empty cookie with the name and attributes for the client's connection.
func (s *Server) sessionCookie(r *http.Request) *http.Cookie {
	c := &http.Cookie{Name: plainCookie, Path: "/", HttpOnly: true, SameSite: http.SameSiteStrictMode}
	if r.TLS != nil || s.Plaintext || s.isProxied(r) {
		c.Name, c.Secure = secureCookie, true
	}
	return c
}

// externalURL returns the URL of the node behind a reverse proxy, or nil if none is configured.
func (s *Server) externalURL() *url.URL {
	if s.External == nil || s.External() == "" {
		return nil
	}
	u, err := url.Parse(s.External()) // was validated with the configuration
	if err != nil {
		return nil
	}
	return u
}

// isProxied reports whether a request came from a reverse proxy on this host that terminates TLS
// and preserves the Host header.
func (s *Server) isProxied(r *http.Request) bool {
	u := s.externalURL()
	return u != nil && u.Scheme == "https" && strings.EqualFold(r.Host, u.Host) && isLoopback(r.RemoteAddr)
}

// browserSession returns the session from the cookie of a request.
func (s *Server) browserSession(r *http.Request) (admin.SignedIn, error) {
	cookie, err := r.Cookie(s.sessionCookie(r).Name)
	if err != nil {
		return admin.SignedIn{}, httpErrorf(http.StatusUnauthorized, "Unauthorized: send a token as X-API-Key; create one with `eider token add NAME`, or open the web interface with `eider web`")
	}
	if err := sameOrigin(r); err != nil {
		return admin.SignedIn{}, err
	}
	session, err := s.backend.Resume(cookie.Value, r.RemoteAddr)
	if err != nil {
		return session, httpErrorf(http.StatusUnauthorized, "Unauthorized: %v", err)
	}
	return session, nil
}

// sameOrigin returns an error if a page of another origin sent a request that can change data.
// Browsers add the cookie to requests of any page.
func sameOrigin(r *http.Request) error {
	if err := new(http.CrossOriginProtection).Check(r); err != nil {
		return httpErrorf(http.StatusForbidden, "the request was sent by a page of another origin: %v", err)
	}
	return nil
}

// maxSignIn is the maximum length of the body of an unauthenticated request, in bytes.
const maxSignIn = 8 << 10

type signInBody = admin.SignIn

// sessionBody describes the caller and their permissions.
type sessionBody struct {
	Who      string      `json:"who"` // name in the change history
	Role     tokens.Role `json:"role"`
	Until    string      `json:"until,omitempty"`    // expiration of the session; empty for tokens
	Node     string      `json:"node"`               // ID of the node that responded
	Password bool        `json:"password,omitempty"` // the caller signed in with a password and can change it
	Factor   bool        `json:"factor,omitempty"`   // has a second factor
	Paper    int         `json:"paper_codes"`        // number of unused recovery codes

	Groups []string      `json:"groups,omitempty"` // for role admin: groups of the OpenID provider that access rules may name
	Rules  []string      `json:"rules,omitempty"`  // for role rules: access rules of the caller, as flags of `eider acl add`
	May    []access.Rule `json:"may,omitempty"`    // the same access rules as objects
	Views  []string      `json:"views,omitempty"`  // for role rules: names of all views, if the caller may change VIEW records
	Ask    string        `json:"ask,omitempty"`    // for role rules: who can grant more permissions
}

func (c *call) writeSession(session admin.SignedIn) error {
	out := sessionBody{Who: session.Who, Role: session.Role, Node: c.s.backend.Status().ID}
	if !session.Until.IsZero() {
		out.Until = session.Until.Format(time.RFC3339)
	}
	if c.s.admin != nil {
		if user, ok := c.s.admin.Person(session.Caller); ok {
			out.Password, out.Factor, out.Paper = true, user.Factor, user.Paper
		}
	}
	if session.Role == tokens.Admin && c.s.Groups != nil {
		out.Groups = c.s.Groups()
	}
	if c.caller = session.Caller; c.isRestricted() {
		view, err := c.openView()
		if err != nil {
			return err
		}
		defer view.Close()
		out.Ask = c.s.adminContacts()
		for _, r := range c.s.Rules(view).For(c.accessIdentity(), access.Update) {
			out.Rules, out.May = append(out.Rules, admin.RuleText(&r)), append(out.May, r)
			if out.Views == nil && slices.Contains(r.Types, record.TypeView) {
				for _, v := range admin.ClientViews(view) {
					out.Views = append(out.Views, v.Name)
				}
			}
		}
	}
	return c.writeJSON(http.StatusOK, out)
}

func (s *Server) getSession(c *call) error {
	session, err := s.browserSession(c.r)
	if err != nil || session.Who != c.caller.Who { // the request was authenticated by a token
		session = admin.SignedIn{Caller: c.caller}
	} else {
		c.listSession(session) // the session may have started without a quorum, or on a node of an earlier release
	}
	return c.writeSession(session)
}

func (s *Server) postSession(c *call) error {
	if err := sameOrigin(c.r); err != nil {
		return err
	}
	var in signInBody
	if err := c.readJSON(&in); err != nil {
		return err
	}
	session, err := s.backend.SignIn(c.r.Context(), in, c.r.RemoteAddr)
	if err != nil {
		return signInError(err)
	}
	c.setSessionCookie(session)
	return c.writeSession(session)
}

// setSessionCookie sets the session cookie in the browser.
func (c *call) setSessionCookie(session admin.SignedIn) {
	cookie := c.s.sessionCookie(c.r)
	cookie.Value, cookie.Expires = session.Text, session.Until
	http.SetCookie(c.w, cookie)
	c.listSession(session)
}

// signInError returns the HTTP error for a failed sign-in.
func signInError(err error) error {
	retryable, outcomeKnown := admin.Retryable(err)
	switch {
	case errors.Is(err, tokens.ErrCodeRequired), errors.Is(err, tokens.ErrWrongCode), errors.Is(err, tokens.ErrUsedCode):
		return &httpError{status: http.StatusUnauthorized, text: "Unauthorized: " + err.Error(), needsCode: true}
	case errors.Is(err, tokens.ErrTooManyAttempts), errors.Is(err, tokens.ErrTooManyCodes):
		return httpErrorf(http.StatusTooManyRequests, "%v", err)
	case errors.Is(err, tokens.ErrInvalidPassword):
		return httpErrorf(http.StatusUnprocessableEntity, "%v", err)
	case retryable || !outcomeKnown: // setting a password is a change
		return changeError(err)
	}
	return httpErrorf(http.StatusUnauthorized, "Unauthorized: %v", err)
}

func (s *Server) deleteSession(c *call) error {
	if err := sameOrigin(c.r); err != nil {
		return err
	}
	if session, err := s.browserSession(c.r); err == nil && s.admin != nil {
		s.admin.SignOut(c.r.Context(), session)
	}
	cookie := s.sessionCookie(c.r)
	cookie.MaxAge = -1
	http.SetCookie(c.w, cookie)
	return c.noContent()
}
