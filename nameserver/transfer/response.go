package transfer

import (
	"encoding/binary"
	"iter"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// A response is a stream of records, split into messages. sendRecord adds a record to the current
// message in session.packer, and sends that message when the next record does not fit. So sendAXFR
// and sendIXFR leave their last message unsent, and their caller ends with sendMessage. The trailer
// of a message is what follows its records: the OPT record, then the TSIG record.
//
// The packer is borrowed from Server.pool: by respond for a transfer that has a slot, otherwise by
// sendUDP or sendSOA. The function that borrows it puts it back when it returns, which ends the
// response. The next message overwrites its buffer, so session.send must not retain its argument.

// Offsets in the header of a message (RFC 1035 section 4.1.1), which starts with the ID. Each count
// has two bytes. A response has at most one question and one OPT record, so the low byte suffices.
const (
	idSize               = 2
	flagsAt              = 2 // the byte with flagQR, flagAA and flagTC
	rcodeAt              = 3
	questionCountLowAt   = 5
	answerCountAt        = 6
	additionalCountLowAt = 11
)

// The EXPIRE option (RFC 7314) has a code and a length of two bytes each, and a number of seconds.
const (
	expireDataSize   = 4
	expireOptionSize = 2 + 2 + expireDataSize
)

// sendAXFR sends the whole zone between two copies of the SOA (RFC 5936 section 2.2), including
// glue and occluded records (section 3.5). Signatures follow the RRset that they cover.
func (s *session) sendAXFR(view store.Reader, zone uint32, apexKey []byte, soa record.Set) error {
	if err := s.sendRRset(s.soa.owner, record.TypeSOA, soa); err != nil {
		return err
	}

	each := view.EachSet
	if s.viewName != "" {
		each = func(zone uint32, fn func(name []byte, t record.Type, set record.Set) bool) {
			view.EachInView(zone, s.viewName, fn)
		}
	}

	var names record.KeyNames
	var err error
	each(zone, func(name []byte, t record.Type, set record.Set) bool {
		if t == record.TypeSOA && string(name) == string(apexKey) {
			return true
		}

		var owner []byte
		if owner, err = names.Name(name); err != nil {
			return false
		}
		err = s.sendRRset(set.WireOwner(owner), t, set)
		return err == nil
	})
	if err != nil {
		return err
	}

	return s.sendRecord(s.soa)
}

// sendRRset sends the records of an RRset, followed by its signatures.
func (s *session) sendRRset(owner []byte, t record.Type, set record.Set) error {
	ttl := set.TTL()
	it := set.Data()
	for it.Next() {
		if err := s.sendRecord(resourceRecord{owner, t, ttl, it.RData()}); err != nil {
			return err
		}
	}

	if set.SigCount() == 0 {
		return nil
	}
	it = set.Sigs()
	for it.Next() {
		if err := s.sendRecord(resourceRecord{owner, record.TypeRRSIG, ttl, it.RData()}); err != nil {
			return err
		}
	}
	return nil
}

// sendIXFR sends the differences between two copies of the SOA: each consists of the old SOA
// and the deleted records, then the new SOA and the added records (RFC 1995 section 4). It reads
// diffs only if b has no records, because they were too long to be held in memory.
func (s *session) sendIXFR(b *ixfrBody, diffs iter.Seq[store.Diff]) error {
	if err := s.sendRecord(s.soa); err != nil {
		return err
	}

	if b.records == nil {
		if err := s.sendDiffs(diffs); err != nil {
			return err
		}
	}
	for _, r := range b.records {
		if err := s.sendRecord(r); err != nil {
			return err
		}
	}

	return s.sendRecord(s.soa)
}

// sendDiffs sends the differences of the journal one by one, so their total size is not limited.
func (s *session) sendDiffs(diffs iter.Seq[store.Diff]) error {
	for d := range diffs {
		for _, sets := range [...][]record.RRset{d.Removed, d.Added} {
			for i := range sets {
				for r := range records(&sets[i]) {
					if err := s.sendRecord(r); err != nil {
						return err
					}
				}
			}
		}
	}
	return nil
}

// sendRecord adds a record to the current message. If it doesn't fit, sendRecord sends that message
// and starts the next one, which may exceed messageSize for the sake of this record.
func (s *session) sendRecord(r resourceRecord) error {
	if !s.writing {
		s.startMessage()
	}

	if !s.packer.add(r.owner, r.t, r.ttl, r.rdata, min(messageSize, s.maxSize)) {
		if s.packer.count > 0 {
			if err := s.sendMessage(); err != nil {
				return err
			}
			s.startMessage()
		}
		if !s.packer.add(r.owner, r.t, r.ttl, r.rdata, s.maxSize) {
			return errTooLong
		}
	}

	s.records++
	return nil
}

// trailerSize returns the maximum number of bytes after the records of a message.
func (s *session) trailerSize() int {
	n := 0
	if s.sig != nil {
		n = s.sig.Size()
	}
	if s.req.edns && (!s.hasSent || s.isPadded()) {
		n += optSize + expireOptionSize
		if s.isPadded() {
			n += message.PaddingHeader
		}
	}
	return n
}

// isPadded reports whether messages are padded. Then each message has an OPT record, provided that
// the client supports EDNS.
func (s *session) isPadded() bool { return s.transport.Pads(s.req.padding) }

// startMessage starts a message. Only the first one contains the question (RFC 5936 section 2.2.1).
func (s *session) startMessage() {
	var header [headerSize]byte
	copy(header[:], s.req.msg[:idSize])
	header[flagsAt] = flagQR | flagAA

	var question []byte
	if !s.hasSent {
		header[questionCountLowAt] = 1
		question = s.req.msg[headerSize : headerSize+s.req.questionLen]
	}

	s.packer.begin(header[:], question)
	s.writing = true
	s.maxSize = maxMessage - s.trailerSize()
}

// sendMessage adds the trailer to the current message, sends it, and waits as the rate limit requires.
// Unless Options.PlainThreads is set, it also yields the CPU. Otherwise a goroutine that answers
// queries could wait 10 ms for the Go scheduler, and up to 4 ms for the kernel.
func (s *session) sendMessage() error {
	binary.BigEndian.PutUint16(s.packer.b[answerCountAt:], s.packer.count)
	if !s.hasSent || s.isPadded() {
		s.packer.b = s.appendOPT(s.packer.b, s.soa.rdata)
	}

	if s.sig != nil {
		if s.signer == nil {
			s.signer = s.sig.Signer()
		}
		s.packer.b = s.signer.Sign(s.packer.b, s.server.options.Now())
	}

	if err := s.server.ctx.Err(); err != nil {
		return err
	}
	if took := s.server.options.Now().Sub(s.started); took > maxDuration {
		return errTooSlow
	}
	if err := s.send(s.packer.b); err != nil {
		return err
	}

	s.bytesSent += len(s.packer.b)
	s.server.counters.bytesSent.Add(uint64(len(s.packer.b)))
	s.server.counters.records.Add(uint64(s.packer.count))
	s.hasSent = true
	s.writing = false

	if !s.server.options.PlainThreads {
		scheduling.Yield()
	}
	return s.server.pacer.wait(s.server.ctx, len(s.packer.b))
}

// appendOPT appends the OPT record to the message b and counts it in the header, if the client
// supports EDNS. soa is the RDATA of the zone's SOA; if it is nil, there is no EXPIRE option.
func (s *session) appendOPT(b, soa []byte) []byte {
	if !s.req.edns {
		return b
	}

	b[additionalCountLowAt]++
	optionsStart := len(b) + optSize
	b = s.appendOptions(b, soa)
	if !s.isPadded() {
		return b
	}

	signature := 0
	if s.sig != nil {
		signature = s.sig.Size()
	}
	return message.Pad(b, len(b)-optionsStart, signature)
}

// appendOptions appends the OPT record, with the remaining time until the zone expires if the
// client requested it (RFC 7314).
func (s *session) appendOptions(b, soa []byte) []byte {
	// The root as owner, the type, the UDP size as class, and a TTL of 0: no extended rcode or flags.
	b = append(b, 0, 0, byte(record.TypeOPT), byte(s.server.options.MaxUDP>>8), byte(s.server.options.MaxUDP), 0, 0, 0, 0)

	numbers, ok := record.ParseSOA(soa)
	if !s.req.expire || !ok {
		return append(b, 0, 0) // the length of the RDATA: no options
	}

	if s.server.options.SecondsUntilExpiry != nil {
		if left, secondary := s.server.options.SecondsUntilExpiry(s.zone); secondary {
			numbers.Expire = left
		}
	}

	// The length of the RDATA, then the code and the length of the EXPIRE option.
	b = append(b, 0, expireOptionSize, 0, optionExpire, 0, expireDataSize)
	return binary.BigEndian.AppendUint32(b, numbers.Expire)
}

// sendUDP responds to an IXFR query with one message: the differences if they fit and are better
// than an AXFR, otherwise only the SOA, so that the client repeats the query over TCP (RFC 1995
// section 2). diffs is nil if there are no differences that the client may get.
func (s *session) sendUDP(view store.Reader, diffs iter.Seq[store.Diff]) error {
	if diffs == nil {
		return s.sendSOA()
	}
	b, ok := condense(s.soa.owner, diffs, maxCondenseBytesUDP)
	if !ok || !b.isBetterThanAXFR(view, s.zone) || s.mayRevealClosedData(view) {
		return s.sendSOA()
	}

	s.packer = s.server.pool.Get().(*packer)
	defer s.server.pool.Put(s.packer)
	s.startMessage()

	limit := min(s.req.size, s.server.options.MaxUDP) - s.trailerSize()
	fits := func(r resourceRecord) bool { return s.packer.add(r.owner, r.t, r.ttl, r.rdata, limit) }
	ok = fits(s.soa)
	for _, r := range b.records {
		if ok = ok && fits(r); !ok {
			break
		}
	}
	if !ok || !fits(s.soa) {
		return s.sendSOA()
	}

	s.started = s.server.options.Now()
	s.server.counters.ixfr.Add(1)
	return s.sendMessage()
}

// sendSOA responds with only the SOA. If even that is too long for UDP, the response is truncated
// (TC). If sendUDP has started a message, sendSOA discards it and uses the same packer.
func (s *session) sendSOA() error {
	if s.packer == nil {
		s.packer = s.server.pool.Get().(*packer)
		defer s.server.pool.Put(s.packer)
	}

	s.startMessage()
	limit := maxMessage
	if s.transport == access.UDP {
		limit = min(s.req.size, s.server.options.MaxUDP)
	}

	switch {
	case s.ownerID != "": // only over UDP; the SOA could mean that the client is up to date
		s.packer.b[flagsAt] |= flagTC
	case s.packer.add(s.soa.owner, s.soa.t, s.soa.ttl, s.soa.rdata, limit-s.trailerSize()):
	// The SOA fits, and is now in the message.
	case s.transport != access.UDP:
		return errTooLong
	default:
		s.packer.b[flagsAt] |= flagTC
	}

	s.started = s.server.options.Now()
	s.server.counters.soaOnly.Add(1)
	return s.sendMessage()
}

// sendError responds with an error code, signed if the query was signed.
func (s *session) sendError(code rcode) error {
	b := make([]byte, headerSize, minUDP)
	copy(b, s.req.msg[:idSize])
	b[flagsAt] = flagQR
	b[rcodeAt] = byte(code)
	if s.req.questionLen > 0 {
		b[questionCountLowAt] = 1
		b = append(b, s.req.msg[headerSize:headerSize+s.req.questionLen]...)
	}

	b = s.appendOPT(b, nil)
	if s.sig != nil {
		b = s.sig.Sign(b, s.server.options.Now())
	}
	return s.send(b)
}
