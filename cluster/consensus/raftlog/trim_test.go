package raftlog

import (
	"math"
	"testing"
)

func TestDeleteRange(t *testing.T) {
	t.Parallel()
	eachKind(t, func(t *testing.T, kind string) {
		for _, tt := range []struct {
			rule        string
			keep, safe  uint64
			low, high   uint64
			first, last uint64 // expected entries; before: 1 to 6000
		}{
			{"prefix in batches", 100, math.MaxUint64, 1, 5000, 5001, 6000},
			{"the last entries are kept", 2000, math.MaxUint64, 1, 5999, 4001, 6000},
			{"short logs are kept", 10_000, math.MaxUint64, 1, 5000, 1, 6000},
			{"entries are kept for live nodes", 100, 3000, 1, 5000, 3001, 6000},
			{"suffix", 10_000, 0, 5500, 6000, 1, 5499},
		} {
			t.Run(tt.rule, func(t *testing.T) {
				st := openTestLog(t, kind, tt.keep, tt.safe)
				fill(t, st, 1, 6000)
				if err := st.DeleteRange(tt.low, tt.high); err != nil {
					t.Fatal(err)
				}
				first, _ := st.FirstIndex()
				last, _ := st.LastIndex()
				if first != tt.first || last != tt.last {
					t.Errorf("entries %d to %d, want %d to %d", first, last, tt.first, tt.last)
				}
			})
		}
	})
}

func TestDropStale(t *testing.T) {
	eachKind(t, func(t *testing.T, kind string) {
		for _, tt := range []struct {
			rule            string
			snapshot, first uint64 // first: expected first entry, 0 for none; the log has entries 1 to 100
		}{
			{"snapshot after the end (Raft section 7)", 101, 0},
			{"snapshot at the end", 100, 1},
			{"snapshot within the log", 50, 1},
		} {
			t.Run(tt.rule, func(t *testing.T) {
				st := openTestLog(t, kind, 1000, 0)
				fill(t, st, 1, 100)
				if err := st.DropStale(tt.snapshot); err != nil {
					t.Fatal(err)
				}
				if first, err := st.FirstIndex(); err != nil || first != tt.first {
					t.Errorf("first entry %d, want %d (%v)", first, tt.first, err)
				}
			})
		}
	})
}
