package api

import (
	"context"
	"errors"
	"io"
	"log/slog"
	"net/http"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/api/signin"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cluster/operator/route"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// This file serves DynDNS2, the protocol with which routers and programs such as inadyn publish
// their addresses. A request carries a token as the password of Basic authentication:
//
//	GET /nic/update?hostname=home.example.com,nas.example.com&myip=192.0.2.1
//
// The response is plain text, with one reply for each host name:
//
//	good 192.0.2.1
//	nochg 192.0.2.1
//
// Each host name is a change of its own, so some may fail while others succeed. The changes pass
// through endpoint.Call.Submit, which checks the access rules as for the other routes.

// dynDNSPath is the path of the DynDNS2 protocol.
const dynDNSPath = "/nic/update"

// dynDNSTTL is the TTL of a new RRset in seconds. An existing one keeps its TTL.
const dynDNSTTL = 60

// The replies of the protocol. Clients search the whole body for these words, so the body contains
// only replies and addresses. Some clients ignore the body unless the status is 200 or 401.
const (
	replyGood        = "good"     // the addresses were changed
	replyNoChange    = "nochg"    // the name has these addresses already
	replyBadAuth     = "badauth"  // the token is missing or invalid, or has the wrong role
	replyBadAgent    = "badagent" // an invalid request
	replyUnsupported = "!donator" // an unsupported option, such as offline
	replyNotFQDN     = "notfqdn"  // the host name is missing or invalid
	replyNumHost     = "numhost"  // too many host names
	replyNoHost      = "nohost"   // the caller may not change the name
	replyRefused     = "dnserr"   // the records are refused, or would not be served
	replyTryLater    = "911"      // a failure of the server, such as a missing leader
)

// DynDNS returns a handler that serves only the DynDNS2 protocol.
func (s *Server) DynDNS() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Connection", "close") // the next request of a router is minutes away
		if !isDynDNSPath(r) {
			http.Error(w, "Not Found: this address only serves "+dynDNSPath, http.StatusNotFound)
			return
		}
		s.serveDynDNS(w, r)
	})
}

func isDynDNSPath(r *http.Request) bool { return "/"+strings.Trim(r.URL.Path, "/") == dynDNSPath }

// serveDynDNS responds with one line for each host name, or with one for a request that fails as a
// whole.
func (s *Server) serveDynDNS(w http.ResponseWriter, received *http.Request) {
	h := w.Header()
	h.Set("Content-Type", "text/plain; charset=utf-8")
	h.Set("X-Content-Type-Options", "nosniff")
	h.Set("Cache-Control", "no-store")

	// Access rules match RuleAddr. For DynDNS2, that is the forwarded address of the client even if
	// only proxy_from lists the proxy. For the other routes, senderOf is stricter.
	from := s.senderOf(received)
	if from.origin.RuleAddr.IsValid() {
		from.origin.RuleAddr = from.client.Addr()
	}
	received = from.attachTo(received)

	// Options of the other routes, such as force or Idempotency-Key, must not reach the change.
	// So the request is parsed from received, and the handlers get req, which has no options.
	req := received.Clone(received.Context())
	req.URL.RawQuery = ""
	req.Header = http.Header{}

	var replies []string
	caller, err := s.authenticateDynDNS(received, req.RemoteAddr)
	if err == nil {
		var update dynDNSRequest
		if update, err = parseDynDNSRequest(received.URL.RawQuery, from.client.Addr(), from.errClient); err == nil {
			s.reportDynDNSWarnings(w, req, caller, update.warnings)
			replies, err = s.updateHosts(w, req, caller, &update)
		}
	}
	if err != nil {
		replies = []string{s.reportDynDNSError(w, req, caller, err)}
	}

	// The status is 200 unless a case applies. There is at least one reply.
	switch {
	case received.Method != http.MethodGet:
		h.Set("Allow", http.MethodGet)
		w.WriteHeader(http.StatusMethodNotAllowed)
	case replies[0] == replyBadAuth:
		h.Set("WWW-Authenticate", `Basic realm="eider"`) // RFC 7617
		w.WriteHeader(http.StatusUnauthorized)
	case slices.Contains(replies, replyTryLater): // after 200, inadyn would exit, and OPNsense would record a success
		w.WriteHeader(http.StatusServiceUnavailable)
	}
	_, _ = io.WriteString(w, strings.Join(replies, "\n")+"\n") // ignore clients that have disconnected
}

// authenticateDynDNS returns the caller whose token is the password of a request. It accepts no other
// credential: a link on any web page could make a browser send its cookie or certificate. from is
// the address of the client. A caller with the wrong role is returned with the error, for the log.
func (s *Server) authenticateDynDNS(r *http.Request, from string) (none operator.Caller, err error) {
	if r.Method != http.MethodGet {
		return none, dynDNSErrorf(replyBadAgent, "unsupported method; use GET")
	}
	if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "none" { // browsers also store passwords
		return none, dynDNSErrorf(replyBadAgent, "a web page has caused this request; enter the URL yourself")
	}

	// Host is optional in HTTP/1.0. Browsers and proxies send it, so without it, only the connection
	// decides whether the client is local.
	if r.Host == "" {
		r = r.Clone(r.Context())
		r.Host = "localhost"
	}
	if _, err := signin.Authorize(s.env, r, &route.Route{Role: route.NoAuth}); err != nil { // requires TLS
		return none, dynDNSErrorf(replyBadAgent, "%v", err)
	}

	_, password, ok := r.BasicAuth()
	if !ok {
		return none, errNoPassword
	}

	// Clients stop after badauth or nohost, so these must not result from replication lag.
	caller, err := s.env.Admin.Redeem(password, from)
	if err == nil {
		if err := s.catchUp(r.Context()); err != nil {
			return none, err
		}
		err = caller.Verify()
	}

	switch {
	case errors.Is(err, callers.ErrUnconfirmed):
		return none, err
	case err != nil:
		return none, dynDNSErrorf(replyBadAuth, "%v", err)
	case caller.Role != callers.Rules && caller.Role != callers.Admin:
		return caller, dynDNSErrorf(replyBadAuth, "%s has the role %s, but this requires the role rules", caller.Who, caller.Role)
	}
	return caller, nil
}

// errNoPassword is the error of a request without Basic authentication.
var errNoPassword = dynDNSErrorf(replyBadAuth, "send a token as the password of Basic authentication")

// catchUp waits until this node has all acknowledged changes.
func (s *Server) catchUp(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, endpoint.WriteLeaderWait)
	defer cancel()

	view, confirmed, err := s.env.Admin.View(ctx)
	if err != nil {
		return err
	}
	view.Close()

	if !confirmed {
		return errors.New("not done, may be repeated: this node has no leader")
	}
	return nil
}

// updateHosts makes one change for each host name, and returns the replies in the same order. After
// the first replyTryLater, the remaining names get that reply without an attempt.
func (s *Server) updateHosts(w http.ResponseWriter, req *http.Request, caller operator.Caller, update *dynDNSRequest) ([]string, error) {
	release, err := acquireSlot(req.Context(), s.capacityFor(caller).requests, caller)
	if err != nil {
		return nil, err
	}
	defer release()

	var replies []string
	for _, host := range update.hosts {
		reply := replyTryLater
		if slices.Contains(replies, replyTryLater) { // waiting for each name would outlast the client
			replies = append(replies, reply)
			continue
		}

		// A route that exists only for this name provides the Call that updateHost needs. The handler
		// leaves its result in reply, and reportDynDNSError replaces that after a failure.
		handle := func(c *endpoint.Call) (err error) {
			if err = s.limiter.wait(req.Context(), caller.Who); err == nil {
				reply, err = updateHost(c, host, update)
			}
			return err
		}
		r := endpoint.NewRoute(http.MethodGet, dynDNSPath, callers.Rules, "", nil, nil, nil, http.StatusOK, handle)
		if err := r.Serve(s.env, w, req, caller, func() {}); err != nil {
			reply = s.reportDynDNSError(w, req, caller, err)
		}
		replies = append(replies, reply)
	}
	return replies, nil
}

// updateHost replaces the addresses of a host in the families (IPv4, IPv6) that the request has. It
// also submits unchanged addresses, which checks the permission and renews their lease: the time
// after which records are removed, if they have one.
func updateHost(c *endpoint.Call, host string, update *dynDNSRequest) (reply string, err error) {
	name, err := parseDynDNSHost(host)
	if err != nil {
		return "", err
	}

	plan, err := planAddresses(c, name, update.addresses)
	if err != nil {
		return "", err
	}

	res, err := c.Submit(record.Change{Ops: plan.ops})
	switch {
	case res.Cause == record.CauseGuard && plan.isUnchanged && !plan.isLeased:
		// The addresses exist as permanent records, and only giving them a lease was refused. This
		// case comes first, since Submit also returns an error for the refusal.
		return replyNoChange + " " + update.addressText(), nil
	case err != nil:
		return "", err
	case res.HasConflict(): // the name was skipped, for example because it has records of another owner
		return "", dynDNSErrorf(replyNoHost, "%s", res.Reason)
	case plan.isUnchanged:
		return replyNoChange + " " + update.addressText(), nil
	}
	return replyGood + " " + update.addressText(), nil
}

// addressPlan is the change that gives a name its addresses.
type addressPlan struct {
	ops         []record.Op
	isUnchanged bool // the name has the addresses already
	isLeased    bool // one of its current addresses has a lease
}

// planAddresses returns the plan for a name and its sorted addresses.
func planAddresses(c *endpoint.Call, name record.Name, addresses []netip.Addr) (plan addressPlan, err error) {
	all, err := c.Admin.LocalView()
	if err != nil {
		return plan, err
	}
	defer all.Close()

	// The zone is looked up among all zones. The caller's view would yield a visible parent of an
	// invisible zone, and records in that parent would not be served.
	view := c.Restrict(all)
	zone, ok := all.ZoneOf(name)
	if !ok || !endpoint.IsZoneVisible(view, zone.Apex) {
		return plan, dynDNSErrorf(replyNoHost, "%s is in no zone that %s may change", name, c.Caller.Who)
	}
	if cut := hidingAncestor(all, zone, name); cut != "" {
		return plan, dynDNSErrorf(replyRefused, "%s would not be served, because %s is delegated or has a DNAME", name, cut)
	}

	plan.isUnchanged = true
	for _, replace := range addressReplacements(zone.Apex, name, addresses) {
		// An existing RRset keeps its TTL, even if all its records are disabled.
		switch stored := operator.ReadRRset(all, zone, name, replace.Type); {
		case len(stored.Data) > 0:
			replace.TTL = stored.TTL
			plan.isLeased = plan.isLeased || stored.Ownerships.FirstExpiry() != 0
		case len(stored.Annotation.Disabled) > 0:
			replace.TTL = stored.Annotation.TTL
		}

		current := draft.RRsetIn(view, zone.ID, name, replace.Type)
		plan.isUnchanged = plan.isUnchanged && slices.EqualFunc(current.Data, replace.Data, slices.Equal)

		// A replacement would keep the current lease. The addition before it renews or ends the lease,
		// as in a DNS UPDATE.
		add := replace
		add.Kind = record.OpAdd
		plan.ops = append(plan.ops, add, replace)
	}
	return plan, nil
}

// addressReplacements returns an op for each family of the sorted addresses, which replaces its RRset.
func addressReplacements(apex, name record.Name, addresses []netip.Addr) (ops []record.Op) {
	for _, a := range addresses {
		t := record.TypeAAAA
		if a.Is4() {
			t = record.TypeA
		}

		if len(ops) == 0 || ops[len(ops)-1].Type != t {
			ops = append(ops, record.ReplaceOp(apex, name, t, dynDNSTTL))
		}
		op := &ops[len(ops)-1]
		op.Data = append(op.Data, a.AsSlice())
	}
	return ops
}

// hidingAncestor returns the zone cut or the DNAME that hides the addresses of a name, or "". Glue is
// not hidden: a zone cut does not count if name is one of its name servers.
func hidingAncestor(view store.Reader, zone record.Zone, name record.Name) record.Name {
	isName := func(server []byte) bool { return name.Equal(record.Name(server)) }
	for at := name; ; at = at.Parent() {
		if at != name && len(draft.RRsetIn(view, zone.ID, at, record.TypeDNAME).Data) > 0 {
			return at
		}
		if at.Equal(zone.Apex) {
			return ""
		}
		if servers := draft.RRsetIn(view, zone.ID, at, record.TypeNS).Data; len(servers) > 0 && !slices.ContainsFunc(servers, isName) {
			return at
		}
	}
}

// reportDynDNSError returns the reply for an error. It writes the reason to the header Eider-Warning
// and to the log, since routers show at most the reply. Call it before the status is written.
func (s *Server) reportDynDNSError(w http.ResponseWriter, req *http.Request, caller operator.Caller, err error) string {
	reply := dynDNSReply(err)
	(&endpoint.Call{W: w}).SetWarning(err.Error())

	isChallenge := errors.Is(err, errNoPassword) // many clients send the password only after a 401
	if s.Log != nil && !isChallenge && s.dynDNSLog.Allow(time.Now()) {
		s.Log.Info("refused a DynDNS update", slog.String("who", caller.Who), slog.String("from", req.RemoteAddr),
			slog.String("reply", reply), slog.String("why", err.Error()))
	}
	return reply
}

// reportDynDNSWarnings writes the warnings about a request to a header and to the log.
func (s *Server) reportDynDNSWarnings(w http.ResponseWriter, req *http.Request, caller operator.Caller, warnings []string) {
	if len(warnings) == 0 {
		return
	}

	text := strings.Join(warnings, "; ")
	(&endpoint.Call{W: w}).SetWarning(text)
	if s.Log != nil && s.dynDNSWarningLog.Allow(time.Now()) {
		s.Log.Info("ignored an address of a DynDNS update", slog.String("who", caller.Who), slog.String("from", req.RemoteAddr),
			slog.String("why", text))
	}
}

// dynDNSReply returns the reply for an error, which is replyTryLater if no other one fits.
func dynDNSReply(err error) string {
	if known, ok := errors.AsType[*dynDNSError](err); ok {
		return known.reply
	}

	var httpErr *endpoint.Error
	if !errors.As(err, &httpErr) {
		return replyTryLater
	}

	switch httpErr.Status {
	case http.StatusUnauthorized:
		return replyBadAuth
	case http.StatusForbidden, http.StatusNotFound, http.StatusConflict:
		return replyNoHost
	case http.StatusUnprocessableEntity:
		return replyRefused
	}
	return replyTryLater
}
