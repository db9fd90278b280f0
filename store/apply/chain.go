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
	chainSoFar, ok := h.value.Begin(e.Index)
	if !ok {
		return
	}

	buf := h.hashed[:0]
	for _, v := range [...]uint64{chainSoFar, e.Index, e.Term, uint64(e.Time), uint64(len(e.Changes))} {
		buf = binary.BigEndian.AppendUint64(buf, v)
	}
	buf = append(buf, e.Cluster[:]...)
	for i := range results {
		buf = appendResult(buf, &results[i], level)
		buf = binary.BigEndian.AppendUint32(buf, uint32(len(e.Changes[i])))
	}

	if h.hash == nil {
		h.hash = sha256.New()
	}
	h.hash.Reset()
	h.hash.Write(buf)
	for _, c := range e.Changes {
		h.hash.Write(c)
	}

	h.hashed = h.hash.Sum(buf[:0])
	h.value.Add(e.Index, binary.BigEndian.Uint64(h.hashed))
}

// appendResult appends the parts of a result that the hash chain covers.
func appendResult(dst []byte, r *record.Result, level uint16) []byte {
	dst = append(dst, byte(r.Status), byte(r.Cause), byte(len(r.Zones)))
	dst = binary.BigEndian.AppendUint64(dst, r.Index)

	for _, z := range r.Zones {
		dst = binary.BigEndian.AppendUint32(dst, z.Serial)
		dst = append(append(dst, byte(len(z.Zone))), z.Zone...)
	}

	for _, each := range r.Outcomes {
		dst = binary.BigEndian.AppendUint16(dst, uint16(each.First))
		dst = binary.BigEndian.AppendUint16(dst, uint16(each.Count))
		dst = append(dst, byte(each.Status), byte(each.Cause))
		dst = appendCoded(dst, each.Coded, level)
	}

	return appendCoded(dst, r.Coded, level)
}

// appendCoded appends a coded reason. Below level 6, there are none.
func appendCoded(dst []byte, coded string, level uint16) []byte {
	if level < codedReasonsLevel {
		return dst
	}
	return append(binary.BigEndian.AppendUint16(dst, uint16(len(coded))), coded...)
}
