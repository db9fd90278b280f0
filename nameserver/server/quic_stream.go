package server

import (
	"encoding/binary"
	"errors"
	"io"
	"os"
	"time"

	"github.com/quic-go/quic-go"

	"github.com/eider-dns/eider/nameserver/message"
)

// streamBuffer is the initial buffer size for a query over QUIC in bytes.
const streamBuffer = 512

// Protocol errors, which close the connection (RFC 9250 section 4.3.3).
var (
	errIncomplete    = errors.New("the stream ended within the message")
	errSecondMessage = errors.New("more than one message on a stream")
	errMessageID     = errors.New("the message ID must be 0")
	errKeepalive     = errors.New("edns-tcp-keepalive is not allowed over QUIC")
)

// serveStream answers the single query of a stream (RFC 9250 section 4.2).
func (s *quicServer) serveStream(q *quicConn, st *quic.Stream) {
	_ = st.SetReadDeadline(time.Now().Add(s.options.TCPIdle))
	pending := &pendingQuery{conn: q.conn}
	defer pending.release()

	packet, ended, err := pending.readQuery(st)
	if err == nil {
		err = checkQUICQuery(packet)
	}
	if err != nil {
		q.endStream(st, err)
		return
	}

	if !q.beginAnswer() {
		return
	}
	send := func(w *scratch, m []byte, first bool) error { return s.send(q, st, w, m, first) }
	err = q.answerQueued(q.ctx, packet, pending, peerOf(q.RemoteAddr()), send)
	if err == nil {
		err = st.Close()
	}
	if !q.endAnswer(s.options.TCPIdle) {
		q.cancel(nil)
	}

	// The query is answered without waiting for the end of the stream, so that is checked only now.
	if err == nil && !ended {
		var more [1]byte
		if n, _ := st.Read(more[:]); n > 0 {
			err = errSecondMessage
		}
	}
	q.endStream(st, err)
}

// checkQUICQuery returns a protocol error if a message, which has at least a header, is not allowed over QUIC.
func checkQUICQuery(packet []byte) error {
	if id := binary.BigEndian.Uint16(packet); id != 0 {
		return errMessageID
	}
	if hasKeepalive(packet) {
		return errKeepalive
	}
	return nil
}

// endStream stops reading a stream. A protocol error closes the connection, and any other error resets
// only the stream. err may be nil.
func (q *quicConn) endStream(st *quic.Stream, err error) {
	switch {
	case errors.Is(err, errIncomplete), errors.Is(err, errSecondMessage), errors.Is(err, errMessageID),
		errors.Is(err, errKeepalive), errors.Is(err, errNotQuery):
		q.fail(doqProtocolError, err.Error())
	case err != nil:
		st.CancelWrite(doqInternalError)
	}
	st.CancelRead(doqNoError) // no effect if the end of the stream was already read
}

// readQuery reads the message of a stream. ended reports whether the end of the stream arrived with
// it.
func (p *pendingQuery) readQuery(st io.Reader) (packet []byte, ended bool, err error) {
	b := make([]byte, streamBuffer)
	received := 0
	p.reserve(streamCost)

	for !isComplete(b[:received]) {
		if received == len(b) { // grow with the received data, not to the announced length
			need := min(framedSize(b), 4*len(b))
			p.reserve(need - len(b))
			b = append(make([]byte, 0, need), b...)[:need]
		}

		n, err := st.Read(b[received:])
		received += n
		ended = errors.Is(err, io.EOF)
		switch {
		case isComplete(b[:received]):
		case ended:
			return nil, true, errIncomplete
		case err != nil:
			return nil, false, err
		}
	}

	size := framedSize(b)
	switch {
	case size < lengthPrefix+message.HeaderSize:
		return nil, ended, errNotQuery
	case received > size:
		return nil, ended, errSecondMessage
	}
	return b[lengthPrefix:size], ended, nil
}

// send writes one message of a response with its length prefix, using the outgoing buffer of w.
// The time limit is TCPWrite for the first message, and transferWriteTimeout for the others of a
// transfer.
func (s *quicServer) send(q *quicConn, st *quic.Stream, w *scratch, m []byte, first bool) error {
	now := time.Now()
	timeout := transferWriteTimeout
	if first {
		timeout = s.options.TCPWrite
		defer q.trackWrite(now)()
	}
	_ = st.SetWriteDeadline(now.Add(timeout))

	b := append(binary.BigEndian.AppendUint16(w.outgoing[:0], uint16(len(m))), m...)
	w.outgoing = b[:0]
	_, err := st.Write(b)
	if errors.Is(err, os.ErrDeadlineExceeded) { // as over TCP: the client would not read other replies, either
		q.fail(doqExcessiveLoad, "timeout while writing a reply")
	}
	return err
}

// hasKeepalive reports whether a message of any opcode has the edns-tcp-keepalive option.
func hasKeepalive(packet []byte) bool {
	var q message.Query
	_, options, _ := message.FindOPT(packet)
	return q.ParseOptions(options) && q.Keepalive
}
