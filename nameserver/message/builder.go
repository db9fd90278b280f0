package message

import (
	"encoding/binary"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
)

const (
	OPTSize = 11 // size of an OPT record without options in bytes

	// Slack is the number of bytes by which a record with compressible names can exceed the limit
	// before this is detected: owner, fixed part, two names, five numbers.
	Slack = 3*record.MaxName + 10 + 20
)

// Indexes of the sections in Builder.count.
const answerSection, additionalSection = 0, 2

const (
	// recordFixedSize is the size of what follows the owner of a record before its RDATA: type[2],
	// class[2], TTL[4] and the length of the RDATA[2].
	recordFixedSize = 10
	// pointerSize is the size of a compression pointer: the two bits of pointerMark and an offset.
	pointerSize = 2
	pointerMark = 0xc000
	// optionHeaderSize is the size of an EDNS option before its data: code[2] and length[2].
	optionHeaderSize = 4
	// flagDO is the bit DNSSEC OK in the first byte of the flags of an OPT record.
	flagDO = 0x80
)

// Builder encodes a reply into reusable memory. Call Begin, then the Write methods in the order of
// the sections, then End. The next Begin overwrites the reply, unless the caller has replaced Buf.
type Builder struct {
	Buf   []byte    // capacity MaxSize+Slack; append must never grow it beyond that
	limit int       // maximum size without the OPT record, in bytes
	count [3]uint16 // records in the answer, authority and additional sections
	names nameTable
}

// Begin writes the header and an exact copy of the question of the query in packet. limit is the
// maximum size of the reply without its OPT record, in bytes.
func (b *Builder) Begin(packet []byte, questionSize, limit int) {
	b.Buf = append(b.Buf[:0], packet[:HeaderSize+questionSize]...)
	binary.BigEndian.PutUint64(b.Buf[4:], 0) // the counts of all four sections
	if questionSize > 0 {
		b.Buf[5] = 1 // the low byte of the number of questions
	}

	b.limit = limit
	b.count = [3]uint16{}
	b.names.reset()
}

// WriteSections writes the RRsets of an answer, and omits additional ones that do not fit. It returns
// false if a required one is missing (RFC 2181 section 9): any in the answer or authority section, or
// in-domain glue (RFC 9471 section 3).
func (b *Builder) WriteSections(a *lookup.Answer) (whole bool) {
	for i, entries := range [2][]lookup.Entry{a.Answer, a.Authority} {
		for k := range entries {
			if !b.writeRRset(&entries[k], i) {
				return false
			}
		}
	}

	mark := len(b.Buf)
	for k := range a.Additional {
		if e := &a.Additional[k]; !b.writeRRset(e, additionalSection) && e.Required {
			return b.writeRequiredFirst(a, mark)
		}
	}
	return true
}

// writeRequiredFirst writes the additional section again, starting at mark and with the required
// RRsets first. It is called if these did not fit after the others.
func (b *Builder) writeRequiredFirst(a *lookup.Answer, mark int) (whole bool) {
	b.Buf = b.Buf[:mark]
	b.count[additionalSection] = 0
	b.names.truncate(mark)

	whole = true
	for _, required := range [2]bool{true, false} {
		for k := range a.Additional {
			if e := &a.Additional[k]; e.Required == required && !b.writeRRset(e, additionalSection) && required {
				whole = false
			}
		}
	}
	return whole
}

// writeRRset writes an RRset with its signatures, or nothing if it does not fit.
func (b *Builder) writeRRset(e *lookup.Entry, section int) bool {
	mark := len(b.Buf)
	count := b.count[section]
	if b.writeRecords(e, section) {
		return true
	}

	b.Buf = b.Buf[:mark]
	b.count[section] = count
	b.names.truncate(mark)
	return false
}

// writeRecords writes and counts the records of e. After false, the caller must undo both.
func (b *Builder) writeRecords(e *lookup.Entry, section int) bool {
	owner := ownerRef{entry: e}
	if e.Tail >= 0 && len(e.Name) > 1 {
		owner.pointer = pointerMark | uint16(HeaderSize+e.Tail) // the owner is a suffix of the question's name
	}

	if e.Set == nil {
		b.count[section]++
		return b.writeRecord(&owner, record.TypeCNAME, e.TTL, e.Target)
	}

	if !e.OnlySigs {
		it := e.Set.Data()
		for it.Next() {
			if !b.writeRecord(&owner, e.Type, e.TTL, it.RData()) {
				return false
			}
			b.count[section]++
		}
	}

	if e.Sigs {
		it := e.Set.Sigs()
		for it.Next() {
			if !b.writeRecord(&owner, record.TypeRRSIG, e.TTL, it.RData()) {
				return false
			}
			b.count[section]++
		}
	}
	return true
}

// ownerRef is the owner name of an RRset. After the first record it is written as a pointer.
type ownerRef struct {
	entry   *lookup.Entry
	pointer uint16 // 0: not written yet
}

// writeRecord writes one record, and sets owner.pointer for the next one if it can. It returns false
// if the record does not fit, and may then leave some or all of it in Buf.
func (b *Builder) writeRecord(owner *ownerRef, t record.Type, ttl uint32, rdata []byte) bool {
	start := len(b.Buf)
	if start+pointerSize+recordFixedSize > b.limit {
		return false
	}

	switch {
	case owner.pointer != 0:
		b.Buf = append(b.Buf, byte(owner.pointer>>8), byte(owner.pointer))
	case len(owner.entry.Name) == 1: // the root
		b.Buf = append(b.Buf, 0)
	default:
		b.Buf = b.names.append(b.Buf, owner.entry.Name)
		if b.Buf[start] >= pointerMark>>8 { // the whole name became a pointer
			owner.pointer = binary.BigEndian.Uint16(b.Buf[start:])
		} else if start <= maxPointer {
			owner.pointer = pointerMark | uint16(start)
		}
	}

	// Type, class, TTL and the length of the uncompressed RDATA.
	b.Buf = append(b.Buf, byte(t>>8), byte(t), 0, ClassIN, byte(ttl>>24), byte(ttl>>16), byte(ttl>>8), byte(ttl),
		byte(len(rdata)>>8), byte(len(rdata)))

	offset, count := record.CompressibleNames(t)
	if count == 0 {
		if len(b.Buf)+len(rdata) > b.limit {
			return false
		}
		b.Buf = append(b.Buf, rdata...)
		return true
	}

	rdataStart := len(b.Buf)
	b.Buf = append(b.Buf, rdata[:offset]...)
	rdata = rdata[offset:]
	for range count {
		end := NameEnd(rdata, 0)
		b.Buf = b.names.append(b.Buf, rdata[:end])
		rdata = rdata[end:]
	}
	b.Buf = append(b.Buf, rdata...)

	// Compression may have shortened the RDATA.
	binary.BigEndian.PutUint16(b.Buf[rdataStart-2:], uint16(len(b.Buf)-rdataStart))
	return len(b.Buf) <= b.limit
}

// WriteOPT writes the OPT record of a reply, regardless of the limit. size is the UDP size that the
// server accepts, do the flag DNSSEC OK, and options are encoded options.
func (b *Builder) WriteOPT(size int, code Rcode, do bool, options []byte) {
	var flags byte
	if do {
		flags = flagDO
	}

	// Owner (the root), type[2], size[2], the bits of code that the header lacks, version, flags[2], length[2].
	b.Buf = append(b.Buf, 0, 0, byte(record.TypeOPT), byte(size>>8), byte(size), byte(code>>4), 0, flags, 0,
		byte(len(options)>>8), byte(len(options)))
	b.Buf = append(b.Buf, options...)
	b.count[additionalSection]++
}

// WriteChaosTXT writes a TXT record of class CH for the name of the question to the answer section.
// It returns false if the record does not fit.
func (b *Builder) WriteChaosTXT(rdata []byte) bool {
	if len(b.Buf)+pointerSize+recordFixedSize+len(rdata) > b.limit {
		return false
	}

	// The owner is a pointer to the question, and the TTL is 0.
	b.Buf = append(b.Buf, 0xc0, HeaderSize, 0, byte(record.TypeTXT), 0, ClassCH, 0, 0, 0, 0, byte(len(rdata)>>8), byte(len(rdata)))
	b.Buf = append(b.Buf, rdata...)
	b.count[answerSection]++
	return true
}

// End fills in the header and returns the message, which is Buf itself. To flags it adds QR, the
// opcode, RD and CD of the query, and the low four bits of code; WriteOPT takes the other bits.
func (b *Builder) End(q *Query, flags uint16, code Rcode) []byte {
	flags |= FlagQR | q.flags&(FlagRD|FlagCD) | uint16(q.Opcode)<<11 | uint16(code)&15
	binary.BigEndian.PutUint16(b.Buf[2:], flags)
	for i, n := range b.count {
		binary.BigEndian.PutUint16(b.Buf[6+2*i:], n) // after ID, flags and the number of questions
	}
	return b.Buf
}

const (
	// PaddingBlock is the block size to which padded replies are filled, in bytes (RFC 8467 section
	// 4.1).
	PaddingBlock = 468
	// PaddingHeader is the size of an empty Padding option in bytes.
	PaddingHeader = 4
)

var zeros [PaddingBlock]byte

// Pad adds padding to the OPT record at the end of a message, up to a multiple of PaddingBlock (RFC
// 8467 section 4.1). options is the size of its existing options, signature that of the TSIG record
// which will follow. If the option does not fit, the message is returned unchanged.
func Pad(b []byte, options, signature int) []byte {
	size := len(b) + PaddingHeader + signature
	fill := min((size+PaddingBlock-1)/PaddingBlock*PaddingBlock, MaxSize) - size
	if fill < 0 {
		return b
	}

	// The length of the OPT record's RDATA precedes the options.
	binary.BigEndian.PutUint16(b[len(b)-options-2:], uint16(options+PaddingHeader+fill))
	b = append(b, 0, OptionPadding, byte(fill>>8), byte(fill))
	return append(b, zeros[:fill]...)
}

// HasOption reports whether the rdata of an OPT record contains an EDNS option. It ignores
// everything after a malformed option.
func HasOption(b []byte, code uint16) bool {
	_, ok := FindOption(b, code)
	return ok
}

// FindOption is like HasOption, and also returns the data of the first such option.
func FindOption(b []byte, code uint16) (data []byte, ok bool) {
	for len(b) >= optionHeaderSize {
		n := optionHeaderSize + int(binary.BigEndian.Uint16(b[2:]))
		if n > len(b) {
			return nil, false
		}
		if binary.BigEndian.Uint16(b) == code {
			return b[optionHeaderSize:n], true
		}
		b = b[n:]
	}
	return nil, false
}

// AppendOption appends an EDNS option to the rdata of an OPT record.
func AppendOption(b []byte, code uint16, data []byte) []byte {
	b = binary.BigEndian.AppendUint16(b, code)
	return append(binary.BigEndian.AppendUint16(b, uint16(len(data))), data...)
}
