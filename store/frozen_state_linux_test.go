package store

import (
	"path/filepath"
	"syscall"
	"testing"
	"time"
)

func processCPUTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &usage); err != nil {
		b.Fatal(err)
	}
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkChecksum measures a node's part in a comparison of data. The elapsed time includes pauses.
func BenchmarkChecksum(b *testing.B) {
	b.Run("names=1000000", func(b *testing.B) {
		s, err := Open(filepath.Join(b.TempDir(), "store.db"), Options{NoSync: true})
		if err != nil {
			b.Fatal(err)
		}
		defer s.Close()
		if err := s.Load(b.Context()); err != nil {
			b.Fatal(err)
		}
		fill(b, s, 1_000_000)
		if err := s.Fold(LogPosition{}); err != nil {
			b.Fatal(err)
		}
		s.background.Wait() // for the index of names
		state := s.Freeze()
		start := processCPUTime(b)
		for b.Loop() {
			if sum, isDamaged, err := state.Checksum(b.Context()); sum != s.Durable().Sum || isDamaged || err != nil {
				b.Fatalf("Checksum = %v, damaged: %t, error %v; want the stored checksum and no damage", sum, isDamaged, err)
			}
		}
		b.ReportMetric((processCPUTime(b)-start).Seconds()/float64(b.N), "cpu-s/op")
	})
}
