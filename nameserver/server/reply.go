package server

import (
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// emptyReply returns a reply without records. Over the rate limit it is either dropped or sent
// unchanged, since TC would not make it shorter.
func (r *responder) emptyReply(s *scratch, packet []byte, t Transport, code message.Rcode, ede uint16) []byte {
	if r.dropsError(s, t) {
		return nil
	}
	return r.buildEmptyReply(s, packet, t, 0, code, ede)
}

// limitedReply returns the substitute for an answer over the rate limit, or nil.
func (r *responder) limitedReply(s *scratch, packet []byte, t Transport, action limitAction) []byte {
	switch {
	case action == actionDrop:
		return nil
	case s.cookieState == cookieClient:
		return r.buildEmptyReply(s, packet, t, 0, message.BadCookie, edeNone)
	}
	return r.buildEmptyReply(s, packet, t, message.FlagTC, message.NoError, edeNone)
}

// buildEmptyReply returns a reply without records, regardless of the rate limit.
func (r *responder) buildEmptyReply(s *scratch, packet []byte, t Transport, flags uint16, code message.Rcode, ede uint16) []byte {
	// There is no answer that these options could describe.
	s.query.Expire = false
	s.query.ZoneVersion = false

	r.beginReply(s, packet, t, ede)
	return r.finishReply(s, t, flags, code)
}

// beginReply starts a reply and reserves space for its OPT record and its signature, so that they
// still fit if the records fill the message.
func (r *responder) beginReply(s *scratch, packet []byte, t Transport, ede uint16) {
	q := &s.query
	limit := message.MaxSize
	if t == UDP {
		limit = min(q.PayloadSize, r.options.MaxUDP)
	}
	limit -= s.signature.size

	s.options = s.options[:0]
	if q.EDNS {
		r.appendOptions(s, t, ede)
		limit -= message.OPTSize + len(s.options)
		if t.Pads(q.Padding) {
			limit -= message.PaddingHeader
		}
	}
	s.message.Begin(packet, q.QuestionSize, limit)
}

// appendOptions appends the EDNS options of the reply to s.options, except for padding. Each starts
// with two bytes for its code and two for its length, whose upper bytes are 0 here.
func (r *responder) appendOptions(s *scratch, t Transport, ede uint16) {
	q := &s.query
	if q.NSID && r.options.Identity != "" {
		s.options = append(s.options, 0, message.OptionNSID, 0, byte(len(r.options.Identity)))
		s.options = append(s.options, r.options.Identity...)
	}
	if q.ZoneVersion {
		s.options = s.version.append(s.options)
	}
	if ede != edeNone {
		s.options = append(s.options, 0, message.OptionEDE, 0, 2, byte(ede>>8), byte(ede))
	}
	if s.cookieState != cookieNone {
		s.options = append(s.options, 0, message.OptionCookie, 0, cookieSize)
		s.options = append(s.options, s.cookie[:]...)
	}
	if s.subnet != nil {
		s.options = s.appendSubnet(s.options)
	}
	if q.Expire && q.Question.Type == record.TypeSOA {
		r.appendExpire(s)
	}
	if q.Keepalive && (t == TCP || t == TLS) { // not defined for other transports (RFC 7828 section 3.2.1)
		s.options = append(s.options, 0, message.OptionKeepalive, 0, 2, byte(r.keepalive>>8), byte(r.keepalive))
	}
}

// finishReply completes a reply and counts it.
func (r *responder) finishReply(s *scratch, t Transport, flags uint16, code message.Rcode) []byte {
	q := &s.query
	if q.EDNS {
		s.message.WriteOPT(r.options.MaxUDP, code, q.DO, s.options)
		if t.Pads(q.Padding) {
			s.message.Buf = message.Pad(s.message.Buf, len(s.options), s.signature.size)
		}
	}
	s.counts.countReply(t, q, code, flags&message.FlagTC != 0)
	return s.message.End(q, flags, code)
}
