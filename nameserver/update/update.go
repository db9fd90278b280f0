// Package update processes DNS UPDATE messages (RFC 2136) on any node.
//
// It verifies the signature, finds the zone, checks access and the message format, and creates the
// response. The prerequisites and updates of a message become the preconditions and ops of one
// change. The state machine applies it completely or not at all, with the same result on all nodes.
// The response is sent after the change was committed and applied on this node. If there is no
// decision in time, the message gets no response: clients give up after SERVFAIL, but try again
// after a timeout.
//
// It must not depend on sockets or the consensus of the cluster.
package update

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"errors"
	"log/slog"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
	"github.com/eider-dns/eider/zonefile/interop"
)

const (
	// maxWait is the maximum time until the decision on a message. An election takes less time, and
	// most clients don't wait longer (lego 10 s, nsupdate 20 s; Kea repeats after 500 ms).
	maxWait = 5 * time.Second
	// contextReuse is the time for which messages share a context, so their limit is up to this
	// much shorter. A context and timer per message would cost as much as checking for a repeated
	// message.
	contextReuse = maxWait / 100
	// maxWaiting is the maximum number of waiting messages per key, or per address without a key.
	// So a client with a few pipelined connections, or hundreds of others, cannot fill the queue.
	maxWaiting = 256
	// unsignedWindow is the time for which a repeated unsigned message is recognized. A signed
	// message contains its signing time and is recognized as long as the cluster stores requests
	// (store.MaxRequests).
	unsignedWindow = 5 * time.Minute
	// sameSocketTime is the time after the signing time in which only a message from the same
	// socket counts as repeated. Clients wait longer before they repeat a message, and those that
	// don't sign it again use the same socket.
	sameSocketTime = time.Second
	// replyUDP is the UDP payload size in the OPT record of responses.
	replyUDP = 1232

	flagQR       = message.FlagQR >> 8
	opcodeUpdate = message.OpcodeUpdate
)

// Offsets in the header of a message (RFC 2136 section 2.2). Each count has two bytes.
const (
	flagsAt              = 2 // QR, the opcode in the next four bits, and three unused bits
	rcodeAt              = 3
	zoneCountLowAt       = 5
	additionalCountLowAt = 11
)

// View is a snapshot of the store.
type View interface {
	access.Reader
	Zone(key []byte) (record.ZoneRef, bool)
	Get(zone uint32, key []byte, t record.Type) record.Set
	Close()
}

// Options are the options of a Server. View, Access and Propose are required.
type Options struct {
	View   func() View // nil if the node has no data yet
	Access *access.Cache
	// Propose applies changes like consensus.Node.Propose: before ctx ends or not at all, and only
	// once even if several nodes propose a change with the same ID.
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	// WithClient returns the context for proposing the changes of a client. It may be nil.
	WithClient func(ctx context.Context, from netip.AddrPort) context.Context
	// CatchUp waits until View contains all changes that any node has confirmed. Nil if View is
	// always current.
	CatchUp func(ctx context.Context) error
	// LeaseLimits returns the current limits for leases. If it is nil, no leases are granted.
	LeaseLimits func() LeaseLimits
	Now         func() time.Time // default time.Now
	Log         *slog.Logger

	// Kerberos has the contexts of GSS-TSIG, and requires NameView. If it is nil, they are unknown keys.
	Kerberos *gss.Server
	// NameView lets rules with types allow the removal of a name. It may be nil.
	NameView func() NameView
}

// Server processes messages. Its methods are safe for concurrent use.
type Server struct {
	options Options
	ctx     context.Context
	cancel  context.CancelFunc

	undecryptableLog access.LogLimiter // log lines about keys that this node cannot decrypt
	refusalLog       access.LogLimiter // log lines about refused messages

	resultLog  access.LogLimiter // log lines about the results of changes
	warningLog access.LogLimiter // log lines about records that secondaries may refuse

	counters counters
	outcomes keyOutcomes

	mu      sync.Mutex
	pending map[pendingKey]struct{} // waiting messages; see admit
	waiting map[string]int          // by key name, principal or address

	pendingCatchUp *catchUpCall // waiting to start; nil without one
	lastCatchUp    time.Time    // start of the last one
	catchUpWaiters int          // calls that wait for one

	sharedCtx   context.Context // of messages until sharedUntil
	sharedUntil time.Time
}

// pendingKey identifies a message and the socket that waits for the response.
type pendingKey struct {
	id   record.RequestID
	from netip.AddrPort
}

// New returns a Server.
func New(o Options) *Server {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Server{options: o, pending: make(map[pendingKey]struct{}), waiting: make(map[string]int)}
	s.outcomes.byKey = map[record.Name]access.KeyOutcome{}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	return s
}

// Close ends the processing of waiting messages without a response.
func (s *Server) Close() { s.cancel() }

// Handle returns the responses to messages that were received together, in their order; nil for a
// message without a response. Their changes are proposed together, so they have the same order in
// the log. Handle blocks for up to maxWait, so goroutines that answer queries must not call it.
//
// If it panics, the messages get no response, and the panic is logged.
func (s *Server) Handle(msgs [][]byte, from netip.AddrPort, t access.Transport) (replies [][]byte) {
	defer func() {
		if p := recover(); p != nil {
			s.options.Log.Error("update handler panicked", slog.Any("err", p))
			replies = make([][]byte, len(msgs))
		}
	}()

	replies = make([][]byte, len(msgs))
	var pending []*request // without a decision
	for i, msg := range msgs {
		if len(msg) >= headerSize && msg[flagsAt]&flagQR == 0 && msg[flagsAt]>>3&15 == opcodeUpdate {
			pending = append(pending, &request{server: s, msg: msg, index: i, from: from, transport: t})
		}
	}

	ctx := s.sharedContext()
	if s.options.WithClient != nil {
		ctx = s.options.WithClient(ctx, from)
	}

	isCurrent := s.options.CatchUp == nil
	// A change loses a race if keys or rules change between its check and its application. It is then
	// checked again. A message that loses every race gets no response.
	record.RetryEach(pending, func(earlier int, pending []*request) []*request {
		tries := uint8(earlier)
		allowed, outdated := s.checkAll(pending, tries, isCurrent, replies)

		// One catch-up is enough, since it includes everything acknowledged before the messages
		// arrived. All of them are checked again, which keeps their order.
		if outdated && s.CatchUp(ctx) {
			isCurrent = true
			allowed, _ = s.checkAll(pending, tries, isCurrent, replies)
		}

		return s.propose(ctx, allowed, replies)
	})
	return replies
}

// checkAll responds to messages that can be refused without the cluster, and returns the others. If
// isCurrent is false, this node may lack a new key, rule or zone that permits a message. Such
// messages get no response yet, and outdated is true.
func (s *Server) checkAll(messages []*request, tries uint8, isCurrent bool, replies [][]byte) (accepted []*request, outdated bool) {
	view := s.options.View()
	if view == nil {
		return nil, false // another node can respond, or this one after a retry
	}
	defer view.Close()

	snapshot := s.options.Access.At(view)
	for _, req := range messages {
		req.snapshot = snapshot
		req.tries = tries
		req.message = updateMessage{}
		req.mayBeOutdated = false
		req.context = nil
		req.refusal = nil
		replies[req.index] = nil // remove the result of an earlier check

		code, decided := req.check(view)
		switch {
		case !decided:
			accepted = append(accepted, req)
		case req.mayBeOutdated && !isCurrent:
			outdated = true
		case !req.noReply:
			replies[req.index] = req.refusalReply(code)
			req.logRefusal(code)
		}
	}
	return accepted, outdated
}

// request is the state of one message.
type request struct {
	server        *Server
	msg           []byte
	index         int   // index in the batch
	tries         uint8 // number of attempts that failed because keys or rules had changed
	from          netip.AddrPort
	transport     access.Transport
	snapshot      *access.Snapshot
	message       updateMessage
	client        access.Client
	sig           *tsig.Request // nil without a signature
	context       *gss.Context  // of a signature with GSS-TSIG
	refusal       error         // why the context is invalid, or the client may not make the updates
	noReply       bool
	mayBeOutdated bool // refused because of a missing key, rule or zone
}

// check performs all checks that don't need the cluster (RFC 2136 sections 3.1, 3.3, 3.4.1). Access
// is checked first, so that prerequisites reveal nothing to unauthorized clients. If decided is
// true, the response has this code, or there is no response if req.noReply is set.
func (req *request) check(view View) (code rcode, decided bool) {
	undecryptable := false
	sig, end, err := tsig.VerifyWithContexts(req.msg, func(name record.Name) *tsig.Key {
		var key *tsig.Key
		key, undecryptable = req.snapshot.Key(name)
		return key
	}, req.findContext, req.server.options.Now())
	undecryptable = undecryptable || errors.Is(req.refusal, access.ErrUndecryptableKey)
	switch {
	case err != nil:
		return formErr, true
	case undecryptable && sig != nil && !sig.Good():
		req.noReply = true // the key exists; a node with the secret can respond
		if req.server.undecryptableLog.Allow(req.server.options.Now()) {
			req.server.options.Log.Error("cannot decrypt a TSIG key or Kerberos context: the cluster's secret is missing or wrong",
				slog.String("key", sig.KeyName().String()))
		}
		return 0, true
	}

	req.sig = sig
	req.client = access.Client{From: req.from.Addr().Unmap(), TLS: req.transport.Encrypted()}
	version, options, edns := message.FindOPT(req.msg)
	req.message.edns = edns
	req.message.padded = req.transport.Pads(message.HasOption(options, message.OptionPadding))

	signed := 0 // the number of TSIG records
	if sig != nil {
		signed = 1
		if req.context != nil && sig.Error != tsig.BadSig {
			req.client.Principal = req.context.Principal
		}
		if !sig.Good() {
			_, _ = req.message.decodeZone(req.msg[:end]) // for the response
			req.mayBeOutdated = sig.Error == tsig.BadKey || sig.Error == tsig.BadSig
			return notAuth, true
		}
		if sig.Key != nil {
			req.client.Key = sig.Key.Name
		}
	}

	c, code := req.message.decodeZone(req.msg[:end])
	if version != 0 {
		return badVers, true // RFC 6891 section 6.1.3
	}
	if code != noError {
		return code, true
	}
	if !new(message.Query).ParseOptions(options) {
		return formErr, true // RFC 6891 section 7
	}

	key := req.message.zone.Key()
	ref, ok := view.Zone(key)
	switch {
	case req.message.class != classIN:
		return notAuth, true
	case !ok || ref.KeyLen != len(key):
		// The zone section must name an apex, not a name within a zone.
		req.mayBeOutdated = true
		return notAuth, true
	}

	req.client.View, req.refusal = req.snapshot.ClientViewToUpdate(req.client, req.message.zone)
	if req.refusal != nil || !req.snapshot.Allows(req.client, access.Update, req.message.zone, "", 0) {
		req.mayBeOutdated = true
		return refused, true
	}

	// Like a query. The records would never be served, and the client sees no warning.
	if soa := view.Get(ref.ID, key, record.TypeSOA); soa != nil && record.IsSkippedSOA(soa.First()) {
		req.mayBeOutdated = true
		return servFail, true
	}

	if code := req.message.decode(c, signed); code != noError {
		return code, true
	}
	mayLease := req.client.View == "" && req.server.options.LeaseLimits != nil // records of views have no lease
	if option, ok := message.FindOption(options, message.OptionLease); ok && mayLease {
		if req.message.lease, ok = req.server.options.LeaseLimits().grant(option); !ok {
			return formErr, true
		}
	}

	if !req.checkOps() || !req.mayTestPrerequisites(key) {
		req.mayBeOutdated = true
		return refused, true
	}
	return 0, false
}

// mayTestPrerequisites reports whether the client may learn the outcome of all its prerequisites in
// the zone with this apex key. A prerequisite reveals whether records exist, so the client must be
// allowed to query the zone, or to update those records. In a view, any type at their name suffices: a
// DHCP server tests the whole name, and its key may be for a view that its address cannot query.
func (req *request) mayTestPrerequisites(apexKey []byte) bool {
	if req.snapshot.MayQuery(req.client, apexKey) {
		return true
	}

	for i := range req.message.pre {
		p := &req.message.pre[i]
		isOwnName := req.client.View != "" && req.snapshot.AllowsName(req.client, req.message.zone, p.Name)
		if !isOwnName && !req.snapshot.Allows(req.client, access.Update, req.message.zone, p.Name, p.Type) {
			return false
		}
	}
	return true
}

// checkOps reports whether the rules allow all updates, or for a limited key, some. It may replace the
// ops of the message with narrower ones, and set req.refusal.
func (req *request) checkOps() bool {
	hasEmptyRecord := func(op record.Op) bool { return len(op.Data) > 0 && len(op.Data[0]) == 0 }
	if req.client.View != "" && slices.ContainsFunc(req.message.ops, hasEmptyRecord) {
		req.refusal = errors.New("a view cannot have a record without data")
		return false
	}

	isDenied := func(op record.Op) bool { return !req.allows(&op) || req.checkProtectedName(&op) != nil }
	if req.client.Principal == "" && !slices.ContainsFunc(req.message.ops, isDenied) {
		return true
	}
	if req.server.options.NameView == nil {
		return false
	}

	if req.isLimitedKey() {
		req.refusal = req.markDeniedOps()
		return req.refusal == nil
	}

	for i := range req.message.ops {
		if req.refusal = req.checkProtectedName(&req.message.ops[i]); req.refusal != nil {
			return false
		}
	}
	req.refusal = req.narrowOps()
	return req.refusal == nil
}

func (req *request) allows(op *record.Op) bool {
	return req.snapshot.Allows(req.client, access.Update, req.message.zone, op.Name, op.Type)
}

// warn logs a warning if the message added a record that secondaries may refuse, or more records of
// a type than they accept.
func (req *request) warn() {
	var view View
	for i := range req.message.ops {
		op := &req.message.ops[i]
		if op.Kind != record.OpAdd {
			continue
		}

		if f := interop.CheckPowerDNS(op.Name, op.Type, op.Data[0]); f != nil && req.server.warningLog.Allow(req.server.options.Now()) {
			req.server.options.Log.Warn("secondaries may refuse the zone",
				slog.String("zone", req.message.zone.String()), slog.String("why", f.Error()))
		}

		if view == nil {
			view = req.server.options.View()
			if view == nil {
				return
			}
			defer view.Close()
		}

		key := op.Name.Key()
		zone, ok := record.ZoneForKey(view, key, op.Type)
		if !ok {
			continue
		}
		set := view.Get(zone.ID, key, op.Type)
		if set != nil && set.Count() > zonefile.MaxRecordsPerType && req.server.warningLog.Allow(req.server.options.Now()) {
			req.server.options.Log.Warn("secondaries may refuse the zone", slog.String("zone", req.message.zone.String()),
				slog.String("why", zonefile.TooManyRecords(op.Name, op.Type)))
		}
	}
}

// propose proposes the changes of messages in their order, on the precondition that the keys and
// rules have not changed since the access check. It creates the responses to those that were
// decided in time, and returns the messages that must be checked again.
func (s *Server) propose(ctx context.Context, accepted []*request, replies [][]byte) (again []*request) {
	var changes []record.Change
	var proposed []*request
	for _, req := range accepted {
		pre, ops := req.message.inView(req.client.View)
		pre = append([]record.Precondition{req.snapshot.Precondition()}, pre...)
		if req.context != nil {
			pre = slices.Insert(pre, 0, req.context.Precondition)
		}
		change := record.Change{ID: req.requestID(), By: req.author(), Pre: pre, Ops: ops}
		req.setWriter(&change)

		if err := change.Fits(); err != nil { // one that is too large must not affect the others
			replies[req.index] = req.replyTo(&record.Result{Status: record.Refused, Cause: record.CauseRule, Reason: err.Error()})
			continue
		}

		release, ok := s.admit(pendingKey{change.ID, req.from}, req.client, req.transport != access.UDP)
		if !ok {
			break // later messages may depend on this one
		}
		// The message counts as waiting until Propose has returned.
		defer release()

		changes = append(changes, change)
		proposed = append(proposed, req)
	}
	if len(changes) == 0 {
		return nil
	}

	results, err := s.options.Propose(ctx, changes)
	for i := range results {
		if results[i].LostRace(record.BasisSettings) { // preconditions on records are those of the client
			again = append(again, proposed[i])
			continue
		}
		replies[proposed[i].index] = proposed[i].replyTo(&results[i])
		if results[i].Status == record.OK {
			proposed[i].warn()
		}
	}

	if len(results) < len(proposed) {
		s.options.Log.Debug("failed to apply updates in time", slog.String("zone", proposed[len(results)].message.zone.String()),
			slog.Int("messages", len(proposed)-len(results)), slog.Any("err", err))
	}
	return again
}

// sharedContext returns a context that ends after maxWait, or up to contextReuse earlier, or when
// the Server is closed.
func (s *Server) sharedContext() context.Context {
	now := time.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.sharedCtx == nil || now.After(s.sharedUntil) {
		ctx, cancel := context.WithTimeout(s.ctx, maxWait)
		context.AfterFunc(ctx, cancel) // not earlier, because messages still use it
		s.sharedCtx = ctx
		s.sharedUntil = now.Add(contextReuse)
	}
	return s.sharedCtx
}

var causeRcodes = map[record.Cause]rcode{
	record.CauseNoZone:     notAuth,
	record.CauseNotZone:    notZone,
	record.CauseYXDomain:   yxDomain,
	record.CauseYXRRset:    yxRRset,
	record.CauseNXDomain:   nxDomain,
	record.CauseNXRRset:    nxRRset,
	record.CauseRule:       refused,
	record.CauseFormat:     formErr,
	record.CauseSignatures: refused,
	record.CauseGuard:      refused,
	record.CauseOwner:      refused,
}

// resultCode returns the response code for a result. A change without an effect is successful.
func resultCode(res *record.Result) rcode {
	if res.Status != record.Refused {
		return noError
	}
	if code, ok := causeRcodes[res.Cause]; ok {
		return code
	}
	return servFail
}

// requestID returns an ID that is the same if the message is repeated, even to another node.
//
// For signed messages it is derived from the MAC, which depends on the signing time. So a replay
// has no effect. Data outside the MAC, such as the message ID, is ignored, because proxies and
// attackers can change it. In the second of signing, the sender's socket is included: two clients
// with the same key may send identical updates, and both must be applied. Later, an identical
// message counts as repeated, even from another socket or with a client clock that is ahead. For
// unsigned messages, the socket and a time window are included.
func (req *request) requestID() record.RequestID {
	h := sha256.New()
	from := req.from.String()
	sender := uint32(0)
	now := req.server.options.Now()

	if req.sig != nil {
		h.Write([]byte("signed\x00" + string(req.sig.KeyName())))
		h.Write(req.sig.Sum())
		if now.Sub(req.sig.Time()).Abs() < sameSocketTime {
			socket := sha256.Sum256([]byte(from))
			// Neither 0 nor the largest value, which record.SenderID reserves.
			sender = binary.BigEndian.Uint32(socket[:])>>1 | 1
		}
	} else { // the hash includes the socket
		h.Write([]byte("unsigned\x00" + from + "\x00"))
		var w [8]byte
		binary.BigEndian.PutUint64(w[:], uint64(now.UnixNano()/int64(req.message.lease.repeatWindow())))
		h.Write(w[:])
		h.Write(req.msg)
	}

	if req.tries > 0 { // the refusal is stored under the previous ID, also for other nodes
		h.Write([]byte{req.tries})
	}
	sum := h.Sum(nil)
	return record.SenderID([11]byte(sum), sender)
}

// author returns the author of the change for the history of the zone. It is the same on every node
// for a repeated message.
func (req *request) author() string {
	if req.client.Principal != "" {
		return req.client.Principal.Author()
	}
	if req.sig != nil {
		return record.Author("key " + req.client.Key.String())
	}
	return record.Author("update from " + req.client.From.String())
}

// admit registers a waiting message, until the caller calls release. It fails if too many messages
// of its key, principal or address wait, or, unless tcp is true, if the same socket already waits for
// the same message.
func (s *Server) admit(k pendingKey, client access.Client, tcp bool) (release func(), ok bool) {
	name := string(client.Key) + string(client.Principal)
	if name == "" {
		name = "from " + client.From.String()
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	if _, again := s.pending[k]; (again && !tcp) || s.waiting[name] >= maxWaiting {
		return nil, false
	}

	s.pending[k] = struct{}{}
	s.waiting[name]++
	return func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		delete(s.pending, k)
		s.waiting[name]--
		if s.waiting[name] == 0 {
			delete(s.waiting, name)
		}
	}, true
}

// reply returns the response (RFC 2136 section 3.8), signed if the message was signed. options are
// encoded EDNS options; they are omitted if the client does not use EDNS.
func (req *request) reply(code rcode, options ...byte) []byte {
	out := make([]byte, headerSize, 512)
	copy(out, req.msg[:2]) // the ID
	out[flagsAt] = flagQR | opcodeUpdate<<3
	out[rcodeAt] = byte(code) & 15 // the other bits are in the OPT record
	if req.message.questionLen > 0 {
		out[zoneCountLowAt] = 1
		out = append(out, req.msg[headerSize:headerSize+req.message.questionLen]...)
	}

	if req.message.edns {
		out[additionalCountLowAt]++
		// Owner (the root), type[2], UDP size[2], the high bits of code, version, flags[2].
		out = append(out, 0, 0, byte(record.TypeOPT), replyUDP>>8, replyUDP&0xff, byte(code)>>4, 0, 0, 0)
		out = append(binary.BigEndian.AppendUint16(out, uint16(len(options))), options...)
		if req.message.padded {
			out = message.Pad(out, len(options), req.signatureSize())
		}
	}

	if req.sig != nil {
		out = req.sig.Sign(out, req.server.options.Now())
	}
	return out
}
