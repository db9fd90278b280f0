package transfer

import (
	"encoding/binary"
	"iter"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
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
func (a *session) sendAXFR(view store.Reader, zone uint32, apexKey []byte, soa record.Set) error {
	if err := a.sendRRset(a.soa.owner, record.TypeSOA, soa); err != nil {
		return err
	}

	each := view.EachSet
	if a.viewName != "" {
		each = func(zone uint32, fn func(name []byte, t record.Type, set record.Set) bool) {
			view.EachInView(zone, a.viewName, fn)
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
		err = a.sendRRset(set.WireOwner(owner), t, set)
		return err == nil
	})
	if err != nil {
		return err
	}

	return a.sendRecord(a.soa)
}

// sendRRset sends the records of an RRset, followed by its signatures.
func (a *session) sendRRset(owner []byte, t record.Type, set record.Set) error {
	ttl := set.TTL()
	it := set.Data()
	for it.Next() {
		if err := a.sendRecord(resourceRecord{owner, t, ttl, it.RData()}); err != nil {
			return err
		}
	}

	if set.SigCount() == 0 {
		return nil
	}
	it = set.Sigs()
	for it.Next() {
		if err := a.sendRecord(resourceRecord{owner, record.TypeRRSIG, ttl, it.RData()}); err != nil {
			return err
		}
	}
	return nil
}

// sendIXFR sends the differences between two copies of the SOA: each consists of the old SOA
// and the deleted records, then the new SOA and the added records (RFC 1995 section 4). It reads
// diffs only if c has no records, because they were too long to be held in memory.
func (a *session) sendIXFR(c *ixfrBody, diffs iter.Seq[store.Diff]) error {
	if err := a.sendRecord(a.soa); err != nil {
		return err
	}

	if c.records == nil {
		if err := a.sendDiffs(diffs); err != nil {
			return err
		}
	}
	for _, r := range c.records {
		if err := a.sendRecord(r); err != nil {
			return err
		}
	}

	return a.sendRecord(a.soa)
}

// sendDiffs sends the differences of the journal one by one, so their total size is not limited.
func (a *session) sendDiffs(diffs iter.Seq[store.Diff]) error {
	for d := range diffs {
		for _, sets := range [...][]record.RRset{d.Removed, d.Added} {
			for i := range sets {
				for r := range records(&sets[i]) {
					if err := a.sendRecord(r); err != nil {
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
func (a *session) sendRecord(r resourceRecord) error {
	if !a.writing {
		a.startMessage()
	}

	if !a.packer.add(r.owner, r.t, r.ttl, r.rdata, min(messageSize, a.maxSize)) {
		if a.packer.count > 0 {
			if err := a.sendMessage(); err != nil {
				return err
			}
			a.startMessage()
		}
		if !a.packer.add(r.owner, r.t, r.ttl, r.rdata, a.maxSize) {
			return errTooLong
		}
	}

	a.records++
	return nil
}

// trailerSize returns the maximum number of bytes after the records of a message.
func (a *session) trailerSize() int {
	n := 0
	if a.sig != nil {
		n = a.sig.Size()
	}
	if a.req.edns && (!a.hasSent || a.isPadded()) {
		n += optSize + expireOptionSize
		if a.isPadded() {
			n += message.PaddingHeader
		}
	}
	return n
}

// isPadded reports whether messages are padded. Then each message has an OPT record, provided that
// the client supports EDNS.
func (a *session) isPadded() bool { return a.transport.Pads(a.req.padding) }

// startMessage starts a message. Only the first one contains the question (RFC 5936 section 2.2.1).
func (a *session) startMessage() {
	var header [headerSize]byte
	copy(header[:], a.req.msg[:idSize])
	header[flagsAt] = flagQR | flagAA

	var question []byte
	if !a.hasSent {
		header[questionCountLowAt] = 1
		question = a.req.msg[headerSize : headerSize+a.req.questionLen]
	}

	a.packer.begin(header[:], question)
	a.writing = true
	a.maxSize = maxMessage - a.trailerSize()
}

// sendMessage adds the trailer to the current message, sends it, and waits as the rate limit requires.
// Unless Options.PlainThreads is set, it also yields the CPU. Otherwise a goroutine that answers
// queries could wait 10 ms for the Go scheduler, and up to 4 ms for the kernel.
func (a *session) sendMessage() error {
	binary.BigEndian.PutUint16(a.packer.b[answerCountAt:], a.packer.count)
	if !a.hasSent || a.isPadded() {
		a.packer.b = a.appendOPT(a.packer.b, a.soa.rdata)
	}

	if a.sig != nil {
		if a.signer == nil {
			a.signer = a.sig.Signer()
		}
		a.packer.b = a.signer.Sign(a.packer.b, a.server.options.Now())
	}

	if err := a.server.ctx.Err(); err != nil {
		return err
	}
	if took := a.server.options.Now().Sub(a.started); took > maxDuration {
		return errTooSlow
	}
	if err := a.send(a.packer.b); err != nil {
		return err
	}

	a.bytesSent += len(a.packer.b)
	a.server.counters.bytesSent.Add(uint64(len(a.packer.b)))
	a.server.counters.records.Add(uint64(a.packer.count))
	a.hasSent = true
	a.writing = false

	if !a.server.options.PlainThreads {
		scheduling.Yield()
	}
	return a.server.pacer.wait(a.server.ctx, len(a.packer.b))
}

// appendOPT appends the OPT record to the message b and counts it in the header, if the client
// supports EDNS. soa is the RDATA of the zone's SOA; if it is nil, there is no EXPIRE option.
func (a *session) appendOPT(b, soa []byte) []byte {
	if !a.req.edns {
		return b
	}

	b[additionalCountLowAt]++
	optionsStart := len(b) + optSize
	b = a.appendOptions(b, soa)
	if !a.isPadded() {
		return b
	}

	signature := 0
	if a.sig != nil {
		signature = a.sig.Size()
	}
	return message.Pad(b, len(b)-optionsStart, signature)
}

// appendOptions appends the OPT record, with the remaining time until the zone expires if the
// client requested it (RFC 7314).
func (a *session) appendOptions(b, soa []byte) []byte {
	// The root as owner, the type, the UDP size as class, and a TTL of 0: no extended rcode or flags.
	b = append(b, 0, 0, byte(record.TypeOPT), byte(a.server.options.MaxUDP>>8), byte(a.server.options.MaxUDP), 0, 0, 0, 0)

	numbers, ok := record.ParseSOA(soa)
	if !a.req.expire || !ok {
		return append(b, 0, 0) // the length of the RDATA: no options
	}

	if a.server.options.Left != nil {
		if left, secondary := a.server.options.Left(a.zone); secondary {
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
func (a *session) sendUDP(view store.Reader, diffs iter.Seq[store.Diff]) error {
	if diffs == nil {
		return a.sendSOA()
	}
	c, ok := condense(a.soa.owner, diffs, maxCondenseBytesUDP)
	if !ok || !c.isBetterThanAXFR(view, a.zone) || a.mayRevealClosedData(view) {
		return a.sendSOA()
	}

	a.packer = a.server.pool.Get().(*packer)
	defer a.server.pool.Put(a.packer)
	a.startMessage()

	limit := min(a.req.size, a.server.options.MaxUDP) - a.trailerSize()
	fits := func(r resourceRecord) bool { return a.packer.add(r.owner, r.t, r.ttl, r.rdata, limit) }
	ok = fits(a.soa)
	for _, r := range c.records {
		if ok = ok && fits(r); !ok {
			break
		}
	}
	if !ok || !fits(a.soa) {
		return a.sendSOA()
	}

	a.started = a.server.options.Now()
	a.server.counters.ixfr.Add(1)
	return a.sendMessage()
}

// sendSOA responds with only the SOA. If even that is too long for UDP, the response is truncated
// (TC). If sendUDP has started a message, sendSOA discards it and uses the same packer.
func (a *session) sendSOA() error {
	if a.packer == nil {
		a.packer = a.server.pool.Get().(*packer)
		defer a.server.pool.Put(a.packer)
	}

	a.startMessage()
	limit := maxMessage
	if a.transport == access.UDP {
		limit = min(a.req.size, a.server.options.MaxUDP)
	}

	switch {
	case a.ownerID != "": // only over UDP; the SOA could mean that the client is up to date
		a.packer.b[flagsAt] |= flagTC
	case a.packer.add(a.soa.owner, a.soa.t, a.soa.ttl, a.soa.rdata, limit-a.trailerSize()):
	// The SOA fits, and is now in the message.
	case a.transport != access.UDP:
		return errTooLong
	default:
		a.packer.b[flagsAt] |= flagTC
	}

	a.started = a.server.options.Now()
	a.server.counters.soaOnly.Add(1)
	return a.sendMessage()
}

// sendError responds with an error code, signed if the query was signed.
func (a *session) sendError(code rcode) error {
	b := make([]byte, headerSize, minUDP)
	copy(b, a.req.msg[:idSize])
	b[flagsAt] = flagQR
	b[rcodeAt] = byte(code)
	if a.req.questionLen > 0 {
		b[questionCountLowAt] = 1
		b = append(b, a.req.msg[headerSize:headerSize+a.req.questionLen]...)
	}

	b = a.appendOPT(b, nil)
	if a.sig != nil {
		b = a.sig.Sign(b, a.server.options.Now())
	}
	return a.send(b)
}
