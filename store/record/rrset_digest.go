package record

import (
	"crypto/sha256"
	"encoding/binary"
)

// RRsetDigest identifies all that a user sees of an RRset: its sorted records, their TTL, owners
// and comments, which of them have a lease, and the disabled records. The end of a lease and the
// serial of an SOA are not included, since they advance without an edit. The result is part of log
// entries, so its definition must never change.
func RRsetDigest(t Type, ttl uint32, data [][]byte, a *Attributes) []byte {
	var b []byte
	addNumber := func(n int) { b = binary.BigEndian.AppendUint32(b, uint32(n)) }
	addText := func(text string) { b = append(binary.AppendUvarint(b, uint64(len(text))), text...) }
	addRecords := func(ttl uint32, records [][]byte) {
		addNumber(len(records))
		for _, rdata := range records {
			ownership := a.Claims.Of(t, rdata)
			if t == TypeSOA {
				rdata = WithSerial(rdata, 0)
			}
			addText(string(rdata))
			addText(string(ownership.Owner))
			b = append(binary.BigEndian.AppendUint32(b, ttl), byte(min(uint64(ownership.Expires), 1)))
		}
	}
	addRecords(ttl, data)
	addRecords(a.Note.TTL, a.Note.Disabled)
	for _, c := range a.Note.UserComments() {
		addText(c.Text)
	}
	sum := sha256.Sum256(b)
	return sum[:16]
}
