package notify

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

func TestSecondaryOfABusyZoneIsBehindOnlyIfItLacksAnOldChange(t *testing.T) {
	const duration = 40 * time.Second
	for _, tt := range []struct {
		rule          string
		interval, lag time.Duration // between changes, and until the secondary has each
		isBehind      bool
	}{
		{"it keeps up with fast changes", 100 * time.Millisecond, 0, false},
		{"it always lacks the last few", 100 * time.Millisecond, 3 * time.Second, false},
		{"the same with slow changes", time.Second, 3 * time.Second, false},
		{"it follows too late", 100 * time.Millisecond, 15 * time.Second, true},
		{"it never transfers the zone", 100 * time.Millisecond, duration, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			b := newTestSender(t)
			at := newSecondary(t)
			b.store.LoadText("$ORIGIN busy.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n")
			b.setTargets(t, "busy.test.", at.at())
			s := b.simulate(t, at)

			serials := []uint32{10}
			wasBehind := false
			for range duration / tt.interval {
				serials = append(serials, b.change(t, "www.busy.test."))
				view := b.options.View()
				zone, _ := view.FindZone(record.MustName("busy.test."))
				s.scheduleZone(view, zone, s.now, func() bool { return false })
				view.Close()

				s.respondFor(tt.interval, serials[max(0, len(serials)-1-int(tt.lag/tt.interval))])
				wasBehind = wasBehind || len(s.reporter().behind("", 1, s.now)) > 0
			}

			if wasBehind != tt.isBehind {
				t.Errorf("reported as behind: %v, want %v", wasBehind, tt.isBehind)
			}
			if got, want := int(b.counters.sent.Load()), int(duration/time.Second); got < want {
				t.Errorf("%d NOTIFYs, want at least %d", got, want)
			}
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
