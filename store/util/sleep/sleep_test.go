package sleep_test

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/store/util/sleep"
)

func TestRetryEnds(t *testing.T) {
	temporary := errors.New("temporary")
	permanent := errors.New("permanent")
	for _, tt := range []struct {
		rule              string
		third             error // the result of the third attempt; all others fail temporarily
		patience, timeout time.Duration
		want              error
		attempts          int
	}{
		{"at a success", nil, time.Minute, time.Hour, nil, 3},
		{"at a permanent error", permanent, time.Minute, time.Hour, permanent, 3},
		{"with the patience", temporary, 5 * time.Second, time.Hour, temporary, 6},
		{"at once without patience", nil, 0, time.Hour, temporary, 1},
		{"with the context", nil, time.Minute, 1500 * time.Millisecond, temporary, 2},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), tt.timeout)
			defer cancel()
			attempts := 0
			err := sleep.Retry(ctx, time.Second, tt.patience, func(err error) bool { return errors.Is(err, temporary) }, func() error {
				attempts++
				if attempts == 3 {
					return tt.third
				}
				return temporary
			})
			if !errors.Is(err, tt.want) || attempts != tt.attempts {
				t.Errorf("%s: %v after %d attempts, want %v after %d", tt.rule, err, attempts, tt.want, tt.attempts)
			}
		})
	}
}
