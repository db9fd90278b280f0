package segments

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/disk/disktest"
)

// logState is the expected content of a log: the first index and the terms of its entries.
type logState struct {
	first uint64
	terms []uint64
}

func (s logState) nextIndex() uint64 { return s.first + uint64(len(s.terms)) }

// operations use the disk in every way that a log does. Each returns the expected content
// afterwards.
var operations = []struct {
	name string
	do   func(l *Log, h logState, term uint64) (logState, error)
}{
	{"append", appendEntries(5, 100)},
	{"append to the next segment", appendEntries(12, 300)},
	{"append more than fits into a segment", appendEntries(3, 3000)},
	{"truncate", func(l *Log, h logState, _ uint64) (logState, error) {
		at := max(h.first, h.nextIndex()-min(h.nextIndex(), 4))
		return logState{h.first, slices.Clone(h.terms[:at-h.first])}, l.DeleteRange(at, h.nextIndex()-1)
	}},
	{"replace the truncated entries", appendEntries(6, 200)},
	{"delete the oldest entries", func(l *Log, h logState, _ uint64) (logState, error) {
		n := min(12, len(h.terms))
		return logState{h.first + uint64(n), slices.Clone(h.terms[n:])}, l.DeleteRange(h.first, h.first+uint64(n)-1)
	}},
	{"append after that", appendEntries(20, 200)},
	{"delete all entries", func(l *Log, h logState, _ uint64) (logState, error) {
		return logState{first: h.nextIndex()}, l.DeleteRange(h.first, h.nextIndex()-1)
	}},
	{"append to the empty log", appendEntries(10, 300)},
}

// appendEntries appends the given number of entries, each with the given size in bytes.
func appendEntries(n, size int) func(l *Log, s logState, term uint64) (logState, error) {
	return func(l *Log, s logState, term uint64) (logState, error) {
		s.terms = slices.Clone(s.terms)
		var list []*raft.Log
		for range n {
			list = append(list, entry(s.nextIndex(), term, size))
			s.terms = append(s.terms, term)
		}
		return s, l.StoreLogs(list)
	}
}

// runOperations runs all operations, even after an error. It returns the states that the log may have
// afterwards; the last one is what the log reports.
func runOperations(l *Log) (possible []logState, errs []error) {
	possible = []logState{{first: 1}}
	for i, step := range operations {
		before := possible[len(possible)-1]
		after, err := step.do(l, before, uint64(i+1))
		switch {
		case err == nil:
			possible = []logState{after}
		case len(possible) > 1: // the log rejects all changes until it is reopened
		case after.first > before.first:
			possible = []logState{before, after}
		default:
			possible = []logState{after, before}
		}

		if err != nil {
			errs = append(errs, fmt.Errorf("%s: %w", step.name, err)) // continue, since the error may have had no effect
		}
	}
	return possible, errs
}

// If any call to the disk fails while a log is written, the caller gets an error. After reopening
// the log, all completed operations are preserved, and the failed one is either complete or has no
// effect.
func TestDiskErrorsWhileWriting(t *testing.T) {
	const size = 4096
	for _, permanent := range []bool{false, true} {
		for n := 1; ; n++ {
			d := new(disktest.Disk)
			dir := filepath.Join(t.TempDir(), "log")
			o := Options{ID: testID, Size: size, Disk: d}
			d.Arm(n, permanent)
			l, err := Create(dir, o)
			if err != nil {
				continue // the log does not exist
			}

			possible, errs := runOperations(l)
			failed := d.Disarm()
			assert.NoError(t, l.Close(), "call %d", n)
			if failed == "" {
				t.Logf("%d calls", n-1)
				assert.Empty(t, errs, "errors without a failed call")
				break
			}

			err = errors.Join(errs...)
			if err != nil {
				assert.ErrorIs(t, err, disktest.ErrFault, "call %d", n)
			}

			o.Disk = nil
			reopened, err := Open(dir, o)
			require.NoError(t, err, "reopening after call %d, %s", n, failed)
			assert.True(t, slices.ContainsFunc(possible, func(s logState) bool { return checkState(reopened, s) == nil }), "call %d", n)

			last, _ := reopened.LastIndex()
			err = reopened.StoreLog(entry(max(last, possible[0].first-1)+1, 99, 10))
			if last > 0 {
				assert.NoError(t, err, "an append after call %d", n)
			}
			closeLog(t, reopened)
		}
	}
}

// checkState returns an error if the content of a log differs from the expected one. Entries
// deleted from the beginning may have returned.
func checkState(l *Log, s logState) error {
	last, err := l.LastIndex()
	isRight := last == s.nextIndex()-1 || (len(s.terms) == 0 && last < s.nextIndex())
	if err != nil || !isRight {
		return fmt.Errorf("last entry %d, want %d: %w", last, s.nextIndex()-1, err)
	}

	for i, term := range s.terms {
		var e raft.Log
		if err := l.GetLog(s.first+uint64(i), &e); err != nil || e.Term != term {
			return fmt.Errorf("entry %d has term %d, want %d: %w", s.first+uint64(i), e.Term, term, err)
		}
	}
	return nil
}

// If any call to the disk fails while a log is opened, Open returns an error. It only reports
// damage if the disk reports lost data. The next attempt finds all entries.
func TestDiskErrorsWhileOpening(t *testing.T) {
	dir, l := create(t, 4096)
	fill(t, l, 1, 60, 200)
	closeLog(t, l)

	for n, lost := 1, false; ; n++ {
		d := new(disktest.Disk)
		if lost {
			d.Err = syscall.EIO
		}
		d.Arm(n, false)
		l, err := Open(dir, Options{ID: testID, Size: 4096, Disk: d})
		failed := d.Disarm()
		if err == nil {
			if !lost {
				checkRange(t, l, 1, 60)
			}
			closeLog(t, l)
		}

		if failed == "" {
			assert.NoError(t, err)
			if lost {
				break
			}
			n = 0
			lost = true
			continue
		}

		if !lost && err != nil {
			assert.NotErrorIs(t, err, ErrDamaged, "call %d", n)
			assert.ErrorIs(t, err, disktest.ErrFault, "call %d", n)
		}

		again := reopen(t, dir, 4096)
		checkRange(t, again, 1, 60)
		closeLog(t, again)
	}
}
