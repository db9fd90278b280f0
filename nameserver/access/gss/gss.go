// Package gss negotiates the security contexts of GSS-TSIG (RFC 3645) with Kerberos, and stores them
// in the cluster, so that every node accepts the messages that they sign. It also manages the keytab.
// Without one, it processes no token.
//
// It must not depend on sockets or the consensus of the cluster.
package gss

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss/internal/kerberos"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// maxWait is the maximum duration of a negotiation. An election takes less time.
const maxWait = 5 * time.Second

// View is a snapshot of the store.
type View interface {
	settinglist.View
	SecurityContext(name record.Name) (record.SecurityContext, bool)
}

// Options are the options of a Server. All are required.
type Options struct {
	View   func() View
	Secret *access.Secret
	Access *access.Cache
	// Propose applies changes like consensus.Node.Propose.
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	// WithClient returns the context for proposing the changes of a client.
	WithClient func(ctx context.Context, from netip.AddrPort) context.Context
	// CatchUp reports whether View contains all changes that any node has confirmed before the call.
	CatchUp func(ctx context.Context) bool
	Now     func() time.Time
	Log     *slog.Logger
}

// Server answers TKEY queries. Its methods are safe for concurrent use.
type Server struct {
	options  Options
	ctx      context.Context
	cancel   context.CancelFunc
	limiter  limiter
	outcomes outcomes
}

// New returns a Server.
func New(o Options) *Server {
	s := &Server{options: o}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close ends waiting negotiations without a response.
func (s *Server) Close() { s.cancel() }

// Enabled reports whether the cluster has a keytab.
func (s *Server) Enabled() bool {
	view := s.options.View()
	defer view.Close()
	return HasKeytab(view)
}

// errUndecided means that this node cannot answer, but another one may.
var errUndecided = errors.New("the negotiation was not completed")

// Negotiate returns the response to a TKEY query, after the context is committed. It returns an error
// if this node cannot decide in time. The connection should then be closed, so that the client tries
// another node.
func (s *Server) Negotiate(packet []byte, from netip.AddrPort) (reply []byte, err error) {
	ctx, cancel := context.WithTimeout(s.options.WithClient(s.ctx, from), maxWait)
	defer cancel()
	address := from.Addr().Unmap()
	if !s.limiter.wait(ctx, address) {
		s.report(address, kerberos.Refuse(causeLimit, "more than %d negotiations per second from one client, or %d from all",
			maxClientRate, maxRate))
		return nil, errUndecided
	}
	query, code, refusal := parseQuery(packet)
	if refusal != nil {
		s.report(address, refusal)
		return query.errorReply(code)
	}
	n := negotiation{Server: s, query: query}
	refusal = n.run(ctx)
	if refusal != nil && mayBeOutdated[refusal.Cause] {
		// Clients give up after a refusal, and this node may lack a new keytab entry or access rule.
		refusal = kerberos.Refuse(causeUnavailable, "this node cannot reach the leader")
		if s.options.CatchUp(ctx) {
			refusal = n.run(ctx)
		}
	}
	s.report(address, refusal)
	switch {
	case refusal == nil:
		return query.reply(&n.accepted, n.expires, s.options.Now())
	case refusal.Cause == causeUnavailable, refusal.Cause == causeSecret:
		return nil, errUndecided
	}
	return query.errorReply(errorBadKey) // RFC 3645 section 4.1.3
}

var mayBeOutdated = map[kerberos.Cause]bool{
	kerberos.ServiceName: true, kerberos.KeyVersion: true, kerberos.EncryptionType: true, kerberos.Realm: true, causeNoRule: true,
}

// negotiation is the state of one query.
type negotiation struct {
	*Server
	query    *tkeyQuery
	accepted kerberos.Accepted
	expires  int64 // Unix seconds
}

// run commits the context. It starts again if the keytab has changed in the meantime.
func (n *negotiation) run(ctx context.Context) (refusal *kerberos.Refusal) {
	res, err := record.Edit(ctx, "contexts", n.options.Propose, nil, func() (change record.Change, err error) {
		change, refusal = n.accept()
		if refusal != nil {
			return change, errUndecided
		}
		return change, nil
	})
	if refusal != nil || err == nil {
		return refusal
	}
	if cause, ok := refusalCauses[res.Cause]; ok {
		return kerberos.Refuse(cause, "%s: %v", n.accepted.Client, err)
	}
	return kerberos.Refuse(causeUnavailable, "cannot commit the context of %s: %v", n.accepted.Client, err)
}

// refusalCauses classifies the refusals of record.OpContext.
var refusalCauses = map[record.Cause]kerberos.Cause{
	record.ReasonTokenTime.Cause():     kerberos.Clock,
	record.ReasonTokenReplayed.Cause(): causeReplay,
	record.ReasonContextExists.Cause(): causeKeyName,
	record.ReasonContexts.Cause():      causeLimit,
}

// accept verifies the token, and returns the change that stores its context.
func (n *negotiation) accept() (change record.Change, refusal *kerberos.Refusal) {
	view := n.options.View()
	now := n.options.Now()
	defer view.Close()

	var keys []kerberos.ServiceKey
	var entrySlots []int // by key
	var openErr error
	for slot, entry := range keytabList.All(view) {
		opened, err := entry.open(n.options.Secret)
		if err != nil {
			openErr = err
		}
		for _, k := range opened {
			keys = append(keys, k)
			entrySlots = append(entrySlots, slot)
		}
	}
	if len(keys) == 0 && openErr != nil {
		return change, kerberos.Refuse(causeSecret, "cannot decrypt the keytab: %v", openErr)
	}

	n.accepted, refusal = kerberos.Accept(n.query.token, keys, now, record.MaxTokenSkew)
	if refusal != nil {
		return change, refusal
	}

	principal := access.Principal(n.accepted.Client).Canonical()
	if !n.options.Access.At(view).KnowsPrincipal(principal) {
		return change, kerberos.Refuse(causeNoRule, "no access rule names %s or its realm", principal)
	}
	n.accepted.Client = string(principal)

	stored, err := n.sealContext(n.query.name, &n.accepted, refTo(view, entrySlots[n.accepted.Key]), now)
	if err != nil {
		return change, kerberos.Refuse(causeSecret, "cannot encrypt the context: %v", err)
	}

	n.expires = stored.Expires
	change.By = principal.Author()
	change.Pre = []record.Precondition{keytabsUnchanged(view)}
	change.Ops = []record.Op{stored.Op(n.query.name)}
	return change, nil
}
