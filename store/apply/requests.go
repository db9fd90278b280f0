package apply

import (
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// MaxRequests is the number of stored results. A change that is proposed again under the same id
// gets the stored result and is not applied again. The results take about 8 MB. At 5,000 changes
// per second, they cover 13 seconds; with manual changes, weeks.
const MaxRequests = 65536

// storedResult returns the stored result of a request id.
func (b *batchState) storedResult(id record.RequestID) (record.Result, bool) {
	if id == (record.RequestID{}) {
		return record.Result{}, false
	}
	seq, ok := b.m.requests.find(id)
	if !ok {
		id, _ = b.equivalentIDs(id)
		if id != (record.RequestID{}) {
			seq, ok = b.m.requests.find(id)
		}
		if !ok {
			return record.Result{}, false
		}
	}
	b.key = layout.AppendSeq(b.key[:0], layout.Request, seq)
	val, ok := b.tree.Get(b.key)
	if !ok {
		return record.Result{}, false
	}
	_, encoded, _ := codec.SplitRequest(val)
	res, err := record.DecodeResult(encoded)
	return res, err == nil
}

// equivalentIDs returns the ids that identify the same request (record.RequestID.Equivalents). The
// first release does not know them. Changes without an author may be applied by that release, too,
// so they have none.
func (b *batchState) equivalentIDs(id record.RequestID) (same, first record.RequestID) {
	if !b.hasEquivalentIDs {
		return same, first
	}
	return id.Equivalents()
}

// storeResult stores the result of a request id, and also under the id of the first sender, if
// there is one. It drops the oldest results.
func (b *batchState) storeResult(id record.RequestID, res *record.Result) {
	if id == (record.RequestID{}) {
		return
	}
	if _, first := b.equivalentIDs(id); first != (record.RequestID{}) && first != id {
		// An id dropped in this batch is still found until the batch ends.
		if seq, known := b.m.requests.find(first); !known || seq < b.counters.FirstRequest {
			b.storeResult(first, res)
		}
	}
	c := &b.counters
	b.val, _ = res.AppendBinary(append(b.val[:0], id[:]...)) // never fails
	b.key = layout.AppendSeq(b.key[:0], layout.Request, c.NextRequest)
	b.tree.Put(b.key, b.val)
	b.m.requests.add(id, c.NextRequest)
	c.NextRequest += res.Slots()
	for c.NextRequest-c.FirstRequest > MaxRequests {
		b.key = layout.AppendSeq(b.key[:0], layout.Request, c.FirstRequest)
		if val, ok := b.tree.Get(b.key); ok {
			old, _, _ := codec.SplitRequest(val)
			b.m.requests.drop(old)
			b.tree.Drop(b.key)
		}
		c.FirstRequest++
	}
}

// requestIndex finds the stored result of a request id. Changes by a batch are kept separately
// until it ends.
type requestIndex struct {
	seq     map[record.RequestID]uint64
	added   map[record.RequestID]uint64
	dropped []record.RequestID
}

func (r *requestIndex) load(id record.RequestID, seq uint64) {
	if r.seq == nil {
		r.seq = make(map[record.RequestID]uint64)
	}
	r.seq[id] = seq
}

func (r *requestIndex) find(id record.RequestID) (seq uint64, ok bool) {
	if seq, ok = r.added[id]; ok {
		return seq, true
	}
	seq, ok = r.seq[id]
	return seq, ok
}

func (r *requestIndex) add(id record.RequestID, seq uint64) {
	if r.added == nil {
		r.added = make(map[record.RequestID]uint64)
	}
	r.added[id] = seq
}

// drop removes the oldest request, which may be one of this batch.
func (r *requestIndex) drop(id record.RequestID) {
	if _, ok := r.added[id]; ok {
		delete(r.added, id)
		return
	}
	r.dropped = append(r.dropped, id)
}

// commit applies the changes of the batch; revert discards them.
func (r *requestIndex) commit() {
	for _, id := range r.dropped {
		delete(r.seq, id)
	}
	for id, seq := range r.added {
		r.load(id, seq)
	}
	r.revert()
}

func (r *requestIndex) revert() {
	clear(r.added)
	r.dropped = r.dropped[:0]
}
