package server

import (
	"context"
	"encoding/binary"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

const (
	// transferWriteTimeout is the time limit for writing each message of a transfer after the
	// first. It is longer than TCPWrite, because on a slow connection the kernel accepts data only
	// in steps of a third of its buffer.
	transferWriteTimeout = 30 * time.Second
	// transferFlushBytes is the number of bytes that are buffered before a write, if they are
	// produced within transferDelay.
	transferFlushBytes = 64 << 10
	transferDelay      = 5 * time.Millisecond
)

// transferWriter writes the messages of a response over TCP: the first immediately, those of a
// transfer that follow in groups.
type transferWriter struct {
	server  *tcpServer
	conn    *clientConn
	scratch *scratch  // its outgoing buffer holds the messages
	count   int       // number of buffered messages
	last    time.Time // time of the last write; zero: none yet
}

// send appends a message, and writes the buffer if it is due.
func (t *transferWriter) send(m []byte) error {
	t.scratch.outgoing = append(binary.BigEndian.AppendUint16(t.scratch.outgoing, uint16(len(m))), m...)
	t.count++

	now := time.Now()
	if !t.last.IsZero() && len(t.scratch.outgoing) < transferFlushBytes && now.Sub(t.last) < transferDelay {
		return nil
	}
	return t.flush(now)
}

// flush writes the buffered messages. After the first write the limiter does not close the
// connection for a slow client.
func (t *transferWriter) flush(now time.Time) error {
	if t.count == 0 {
		return nil
	}

	first := t.last.IsZero()
	limit := time.Duration(t.count) * transferWriteTimeout
	b := t.scratch.outgoing

	t.count = 0
	t.last = now
	t.scratch.outgoing = b[:0]

	if first {
		return t.server.write(t.conn, b, now)
	}
	_ = t.conn.SetWriteDeadline(now.Add(limit))
	_, err := t.conn.Write(b)
	return err
}

// isTransfer reports whether a query type requests a zone transfer over a transport that supports
// it. AXFR over UDP is undefined (RFC 5936 section 4.2).
func isTransfer(qtype record.Type, t Transport) bool {
	return qtype == record.TypeIXFR || (qtype == record.TypeAXFR && t != UDP)
}

// refuseTransfer answers a transfer request that acceptsTransfer rejected.
func (r *responder) refuseTransfer(s *scratch, packet []byte, t Transport) []byte {
	switch {
	case t == HTTPS: // supports only one message per response
		return r.emptyReply(s, packet, t, message.Refused, edeProhibited)
	case !isTransfer(s.query.Question.Type, t):
		return r.emptyReply(s, packet, t, message.NotImp, edeNone)
	case r.options.Transfer != nil: // received over TLS 1.2
		r.logOldTLS(s)
		return r.emptyReply(s, packet, t, message.Refused, edeProhibited)
	}
	return r.emptyReply(s, packet, t, message.Refused, edeNone)
}

// logOldTLS logs that a transfer was refused because of the TLS version.
func (r *responder) logOldTLS(s *scratch) {
	if r.oldTLSLog.Allow(time.Now()) {
		r.log.LogAttrs(context.Background(), slog.LevelInfo, "transfer refused",
			slog.String("zone", record.Name(s.query.Question.Name).String()), slog.String("from", s.from.String()),
			slog.String("why", "the client uses TLS 1.2; transfers over TLS require 1.3 (RFC 9103 section 7.2)"))
	}
}

// acceptsTransfer reports whether Options.Transfer handles the transfer request in s. Otherwise
// answerQuery refuses it.
func (r *responder) acceptsTransfer(s *scratch, t Transport) bool {
	q := &s.query
	if !isTransfer(q.Question.Type, t) || r.options.Transfer == nil {
		return false
	}

	suitableTransport := t != HTTPS && !s.oldTLS
	if !suitableTransport || !s.admitted() {
		return false
	}

	// An unsigned request for another class is left to answerQuery, like any query for that class.
	return q.Signed || q.Class == message.ClassIN || q.Class == message.ClassANY
}
