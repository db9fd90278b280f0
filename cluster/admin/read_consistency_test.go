package admin

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/client"
)

// The node reaches the requested consistency level before it reads, or returns the reason why it
// cannot.
func TestReadLevels(t *testing.T) {
	f := newFakeCluster("example.com")
	var waited uint64
	var confirmed int
	_, c := newListeningServer(t, f, func(o *Options) {
		o.Wait = func(ctx context.Context, index uint64) error {
			waited = index
			if index > 1000 {
				<-ctx.Done()
				return ctx.Err()
			}
			return nil
		}
		o.ReadIndex = func(context.Context) (uint64, error) {
			confirmed++
			if confirmed > 1 {
				return 0, errors.New("no leader is known")
			}
			return 1, nil
		}
	})
	read := func(l client.Level) error {
		_, err := c.WithLevel(l).Zones(t.Context(), func(client.ZoneInfo) error { return nil })
		return err
	}
	if err := read(client.Level{}); err != nil || waited != 0 || confirmed != 0 {
		t.Errorf("local: %v, waited for %d, confirmed %d", err, waited, confirmed)
	}
	if err := read(client.Level{Consistency: client.Session, Index: 7}); err != nil || waited != 7 {
		t.Errorf("session: %v, waited for %d", err, waited)
	}
	if err := read(client.Level{Consistency: client.Linearizable}); err != nil || confirmed != 1 {
		t.Errorf("linearizable: %v, confirmed %d", err, confirmed)
	}
	var reqErr *client.RequestError
	err := read(client.Level{Consistency: client.Session, Index: 5000, Wait: 10 * time.Millisecond})
	if !errors.As(err, &reqErr) || reqErr.Status != http.StatusServiceUnavailable {
		t.Errorf("an index that is never reached: %v", err)
	}
	err = read(client.Level{Consistency: client.Linearizable})
	if !errors.As(err, &reqErr) || !strings.Contains(reqErr.Text, "no leader is known") {
		t.Errorf("no leader: %v", err)
	}
	if err := read(client.Level{Consistency: "strong"}); !errors.As(err, &reqErr) || reqErr.Status != http.StatusBadRequest {
		t.Errorf("an unknown level: %v", err)
	}
}
