package replication

import (
	"io"
	"log/slog"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

func TestOnlyALastingAbsenceIsLoggedOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for _, tt := range []struct {
			failures, want int
			interval       time.Duration
		}{
			{failures: 2, interval: 10 * time.Second, want: 0},
			{failures: 100, interval: 10 * time.Second, want: 1},
			{failures: 2, interval: time.Hour, want: 0},
		} {
			var out strings.Builder
			absences := newAbsenceLog(slog.New(slog.NewTextHandler(&out, nil)))
			for range tt.failures {
				absences.record("1", io.EOF)
				time.Sleep(tt.interval)
			}
			absences.record("1", nil)
			absences.record("1", nil)

			if log := out.String(); strings.Count(log, "level=WARN") != tt.want || strings.Count(log, "reachable again") != tt.want {
				t.Errorf("%+v: got\n%s", tt, log)
			}
		}
	})
}
