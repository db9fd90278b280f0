package notify

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// addZones creates the zones z0.test. and so on with these targets, and returns the log index of
// each one's last change.
func (ts *testSender) addZones(t *testing.T, n int, to string) (indexes []uint64) {
	t.Helper()
	for i := range n {
		ts.store.LoadText(fmt.Sprintf("$ORIGIN z%d.test.\n@ 300 SOA ns admin 10 86400 3 4 5\n@ 300 NS ns\n", i))
		ts.store.Must(storetest.Add(t, fmt.Sprintf("a.z%d.test. 60 A 192.0.2.1", i))...)
		view := ts.store.View()
		indexes = append(indexes, view.Index())
		view.Close()
		ts.setTargets(t, fmt.Sprintf("z%d.test.", i), to)
	}

	return indexes
}

// A new leader continues from the lag of the previous one: it notifies later changes, and queries
// the SOA of secondaries that lacked earlier ones, the latest change first.
func TestNewLeaderContinuesFromLag(t *testing.T) {
	ts := newTestSender(t)
	one := newSecondary(t)
	two := newSecondary(t)
	first := netip.MustParseAddrPort(one.LocalAddr().String())
	second := netip.MustParseAddrPort(two.LocalAddr().String())
	at := ts.addZones(t, 8, "only:"+one.at()+","+two.at())

	tests := []struct {
		rule string
		from *lag
		want string // the first message to each secondary: T for a NOTIFY or A for an SOA query, the zone, and the secondary
	}{
		{rule: "all changes have arrived", from: &lag{All: at[7] + 1, Unsent: at[7] + 1}, want: ""},
		{rule: "the last two changes were not notified", from: &lag{All: at[6], Unsent: at[6]}, want: "T7/1 T7/2 T6/1 T6/2"},
		{
			rule: "one secondary lacks older changes",
			from: &lag{All: at[7], Unsent: at[7], ByAddress: map[netip.AddrPort]uint64{second: at[5]}},
			want: "T7/1 T7/2 A6/2 A5/2",
		},
		{
			rule: "a log that started again",
			from: &lag{All: 1000, Unsent: 1000},
			want: "A7/1 A7/2 A6/1 A6/2 A5/1 A5/2 A4/1 A4/2 A3/1 A3/2 A2/1 A2/2 A1/1 A1/2 A0/1 A0/2",
		},
		{rule: "unknown lag", from: nil, want: "A7/1 A7/2 A6/1 A6/2 A5/1 A5/2 A4/1 A4/2 A3/1 A3/2 A2/1 A2/2 A1/1 A1/2 A0/1 A0/2"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := ts.simulate(t, one)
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

			assert.Equal(t, tt.want, strings.Join(got, " "))
			assert.Nil(t, s.scan)
			assert.Zero(t, s.queue.jobCount())
			assert.Equal(t, uint64(noIndex), s.deferred.lowestIndex())
		})
	}
}

// newLeader returns a leader with this number of zones and one secondary.
func newLeader(t *testing.T, zones int) *simulation {
	t.Helper()
	ts := newTestSender(t)
	at := newSecondary(t)
	ts.addZones(t, zones, "only:"+at.at())
	s := ts.simulate(t, at)
	s.leading = true
	return s
}

// Zones without a journal are checked, too.
func TestScanIncludesZonesWithoutJournal(t *testing.T) {
	ts := newTestSender(t)
	at := newSecondary(t)
	ts.addZones(t, 3, "only:"+at.at())

	ts.store.Must(record.SetZoneSettingOp(record.MustName("z1.test."), record.ZoneJournal, record.JournalBounds{Bytes: 1}.Append(nil)))
	ts.change(t, "b.z1.test.")
	view := ts.store.View()
	defer view.Close()

	zone, _ := view.FindZone(record.MustName("z1.test."))
	require.Zero(t, lastChange(view, zone), "the journal still exists")

	s := ts.simulate(t, at)
	s.leading = true
	s.takeOver(s.now)

	var got []string
	for j := s.nextMessage(time.Hour); j != nil; j = s.nextMessage(time.Hour) {
		got = append(got, j.apex.String())
		zone, _ := view.FindZone(j.apex)
		s.reply(j, 0, zone.Serial)
	}
	assert.Equal(t, []string{"z2.test.", "z0.test.", "z1.test."}, got, "queried zones")
}

// ignoreFor lets time pass without responding to any message.
func (s *simulation) ignoreFor(d time.Duration) {
	for end := s.now.Add(d); s.now.Before(end); {
		s.nextMessage(end.Sub(s.now))
	}
}

// If a new leader has no lag and a secondary does not respond, old changes are not reported as
// missing there, but all zones are checked when it responds again. New changes are reported.
func TestSilentSecondaryWithoutLag(t *testing.T) {
	const zones = 150
	s := newLeader(t, zones)

	s.takeOver(s.now)
	s.ignoreFor(time.Hour)
	require.Empty(t, s.reporter().behind("", MaxBehindRows, s.now))
	require.Equal(t, 1, s.queue.jobCount())
	require.NotEqual(t, uint64(noIndex), s.deferred.lowestIndex())
	require.False(t, s.reporter().isComplete(s.now))

	s.scheduleZones(slices.Values([]record.Name{record.MustName("z9.test.")}), s.now)
	s.ignoreFor(time.Minute)
	behind := s.reporter().behind("", MaxBehindRows, s.now)
	require.Len(t, behind, 1)
	require.Equal(t, "z9.test.", behind[0].Zone)
	require.Equal(t, "silent", behind[0].Cause)

	asked := map[record.Name]bool{}
	for end := s.now.Add(time.Hour); s.now.Before(end); {
		if j := s.nextMessage(time.Second); j != nil {
			asked[j.apex] = true
			s.reply(j, 0, 11)
		}
		s.resumeDeferred(s.now) // called by poll
	}
	assert.Len(t, asked, zones)
	assert.Zero(t, s.queue.jobCount())
	assert.Equal(t, uint64(noIndex), s.deferred.lowestIndex())
	assert.True(t, s.reporter().isComplete(s.now))
}

// A new leader first waits until it has applied the changes that the previous one notified, but not
// forever, since the cluster may have been recovered from an earlier state.
func TestNewLeaderWaitsForAppliedIndex(t *testing.T) {
	ts := newTestSender(t)
	s := ts.simulate(t, newSecondary(t))
	view := ts.store.View()
	reported := view.Index() + 2
	view.Close()

	s.previousLag = &lag{All: reported, Unsent: reported}
	ts.leading.Store(true)
	s.poll(s.now)
	require.False(t, s.leading, "started before all changes were applied")

	ts.change(t, "a.third.test.")
	s.poll(s.now.Add(time.Second))
	require.True(t, s.leading, "not started")
	require.NotNil(t, s.scan)
	require.False(t, s.scan.Speculative)

	s.leading = false
	s.previousLag = &lag{All: reported + 100, Unsent: reported + 100}
	s.poll(s.now.Add(2 * time.Second))
	require.False(t, s.leading, "started from an index that was not applied")

	s.poll(s.now.Add(lagInterval))
	require.True(t, s.leading, "still waits")
	assert.True(t, s.scan.Speculative, "does not check all zones")
}

// Repeated NOTIFYs wait only for each other, and not for those whose secondary has the zone by now.
func TestRepeatedNotifiesHaveOwnQueue(t *testing.T) {
	const zones = 3000
	s := newLeader(t, zones)
	s.takeOver(s.now)

	for s.queue.lanes[typeRepeat].count < maxRepeats {
		j := s.nextMessage(time.Hour)
		require.NotNil(t, j)
		s.reply(j, 0, 1)
	}

	begin := s.now
	jobs := slices.Collect(s.queue.allJobs())
	last := jobs[slices.IndexFunc(jobs, func(j *job) bool { return j.action == actionRepeat })]
	for _, j := range jobs {
		if j != last {
			s.removeJob(j)
		}
	}

	assert.Same(t, last, s.nextMessage(time.Hour))
	assert.LessOrEqual(t, s.now.Sub(begin), time.Second)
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
	require.Len(t, s.reporter().behind("", MaxBehindRows, s.now), zones)

	for i, j := range slices.Collect(s.queue.allJobs()) { // as if the NOTIFYs had been sent one after the other
		s.queue.reschedule(j, s.now.Add(time.Duration(i)*time.Second))
	}

	var first time.Time
	for s.queue.jobCount() > 0 {
		j := s.nextMessage(time.Hour)
		require.NotNil(t, j)
		s.reply(j, 0, 11)
		if first.IsZero() && j.action != actionNotify {
			first = s.now
		}
	}

	assert.LessOrEqual(t, s.now.Sub(first), 5*time.Second, "after the first one")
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
		require.NotNil(t, j)
		s.reply(j, 0, 11)
	}

	assert.LessOrEqual(t, s.now.Sub(start), 10*time.Second)
}
