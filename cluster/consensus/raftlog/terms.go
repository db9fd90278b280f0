package raftlog

import (
	"encoding/json"
	"log/slog"
	"slices"
	"sort"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/progress"
)

// maxTerms is the number of terms that a log remembers.
const maxTerms = 256

// keyTerms is the key of termList.trimmed, as JSON. Older releases ignore it, and it remains true.
var keyTerms = []byte("eider-terms")

// termList contains the terms of the entries, also of those that were trimmed.
type termList struct {
	mu      sync.Mutex
	logged  progress.Terms // of the log, without gaps
	trimmed progress.Terms // of committed entries
}

// Terms returns what is known about the terms of the entries up to index. It does not wait for the
// disk, and may be called after Close.
func (st *Store) Terms(index uint64) progress.Terms {
	var at, term uint64
	if st.options.Snapshot != nil {
		at, term = st.options.Snapshot()
	}
	st.terms.mu.Lock()
	defer st.terms.mu.Unlock()
	return st.terms.trimmed.Merge(st.terms.logged.WithSnapshot(at, term)).UpTo(index).Newest(maxTerms)
}

// KeepTerms stores the terms of committed entries that the log will not contain.
func (st *Store) KeepTerms(committed progress.Terms) {
	st.terms.mu.Lock()
	before := st.terms.trimmed
	after := before.Merge(committed).Newest(maxTerms)
	st.terms.trimmed = after
	st.terms.mu.Unlock()
	if slices.Equal(before, after) {
		return
	}
	value, err := json.Marshal(after)
	if err == nil {
		err = st.bolt.Set(keyTerms, appendChecksum(keyTerms, value))
	}
	if err != nil { // the log must be trimmed even if the disk is full
		st.options.Log.Warn("failed to store the terms of old entries", slog.Any("err", err))
	}
}

// loadTerms reads the terms. Those that it cannot read remain unknown.
func (st *Store) loadTerms() {
	var trimmed progress.Terms
	if value, err := get(st.bolt, keyTerms); err != nil || json.Unmarshal(value, &trimmed) != nil {
		trimmed = nil
	}
	logged := st.readTerms()
	st.terms.mu.Lock()
	defer st.terms.mu.Unlock()
	st.terms.trimmed = trimmed
	st.terms.logged = logged
}

// readTerms finds the start of each term in the log by a binary search. It returns nil after an error.
func (st *Store) readTerms() (logged progress.Terms) {
	first, last, err := Span(st)
	read := func(index uint64) *raft.Log {
		e := new(raft.Log)
		if err == nil {
			err = st.LogStore.GetLog(index, e)
		}
		return e
	}
	for first > 0 && first <= last && err == nil {
		span := st.spanOf(read(first))
		span.Last = first + uint64(sort.Search(int(last-first), func(i int) bool { return read(first+1+uint64(i)).Term != span.Term }))
		logged = append(logged, span)
		first = span.Last + 1
	}
	if err != nil {
		return nil
	}
	return logged.Newest(maxTerms)
}

// spanOf returns the span of one entry. Only segments have a checksum of its time.
func (st *Store) spanOf(e *raft.Log) progress.Span {
	span := progress.Span{Term: e.Term, First: e.Index, Last: e.Index}
	if e.Type == raft.LogNoop && !e.AppendedAt.IsZero() && st.segments != nil {
		span.Stamp = e.AppendedAt.UnixNano()
	}
	return span
}

// addTerms records entries that were appended.
func (st *Store) addTerms(entries []*raft.Log) {
	t := &st.terms
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range entries {
		switch n := len(t.logged); {
		case n == 0 || t.logged[n-1].Last+1 != e.Index:
			t.logged = progress.Terms{st.spanOf(e)}
		case t.logged[n-1].Term != e.Term:
			t.logged = append(t.logged.Newest(maxTerms), st.spanOf(e))
		default:
			t.logged[n-1].Last = e.Index
		}
	}
}

// keepUpTo forgets the entries of the log after index.
func (t *termList) keepUpTo(index uint64) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.logged = t.logged.UpTo(index)
}
