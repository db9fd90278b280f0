// Package oidc signs in users at an OpenID provider.
//
// It implements the authorization code flow with PKCE (RFC 7636) and validates the ID token:
// signature, audience, nonce and expiration (OpenID Connect Core 1.0, section 3.1.3.7). Only users
// who sign in this way wait for the provider.
//
// It must not depend on permissions or cookies.
package oidc

import (
	"context"
	"crypto/rand"
	"crypto/subtle"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/coreos/go-oidc/v3/oidc"
	"golang.org/x/oauth2"

	"github.com/eider-dns/eider/store/util/httpclient"
	"github.com/eider-dns/eider/store/util/usertext"
)

const (
	// requestTimeout limits each request to the provider.
	requestTimeout = 10 * time.Second
	// retryDelay is the time without new requests after the provider has failed. Anyone who opens
	// the sign-in page can cause requests.
	retryDelay = 2 * time.Second
	// maxExchanges is the number of simultaneous code exchanges. Their clients are not
	// authenticated yet.
	maxExchanges = 8
	// maxResponse is the maximum size of a response from the provider in bytes.
	maxResponse = 1 << 20
	// maxName is the maximum length of a user name in bytes.
	maxName = 100
)

// Types of errors. The sign-in page shows a different text for each.
var (
	ErrUnavailable     = errors.New("the identity provider is unavailable")
	ErrDenied          = errors.New("the identity provider denied the sign-in")
	ErrExpired         = errors.New("the sign-in was not started here, or has expired")
	ErrInvalidResponse = errors.New("invalid response from the identity provider")
)

// Options describe the provider.
type Options struct {
	Issuer     string // URL of the provider
	ClientID   string
	SecretFile string   // file with the client secret
	Name       string   // claim with the user name
	Groups     string   // claim with the groups; may be a path into nested objects, separated by dots
	Scopes     []string // in addition to openid
}

// Client connects to one provider. It is safe for concurrent use.
type Client struct {
	Options
	http      *http.Client
	exchanges chan struct{}

	mu       sync.Mutex
	provider *oidc.Provider // nil until its configuration was read
	failedAt time.Time      // time of the last failure
	lastErr  error
}

// New returns a Client. It sends no requests before the first sign-in.
func New(o Options) *Client {
	return &Client{
		Options:   o,
		http:      httpclient.New(httpclient.Options{Timeout: requestTimeout, MaxResponse: maxResponse}),
		exchanges: make(chan struct{}, maxExchanges),
	}
}

// Host returns the host name of the provider.
func (c *Client) Host() string {
	u, err := url.Parse(c.Issuer)
	if err != nil {
		return c.Issuer
	}
	return u.Host
}

// discover returns the configuration of the provider. It requests it only once.
func (c *Client) discover(ctx context.Context) (*oidc.Provider, error) {
	c.mu.Lock()
	defer c.mu.Unlock()

	if c.provider != nil {
		return c.provider, nil
	}
	if time.Since(c.failedAt) < retryDelay {
		return nil, c.lastErr
	}

	// The result is shared, so it does not depend on the first request.
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), requestTimeout)
	defer cancel()
	p, err := oidc.NewProvider(oidc.ClientContext(ctx, c.http), c.Issuer)
	if err != nil {
		c.failedAt = time.Now()
		c.lastErr = fmt.Errorf("%w: %.300s", ErrUnavailable, err.Error()) // may contain the entire response
		return nil, c.lastErr
	}
	c.provider = p
	return p, nil
}

func (c *Client) oauthConfig(p *oidc.Provider, callback string) (*oauth2.Config, error) {
	const maxFile = 64 << 10
	secret, err := usertext.ReadFile(c.SecretFile, maxFile)
	if err != nil {
		return nil, fmt.Errorf("%w: client secret: %w", ErrInvalidResponse, err)
	}
	return &oauth2.Config{
		ClientID: c.ClientID, ClientSecret: strings.TrimSpace(string(secret)), Endpoint: p.Endpoint(), RedirectURL: callback,
		Scopes: append([]string{oidc.ScopeOpenID}, c.Scopes...),
	}, nil
}

// PendingSignIn is stored in the browser until the provider redirects it back. It prevents others
// from completing the sign-in.
type PendingSignIn struct {
	State, Nonce, Verifier string
}

// Text returns the cookie value.
func (p PendingSignIn) Text() string { return p.State + "." + p.Nonce + "." + p.Verifier }

// ParsePendingSignIn parses the result of Text.
func ParsePendingSignIn(text string) (p PendingSignIn, ok bool) {
	parts := strings.Split(text, ".")
	if len(parts) != 3 || slices.Contains(parts, "") {
		return p, false
	}
	return PendingSignIn{parts[0], parts[1], parts[2]}, true
}

// Begin returns the URL at which the user signs in. Afterwards, the provider redirects the browser
// to callback.
func (c *Client) Begin(ctx context.Context, callback string) (target string, pending PendingSignIn, err error) {
	provider, err := c.discover(ctx)
	if err != nil {
		return "", pending, err
	}
	config, err := c.oauthConfig(provider, callback)
	if err != nil {
		return "", pending, err
	}
	pending = PendingSignIn{rand.Text(), rand.Text(), oauth2.GenerateVerifier()}
	return config.AuthCodeURL(pending.State, oidc.Nonce(pending.Nonce), oauth2.S256ChallengeOption(pending.Verifier)), pending, nil
}

// Identity is the result of a sign-in.
type Identity struct {
	Name   string
	Groups []string
	Claims []string // sorted names of all claims, for troubleshooting missing groups
}

// End completes a sign-in with the query of the callback URL.
func (c *Client) End(ctx context.Context, callback string, pending PendingSignIn, q url.Values) (identity Identity, err error) {
	if subtle.ConstantTimeCompare([]byte(q.Get("state")), []byte(pending.State)) != 1 {
		return identity, ErrExpired
	}
	if code := q.Get("error"); code != "" {
		return identity, fmt.Errorf("%w: %.80q %.200q", ErrDenied, code, q.Get("error_description"))
	}

	provider, err := c.discover(ctx)
	if err != nil {
		return identity, err
	}
	config, err := c.oauthConfig(provider, callback)
	if err != nil {
		return identity, err
	}

	ctx, cancel := context.WithTimeout(oidc.ClientContext(ctx, c.http), requestTimeout)
	defer cancel()
	select {
	case c.exchanges <- struct{}{}:
		defer func() { <-c.exchanges }()
	case <-ctx.Done():
		return identity, fmt.Errorf("%w: %d other sign-ins are waiting for it", ErrUnavailable, maxExchanges)
	}

	token, err := config.Exchange(ctx, q.Get("code"), oauth2.VerifierOption(pending.Verifier))
	var retrieveErr *oauth2.RetrieveError
	switch {
	case errors.As(err, &retrieveErr): // its text contains the entire response
		return identity, fmt.Errorf("%w: the authorization code was rejected: %s %.80q",
			ErrInvalidResponse, retrieveErr.Response.Status, retrieveErr.ErrorCode)
	case err != nil:
		return identity, fmt.Errorf("%w: %w", ErrUnavailable, err)
	}

	raw, _ := token.Extra("id_token").(string)
	id, err := provider.Verifier(&oidc.Config{ClientID: c.ClientID}).Verify(ctx, raw)
	if err != nil {
		return identity, fmt.Errorf("%w: %w", ErrInvalidResponse, err)
	}
	if subtle.ConstantTimeCompare([]byte(id.Nonce), []byte(pending.Nonce)) != 1 {
		return identity, fmt.Errorf("%w: wrong nonce", ErrInvalidResponse)
	}

	claims := map[string]any{}
	if err := id.Claims(&claims); err != nil {
		return identity, fmt.Errorf("%w: %w", ErrInvalidResponse, err)
	}
	lacksClaim := findClaim(claims, c.Name) == nil || findClaim(claims, c.Groups) == nil
	if lacksClaim && provider.UserInfoEndpoint() != "" {
		if err := addUserInfo(ctx, provider, config.TokenSource(ctx, token), id.Subject, claims); err != nil {
			return identity, err
		}
	}
	return c.identity(claims)
}

// addUserInfo adds the claims of the provider's UserInfo endpoint to those of the ID token, which
// take precedence. subject is the user of the ID token.
func addUserInfo(ctx context.Context, provider *oidc.Provider, token oauth2.TokenSource, subject string, claims map[string]any) error {
	info, err := provider.UserInfo(ctx, token)
	if err != nil {
		return fmt.Errorf("%w: user info: %w", ErrUnavailable, err)
	}

	userInfo := map[string]any{}
	if err := info.Claims(&userInfo); err != nil || info.Subject != subject { // OpenID Connect Core 1.0, section 5.3.2
		return fmt.Errorf("%w: the user info belongs to another user", ErrInvalidResponse)
	}

	for name, value := range userInfo {
		if _, exists := claims[name]; !exists {
			claims[name] = value
		}
	}
	return nil
}

// identity returns the user name and groups from the claims.
func (c *Client) identity(claims map[string]any) (out Identity, err error) {
	out.Claims = slices.Sorted(maps.Keys(claims))
	name, _ := findClaim(claims, c.Name).(string)
	isInvalid := func(r rune) bool { return r <= ' ' || r > '~' || r == ':' }
	if name == "" || len(name) > maxName || strings.ContainsFunc(name, isInvalid) {
		return out, fmt.Errorf("%w: the claim %s contains %.80q; a user name can have up to %d ASCII characters without spaces and colons",
			ErrInvalidResponse, c.Name, name, maxName)
	}

	usesEmail := c.Name == "email" || c.Groups == "email"
	if verified, ok := claims["email_verified"]; usesEmail && ok && !isTrue(verified) {
		return out, fmt.Errorf("%w: the provider has not verified the email address of %s", ErrInvalidResponse, name)
	}

	out.Name = name
	switch groups := findClaim(claims, c.Groups).(type) {
	case string:
		out.Groups = []string{groups}
	case []any:
		for _, group := range groups {
			if text, ok := group.(string); ok {
				out.Groups = append(out.Groups, text)
			}
		}
	case map[string]any: // Zitadel: an object with the roles as keys
		out.Groups = slices.Sorted(maps.Keys(groups))
	}
	return out, nil
}

// isTrue reports whether a claim is true. Some providers send booleans as strings.
func isTrue(claim any) bool {
	text, _ := claim.(string)
	return claim == true || strings.EqualFold(text, "true")
}

// GroupsOmitted reports whether the provider omitted the groups because the user has too many
// (aggregated and distributed claims, OpenID Connect Core 1.0 section 5.6.2).
func (i *Identity) GroupsOmitted() bool {
	return len(i.Groups) == 0 && slices.Contains(i.Claims, "_claim_names")
}

// findClaim returns a claim by its name, or by a path into nested objects such as
// realm_access.roles.
func findClaim(claims map[string]any, name string) any {
	if v, ok := claims[name]; ok {
		return v
	}
	first, rest, isNested := strings.Cut(name, ".")
	object, ok := claims[first].(map[string]any)
	if !isNested || !ok {
		return nil
	}
	return findClaim(object, rest)
}

// ErrorCode returns a code for the type of an error. The sign-in page contains a text for each
// code.
func ErrorCode(err error) string {
	for kind, code := range map[error]string{ErrUnavailable: "away", ErrDenied: "denied", ErrExpired: "late"} {
		if errors.Is(err, kind) {
			return code
		}
	}
	return "wrong"
}
