package apply

import (
	"errors"
	"hash"
	"maps"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// exclusions lists the changes to refuse because they made an earlier attempt to apply the batch
// fail (Machine.applyBatch).
type exclusions struct {
	panicked   map[position]error      // changes that panicked, with the panic
	unsignable map[int]unsignableZones // by the number of the entry
}

// add excludes what made a run fail: a change that panicked, or zones that would stay unsigned.
func (v *exclusions) add(f *failedRun) {
	if f.unsignable == nil {
		if v.panicked == nil {
			v.panicked = make(map[position]error)
		}
		v.panicked[f.at] = errors.New(f.panicValue)
		return
	}
	if v.unsignable == nil {
		v.unsignable = make(map[int]unsignableZones)
	}
	if v.unsignable[f.at.entry] == nil {
		v.unsignable[f.at.entry] = make(unsignableZones)
	}
	maps.Copy(v.unsignable[f.at.entry], f.unsignable)
}

// failedRun is the reason to run a batch again.
type failedRun struct {
	at         position
	panicValue string          // the value of the panic
	stack      []byte          // of the panic
	expected   bool            // released versions panic, too, and this one must do the same during an upgrade
	unsignable unsignableZones // otherwise: zones that the entry would leave without valid signatures
}

// position is the position of a change in a batch, or of one of its ops if they are independent.
type position struct {
	entry, change int
	op            int // from 1; 0: the whole change
}

// batchState is the state while a batch is applied.
type batchState struct {
	m        *Machine
	tree     *trackedTree
	counters codec.Counters
	excluded exclusions
	index    uint64
	time     int64

	reproducesOldBug bool        // the current op reproduces a bug of a released version: its panic is not reported
	by               attribution // of the current change
	hasEquivalentIDs bool        // request IDs may have equivalent ones (record.RequestID.Equivalents); true for changes with an author
	independent      bool        // the ops of the current change are independent (record.Change.Each)
	changeCount      int
	at               position // the current change

	format byte // required version of the store's file
	level  uint16
	chain  record.Chain
	hash   hash.Hash // scratch of extendChain
	hashed []byte

	signedChanged []signedZoneChange // signed zones that the current entry has changed
	unsignable    unsignableZones    // signed zones that it must not change
	signing       bool               // the current change is a signing change
	isPreview     bool               // no signing changes follow
	signingScope  *signingScope      // records the effects on signed zones; nil: not needed
	violations    *violationList     // collects the overridden owners and guards; nil except in previews

	ch                      changeState    // of the current change; its buffers are reused
	diff                    journal.Writer // scratch of finishZone
	key                     []byte         // scratch
	val                     []byte         // scratch
	name                    []byte         // key of the owner of the current op
	neighbors               neighbors      // scratch of findNeighbors
	zoneSettings            cachedSettings
	guard                   cachedGuard
	sources                 sourcePresence
	noOwnership             bool // see anyOwnership
	importing               importState
	rdata, setData, setSigs [][]byte // scratch
}

// reset prepares b for a new batch after the position at, and keeps its buffers.
func (b *batchState) reset(m *Machine, at *file.Meta, excluded exclusions) *batchState {
	b.m, b.tree, b.counters, b.excluded, b.changeCount, b.zoneSettings.valid, b.sources = m, &m.tree, m.counters,
		excluded, 0, false, sourcesUnknown
	b.chain, b.format, b.level, b.noOwnership = at.Chain, at.Format, at.Level, false
	return b
}

// commit ends a successful run and advances at.
func (b *batchState) commit(batch []Entry, at *file.Meta) {
	b.m.counters = b.counters
	b.m.requests.commit()
	for i := range batch {
		if batch[i].Index > at.Index {
			at.Index, at.Term = batch[i].Index, batch[i].Term
		}
	}
	at.Chain, at.Format, at.Level = b.chain, b.format, b.level
}
