package apply

import (
	"crypto/sha256"
	"encoding/binary"
	"hash"

	"github.com/eider-dns/eider/store/record"
)

// chainHasher maintains the hash chain, by which nodes notice that their results differ.
type chainHasher struct {
	value  record.Chain
	hash   hash.Hash // scratch
	hashed []byte    // scratch
}

// extend adds an entry and its results to the hash chain. The text of reasons is not part of
// it, since releases may word them differently.
func (h *chainHasher) extend(e *Entry, results []record.Result, level uint16) {
	open, ok := h.value.Begin(e.Index)
	if !ok {
		return
	}
	if h.hash == nil {
		h.hash = sha256.New()
	}
	h.hash.Reset()
	buf := h.hashed[:0]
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
			buf = appendCoded(buf, each.Coded, level)
		}
		buf = appendCoded(buf, r.Coded, level)
		buf = binary.BigEndian.AppendUint32(buf, uint32(len(e.Changes[i])))
	}
	h.hash.Write(buf)
	for _, c := range e.Changes {
		h.hash.Write(c)
	}
	h.hashed = h.hash.Sum(buf[:0])
	h.value.Add(e.Index, binary.BigEndian.Uint64(h.hashed))
}

// appendCoded appends a coded reason. Below level 6, there are none.
func appendCoded(dst []byte, coded string, level uint16) []byte {
	if level < codedReasonsLevel {
		return dst
	}
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(coded))), coded...)
}
