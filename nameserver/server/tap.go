package server

import (
	"math/rand/v2"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/nameserver/tap"
)

// Tap subscribes to queries and their replies, until the caller closes the returned Tap.
func (s *Server) Tap(o tap.Options) *tap.Tap { return s.responder.taps.Open(o) }

// tapQuery publishes a query and its reply, which may be nil, to all subscribers. Subscribers get
// copies, since the worker reuses its memory.
func (r *responder) tapQuery(s *scratch, packet, reply []byte, t Transport) {
	r.taps.Put(&tap.Message{
		From: netip.AddrPortFrom(s.from, s.port), By: t, Query: packet, Reply: reply, Size: len(reply),
	}, s.random())
}

// tapReplies wraps send for a query on the slow path while there are subscribers: done publishes
// the query and the first message of the response.
func (r *responder) tapReplies(
	packet []byte, from netip.AddrPort, t Transport, send func([]byte) error,
) (tapped func([]byte) error, done func()) {
	begin := time.Now()
	m := tap.Message{From: from, By: t, Query: append([]byte(nil), packet...)}

	tapped = func(reply []byte) error {
		if m.Size == 0 {
			m.Reply = append(m.Reply, reply...)
		}
		m.Size += len(reply)
		return send(reply)
	}
	done = func() {
		m.Took = time.Since(begin)
		r.taps.Put(&m, rand.Uint32())
	}
	return tapped, done
}

// tapUpdates wraps answer and publishes UPDATE messages to subscribers.
func (r *responder) tapUpdates(answer updateFunc) updateFunc {
	if answer == nil {
		return nil
	}
	return func(packets [][]byte, from netip.AddrPort, t Transport) [][]byte {
		if !r.taps.HasSubscribers() {
			return answer(packets, from, t)
		}

		begin := time.Now()
		queries := make([][]byte, len(packets))
		for i := range packets { // copied, since answer owns the packets
			queries[i] = append([]byte(nil), packets[i]...)
		}

		replies := answer(packets, from, t)
		took := time.Since(begin)
		for i := range min(len(queries), len(replies)) {
			r.taps.Put(&tap.Message{Took: took, From: from, By: t, Query: queries[i], Reply: replies[i], Size: len(replies[i])},
				rand.Uint32())
		}
		return replies
	}
}
