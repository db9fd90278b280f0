package replication

import (
	"errors"
	"fmt"
	"io"
	"testing"
)

// Messages on stale idle connections are repeated. Other errors are returned immediately.
func TestRetryStaleConns(t *testing.T) {
	refused := errors.New("connection refused")
	for _, tt := range []struct {
		rule  string
		stale int
		then  error
		sent  int
	}{
		{"no stale connection", 0, nil, 1},
		{"two stale connections", 2, nil, 3},
		{"only stale connections", transportPool, nil, transportPool + 1},
		{"the node is down", 1, refused, 2},
	} {
		sent := 0
		err := retryStaleConns(func() error {
			sent++
			if sent <= tt.stale {
				return fmt.Errorf("decode: %w", io.EOF)
			}
			return tt.then
		})
		if !errors.Is(err, tt.then) || sent != tt.sent {
			t.Errorf("%s: %v after %d messages, want %v after %d", tt.rule, err, sent, tt.then, tt.sent)
		}
	}
}
