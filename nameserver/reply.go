package nameserver

import (
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// emptyReply returns a reply without records. Over the rate limit it is either dropped or sent
// unchanged, since TC would not make it shorter.
func (r *responder) emptyReply(w *scratch, packet []byte, t Transport, code message.Rcode, ede uint16) []byte {
	if r.limitError(w, t) == actionDrop {
		return nil
	}
	return r.buildEmptyReply(w, packet, t, 0, code, ede)
}

// limitedReply returns the substitute for an answer over the rate limit, or nil.
func (r *responder) limitedReply(w *scratch, packet []byte, t Transport, action limitAction) []byte {
	switch {
	case action == actionDrop:
		return nil
	case w.cookieState == cookieClient:
		return r.buildEmptyReply(w, packet, t, 0, message.BadCookie, edeNone)
	}
	return r.buildEmptyReply(w, packet, t, message.FlagTC, message.NoError, edeNone)
}

// buildEmptyReply returns a reply without records, regardless of the rate limit.
func (r *responder) buildEmptyReply(w *scratch, packet []byte, t Transport, flags uint16, code message.Rcode, ede uint16) []byte {
	// There is no answer that these options could describe.
	w.query.Expire = false
	w.query.ZoneVersion = false

	r.beginReply(w, packet, t, ede)
	return r.finishReply(w, t, flags, code)
}

// beginReply starts a reply and reserves space for its OPT record and its signature, so that they
// still fit if the records fill the message.
func (r *responder) beginReply(w *scratch, packet []byte, t Transport, ede uint16) {
	m := &w.query
	limit := message.MaxSize
	if t == UDP {
		limit = min(m.PayloadSize, r.options.MaxUDP)
	}
	limit -= w.signature.size

	w.options = w.options[:0]
	if m.EDNS {
		r.appendOptions(w, t, ede)
		limit -= message.OPTSize + len(w.options)
		if t.Pads(m.Padding) {
			limit -= message.PaddingHeader
		}
	}
	w.message.Begin(packet, m.QuestionSize, limit)
}

// appendOptions appends the EDNS options of the reply to w.options, except for padding. Each starts
// with two bytes for its code and two for its length, whose upper bytes are 0 here.
func (r *responder) appendOptions(w *scratch, t Transport, ede uint16) {
	m := &w.query
	if m.NSID && r.options.Identity != "" {
		w.options = append(w.options, 0, message.OptionNSID, 0, byte(len(r.options.Identity)))
		w.options = append(w.options, r.options.Identity...)
	}
	if m.ZoneVersion {
		w.options = w.version.append(w.options)
	}
	if ede != edeNone {
		w.options = append(w.options, 0, message.OptionEDE, 0, 2, byte(ede>>8), byte(ede))
	}
	if w.cookieState != cookieNone {
		w.options = append(w.options, 0, message.OptionCookie, 0, cookieSize)
		w.options = append(w.options, w.cookie[:]...)
	}
	if w.subnet != nil {
		w.options = w.appendSubnet(w.options)
	}
	if m.Expire && m.Question.Type == record.TypeSOA {
		r.appendExpire(w)
	}
	if m.Keepalive && (t == TCP || t == TLS) { // not defined for other transports (RFC 7828 section 3.2.1)
		w.options = append(w.options, 0, message.OptionKeepalive, 0, 2, byte(r.keepalive>>8), byte(r.keepalive))
	}
}

// finishReply completes a reply and counts it.
func (r *responder) finishReply(w *scratch, t Transport, flags uint16, code message.Rcode) []byte {
	m := &w.query
	if m.EDNS {
		w.message.WriteOPT(r.options.MaxUDP, code, m.DO, w.options)
		if t.Pads(m.Padding) {
			w.message.Buf = message.Pad(w.message.Buf, len(w.options), w.signature.size)
		}
	}
	w.counts.countReply(t, m, code, flags&message.FlagTC != 0)
	return w.message.End(m, flags, code)
}
