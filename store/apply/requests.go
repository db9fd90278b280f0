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

// resultStore stores the results of recent requests, so that each is applied at most once.
type resultStore struct {
	*transaction

	requests         *requestIndex
	hasEquivalentIDs bool // the current change has an author (equivalentIDs)
}

// find returns the stored result of a request id.
func (rs *resultStore) find(id record.RequestID) (record.Result, bool) {
	if id == (record.RequestID{}) {
		return record.Result{}, false
	}
	seq, ok := rs.requests.find(id)
	if !ok {
		id, _ = rs.equivalentIDs(id)
		if id != (record.RequestID{}) {
			seq, ok = rs.requests.find(id)
		}
		if !ok {
			return record.Result{}, false
		}
	}
	rs.key = layout.AppendSeq(rs.key[:0], layout.Request, seq)
	val, ok := rs.tree.Get(rs.key)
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
func (rs *resultStore) equivalentIDs(id record.RequestID) (same, first record.RequestID) {
	if !rs.hasEquivalentIDs {
		return same, first
	}
	return id.Equivalents()
}

// store stores the result of a request id, and also under the id of the first sender, if
// there is one. It drops the oldest results.
func (rs *resultStore) store(id record.RequestID, res *record.Result) {
	if id == (record.RequestID{}) {
		return
	}
	if _, first := rs.equivalentIDs(id); first != (record.RequestID{}) && first != id {
		// An id dropped in this batch is still found until the batch ends.
		if seq, known := rs.requests.find(first); !known || seq < rs.counters.FirstRequest {
			rs.store(first, res)
		}
	}
	c := &rs.counters
	rs.val, _ = res.AppendBinary(append(rs.val[:0], id[:]...)) // never fails
	rs.key = layout.AppendSeq(rs.key[:0], layout.Request, c.NextRequest)
	rs.tree.Put(rs.key, rs.val)
	rs.requests.add(id, c.NextRequest)
	// A long result takes several numbers, so that MaxRequests also limits the bytes.
	c.NextRequest += res.Slots()
	for c.NextRequest-c.FirstRequest > MaxRequests {
		rs.key = layout.AppendSeq(rs.key[:0], layout.Request, c.FirstRequest)
		if val, ok := rs.tree.Get(rs.key); ok {
			old, _, _ := codec.SplitRequest(val)
			rs.requests.drop(old)
			rs.tree.Drop(rs.key)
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
