package apply

import (
	"errors"
	"maps"

	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/record"
)

// exclusions lists the changes to refuse because they made an earlier attempt to apply the batch
// fail (Machine.applyBatch).
type exclusions struct {
	panicked   map[position]error      // changes that panicked, with the panic
	unsignable map[int]unsignableZones // by the number of the entry
}

// add excludes what made a run fail: a change that panicked, or zones that would stay unsigned.
func (e *exclusions) add(f *failedRun) {
	if f.unsignable == nil {
		if e.panicked == nil {
			e.panicked = make(map[position]error)
		}
		e.panicked[f.at] = errors.New(f.panicValue)
		return
	}

	if e.unsignable == nil {
		e.unsignable = make(map[int]unsignableZones)
	}
	if e.unsignable[f.at.entry] == nil {
		e.unsignable[f.at.entry] = make(unsignableZones)
	}
	maps.Copy(e.unsignable[f.at.entry], f.unsignable)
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

// batchState applies a batch of entries. It decides on the order of the steps, and on what is
// reverted if one fails. The steps themselves belong to its components.
type batchState struct {
	components
	chain chainHasher

	excluded    exclusions
	at          position // the current change, which is excluded if it panics
	changeCount int
	beforeOp    func(*record.Op) // Machine.BeforeOp
}

// reset prepares b for a new batch after the position at, and keeps its buffers.
func (b *batchState) reset(state *machineState, at *dbfile.Meta, excluded exclusions) *batchState {
	// The components point into b. They are connected on its first use.
	if b.ch.transaction != &b.transaction {
		b.connect()
	}

	b.open(state, at)
	b.results.requests = &state.requests
	b.chain.value = at.Chain
	b.excluded = excluded
	b.changeCount = 0
	return b
}

// commit ends a successful run and advances at.
func (b *batchState) commit(state *machineState, batch []Entry, at *dbfile.Meta) {
	state.counters = b.counters
	state.requests.commit()

	for i := range batch {
		if batch[i].Index > at.Index {
			at.Index = batch[i].Index
			at.Term = batch[i].Term
		}
	}

	at.Chain = b.chain.value
	at.Format = b.format
	at.Level = b.level
}
