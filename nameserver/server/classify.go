package server

import (
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// messageKind determines which component answers a message.
type messageKind uint8

const (
	msgNone  messageKind = iota // no answer: too short, or a reply
	msgQuery                    // answered by the receiving worker from a view
	msgOther                    // answered by the receiving worker with an rcode: malformed or unsupported

	// isSlow relies on the next four kinds being adjacent.
	msgSigned   // has a TSIG record, or possibly has one: slow path, since verification takes long
	msgNotify   // slow path: Options.Notify
	msgTransfer // slow path: Options.Transfer
	msgTKEY     // slow path: Options.Negotiator

	msgUpdate // Options.Update, together with others of the same connection
)

// isSlow reports whether slowPath.answer handles the message.
func (k messageKind) isSlow() bool { return k >= msgSigned && k <= msgTKEY }

// classify parses a message from s.from into s.query and returns its kind. It also sets s.code or
// s.drop. All transports and the slow path rely on this one function. It has no other effects, so it
// may be called again for the same message.
func (r *responder) classify(s *scratch, packet []byte, t Transport) messageKind {
	q := &s.query
	if !q.ParseHeader(packet) {
		s.drop = dropReply
		if len(packet) < message.HeaderSize {
			s.drop = dropShort
		}
		return msgNone
	}
	if q.Opcode == message.OpcodeUpdate && r.options.Update != nil && t != HTTPS {
		return msgUpdate // Options.Update parses it
	}

	s.code = q.Parse(packet)
	switch {
	case s.code != message.NoError:
		return r.classifyUnparsed(s, packet, t)
	case (q.Question.Type == record.TypeAXFR || q.Question.Type == record.TypeIXFR) && r.acceptsTransfer(s, t):
		return msgTransfer // signed or not
	case q.Signed:
		return msgSigned
	case q.Question.Type == record.TypeTKEY && r.options.Negotiator != nil && t != HTTPS:
		return msgTKEY
	}
	return msgQuery
}

// classifyUnparsed is classify for a message that Query.Parse has rejected with s.code. This includes
// valid messages with another opcode than QUERY, such as NOTIFY.
func (r *responder) classifyUnparsed(s *scratch, packet []byte, t Transport) messageKind {
	q := &s.query
	if t == HTTPS && q.Opcode == message.OpcodeUpdate && s.code == message.NotImp {
		s.code = message.Refused // implemented, but only for other transports
	}

	isHandledNotify := q.Opcode == message.OpcodeNotify && r.options.Notify != nil
	switch {
	case hasProxyHeader(packet):
		s.drop = dropProxy
		return msgNone
	case isHandledNotify && s.code != message.BadVers:
		return msgNotify // signed or not
	case q.Signed || tsig.Present(packet): // the answer must be signed, whatever else is wrong
		return msgSigned
	case isHandledNotify:
		// Unsupported EDNS version: the slow path parses the whole message, which may be FORMERR.
		return msgSigned
	}
	return msgOther
}
