package statistics

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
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
		list := h.intervals(p, now)
		if len(h[p.Name]) != p.Steps() || total(list) != uint64(p.Span/time.Minute) || !list[0].Start.Equal(p.Start(now)) {
			t.Errorf("%s: %d intervals with %d queries from %v", p.Name, len(h[p.Name]), total(list), list[0].Start)
		}
		if first := list[0]; first.Seconds != p.Step.Seconds() || first.Latency[1] != first.Total() {
			t.Errorf("%s: the first interval is %+v, want the length %v and all queries in the second latency bucket",
				p.Name, first, p.Step)
		}
		if later := h.intervals(p, now.Add(p.Span)); len(later) != 0 {
			t.Errorf("%s: %d intervals are older than the period", p.Name, len(later))
		}
	}
}

func TestWrongClockErasesNothing(t *testing.T) {
	h := history{}
	for i, now := range []time.Time{midnight, time.Unix(0, 0), midnight.AddDate(10, 0, 0), midnight} {
		h.add(now, time.Second, answered(uint64(i)), answered(uint64(i+1)))
	}
	if list := h.intervals(Periods[0], midnight); len(list) != 1 || total(list) != 2 {
		t.Errorf("got %+v", list)
	}
}

func TestStatisticsSurviveARestartAndADamagedFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), FileName)
	var log bytes.Buffer
	runNode := func(queries uint64) uint64 {
		r := Start(path, func() Counts { return *answered(queries) }, slog.New(slog.NewTextHandler(&log, nil)))
		defer r.Close(t.Context())
		return total(r.Intervals(Periods[1]))
	}
	if first, second := runNode(5), runNode(2); first != 5 || second != 7 || log.Len() != 0 {
		t.Errorf("got %d and %d queries, want 5 and 7; log: %s", first, second, &log)
	}
	for _, text := range []string{`{"day": [{"sta`, `null`} {
		if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		if got := runNode(3); got != 3 || !strings.Contains(log.String(), "failed to load") {
			t.Errorf("%s: got %d queries; log: %s", text, got, &log)
		}
	}
}

func TestQuietNodesSaveRarely(t *testing.T) {
	for _, tt := range []struct {
		elapsed   time.Duration
		responses uint64
		want      bool
	}{{time.Minute, 1e6, false}, {5 * time.Minute, 1e6, true}, {59 * time.Minute, 100, false}, {time.Hour, 0, true}} {
		if got := isSaveDue(tt.elapsed, tt.responses); got != tt.want {
			t.Errorf("%d responses in %v: %v", tt.responses, tt.elapsed, got)
		}
	}
}
