package statistics

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func answered(n uint64) *Counts {
	return &Counts{Rcodes: map[string]uint64{"NOERROR": n}, Latency: []uint64{0, n}}
}

func total(list []Interval) (n uint64) {
	for _, in := range list {
		n += in.Total()
	}
	return n
}

var midnight = time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)

func TestEachPeriodCoversItsSpanInBoundedMemory(t *testing.T) {
	h := history{}
	now := midnight
	for i := range uint64(40 * 24 * 60) { // one query per minute
		now = midnight.Add(time.Duration(i) * time.Minute)
		h.add(now, time.Minute, answered(i), answered(i+1))
	}

	for _, p := range Periods {
		t.Run(p.Name, func(t *testing.T) {
			list := h.intervals(p, now)

			assert.Len(t, h[p.Name], p.Steps())
			assert.Equal(t, uint64(p.Span/time.Minute), total(list))
			assert.WithinDuration(t, p.Start(now), list[0].Start, 0)

			first := list[0]
			assert.Equal(t, p.Step.Seconds(), first.Seconds)
			assert.Equal(t, first.Total(), first.Latency[1])
			assert.Empty(t, h.intervals(p, now.Add(p.Span)))
		})
	}
}

func TestWrongClockErasesNothing(t *testing.T) {
	h := history{}
	for i, now := range []time.Time{midnight, time.Unix(0, 0), midnight.AddDate(10, 0, 0), midnight} {
		h.add(now, time.Second, answered(uint64(i)), answered(uint64(i+1)))
	}
	list := h.intervals(Periods[0], midnight)
	require.Len(t, list, 1)
	assert.EqualValues(t, 2, total(list))
}

func TestStatisticsSurviveARestartAndADamagedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	var log bytes.Buffer
	runNode := func(queries uint64) uint64 {
		r := Start(path, func() Counts { return *answered(queries) }, slog.New(slog.NewTextHandler(&log, nil)))
		defer r.Close(t.Context())
		return total(r.Intervals(Periods[1]))
	}

	assert.EqualValues(t, 5, runNode(5))
	assert.EqualValues(t, 7, runNode(2), "after a restart")
	assert.Empty(t, log.String())

	for _, text := range []string{`{"day": [{"sta`, `null`} {
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		assert.EqualValues(t, 3, runNode(3), text)
		assert.Contains(t, log.String(), "failed to load", text)
	}
}

func TestQuietNodesSaveRarely(t *testing.T) {
	for _, tt := range []struct {
		elapsed   time.Duration
		responses uint64
		want      bool
	}{{time.Minute, 1e6, false}, {5 * time.Minute, 1e6, true}, {59 * time.Minute, 100, false}, {time.Hour, 0, true}} {
		assert.Equal(t, tt.want, isSaveDue(tt.elapsed, tt.responses), "%d responses in %v", tt.responses, tt.elapsed)
	}
}
