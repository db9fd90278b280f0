package batch

import (
	"context"
	"errors"
	"testing"
)

// Drain returns after Run has rejected the next entry. It does not return if Run is not running.
func TestDrain(t *testing.T) {
	ctx, stop := context.WithCancel(t.Context())
	b := New(ctx, [16]byte{}, 1, nil)
	canceled, cancel := context.WithCancel(t.Context())
	cancel()
	if err := b.Drain(canceled); !errors.Is(err, context.Canceled) {
		t.Errorf("before Run: %v", err)
	}
	stopped := make(chan struct{})
	go func() {
		defer close(stopped)
		b.Run(nil, func() error { return errors.New("not the leader") })
	}()
	if err := b.Drain(t.Context()); err != nil {
		t.Error(err)
	}
	stop()
	<-stopped
	if err := b.Drain(t.Context()); !errors.Is(err, context.Canceled) {
		t.Errorf("after Run: %v", err)
	}
}
