package apply

import (
	"crypto/sha256"
	"encoding/binary"

	"github.com/eider-dns/eider/store/record"
)

// extendChain adds an entry and its results to the hash chain. The text of reasons is not part of
// it, since releases may word them differently.
func (b *batchState) extendChain(e *Entry, results []record.Result) {
	open, ok := b.chain.Begin(e.Index)
	if !ok {
		return
	}
	if b.hash == nil {
		b.hash = sha256.New()
	}
	b.hash.Reset()
	buf := b.hashed[:0]
	for _, v := range [...]uint64{open, e.Index, e.Term, uint64(e.Time), uint64(len(e.Changes))} {
		buf = binary.BigEndian.AppendUint64(buf, v)
	}
	buf = append(buf, e.Cluster[:]...)
	for i := range results {
		r := &results[i]
		buf = append(buf, byte(r.Status), byte(r.Cause), byte(len(r.Zones)))
		buf = binary.BigEndian.AppendUint64(buf, r.Index)
		for _, z := range r.Zones {
			buf = binary.BigEndian.AppendUint32(buf, z.Serial)
			buf = append(append(buf, byte(len(z.Zone))), z.Zone...)
		}
		for _, each := range r.Each {
			buf = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(buf, uint16(each.First)), uint16(each.Count))
			buf = append(buf, byte(each.Status), byte(each.Cause))
			buf = b.appendCoded(buf, each.Coded)
		}
		buf = b.appendCoded(buf, r.Coded)
		buf = binary.BigEndian.AppendUint32(buf, uint32(len(e.Changes[i])))
	}
	b.hash.Write(buf)
	for _, c := range e.Changes {
		b.hash.Write(c)
	}
	b.hashed = b.hash.Sum(buf[:0])
	b.chain.Add(e.Index, binary.BigEndian.Uint64(b.hashed))
}

// appendCoded appends a coded reason. Below level 6, there are none.
func (b *batchState) appendCoded(dst []byte, coded string) []byte {
	if b.level < record.Level6 {
		return dst
	}
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(coded))), coded...)
}
