package apply

import (
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// MaxRequests is the number of stored results. A change that is proposed again under the same id
// gets the stored result and is not applied again. The results take about 8 MB. At 5,000 changes
// per second, they cover 13 seconds; with manual changes, weeks.
const MaxRequests = 65536

// resultStore stores the results of recent requests, so that each is applied at most once.
type resultStore struct {
	*transaction

	requests *requestIndex
}

// find returns the stored result of a change, by its request ID or an equivalent one.
func (rs *resultStore) find(c *record.Change) (record.Result, bool) {
	if c.ID == (record.RequestID{}) {
		return record.Result{}, false
	}

	seq, ok := rs.requests.find(c.ID)
	if !ok && hasEquivalentIDs(c) {
		if same, _ := c.ID.Equivalents(); same != (record.RequestID{}) {
			seq, ok = rs.requests.find(same)
		}
	}
	if !ok {
		return record.Result{}, false
	}

	rs.key = keyformat.AppendSeq(rs.key[:0], keyformat.Request, seq)
	val, ok := rs.tree.Get(rs.key)
	if !ok {
		return record.Result{}, false
	}

	_, encoded, _ := codec.SplitRequest(val)
	res, err := record.DecodeResult(encoded)
	return res, err == nil
}

// hasEquivalentIDs reports whether other IDs identify the same request (record.RequestID.Equivalents).
// The first release does not know them. Changes without an author may be applied by that release,
// too, so they have none.
func hasEquivalentIDs(c *record.Change) bool { return c.By != "" }

// store stores the result of a change under its request ID, if it has one.
func (rs *resultStore) store(c *record.Change, res *record.Result) {
	if c.ID == (record.RequestID{}) {
		return
	}

	if hasEquivalentIDs(c) {
		rs.storeForFirstSender(c.ID, res)
	}
	rs.storeUnder(c.ID, res)
}

// storeForFirstSender stores a result under the ID that the first sender of the request has used,
// unless that is id or already has a result.
func (rs *resultStore) storeForFirstSender(id record.RequestID, res *record.Result) {
	_, first := id.Equivalents()
	if first == (record.RequestID{}) || first == id {
		return
	}

	// An id dropped in this batch is still found until the batch ends.
	if seq, known := rs.requests.find(first); !known || seq < rs.counters.FirstRequest {
		rs.storeUnder(first, res)
	}
}

// storeUnder stores a result under an ID, and drops the oldest results beyond MaxRequests.
func (rs *resultStore) storeUnder(id record.RequestID, res *record.Result) {
	counters := &rs.counters
	rs.val, _ = res.AppendBinary(append(rs.val[:0], id[:]...)) // never fails
	rs.key = keyformat.AppendSeq(rs.key[:0], keyformat.Request, counters.NextRequest)
	rs.tree.Put(rs.key, rs.val)
	rs.requests.add(id, counters.NextRequest)

	// A long result takes several numbers, so that MaxRequests also limits the bytes.
	counters.NextRequest += res.Slots()

	for counters.NextRequest-counters.FirstRequest > MaxRequests {
		rs.key = keyformat.AppendSeq(rs.key[:0], keyformat.Request, counters.FirstRequest)
		if val, ok := rs.tree.Get(rs.key); ok {
			old, _, _ := codec.SplitRequest(val)
			rs.requests.drop(old)
			rs.tree.Drop(rs.key)
		}
		counters.FirstRequest++
	}
}

// requestIndex finds the stored result of a request id. Changes by a batch are kept separately
// until it ends.
type requestIndex struct {
	seq     map[record.RequestID]uint64 // sequence numbers in keyformat.Request, as of the last batch
	added   map[record.RequestID]uint64 // by the current batch
	dropped []record.RequestID          // by the current batch; they stay in seq until commit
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
