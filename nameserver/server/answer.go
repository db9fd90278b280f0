package server

import (
	"context"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// Transport is the protocol over which a query was received.
type Transport = access.Transport

// The transports.
const (
	UDP   = access.UDP
	TCP   = access.TCP
	TLS   = access.TLS
	QUIC  = access.QUIC
	HTTPS = access.HTTPS

	transportCount = HTTPS + 1 // for arrays that are indexed by Transport
)

// scratch is the reusable working memory for answering queries, usually called w. One goroutine uses it
// at a time: a worker has its own, and others borrow one from responder.pool.
//
// It also carries the state of a message from step to step, so that the query path allocates nothing.
// The fields are grouped by the step that sets them.
type scratch struct {
	query        message.Query   // the parsed message, from classify
	answer       lookup.Answer   // from resolve
	clientReader clientReader    // used during resolve
	message      message.Builder // the reply. UDP workers point its Buf at the memory from which they send
	options      []byte          // encoded EDNS options of the reply
	outgoing     []byte          // replies to be written to a connection in one call
	counts       *counters

	// Set by the transport before it calls answer.
	policy  *policy // fixed while a message is handled
	key     []byte  // store key of the queried name, if it was computed for prefetching; otherwise nil
	port    uint16  // port of the client, for taps; 0 if unknown. Must be 0 when the scratch returns to the pool
	proxied bool    // a proxy sent the packet on behalf of the client
	oldTLS  bool    // received over TLS 1.2, which is too old for transfers. Must be false in the pool

	// Set by answer. The transport reads kind to learn why there is no reply.
	from netip.Addr  // address of the client; the zero Addr if unknown
	kind messageKind // result of classify

	// Set by classify.
	drop dropReason    // why a msgNone is dropped
	code message.Rcode // result of parsing the message

	// Set by checkCookie.
	cookieState cookieState
	cookie      [cookieSize]byte // cookie of the reply, unless cookieState is cookieNone

	// Set while the answer is determined, and read when the reply is encoded.
	signature verifiedTSIG // the verified signature of the query, if any
	version   zoneVersion  // of the answer, if query.ZoneVersion is set
	subnet    []byte       // the client subnet option, if answers depend on it; part of the query
	scope     uint8        // length of the prefix that gets the same answer, if subnet is set

	rateKey     [rateKeySize]byte // buffer for the key of the rate limit
	randomState uint32            // never 0
}

// maxOptions is the maximum size of all options of a reply in bytes: seven headers, and the data of
// NSID, EDE, COOKIE, edns-tcp-keepalive, EXPIRE, ZONEVERSION and the client subnet option.
const maxOptions = 7*4 + maxIdentity + 2 + cookieSize + 2 + 4 + versionSize + message.MaxSubnet

func newScratch(c *counters, p *policy) *scratch {
	s := &scratch{counts: c, policy: p, options: make([]byte, 0, maxOptions), randomState: rand.Uint32() | 1}
	s.message.Buf = make([]byte, 0, message.MaxSize+message.Slack)
	return s
}

// random returns a pseudorandom number (xorshift). It is not suitable for secrets.
func (s *scratch) random() uint32 {
	s.randomState ^= s.randomState << 13
	s.randomState ^= s.randomState >> 17
	s.randomState ^= s.randomState << 5
	return s.randomState
}

// answer handles a query from packet to reply. The reply is stored in s. One store snapshot serves
// the whole query, so no answer mixes two versions of the data. from is the client; checks that
// need the address are skipped if it is the zero Addr: access, rate limit, cookies.
//
// If the reply is nil, s.kind tells the transport what to do:
//
//   - msgUpdate: pass the packet to the updateLimiter.
//   - a kind for which isSlow is true: pass it to slowPath.answer.
//   - any other: nothing. The message is unusable, or its reply is over the rate limit.
func (r *responder) answer(s *scratch, packet []byte, from netip.Addr, t Transport) (reply []byte) {
	// The scratch still has the state of the previous message.
	s.from = from
	s.kind = msgNone
	s.signature = verifiedTSIG{}
	s.clientReader.hidden = false
	s.subnet = nil

	defer func() {
		if p := recover(); p != nil {
			reply = r.replyAfterPanic(s, packet, t, p)
			r.tapQuery(s, packet, reply, t)
		}
	}()

	s.kind = r.classify(s, packet, t)
	switch s.kind {
	case msgNone:
		if s.drop == dropProxy {
			r.dropProxyError(s.counts, s.from, unexpectedHeader(s.proxied))
		} else {
			s.counts.countDrop(s.drop)
		}
		r.countFloodPacket(s)
		return nil
	case msgUpdate:
		return nil
	}

	// Probes of other nodes are answered before anything counts, limits or publishes the query.
	if s.query.Class == message.ClassCH && r.isProbe(s) {
		s.message.Begin(packet, s.query.QuestionSize, message.MaxSize)
		return s.message.End(&s.query, message.FlagAA, message.NoError)
	}

	if s.counts.sample() {
		start := time.Now()
		defer func() { s.counts.observeLatency(time.Since(start)) }()
	}

	if s.kind.isSlow() {
		return nil
	}

	r.checkCookie(s)
	reply = r.respond(s, packet, t)
	if r.taps.HasSubscribers() {
		r.tapQuery(s, packet, reply, t)
	}
	return reply
}

// respond answers a message that classify has parsed.
func (r *responder) respond(s *scratch, packet []byte, t Transport) []byte {
	code := s.code
	switch {
	case code != message.NoError:
		return r.emptyReply(s, packet, t, code, edeNone)
	case !s.admitted():
		return r.emptyReply(s, packet, t, message.Refused, edeProhibited)
	case s.query.CookieOnly: // RFC 7873 section 5.4
		switch {
		case s.cookieState == cookieNone:
			code = message.FormErr // cookies are disabled, or the client is unknown
		case s.cookieState == cookieClient && len(s.query.Cookie) > clientCookieSize:
			code = message.BadCookie // the client sent a server cookie, but an invalid one
		}
		return r.emptyReply(s, packet, t, code, edeNone)
	}
	return r.answerQuery(s, packet, t)
}

// admitted reports whether the client may query this server, on any transport.
func (s *scratch) admitted() bool {
	return s.policy.access == nil || !s.from.IsValid() || s.policy.access.Of(s.from)
}

// replyAfterPanic answers SERVFAIL after a panic, so that a bug affects only the query that
// triggered it.
func (r *responder) replyAfterPanic(s *scratch, packet []byte, t Transport, p any) []byte {
	s.counts.panics.Add(1)
	r.log.LogAttrs(context.Background(), slog.LevelError, "query handler panicked", slog.Any("err", p))

	// The panic may have occurred while the query was parsed, so the reply does not repeat its
	// question, or rely on these options.
	s.query.QuestionSize = 0
	s.query.NSID = false
	s.query.Keepalive = false
	s.cookieState = cookieNone
	return r.emptyReply(s, packet, t, message.ServFail, edeNone)
}

// answerQuery answers a well-formed message of opcode QUERY.
func (r *responder) answerQuery(s *scratch, packet []byte, t Transport) []byte {
	q := &s.query
	switch q.Class {
	case message.ClassIN, message.ClassANY:
	case message.ClassCH:
		return r.answerChaos(s, packet, t)
	default:
		return r.emptyReply(s, packet, t, message.Refused, edeNone)
	}

	// Other meta-types need no special case, since no name owns records of them.
	if q.Question.Type == record.TypeNXNAME {
		return r.emptyReply(s, packet, t, message.FormErr, edeInvalidType) // RFC 9824 section 3.5
	}
	if q.Question.Type == record.TypeAXFR || q.Question.Type == record.TypeIXFR {
		return r.refuseTransfer(s, packet, t) // classify passes acceptable requests to the slow path
	}

	q.Question.All = t != UDP // over UDP, a forged address could turn a large answer into an attack
	q.Question.Key = s.key

	view := r.options.View()
	if view == nil {
		return r.emptyReply(s, packet, t, message.ServFail, edeNotReady)
	}
	defer view.Close()

	// isStale overwrites s.answer, so it must come before resolve.
	stale := r.isStale(s, view)
	if s.policy.outdated || (stale && s.policy.stale.Refuse) {
		return r.emptyReply(s, packet, t, message.ServFail, edeInvalidData)
	}
	if !r.resolve(s, view, t) {
		return r.emptyReply(s, packet, t, message.FormErr, edeNone)
	}

	code, ede := outcomeRcode(s.answer.Outcome)
	if v, ok := view.(damageable); ok && v.Damaged() { // the record that could not be read may be the answer
		code = message.Refused
		ede = edeInvalidData
	}
	if code == message.Refused || code == message.ServFail {
		if code == message.Refused && s.clientReader.hidden {
			ede = edeProhibited
		}
		return r.emptyReply(s, packet, t, code, ede)
	}
	if stale && ede == edeNone {
		ede = edeStale
	}

	if action := r.limitAnswer(s, t); action != actionSend {
		return r.limitedReply(s, packet, t, action)
	}

	// From here on, ZoneVersion means that the reply has the option, not that the query had it.
	if q.ZoneVersion {
		q.ZoneVersion = q.Class == message.ClassIN && s.version.find(view, &s.answer, q.Question.Name)
	}

	r.beginReply(s, packet, t, ede)
	var flags uint16
	if s.answer.Authoritative && q.Class == message.ClassIN { // other classes may exist (RFC 1035 section 6.2)
		flags = message.FlagAA
	}
	if !s.message.WriteSections(&s.answer) {
		flags |= message.FlagTC
	}
	return r.finishReply(s, t, flags, code)
}

// damageable is implemented by views that can detect corrupt data while they are read.
type damageable interface{ Damaged() bool }

// Extended DNS errors (RFC 8914), sent to clients that support EDNS.
const (
	edeNone             = 0
	edeStale            = 3
	edeNotReady         = 14
	edeProhibited       = 18
	edeNotAuthoritative = 20
	edeInvalidData      = 24
	edeInvalidType      = 30
)

// outcomeRcode maps the outcome of a lookup to its rcode (RFC 6604 for names behind aliases).
func outcomeRcode(o lookup.Outcome) (code message.Rcode, ede uint16) {
	switch o {
	case lookup.Refused:
		return message.Refused, edeNotAuthoritative
	case lookup.NXDomain:
		return message.NXDomain, edeNone
	case lookup.Unavailable:
		return message.ServFail, edeInvalidData
	case lookup.YXDomain:
		return message.YXDomain, edeNone
	}
	return message.NoError, edeNone
}
