package nameserver

import (
	"net/netip"

	"github.com/eider-dns/eider/nameserver/message"
)

// Negotiator answers the TKEY queries of GSS-TSIG (RFC 3645). Its methods are called like
// Options.Transfer.
type Negotiator interface {
	// Enabled reports whether Negotiate may be called. Otherwise TKEY is an ordinary query type.
	Enabled() bool
	// Negotiate returns the response to a query. After an error the connection is closed.
	Negotiate(packet []byte, from netip.AddrPort) (reply []byte, err error)
}

// answerNegotiation answers an unsigned TKEY query.
func (s *Server) answerNegotiation(w *scratch, packet []byte, from netip.AddrPort, t Transport, send func([]byte) error) error {
	switch {
	case !w.admitted() || !s.options.Negotiator.Enabled():
		return sendReply(send, s.respond(w, packet, t))
	case t != UDP:
		reply, err := s.options.Negotiator.Negotiate(packet, from)
		if err != nil {
			return err
		}
		return send(reply)
	case s.limitError(w, t) == actionDrop:
		return nil
	}
	// A token is valid only once, so a client could not repeat it after a lost response.
	return send(s.buildEmptyReply(w, packet, t, message.FlagTC, message.NoError, edeNone))
}
