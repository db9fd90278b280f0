package secondary

import (
	"context"
	"sync"
	"sync/atomic"

	"github.com/eider-dns/eider/store/record"
)

// EachZone calls fn for each secondary zone while this node is the leader. primaries is equal for
// zones with the same primaries. fn must not call the Refresher.
func (rf *Refresher) EachZone(fn func(apex record.Name, primaries string, isFailing bool)) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	for apex, z := range rf.tasks {
		fn(apex, string(z.setting), rf.failing[apex] != nil)
	}
}

// Probe reports whether any primary of a secondary zone starts a transfer to this node. It works on
// every node, and changes nothing.
func (rf *Refresher) Probe(ctx context.Context, apex record.Name) bool {
	view := rf.options.View()
	zone, exists := view.FindZone(apex)
	primaries, err := DecodePrimaries(view.ZoneSetting(apex, record.ZoneSecondary))
	state := zoneState{zone: zone, primarySerial: zone.Serial}
	if serial := primarySerial(view, apex); serial != nil {
		state.primarySerial = *serial
	}
	view.Close()
	if !exists || err != nil {
		return false
	}

	// The primaries are tried at once, since a silent one would use up the time of the caller.
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	current := rf.currentSOA(&state)
	var hasSucceeded atomic.Bool
	var probes sync.WaitGroup
	for _, primary := range primaries {
		probes.Go(func() {
			if rf.startsTransfer(ctx, primary, apex, current) {
				hasSucceeded.Store(true)
				cancel()
			}
		})
	}
	probes.Wait()
	return hasSucceeded.Load()
}

// startsTransfer reports whether a primary sends the first message of a transfer. It tries IXFR
// first, which is cheap for the primary.
func (rf *Refresher) startsTransfer(ctx context.Context, primary Primary, apex record.Name, current []byte) bool {
	client, err := rf.newClient(primary)
	if err != nil {
		return false
	}

	_, _, err = client.firstSOA(ctx, apex, record.TypeIXFR, current)
	if err != nil && !unreachable(err) {
		_, _, err = client.firstSOA(ctx, apex, record.TypeAXFR, nil)
	}
	return err == nil
}
