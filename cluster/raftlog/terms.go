package raftlog

import (
	"encoding/json"
	"log/slog"
	"slices"
	"sort"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/internal/progress"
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
func (l *Store) Terms(index uint64) progress.Terms {
	var at, term uint64
	if l.options.Snapshot != nil {
		at, term = l.options.Snapshot()
	}
	l.terms.mu.Lock()
	defer l.terms.mu.Unlock()
	return l.terms.trimmed.Merge(l.terms.logged.WithSnapshot(at, term)).UpTo(index).Newest(maxTerms)
}

// KeepTerms stores the terms of committed entries that the log will not contain.
func (l *Store) KeepTerms(committed progress.Terms) {
	l.terms.mu.Lock()
	before := l.terms.trimmed
	after := before.Merge(committed).Newest(maxTerms)
	l.terms.trimmed = after
	l.terms.mu.Unlock()
	if slices.Equal(before, after) {
		return
	}
	value, err := json.Marshal(after)
	if err == nil {
		err = l.bolt.Set(keyTerms, appendChecksum(keyTerms, value))
	}
	if err != nil { // the log must be trimmed even if the disk is full
		l.options.Log.Warn("failed to store the terms of old entries", slog.Any("err", err))
	}
}

// loadTerms reads the terms. Those that it cannot read remain unknown.
func (l *Store) loadTerms() {
	var trimmed progress.Terms
	if value, err := get(l.bolt, keyTerms); err != nil || json.Unmarshal(value, &trimmed) != nil {
		trimmed = nil
	}
	logged := l.readTerms()
	l.terms.mu.Lock()
	defer l.terms.mu.Unlock()
	l.terms.trimmed = trimmed
	l.terms.logged = logged
}

// readTerms finds the start of each term in the log by a binary search. It returns nil after an error.
func (l *Store) readTerms() (logged progress.Terms) {
	first, last, err := Span(l)
	read := func(index uint64) *raft.Log {
		e := new(raft.Log)
		if err == nil {
			err = l.LogStore.GetLog(index, e)
		}
		return e
	}
	for first > 0 && first <= last && err == nil {
		span := l.spanOf(read(first))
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
func (l *Store) spanOf(e *raft.Log) progress.Span {
	span := progress.Span{Term: e.Term, First: e.Index, Last: e.Index}
	if e.Type == raft.LogNoop && !e.AppendedAt.IsZero() && l.segments != nil {
		span.Stamp = e.AppendedAt.UnixNano()
	}
	return span
}

// addTerms records entries that were appended.
func (l *Store) addTerms(entries []*raft.Log) {
	t := &l.terms
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, e := range entries {
		switch n := len(t.logged); {
		case n == 0 || t.logged[n-1].Last+1 != e.Index:
			t.logged = progress.Terms{l.spanOf(e)}
		case t.logged[n-1].Term != e.Term:
			t.logged = append(t.logged.Newest(maxTerms), l.spanOf(e))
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
