package notify

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// addZones creates the zones z0.test. and so on with these targets, and returns the log index of
// each one's last change.
func (b *testSender) addZones(t *testing.T, n int, to string) (indexes []uint64) {
	t.Helper()
	for i := range n {
		b.store.LoadText(fmt.Sprintf("$ORIGIN z%d.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n", i))
		b.store.Must(storetest.Add(t, fmt.Sprintf("a.z%d.test. 60 A 192.0.2.1", i))...)
		view := b.store.View()
		indexes = append(indexes, view.Index())
		view.Close()
		b.setTargets(t, fmt.Sprintf("z%d.test.", i), to)
	}
	return indexes
}

// A new leader continues from the lag of the previous one: it notifies later changes, and queries
// the SOA of secondaries that lacked earlier ones, the latest change first.
func TestNewLeaderContinuesFromLag(t *testing.T) {
	b := newTestSender(t)
	one := newSecondary(t)
	two := newSecondary(t)
	first := netip.MustParseAddrPort(one.LocalAddr().String())
	second := netip.MustParseAddrPort(two.LocalAddr().String())
	at := b.addZones(t, 8, "only:"+one.at()+","+two.at())
	for _, tt := range []struct {
		rule string
		from *lag
		want string // the first message to each secondary: T for a NOTIFY or A for an SOA query, the zone, and the secondary
	}{
		{"all changes have arrived", &lag{All: at[7] + 1, Unsent: at[7] + 1}, ""},
		{"the last two changes were not notified", &lag{All: at[6], Unsent: at[6]}, "T7/1 T7/2 T6/1 T6/2"},
		{
			"one secondary lacks older changes",
			&lag{All: at[7], Unsent: at[7], ByAddress: map[netip.AddrPort]uint64{second: at[5]}}, "T7/1 T7/2 A6/2 A5/2",
		},
		{
			"a log that started again", &lag{All: 1000, Unsent: 1000},
			"A7/1 A7/2 A6/1 A6/2 A5/1 A5/2 A4/1 A4/2 A3/1 A3/2 A2/1 A2/2 A1/1 A1/2 A0/1 A0/2",
		},
		{"unknown lag", nil, "A7/1 A7/2 A6/1 A6/2 A5/1 A5/2 A4/1 A4/2 A3/1 A3/2 A2/1 A2/2 A1/1 A1/2 A0/1 A0/2"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := b.simulate(t, one)
			s.leading = true
			s.previousLag = tt.from
			s.takeOver(s.now)
			var got []string
			for j := s.nextMessage(time.Hour); j != nil; j = s.nextMessage(time.Hour) {
				what := "A"
				if j.action == actionNotify {
					what = "T"
				}
				place := map[netip.AddrPort]string{first: "/1", second: "/2"}[j.to.Addr]
				zone := strings.TrimSuffix(strings.TrimPrefix(j.apex.String(), "z"), ".test.")
				if !slices.ContainsFunc(got, func(g string) bool { return g[1:] == zone+place }) {
					got = append(got, what+zone+place)
				}
				s.reply(j, 0, 11)
			}
			if text := strings.Join(got, " "); text != tt.want {
				t.Errorf("got  %s\nwant %s", text, tt.want)
			}
			if s.scan != nil || s.queue.jobCount() > 0 || s.deferred.lowestIndex() != noIndex {
				t.Errorf("remaining: scan %v, %d jobs, deferred %+v", s.scan, s.queue.jobCount(), s.deferred)
			}
		})
	}
}

// newLeader returns a leader with this number of zones and one secondary.
func newLeader(t *testing.T, zones int) *simulation {
	t.Helper()
	b := newTestSender(t)
	at := newSecondary(t)
	b.addZones(t, zones, "only:"+at.at())
	s := b.simulate(t, at)
	s.leading = true
	return s
}

// Zones without a journal are checked, too.
func TestScanIncludesZonesWithoutJournal(t *testing.T) {
	b := newTestSender(t)
	at := newSecondary(t)
	b.addZones(t, 3, "only:"+at.at())
	b.store.Must(record.Op{
		Kind:  record.OpZoneSetting,
		Owner: record.MustName("z1.test."),
		Type:  record.ZoneJournal,
		Data:  [][]byte{record.JournalBounds{Bytes: 1}.Append(nil)},
	})
	b.change(t, "b.z1.test.")
	view := b.store.View()
	defer view.Close()
	if zone, _ := view.FindZone(record.MustName("z1.test.")); lastChange(view, zone) != 0 {
		t.Fatal("the journal still exists")
	}
	s := b.simulate(t, at)
	s.leading = true
	s.takeOver(s.now)
	var got []string
	for j := s.nextMessage(time.Hour); j != nil; j = s.nextMessage(time.Hour) {
		got = append(got, j.apex.String())
		zone, _ := view.FindZone(j.apex)
		s.reply(j, 0, zone.Serial)
	}
	if strings.Join(got, " ") != "z2.test. z0.test. z1.test." {
		t.Errorf("queried zones: %v", got)
	}
}

// If a new leader has no lag and a secondary does not respond, old changes are not reported as
// missing there, but all zones are checked when it responds again. New changes are reported.
func TestSilentSecondaryWithoutLag(t *testing.T) {
	const zones = 150
	s := newLeader(t, zones)
	s.takeOver(s.now)
	for end := s.now.Add(time.Hour); s.now.Before(end); {
		s.nextMessage(end.Sub(s.now))
	}
	behind := s.reporter().behind("", MaxBehindRows, s.now)
	if len(behind) > 0 || s.queue.jobCount() != 1 || s.deferred.lowestIndex() == noIndex || s.reporter().isComplete(s.now) {
		t.Fatalf("%d zones behind, %d jobs, deferred %+v", len(behind), s.queue.jobCount(), s.deferred)
	}
	s.scheduleZones(slices.Values([]record.Name{record.MustName("z9.test.")}), s.now)
	for end := s.now.Add(time.Minute); s.now.Before(end); {
		s.nextMessage(end.Sub(s.now))
	}
	behind = s.reporter().behind("", MaxBehindRows, s.now)
	if len(behind) != 1 || behind[0].Zone != "z9.test." || behind[0].Cause != "silent" {
		t.Fatalf("behind: %+v", behind)
	}
	asked := map[record.Name]bool{}
	for end := s.now.Add(time.Hour); s.now.Before(end); {
		if j := s.nextMessage(time.Second); j != nil {
			asked[j.apex] = true
			s.reply(j, 0, 11)
		}
		s.resumeDeferred(s.now) // called by poll
	}
	if len(asked) != zones || s.queue.jobCount() > 0 || s.deferred.lowestIndex() != noIndex || !s.reporter().isComplete(s.now) {
		t.Errorf("queried %d zones, %d jobs remain, deferred %+v", len(asked), s.queue.jobCount(), s.deferred)
	}
}

// A new leader first waits until it has applied the changes that the previous one notified, but not
// forever, since the cluster may have been recovered from an earlier state.
func TestNewLeaderWaitsForAppliedIndex(t *testing.T) {
	b := newTestSender(t)
	s := b.simulate(t, newSecondary(t))
	view := b.store.View()
	told := view.Index() + 2
	view.Close()
	s.previousLag = &lag{All: told, Unsent: told}
	b.leading.Store(true)
	s.poll(s.now)
	if s.leading {
		t.Fatal("started before all changes were applied")
	}
	b.change(t, "a.third.test.")
	s.poll(s.now.Add(time.Second))
	if !s.leading || s.scan == nil || s.scan.Speculative {
		t.Fatalf("not started: %+v", s.scan)
	}
	s.leading = false
	s.previousLag = &lag{All: told + 100, Unsent: told + 100}
	s.poll(s.now.Add(2 * time.Second))
	if s.leading {
		t.Fatal("started from an index that was not applied")
	}
	s.poll(s.now.Add(lagInterval))
	if !s.leading || !s.scan.Speculative {
		t.Errorf("does not check all zones: %+v", s.scan)
	}
}

// Repeated NOTIFYs wait only for each other, and not for those whose secondary has the zone by now.
func TestRepeatedNotifiesHaveOwnQueue(t *testing.T) {
	const zones = 3000
	s := newLeader(t, zones)
	s.takeOver(s.now)
	for s.queue.lanes[typeRepeat].count < maxRepeats {
		j := s.nextMessage(time.Hour)
		if j == nil {
			t.Fatalf("only %d repeated NOTIFYs", s.queue.lanes[typeRepeat].count)
		}
		s.reply(j, 0, 1)
	}
	begin, jobs := s.now, slices.Collect(s.queue.allJobs())
	last := jobs[slices.IndexFunc(jobs, func(j *job) bool { return j.action == actionRepeat })]
	for _, j := range jobs {
		if j != last {
			s.removeJob(j)
		}
	}
	if j := s.nextMessage(time.Hour); j != last || s.now.Sub(begin) > time.Second {
		t.Errorf("the last NOTIFY was sent after %v", s.now.Sub(begin))
	}
}

// When a secondary that lacked many zones for long has received one of them, the others are queried
// immediately.
func TestRecheckAfterFirstZoneArrived(t *testing.T) {
	const zones = 150
	s := newLeader(t, zones)
	s.takeOver(s.now)
	for end := s.now.Add(time.Hour); s.now.Before(end); {
		if j := s.nextMessage(end.Sub(s.now)); j != nil {
			s.reply(j, uint8(dns.RcodeServerFailure), 0)
		}
	}
	if n := len(s.reporter().behind("", MaxBehindRows, s.now)); n != zones {
		t.Fatalf("%d zones are behind, want %d", n, zones)
	}
	for i, j := range slices.Collect(s.queue.allJobs()) { // as if the NOTIFYs had been sent one after the other
		s.queue.reschedule(j, s.now.Add(time.Duration(i)*time.Second))
	}
	var first time.Time
	for s.queue.jobCount() > 0 {
		j := s.nextMessage(time.Hour)
		if j == nil {
			t.Fatalf("no message for %d jobs", s.queue.jobCount())
		}
		s.reply(j, 0, 11)
		if first.IsZero() && j.action != actionNotify {
			first = s.now
		}
	}
	if took := s.now.Sub(first); took > 5*time.Second {
		t.Errorf("%d zones were confirmed only %v after the first one", zones, took)
	}
}

// The first SOA query after a NOTIFY does not depend on the age of the change.
func TestOldChangesAreConfirmedQuickly(t *testing.T) {
	const zones = 150
	s := newLeader(t, zones)
	s.now = s.now.Add(20 * time.Hour)
	s.startScan(lag{}, s.now) // no change was notified
	start := s.now
	for s.queue.jobCount() > 0 || s.scan != nil {
		j := s.nextMessage(time.Hour)
		if j == nil {
			t.Fatalf("no message for %d jobs", s.queue.jobCount())
		}
		s.reply(j, 0, 11)
	}
	if took := s.now.Sub(start); took > 10*time.Second {
		t.Errorf("notifying and confirming took %v for %d zones", took, zones)
	}
}
