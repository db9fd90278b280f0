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

	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/route"
	"github.com/eider-dns/eider/cluster/tokens"
)

// Caller is the authenticated client of a request.
type Caller struct {
	Who  string      // author of its changes, for example "operator alice" or "token ci"; empty: a user of the admin socket
	Role tokens.Role // empty: not authenticated yet
	From string      // address of a remote client, for the audit log

	Token   string   // name of its token, if it used one
	Person  string   // user name in access rules; empty: not a user
	Groups  []string // groups of the user that access rules may name
	WaitAll bool     // wait for all nodes before responding to a change
}

// localCaller is a client of the admin socket. Access is controlled by file permissions or limited
// to loopback.
var localCaller = Caller{Role: tokens.Admin}

// tokenPrefix precedes the name of a token in Caller.Who.
const tokenPrefix = "token "

type callerKey struct{}

// callerOf returns the caller of a request. Without one, the request came from the admin socket.
func callerOf(ctx context.Context) Caller {
	if c, ok := lookupCaller(ctx); ok {
		return c
	}
	return localCaller
}

// lookupCaller returns the caller that WithCaller added to ctx.
func lookupCaller(ctx context.Context) (c Caller, ok bool) {
	c, ok = ctx.Value(callerKey{}).(Caller)
	return c, ok
}

// Asking returns the caller of a request at the admin socket or operator_loc. err is set if its
// credentials are no longer valid. For other requests, known is false.
func (s *Server) Asking(r *http.Request) (caller Caller, known bool, err error) {
	if caller, known = lookupCaller(r.Context()); known {
		err = s.recheckRequest(r)
	}
	return caller, known, err
}

var (
	errNoCredentials = errors.New("authentication required: use an operator certificate (--cert) or a token (--token-file); create them with `eider certificate operator` or `eider token add`")
	errInvalidToken  = errors.New("invalid token: it was removed, has expired or belongs to another cluster")
)

// authenticate returns the caller of a request.
func (s *Server) authenticate(r *http.Request) (Caller, error) {
	c := callerOf(r.Context())
	if c.Role != "" {
		return c, nil
	}
	text, ok := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ") // RFC 6750 section 2.1
	if !ok {
		return c, errNoCredentials
	}
	return s.VerifyToken(text, c.From)
}

// checkRole reports whether the caller's role allows a request. The role "read" also allows GET
// requests to unknown paths, which return 404.
func checkRole(c Caller, r *http.Request) error {
	if c.Role == tokens.Admin || c.Role == tokens.Read && (r.Method == http.MethodGet || r.Method == http.MethodHead) && !isAdminOnly(r.URL.Path) {
		return nil
	}
	return fmt.Errorf("%s has the role %s, which does not allow this", c.Who, c.Role)
}

// isAdminOnly reports whether the GET route of a path requires the role "admin", since it returns
// secrets or query data.
func isAdminOnly(path string) bool {
	return slices.ContainsFunc(Routes(), func(r *route.Route) bool {
		return r.Path == path && r.Method == http.MethodGet && r.Role == tokens.Admin
	})
}

// authorize authenticates a request and checks the caller's role before the body is read. On
// failure, it sends the response.
func (s *Server) authorize(w http.ResponseWriter, r *http.Request) (*http.Request, bool) {
	c, err := s.authenticate(r)
	if err != nil {
		s.CountRefusal()
		w.Header().Set("WWW-Authenticate", `Bearer realm="eider"`) // RFC 6750 section 3
		reject(w, http.StatusUnauthorized, err)
		return r, false
	}
	if err := checkRole(c, r); err != nil {
		s.CountRefusal()
		reject(w, http.StatusForbidden, err)
		return r, false
	}
	return r.WithContext(WithCaller(r.Context(), c)), true
}

// reject responds to an unauthorized request and closes the connection. It waits only briefly for
// the rest of the request, since the number of unauthenticated connections is limited.
func reject(w http.ResponseWriter, status int, err error) {
	setDeadline(http.NewResponseController(w).SetReadDeadline, rejectTimeout)
	w.Header().Set("Connection", "close")
	writeError(w, status, err)
}

// MayScrape reports why a request outside operator_loc may not read metrics. Operator certificates
// and tokens of all roles except "rules" are sufficient.
func (s *Server) MayScrape(r *http.Request) error {
	if r.TLS != nil && len(r.TLS.PeerCertificates) > 0 {
		_, err := s.Operator(r.TLS, r.RemoteAddr)
		return err
	}
	c, err := s.authenticate(r.WithContext(WithCaller(r.Context(), Caller{From: r.RemoteAddr})))
	if err == nil && c.Role == tokens.Rules {
		err = fmt.Errorf("%s has the role %s, which does not allow this", c.Who, c.Role)
	}
	if err != nil {
		s.CountRefusal()
	}
	return err
}

// readAuthLine authenticates a line connection by its first line: AUTH: TOKEN.
func (s *Server) readAuthLine(c *adminConn) (Caller, error) {
	setDeadline(c.SetReadDeadline, authTimeout)
	line, err := readLine(c.in)
	if err == nil && line.Text == "" { // sent by Client to select the line protocol
		line, err = readLine(c.in)
	}
	if err != nil {
		return Caller{}, err
	}
	verb, text, _ := strings.Cut(line.Text, " ")
	if !strings.EqualFold(strings.TrimSuffix(verb, ":"), "AUTH") {
		return Caller{}, errors.New("expected the first line AUTH: TOKEN")
	}
	found, err := s.VerifyToken(text, c.caller.From)
	if err != nil {
		return Caller{}, err
	}
	c.token = text
	if found.Role != tokens.Admin {
		return Caller{}, fmt.Errorf("%s has the role %s, which does not allow the line protocol", found.Who, found.Role)
	}
	setDeadline(c.SetReadDeadline, 0)
	return found, nil
}

var errInvalidCertificate = errors.New("invalid certificate: its CA is no longer trusted by the cluster")

// recheckConn reports whether the credentials of an open connection are still valid: its token may
// have been removed or expired, or its CA removed.
func (s *Server) recheckConn(c *adminConn) error {
	if conn, ok := c.Conn.(*tls.Conn); ok {
		if state := conn.ConnectionState(); len(state.PeerCertificates) > 0 && !c.keys.Trusts(state, pki.RoleOperator) {
			return errInvalidCertificate
		}
	}
	if c.token != "" {
		_, err := s.VerifyToken(c.token, "")
		return err
	}
	return nil
}

// authTimeout limits the time that an unauthenticated connection may be idle.
const authTimeout = 10 * time.Second
