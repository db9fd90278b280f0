package store

import (
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func processCPUTime(b *testing.B) time.Duration {
	var usage syscall.Rusage
	require.NoError(b, syscall.Getrusage(syscall.RUSAGE_SELF, &usage))
	return time.Duration(usage.Utime.Nano() + usage.Stime.Nano())
}

// BenchmarkChecksum measures a node's part in a comparison of data. The elapsed time includes pauses.
func BenchmarkChecksum(b *testing.B) {
	b.Run("names=1000000", func(b *testing.B) {
		s := open(b)
		fill(b, s, 1_000_000)
		require.NoError(b, s.Checkpoint(LogPosition{}))
		s.background.Wait() // for the index of names
		state := s.Freeze()

		start := processCPUTime(b)
		for b.Loop() {
			sum, isDamaged, err := state.Checksum(b.Context())
			require.NoError(b, err)
			require.False(b, isDamaged)
			require.Equal(b, s.Durable().Sum, sum)
		}

		b.ReportMetric((processCPUTime(b)-start).Seconds()/float64(b.N), "cpu-s/op")
	})
}
