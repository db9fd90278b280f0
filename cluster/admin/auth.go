package admin

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
)

// This file authenticates the remote clients of operator_loc, by an operator certificate or a
// token. Clients of the admin socket need neither. A credential can be revoked while its connection
// is open, so it is checked again for each request and each read. For some routes, the node first
// catches up with the leader, since it may not have applied the revocation yet
// ([authenticator.ConfirmCaller]).

// RequestCaller returns the caller of a request at the admin socket or operator_loc. err is set if
// the caller's credentials are no longer valid. For other requests, known is false.
func (a *authenticator) RequestCaller(r *http.Request) (caller operator.Caller, known bool, err error) {
	caller, known = operator.LookupCaller(r.Context())
	if known {
		err = a.recheckRequest(r)
	}
	return caller, known, err
}

// authenticate returns the caller of a request.
func (a *authenticator) authenticate(r *http.Request) (operator.Caller, error) {
	c := operator.CallerOf(r.Context())
	if c.Role != "" { // the connection has identified the caller
		return c, nil
	}

	text, ok := accounts.CutBearer(r.Header.Get("Authorization"))
	if !ok {
		return c, accounts.ErrNoCredentials
	}
	return a.accounts.AuthenticateToken(text, c.From)
}

// checkRole returns an error unless the caller's role allows a request. The role "read" also allows
// GET requests to unknown paths, which return 404.
func checkRole(c operator.Caller, r *http.Request) error {
	if c.Role == callers.Admin {
		return nil
	}

	isRead := r.Method == http.MethodGet || r.Method == http.MethodHead
	if c.Role == callers.Read && isRead && !isAdminOnly(r.URL.Path) {
		return nil
	}
	return fmt.Errorf("%s has the role %s, which does not allow this", c.Who, c.Role)
}

// isAdminOnly reports whether the GET route of a path requires the role "admin", since it returns
// secrets or query data.
func isAdminOnly(path string) bool {
	return slices.ContainsFunc(client.Routes(), func(r *route.Route) bool {
		return r.Path == path && r.Method == http.MethodGet && r.Role == callers.Admin
	})
}

// bearerChallenge is the WWW-Authenticate header of responses with status 401 (RFC 6750 section 3).
const bearerChallenge = `Bearer realm="eider"`

// authorize authenticates a request and checks the caller's role before the body is read. It returns
// the request with the caller in its context. On failure, it sends the response and returns false.
func (a *authenticator) authorize(w http.ResponseWriter, r *http.Request) (*http.Request, bool) {
	c, err := a.authenticate(r)
	if errors.Is(err, callers.ErrUnconfirmed) {
		w.Header().Set("Retry-After", "1")
		reject(w, http.StatusServiceUnavailable, err)
		return r, false
	}
	if err != nil {
		a.accounts.CountRefusal()
		w.Header().Set("WWW-Authenticate", bearerChallenge)
		reject(w, http.StatusUnauthorized, err)
		return r, false
	}

	if err := checkRole(c, r); err != nil {
		a.accounts.CountRefusal()
		reject(w, http.StatusForbidden, err)
		return r, false
	}
	return r.WithContext(operator.WithCaller(r.Context(), c)), true
}

// reject responds to an unauthorized request and closes the connection. It waits only briefly for
// the rest of the request, since the number of unauthenticated connections is limited.
func reject(w http.ResponseWriter, status int, err error) {
	setDeadline(http.NewResponseController(w).SetReadDeadline, rejectTimeout)
	w.Header().Set("Connection", "close")
	writeError(w, status, err)
}

// AuthorizeMetrics returns an error if a request outside operator_loc may not read metrics.
// Operator certificates and tokens of all roles except "rules" are sufficient.
func (a *authenticator) AuthorizeMetrics(r *http.Request) error {
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		_, err := a.accounts.Operator(r.TLS, r.RemoteAddr)
		return err
	}

	c, err := a.authenticate(r.WithContext(operator.WithCaller(r.Context(), operator.Caller{From: r.RemoteAddr})))
	if err == nil && c.Role == callers.Rules {
		err = fmt.Errorf("%s has the role %s, which does not allow this", c.Who, c.Role)
	}
	if err != nil {
		a.accounts.CountRefusal()
	}
	return err
}

// readAuthLine authenticates a line connection by its first line: AUTH: TOKEN. It stores the token in
// c for recheckConn, and on success removes the read deadline.
func (a *authenticator) readAuthLine(c *adminConn) (operator.Caller, error) {
	setDeadline(c.SetReadDeadline, authTimeout)
	line, err := console.ReadLine(c.in)
	if err == nil && line.Text == "" { // sent by Client to select the line protocol
		line, err = console.ReadLine(c.in)
	}
	if err == nil {
		err = a.recheckConn(c)
	}
	if err != nil {
		return operator.Caller{}, err
	}

	verb, text, _ := strings.Cut(line.Text, " ")
	if !strings.EqualFold(strings.TrimSuffix(verb, ":"), "AUTH") {
		return operator.Caller{}, errors.New("expected the first line AUTH: TOKEN")
	}

	found, err := a.accounts.AuthenticateToken(text, c.caller.From)
	if err != nil {
		return operator.Caller{}, err
	}
	c.token = text
	if found.Role != callers.Admin {
		return operator.Caller{}, fmt.Errorf("%s has the role %s, which does not allow the line protocol", found.Who, found.Role)
	}

	setDeadline(c.SetReadDeadline, 0)
	return found, nil
}

// recheckConn returns an error if the credentials of an open connection are no longer valid: its
// token may have been removed or expired, its certificate revoked, or its CA removed.
func (a *authenticator) recheckConn(c *adminConn) error {
	if conn, ok := c.Conn.(*tls.Conn); ok {
		if state := conn.ConnectionState(); len(state.PeerCertificates) > 0 && !c.keys.Trusts(state, pki.RoleOperator) {
			return accounts.ErrInvalidCertificate
		}
	}

	if c.certificate != nil {
		if _, err := a.accounts.VerifyOperator(*c.certificate, ""); err != nil {
			return err
		}
	}

	if c.token != "" {
		_, err := a.accounts.VerifyToken(c.token, "")
		return err
	}
	return nil
}

// authTimeout limits the time that an unauthenticated connection may be idle.
const authTimeout = 10 * time.Second

// recheckRequest returns an error if the credentials of a long request are no longer valid.
func (a *authenticator) recheckRequest(r *http.Request) error {
	conn, remote := r.Context().Value(connKey{}).(*adminConn)
	if !remote {
		return nil
	}
	if err := operator.CallerOf(r.Context()).Verify(); err != nil {
		return err
	}
	return a.recheckConn(conn)
}

// ConfirmCaller verifies the credential of a caller after this node has caught up with the
// leader, if the route requires that (route.Route.LeaderCheck). It waits up to wait for a leader.
// Errors wrap operator.ErrRevoked, operator.ErrDemoted or operator.ErrNoLeader.
func (a *authenticator) ConfirmCaller(r *http.Request, target *route.Route, caller operator.Caller, wait time.Duration) error {
	check := target.LeaderCheck()
	if check == route.CheckSkipped || caller.Credential == nil || a.readIndex == nil {
		return nil
	}

	if r.PathValue("act") == "recover" { // the only membership operation for a cluster without a quorum
		check = route.CheckAttempted
	}
	if caller.Certificate != nil && r.Method == http.MethodGet { // operators can export keys without a quorum
		check = route.CheckAttempted
	}

	var catchUpErr error
	if check == route.CheckAttempted {
		catchUpErr = a.catchUpUnlessLeaderless(r.Context())
	} else {
		catchUpErr = a.catchUp(r.Context(), wait)
	}

	// A credential that is invalid on this node is reported as such, even without a leader.
	if err := caller.Verify(); err != nil {
		return err
	}
	if catchUpErr != nil {
		return fmt.Errorf("%w: no leader confirms that %s still has access; this requires a quorum", operator.ErrNoLeader, caller.Who)
	}
	return nil
}

// catchUpUnlessLeaderless is catchUp for route.CheckAttempted: it succeeds if this node knows no leader.
func (a *authenticator) catchUpUnlessLeaderless(ctx context.Context) error {
	wait := a.changeTimeout()
	err := a.catchUp(ctx, wait)
	if err == nil {
		return nil
	}

	if a.status.Status().Leader != "" { // this node is far behind, or has not noticed the loss of the leader yet
		err = a.catchUp(ctx, wait)
	}
	if a.status.Status().Leader == "" {
		return nil
	}
	return err
}

// catchUp waits until this node has applied all acknowledged changes.
func (a *authenticator) catchUp(ctx context.Context, wait time.Duration) error {
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	_, err := a.readIndex(ctx)
	return err
}

// LostAccessStatus returns the HTTP status for an error about a caller who has lost access, or 0
// for any other error. An unknown outcome takes precedence, since parts of a change may be applied.
func LostAccessStatus(err error) int {
	switch {
	case errors.Is(err, operator.ErrUnknown):
		return 0
	case errors.Is(err, operator.ErrRevoked):
		return http.StatusUnauthorized
	case errors.Is(err, operator.ErrDemoted):
		return http.StatusForbidden
	}
	return 0
}
