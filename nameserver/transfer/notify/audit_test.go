package notify

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// auditFor runs the audit for some time, and passes each message to respond.
func (s *simulation) auditFor(d time.Duration, respond func(*job)) {
	for end := s.now.Add(d); s.now.Before(end); {
		s.auditor.auditStep(s.now)
		for next := s.now.Add(pollInterval); s.now.Before(next); {
			if j := s.nextMessage(next.Sub(s.now)); j != nil {
				respond(j)
			}
		}
	}
}

// auditedZones runs the audit for a second against a current secondary, and returns the queried zones.
func (s *simulation) auditedZones() (asked []record.Name) {
	s.auditFor(time.Second, func(j *job) {
		asked = append(asked, j.apex)
		zone, _, _, _ := s.currentZone(j)
		s.reply(j, 0, zone.Serial)
	})
	return asked
}

func TestAuditFindsLostZones(t *testing.T) {
	const current = 11
	lost := record.MustName("z2.test.")
	tests := []struct {
		rule              string
		rcode             uint8 // for the lost zone
		serial            uint32
		isSilent, repairs bool
		notified          bool
		late, unaudited   int
	}{
		{rule: "all zones are current", serial: current},
		{rule: "an old copy is repaired", serial: 9, repairs: true, notified: true},
		{rule: "an old copy that stays is reported", serial: 9, notified: true, late: 1},
		{rule: "a missing zone is reported", rcode: dns.RcodeServerFailure, notified: true, late: 1},
		{rule: "a secondary that never answers is only listed", isSilent: true, unaudited: 1},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := newLeader(t, 5)
			notified := false

			s.auditFor(2*time.Minute, func(j *job) {
				notified = notified || j.action == actionNotify || j.action == actionRepeat
				hasZone := j.apex != lost || (tt.repairs && notified)
				switch {
				case tt.isSilent:
				case j.action == actionNotify || hasZone:
					s.reply(j, 0, current)
				default:
					s.reply(j, tt.rcode, tt.serial)
				}
			})

			got := s.reporter().summarizeLag(s.now)
			assert.Equal(t, tt.notified, notified)
			assert.Len(t, got.Late, tt.late)
			assert.Len(t, got.Unaudited, tt.unaudited)
		})
	}
}

func TestNewLeaderContinuesTheAudit(t *testing.T) {
	const zones = 100
	s := newLeader(t, zones)
	asked := map[record.Name]int{}
	respond := func(j *job) {
		asked[j.apex]++
		s.reply(j, 0, 11)
	}

	for term := range 5 {
		s.auditFor(time.Second, respond)
		require.LessOrEqual(t, len(asked), 40*(term+1), "zones audited after %d seconds", term+1)

		passed, err := json.Marshal(s.currentLag(s.now))
		require.NoError(t, err)
		var received lag
		require.NoError(t, json.Unmarshal(passed, &received), "the lag does not survive JSON")
		s.auditor.progress = resumeAudit(&received, s.now)
	}

	for _, want := range []int{1, 2} { // the second round starts after an hour
		for i := range zones {
			require.Equal(t, want, asked[record.MustName(fmt.Sprintf("z%d.test.", i))], "zone %d", i)
		}
		s.now = s.now.Add(auditInterval)
		s.auditFor(5*time.Second, respond)
	}
}

func TestNewTargetsAreAuditedAtOnce(t *testing.T) {
	ts := newTestSender(t)
	at := newSecondary(t)
	catalog := record.MustName("other.test.")
	set := func(apex record.Name, n record.ZoneSetting, value []byte) {
		ts.store.Must(record.SetZoneSettingOp(apex, n, value))
	}
	set(catalog, record.ZoneCatalog, []byte(record.CatalogProducer))
	set(catalog, record.ZoneFeed, []byte(record.FeedNotify))

	s := ts.simulate(t, at)
	s.leading = true
	s.auditor.progress = resumeAudit(nil, s.now)
	s.auditor.auditNewTargets()

	steps := []struct {
		rule, want string
		change     func()
	}{
		{rule: "a catalog gets a target", want: "[other.test.]", change: func() { ts.setTargets(t, "other.test.", at.at()) }},
		{
			rule: "a zone joins it",
			want: "[third.test.]",
			change: func() {
				set(record.MustName("third.test."), record.ZoneMember, record.Member{Catalog: catalog}.Encode())
			},
		},
		{
			rule: "a zone is loaded, and then joins it",
			want: "[restored.test.]",
			change: func() {
				ts.store.LoadText("$ORIGIN restored.test.\n@ 60 SOA a. b. 1 2 3 4 5\n@ 60 NS a.\n")
				set(record.MustName("restored.test."), record.ZoneMember, record.Member{Catalog: catalog}.Encode())
			},
		},
		{
			rule:   "another setting changes",
			want:   "[]",
			change: func() { set(catalog, record.ZoneSerialPolicy, []byte(record.SerialIncrement)) },
		},
	}

	for _, step := range steps {
		step.change()
		s.auditor.auditNewTargets()

		assert.Equal(t, step.want, fmt.Sprint(s.auditedZones()), step.rule)
	}
}

// A restore can remove a target, and `connect` add it again, before the audit reads the targets.
func TestTargetThatReturnsBetweenPollsIsAudited(t *testing.T) {
	ts := newTestSender(t)
	at := newSecondary(t)
	ts.setTargets(t, "other.test.", at.at())
	s := ts.simulate(t, at)
	s.leading = true
	s.auditor.progress = resumeAudit(nil, s.now)
	s.auditor.auditNewTargets()

	apex := record.MustName("other.test.")
	view := s.sender.options.View()
	unfinished := s.queue.addJob(jobKey{apex: apex, to: Configured(view, apex).Targets[0]}, s.now)
	view.Close()

	ts.setTargets(t, "other.test.", newSecondary(t).at())
	_, _, _, ok := s.currentZone(unfinished)
	require.False(t, ok, "the job continues without its target")

	ts.setTargets(t, "other.test.", at.at())
	s.auditor.auditNewTargets()

	assert.Equal(t, []record.Name{apex}, s.auditedZones())
}
