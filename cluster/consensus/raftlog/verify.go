package raftlog

import (
	"errors"
	"fmt"
	"log/slog"
	"math"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/eider-dns/eider/store/record"
)

// VerifyEntry verifies the checksum of an entry that was read from disk, so that damaged entries are
// neither sent to other nodes nor passed to Raft.
func VerifyEntry(e *raft.Log) (err error) {
	switch e.Type {
	case raft.LogCommand:
		_, err = record.DecodeEntry(e.Data)
	case raft.LogConfiguration:
		err = checkConfiguration(e.Data)
	case raft.LogNoop, raft.LogBarrier:
	default: // Raft would panic
		err = fmt.Errorf("unknown type %d", e.Type)
	}
	if err != nil {
		return fmt.Errorf("entry %d: %w", e.Index, err)
	}
	return nil
}

// checkConfiguration returns an error if Raft panics when it decodes a configuration.
func checkConfiguration(encoded []byte) (err error) {
	defer func() {
		if p := recover(); p != nil {
			err = fmt.Errorf("invalid Raft configuration: %v", p)
		}
	}()
	raft.DecodeConfiguration(encoded)
	return nil
}

// CheckSendable returns an error if an entry from the log must not be sent to another node.
func CheckSendable(e *raft.Log) error {
	if string(e.Extensions) == placeholderMark {
		return fmt.Errorf("entry %d is only in the checkpoint: %w", e.Index, raft.ErrLogNotFound)
	}
	if err := VerifyEntry(e); err != nil {
		return fmt.Errorf("damaged entry in the log of this node, not sent: %w", err)
	}
	return nil
}

// Gap returns the first missing index after the given one, or 0 if the log is complete. It returns an
// error if an entry in this range is damaged.
func (st *Store) Gap(after uint64) (uint64, error) {
	missing, size, err := findGap(st.LogStore, st.bolt, after, st.snapshotTerm(after))
	st.size.Add(size)
	return missing, err
}

// WholeTo returns the last index up to which Gap finds no missing or damaged entry.
func (st *Store) WholeTo(after uint64) uint64 {
	missing, _, err := findGap(st.LogStore, st.bolt, after, st.snapshotTerm(after))
	if missing > 0 {
		return missing - 1
	}
	last, lastErr := st.LastIndex()
	if err != nil || lastErr != nil {
		return after
	}
	return last
}

// snapshotTerm returns the term of the newest snapshot if it has the given index, otherwise 0.
func (st *Store) snapshotTerm(index uint64) uint64 {
	if st.options.Snapshot != nil && index > 0 {
		if at, term := st.options.Snapshot(); at == index {
			return term
		}
	}
	return 0
}

// findGap implements Gap. term is that of the entry at after, or 0 if it is unknown. If an entry is
// damaged, missing is its index. size is the size of the entries read. Terms must not decrease or
// exceed the node's own term (Raft section 5.1); the file has no other protection for them.
func findGap(logs raft.LogStore, bolt *boltStore, after, term uint64) (missing uint64, size int64, err error) {
	last, err := logs.LastIndex()
	if err != nil {
		return 0, 0, err
	}
	maxTerm, err := getUint64(bolt, []byte(KeyCurrentTerm))
	switch {
	case errors.Is(err, raftboltdb.ErrKeyNotFound):
		maxTerm = math.MaxUint64 // the node has never voted
	case err != nil:
		return 0, 0, err
	}

	for i := after + 1; i <= last; i++ {
		var e raft.Log
		err := logs.GetLog(i, &e)
		if err == nil {
			err = VerifyEntry(&e)
		}
		isValid := e.Index == i && e.Term >= term && e.Term <= maxTerm
		if err == nil && !isValid {
			err = fmt.Errorf("index %d and term %d are invalid after term %d; the node is at term %d", e.Index, e.Term, term, maxTerm)
		}

		term = max(term, e.Term)
		size += int64(len(e.Data))
		switch {
		case errors.Is(err, raft.ErrLogNotFound):
			return i, size, nil
		case err != nil:
			return i, size, fmt.Errorf("entry %d: %w", i, err)
		}
	}
	return 0, size, nil
}

// DropDamaged deletes the beginning of the log up to the last damaged entry that the checkpoint
// includes. A node that lags behind could not receive the damaged entry and would wait forever; now
// it receives a snapshot. Together with findGap, which reads the remaining entries, it determines
// the size of the log.
func (st *Store) DropDamaged(durable uint64) error {
	first, last, err := Span(st)
	if err != nil {
		return err
	}
	var bad uint64
	var size int64
	defer func() { st.size.Store(size) }()
	if st.segments != nil {
		bad, size = st.segments.Lost(durable) // segments have checksums and were verified when they were opened
	} else {
		bad, size = st.lastDamaged(max(first, 1), min(durable, last))
	}
	if bad == 0 {
		return nil
	}
	st.options.Log.Error("removed the log up to a damaged entry that the checkpoint includes", slog.Uint64("index", bad))
	defer st.loadTerms()
	return st.deleteEntries(first, bad)
}

// lastDamaged returns the last damaged entry in a range, or 0 if there is none, and the size of the
// data after it.
func (st *Store) lastDamaged(first, last uint64) (bad uint64, size int64) {
	term := uint64(0)
	for i := first; i <= last; i++ {
		var e raft.Log
		err := st.entries.GetLog(i, &e)
		if err == nil {
			err = VerifyEntry(&e)
		}
		if err != nil || e.Index != i || e.Term < term {
			bad = i
			term = 0
			size = 0
			continue
		}
		term = e.Term
		size = size + int64(len(e.Data))
	}
	return bad, size
}

// Short returns an error if the end of the log is lost. applied is the index in the commit hint,
// last the last index of the log, and durable the index of the newest snapshot. Segments can be
// truncated without other traces. So can a bbolt file: if the newer of its two meta pages is
// damaged, it returns to the previous transaction.
func (st *Store) Short(applied, last, durable uint64) error { return checkEnd(applied, last, durable) }

// checkEnd returns an error if a log ends before an entry that this disk had applied. Entries are
// in the log before they are applied, so they were lost, possibly together with later ones. A log
// that was completely removed after a checkpoint is valid.
func checkEnd(applied, last, durable uint64) error {
	if last >= applied || (last == 0 && durable >= applied) {
		return nil
	}
	return fmt.Errorf("the log ends with entry %d, but entry %d was applied: its end is lost", last, applied)
}
