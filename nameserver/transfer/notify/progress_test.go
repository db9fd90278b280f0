package notify

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

func TestSecondaryOfABusyZoneIsBehindOnlyIfItLacksAnOldChange(t *testing.T) {
	const duration = 40 * time.Second
	tests := []struct {
		rule          string
		interval, lag time.Duration // between changes, and until the secondary has each
		isBehind      bool
	}{
		{rule: "it keeps up with fast changes", interval: 100 * time.Millisecond, lag: 0},
		{rule: "it always lacks the last few", interval: 100 * time.Millisecond, lag: 3 * time.Second},
		{rule: "the same with slow changes", interval: time.Second, lag: 3 * time.Second},
		{rule: "it follows too late", interval: 100 * time.Millisecond, lag: 15 * time.Second, isBehind: true},
		{rule: "it never transfers the zone", interval: 100 * time.Millisecond, lag: duration, isBehind: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			ts := newTestSender(t)
			at := newSecondary(t)
			ts.store.LoadText("$ORIGIN busy.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n")
			ts.setTargets(t, "busy.test.", at.at())
			s := ts.simulate(t, at)

			serials := []uint32{10}
			wasBehind := false
			for range duration / tt.interval {
				serials = append(serials, ts.change(t, "www.busy.test."))
				view := ts.options.View()
				zone, _ := view.FindZone(record.MustName("busy.test."))
				s.scheduleZone(view, zone, s.now, func() bool { return false })
				view.Close()

				missedChanges := int(tt.lag / tt.interval)
				s.respondFor(tt.interval, serials[max(0, len(serials)-1-missedChanges)])
				wasBehind = wasBehind || len(s.reporter().behind("", 1, s.now)) > 0
			}

			assert.Equal(t, tt.isBehind, wasBehind, "reported as behind")
			assert.GreaterOrEqual(t, int(ts.counters.sent.Load()), int(duration/time.Second), "at least one message per second")
		})
	}
}

// respondFor lets a secondary with a serial respond to all messages for some time.
func (s *simulation) respondFor(d time.Duration, serial uint32) {
	end := s.now.Add(d)
	for j := s.nextMessage(d); j != nil; j = s.nextMessage(end.Sub(s.now)) {
		for len(s.pendingReplies) > 0 { // a query may follow a response at once
			s.reply(j, 0, serial)
		}
	}
}
