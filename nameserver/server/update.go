package server

import (
	"encoding/binary"
	"net/netip"
	"sync/atomic"
)

// maxUpdates is the maximum number of concurrent calls of Options.Update, each for one UPDATE
// message or for several of one TCP connection. A call may wait for the cluster for seconds, so
// this bounds the backlog during an election.
const maxUpdates = 512

const (
	// maxPipelined is the maximum number of pipelined UPDATE messages of one connection that are
	// processed together.
	maxPipelined = 64
	// updateBuffer is the size of the read buffer of a connection that has sent an UPDATE, in
	// bytes. It holds about fifty messages with a signed record each.
	updateBuffer = 16 << 10
)

// updateFunc is the type of Options.Update.
type updateFunc = func(packets [][]byte, from netip.AddrPort, t Transport) (replies [][]byte)

// updateLimiter limits and counts UPDATE messages in progress. They wait for the cluster, so they
// never run on a UDP worker.
type updateLimiter struct {
	answer   updateFunc // Options.Update, wrapped by tapUpdates; nil: NOTIMP
	slots    chan struct{}
	accepted atomic.Uint64
	dropped  atomic.Uint64
}

// acquire reserves a slot for messages that are processed together. It returns false if all slots
// are in use.
func (u *updateLimiter) acquire(messages int) bool {
	select {
	case u.slots <- struct{}{}:
		u.accepted.Add(uint64(messages))
		return true
	default:
		u.dropped.Add(uint64(messages))
		return false
	}
}

func (u *updateLimiter) release() { <-u.slots }

// answerUpdateUDP answers an UPDATE on a new goroutine, from a copy of the packet. If all slots are
// in use the message is dropped, and the client will retry.
func (s *udpServer) answerUpdateUDP(packet []byte, from netip.AddrPort, send func(reply []byte)) {
	if !s.updates.acquire(1) {
		return
	}

	packet = append([]byte(nil), packet...)
	s.serving.Go(func() { // keeps the sockets open until the reply is sent
		defer s.updates.release()
		for _, reply := range s.updates.answer([][]byte{packet}, from, UDP) {
			if reply != nil {
				send(reply)
			}
		}
	})
}

// answerUpdatesTCP answers the UPDATEs at the start of b, after the replies to all previous
// messages are written. Messages that arrived together are processed together, so that a pipelining
// client waits for the cluster only once. used is the number of bytes consumed; if ok is false, the
// connection must be closed.
func (s *tcpServer) answerUpdatesTCP(c *clientConn, w *scratch, b []byte) (used int, ok bool) {
	var packets [][]byte
	for isComplete(b[used:]) && len(packets) < maxPipelined {
		n := framedSize(b[used:])
		packet := b[used+lengthPrefix : used+n]
		if s.responder.classify(w, packet, c.transport) != msgUpdate {
			break
		}
		packets = append(packets, packet)
		used += n
	}

	if !s.flush(c, w) || !s.updates.acquire(len(packets)) {
		return used, false
	}
	defer s.updates.release()

	for _, reply := range s.updates.answer(packets, c.from, c.transport) {
		if reply == nil {
			continue // no answer: the client times out
		}
		w.outgoing = binary.BigEndian.AppendUint16(w.outgoing, uint16(len(reply)))
		w.outgoing = append(w.outgoing, reply...)
	}
	return used, true
}
