package server

import (
	"context"
	"errors"
	"log/slog"
	"net/netip"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// maxSlowQueries is the maximum number of messages over UDP that the slow path processes
// concurrently. Each uses the memory of one reply and may wait for the leader.
const maxSlowQueries = 256

// slowPath answers the messages that take long or may have to wait: signed queries, transfers, NOTIFY
// and TKEY. It never runs on a worker.
type slowPath struct {
	options          *Options
	log              *slog.Logger
	responder        *responder
	undecryptableLog access.LogLimiter // limits log lines about TSIG keys that this node cannot decrypt

	// These limit and count messages over UDP only. Others use the goroutine of their connection or stream.
	slots    chan struct{}
	accepted atomic.Uint64
	dropped  atomic.Uint64
}

// verifiedTSIG is the valid signature of a query.
type verifiedTSIG struct {
	key  record.Name // key name in lower case; empty: unsigned, invalid or GSS-TSIG
	size int         // maximum size of the reply's signature in bytes
}

// answerSlowUDP answers a message on a new goroutine, from a copy of the packet and under the
// policy of worker. If all slots are in use the message is dropped, and the client will retry.
func (s *udpServer) answerSlowUDP(worker *scratch, packet []byte, from netip.AddrPort, send func(reply []byte)) {
	select {
	case s.slowPath.slots <- struct{}{}:
		s.slowPath.accepted.Add(1)
	default:
		s.slowPath.dropped.Add(1)
		return
	}

	packet = append([]byte(nil), packet...)
	p := worker.policy
	proxied := worker.proxied
	s.serving.Go(func() { // keeps the sockets open until the reply is sent
		defer func() { <-s.slowPath.slots }()
		w := s.responder.pool.Get().(*scratch)
		defer s.responder.pool.Put(w)
		w.policy = p
		w.proxied = proxied
		_ = s.slowPath.answer(w, packet, from, UDP, func(m []byte) error { send(m); return nil })
	})
}

// answerSlowTCP answers a message on the goroutine of its connection, after the replies to all
// previous messages are written. It returns false if the connection must be closed.
func (s *tcpServer) answerSlowTCP(c *clientConn, w *scratch, packet []byte) bool {
	if !s.flush(c, w) {
		return false
	}
	out := transferWriter{server: s, conn: c, scratch: w}
	return s.slowPath.answer(w, packet, c.from, c.transport, out.send) == nil && out.flush(time.Now()) == nil
}

func (s *slowPath) tsigTime() time.Time {
	if s.options.Now == nil {
		return time.Now()
	}
	return s.options.Now()
}

// hasValidTSIG reports whether a message is signed with a key of the cluster, which proves that its
// source address is not forged.
func (s *slowPath) hasValidTSIG(w *scratch, packet []byte) bool {
	if !w.query.Signed || s.options.Access == nil {
		return false
	}
	snapshot := s.options.Access()
	if snapshot == nil {
		return false
	}
	_, sig, _, err := snapshot.Verify(packet, w.from, s.tsigTime())
	return err == nil && sig != nil && sig.Good()
}

// answer answers signed messages, transfers, NOTIFYs and TKEY queries. After an error the
// connection must be closed.
func (s *slowPath) answer(w *scratch, packet []byte, from netip.AddrPort, t Transport, send func(message []byte) error) (err error) {
	w.from = from.Addr()
	w.signature = verifiedTSIG{}
	w.clientReader.hidden = false
	w.subnet = nil

	if s.responder.taps.HasSubscribers() {
		var done func()
		send, done = s.responder.tapReplies(packet, from, t, send)
		defer done()
	}
	defer func() {
		if p := recover(); p != nil {
			err = send(s.responder.replyAfterPanic(w, packet, t, p))
		}
	}()

	// Over UDP, w is not the scratch in which the worker has parsed the message.
	w.kind = s.responder.classify(w, packet, t)
	s.responder.checkCookie(w)

	switch w.kind {
	case msgTransfer:
		return s.answerTransfer(w, packet, from, t, send)
	case msgTKEY:
		return s.answerNegotiation(w, packet, from, t, send)
	case msgNotify:
		return sendReply(send, s.answerNotify(w, packet, from, t))
	}
	return sendReply(send, s.answerSigned(w, packet, t))
}

// answerTransfer passes an AXFR or IXFR query to Options.Transfer.
func (s *slowPath) answerTransfer(w *scratch, packet []byte, from netip.AddrPort, t Transport, send func([]byte) error) error {
	// Over UDP the source address may be forged, and the response to an IXFR is larger than the query.
	if !s.hasValidTSIG(w, packet) {
		if action := s.responder.limitError(w, t); action != actionSend {
			return sendReply(send, s.responder.limitedReply(w, packet, t, action))
		}
	}
	return s.options.Transfer(packet, from, t, send)
}

// answerNotify returns the reply of Options.Notify, or nil. The rate limit applies only to errors for
// senders without a valid signature, so that it never affects the primaries of a zone.
func (s *slowPath) answerNotify(w *scratch, packet []byte, from netip.AddrPort, t Transport) []byte {
	const rcodeAt, rcodeMask = 3, 0xf // in the header

	reply := s.options.Notify(packet, from, t)
	isError := len(reply) >= message.HeaderSize && reply[rcodeAt]&rcodeMask != 0
	if isError && !s.hasValidTSIG(w, packet) && s.responder.dropsError(w, t) {
		return nil
	}
	return reply
}

// answerSigned returns the reply to a message that may have a TSIG record, or nil if it gets none.
func (s *slowPath) answerSigned(w *scratch, packet []byte, t Transport) []byte {
	client, sig, err := s.verifyQuery(packet, w.from)
	switch {
	case errors.Is(err, access.ErrUndecryptableKey):
		// The key exists, but this node cannot decrypt it. Another node may be able to answer.
		if s.undecryptableLog.Allow(time.Now()) {
			s.log.LogAttrs(context.Background(), slog.LevelError, "signed query not answered", slog.Any("err", err))
		}
		return nil
	case errors.Is(err, tsig.ErrFormat):
		return s.responder.emptyReply(w, packet, t, message.FormErr, edeNone)
	case err != nil: // another node may know the context of GSS-TSIG
		return nil
	case sig == nil: // it has no TSIG record after all
		return s.responder.respond(w, packet, t)
	case !sig.Good():
		return s.sign(s.responder.emptyReply(w, packet, t, message.NotAuth, edeNone), sig)
	}

	w.signature = verifiedTSIG{key: client.Key, size: sig.Size()}
	if w.query.Question.Type == record.TypeSOA && s.options.CatchUp != nil {
		s.options.CatchUp()
	}
	return s.sign(s.responder.respond(w, packet, t), sig)
}

// sign adds the TSIG record for a request to its reply, unless that is nil.
func (s *slowPath) sign(reply []byte, request *tsig.Request) []byte {
	if reply == nil {
		return nil
	}
	return request.Sign(reply, s.tsigTime())
}

// verifyQuery verifies the signature of a query, by a key or by a context of GSS-TSIG. The error is
// that of access.Snapshot.Verify or of Options.FindContext.
func (s *slowPath) verifyQuery(packet []byte, from netip.Addr) (access.Client, *tsig.Request, error) {
	var snapshot *access.Snapshot
	if s.options.Access != nil {
		snapshot = s.options.Access()
	}
	if snapshot == nil {
		snapshot = new(access.Snapshot)
	}
	return snapshot.VerifyQuery(packet, from, s.options.FindContext, s.tsigTime())
}

// sendReply sends a reply unless it is nil.
func sendReply(send func([]byte) error, reply []byte) error {
	if reply == nil {
		return nil
	}
	return send(reply)
}

// Negotiator answers the TKEY queries of GSS-TSIG (RFC 3645). Its methods are called like
// Options.Transfer.
type Negotiator interface {
	// Enabled reports whether Negotiate may be called. Otherwise TKEY is an ordinary query type.
	Enabled() bool
	// Negotiate returns the response to a query. After an error the connection is closed.
	Negotiate(packet []byte, from netip.AddrPort) (reply []byte, err error)
}

// answerNegotiation answers an unsigned TKEY query.
func (s *slowPath) answerNegotiation(w *scratch, packet []byte, from netip.AddrPort, t Transport, send func([]byte) error) error {
	switch {
	case !w.admitted() || !s.options.Negotiator.Enabled():
		return sendReply(send, s.responder.respond(w, packet, t))
	case t != UDP:
		reply, err := s.options.Negotiator.Negotiate(packet, from)
		if err != nil {
			return err
		}
		return send(reply)
	case s.responder.limitError(w, t) == actionDrop:
		return nil
	}

	// A token is valid only once, so a client could not repeat it after a lost response.
	return send(s.responder.buildEmptyReply(w, packet, t, message.FlagTC, message.NoError, edeNone))
}
