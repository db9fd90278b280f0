package eidertest

import (
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"maps"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"
)

// Provider is a mock OpenID provider on loopback. Its host name makes browsers treat it as a
// different site than the nodes. It signs in the user that the test sets, without a prompt. Like a
// real provider, it rejects a wrong client, secret or verifier, and a reused code.
type Provider struct {
	URL, ClientID, Secret string

	key    *ecdsa.PrivateKey
	server *http.Server

	mu             sync.Mutex
	claims         map[string]any // of the user who signs in
	userInfoClaims map[string]any // returned only by the UserInfo endpoint
	denyReason     string
	tamper         func(claims map[string]any)
	useUnknownKey  bool // sign with an unpublished key
	codes          map[string]authRequest
}

type authRequest struct {
	challenge, redirectURI, nonce string
	claims, userInfoClaims        map[string]any
}

// StartProvider starts a provider. The caller must close it.
func StartProvider() (*Provider, error) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		return nil, err
	}
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		return nil, err
	}
	_, port, err := net.SplitHostPort(l.Addr().String())
	if err != nil {
		return nil, err
	}
	p := &Provider{URL: "http://localhost:" + port, ClientID: "eider", Secret: rand.Text(), key: key, codes: map[string]authRequest{}}
	mux := http.NewServeMux()
	mux.HandleFunc("GET /.well-known/openid-configuration", p.discovery)
	mux.HandleFunc("GET /keys", p.keys)
	mux.HandleFunc("GET /authorize", p.authorize)
	mux.HandleFunc("POST /token", p.token)
	mux.HandleFunc("GET /who", p.userInfo)
	p.server = &http.Server{Handler: mux, ReadHeaderTimeout: Patience}
	go func() { _ = p.server.Serve(l) }() // until Close
	return p, nil
}

// Close stops the provider.
func (p *Provider) Close() { _ = p.server.Close() }

// Is sets the claims for subsequent sign-ins and resets TellsLater, Denies and Spoils.
func (p *Provider) Is(claims map[string]any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.claims = claims
	p.userInfoClaims = nil
	p.denyReason = ""
	p.tamper = nil
	p.useUnknownKey = false
}

// TellsLater sets claims that only the UserInfo endpoint returns.
func (p *Provider) TellsLater(claims map[string]any) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.userInfoClaims = claims
}

// Denies makes the provider reject all sign-ins with the given error code.
func (p *Provider) Denies(reason string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.denyReason = reason
}

// Spoils makes the provider modify the claims of ID tokens with tamper, and optionally sign them
// with an unpublished key.
func (p *Provider) Spoils(useUnknownKey bool, tamper func(claims map[string]any)) {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.useUnknownKey = useUnknownKey
	p.tamper = tamper
}

func writeJSON(w http.ResponseWriter, status int, v any) {
	w.Header().Set("Content-Type", "application/json")
	w.WriteHeader(status)
	_ = json.NewEncoder(w).Encode(v)
}

func (p *Provider) discovery(w http.ResponseWriter, _ *http.Request) {
	writeJSON(w, http.StatusOK, map[string]any{
		"issuer":                                p.URL,
		"authorization_endpoint":                p.URL + "/authorize",
		"token_endpoint":                        p.URL + "/token",
		"jwks_uri":                              p.URL + "/keys",
		"userinfo_endpoint":                     p.URL + "/who",
		"id_token_signing_alg_values_supported": []string{"ES256"},
		"response_types_supported":              []string{"code"},
		"subject_types_supported":               []string{"public"},
	})
}

var base64URL = base64.RawURLEncoding

func (p *Provider) keys(w http.ResponseWriter, _ *http.Request) {
	point, err := p.key.PublicKey.Bytes() // 4, then both coordinates
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	writeJSON(w, http.StatusOK, map[string]any{"keys": []any{map[string]any{
		"kty": "EC",
		"crv": "P-256",
		"use": "sig",
		"alg": "ES256",
		"kid": "one",
		"x":   base64URL.EncodeToString(point[1:33]),
		"y":   base64URL.EncodeToString(point[33:]),
	}}})
}

func (p *Provider) authorize(w http.ResponseWriter, r *http.Request) {
	q := r.URL.Query()
	redirect, err := url.Parse(q.Get("redirect_uri"))
	isCodeFlow := q.Get("response_type") == "code" && q.Get("code_challenge_method") == "S256"
	isBound := q.Get("state") != "" && q.Get("nonce") != ""
	isKnownClient := err == nil && q.Get("client_id") == p.ClientID
	if !isKnownClient || !isCodeFlow || !isBound {
		http.Error(w, "not an authorization code request with PKCE", http.StatusBadRequest)
		return
	}

	p.mu.Lock()
	defer p.mu.Unlock()
	params := url.Values{"state": {q.Get("state")}}
	if p.denyReason != "" {
		params.Set("error", p.denyReason)
	} else {
		code := rand.Text()
		p.codes[code] = authRequest{q.Get("code_challenge"), q.Get("redirect_uri"), q.Get("nonce"), maps.Clone(p.claims), p.userInfoClaims}
		params.Set("code", code)
	}

	redirect.RawQuery = params.Encode()
	http.Redirect(w, r, redirect.String(), http.StatusFound)
}

func (p *Provider) token(w http.ResponseWriter, r *http.Request) {
	id, secret, ok := r.BasicAuth()
	if !ok {
		id = r.PostFormValue("client_id")
		secret = r.PostFormValue("client_secret")
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	code := r.PostFormValue("code")
	t, known := p.codes[code]
	delete(p.codes, code)
	sum := sha256.Sum256([]byte(r.PostFormValue("code_verifier")))
	switch {
	case id != p.ClientID || secret != p.Secret:
		writeJSON(w, http.StatusUnauthorized, map[string]any{"error": "invalid_client"})
		return
	case !known || base64URL.EncodeToString(sum[:]) != t.challenge || r.PostFormValue("redirect_uri") != t.redirectURI:
		writeJSON(w, http.StatusBadRequest, map[string]any{"error": "invalid_grant"})
		return
	}
	claims := map[string]any{
		"iss":   p.URL,
		"aud":   p.ClientID,
		"sub":   "1",
		"iat":   time.Now().Unix(),
		"exp":   time.Now().Add(time.Hour).Unix(),
		"nonce": t.nonce,
	}
	maps.Copy(claims, t.claims)
	if p.tamper != nil {
		p.tamper(claims)
	}
	signed, err := p.sign(claims)
	if err != nil {
		http.Error(w, err.Error(), http.StatusInternalServerError)
		return
	}
	access := rand.Text()
	p.codes[access] = t
	writeJSON(w, http.StatusOK, map[string]any{"access_token": access, "token_type": "Bearer", "expires_in": 3600, "id_token": signed})
}

// sign returns a JWT (RFC 7519) signed with ES256 (RFC 7518 section 3.4).
func (p *Provider) sign(claims map[string]any) (string, error) {
	body, err := json.Marshal(claims)
	if err != nil {
		return "", err
	}
	signingInput := base64URL.EncodeToString([]byte(`{"alg":"ES256","kid":"one"}`)) + "." + base64URL.EncodeToString(body)
	key := p.key
	if p.useUnknownKey {
		if key, err = ecdsa.GenerateKey(elliptic.P256(), rand.Reader); err != nil {
			return "", err
		}
	}
	sum := sha256.Sum256([]byte(signingInput))
	r, s, err := ecdsa.Sign(rand.Reader, key, sum[:])
	if err != nil {
		return "", err
	}
	return signingInput + "." + base64URL.EncodeToString(append(r.FillBytes(make([]byte, 32)), s.FillBytes(make([]byte, 32))...)), nil
}

func (p *Provider) userInfo(w http.ResponseWriter, r *http.Request) {
	p.mu.Lock()
	defer p.mu.Unlock()
	token := r.Header.Get("Authorization")
	t, ok := p.codes[token[min(len(token), len("Bearer ")):]]
	if !ok {
		writeJSON(w, http.StatusUnauthorized, map[string]any{"error": "invalid_token"})
		return
	}
	out := map[string]any{"sub": "1"}
	maps.Copy(out, t.userInfoClaims)
	writeJSON(w, http.StatusOK, out)
}
