package notify

import (
	"encoding/json"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/miekg/dns"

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

func TestAuditFindsLostZones(t *testing.T) {
	const current = 11
	lost := record.MustName("z2.test.")
	for _, tt := range []struct {
		rule                      string
		rcode                     uint8 // for the lost zone
		serial                    uint32
		isSilent, repairs         bool
		notified, late, unaudited bool
	}{
		{rule: "all zones are current", serial: current},
		{rule: "an old copy is repaired", serial: 9, repairs: true, notified: true},
		{rule: "an old copy that stays is reported", serial: 9, notified: true, late: true},
		{rule: "a missing zone is reported", rcode: dns.RcodeServerFailure, notified: true, late: true},
		{rule: "a secondary that never answers is only listed", isSilent: true, unaudited: true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := newLeader(t, 5)
			notified := false
			s.auditFor(2*time.Minute, func(j *job) {
				notified = notified || j.action == actionNotify || j.action == actionRepeat
				switch {
				case tt.isSilent:
				case j.action == actionNotify || j.apex != lost || (tt.repairs && notified):
					s.reply(j, 0, current)
				default:
					s.reply(j, tt.rcode, tt.serial)
				}
			})
			got := s.reporter().summarizeLag(s.now)
			if notified != tt.notified || (len(got.Late) == 1) != tt.late || (len(got.Unaudited) == 1) != tt.unaudited {
				t.Errorf("notified: %v, reported: %+v, unaudited: %+v", notified, got.Late, got.Unaudited)
			}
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
		if most := 40 * (term + 1); len(asked) > most {
			t.Fatalf("%d queries in %d s, want at most %d", len(asked), term+1, most)
		}
		passed, err := json.Marshal(s.currentLag(s.now))
		var received lag
		if err != nil || json.Unmarshal(passed, &received) != nil {
			t.Fatalf("the lag does not survive JSON: %s, error %v", passed, err)
		}
		s.auditor.progress = resumeAudit(&received, s.now)
	}
	for _, want := range []int{1, 2} { // the second round starts after an hour
		for i := range zones {
			if apex := record.MustName(fmt.Sprintf("z%d.test.", i)); asked[apex] != want {
				t.Fatalf("%v was queried %d times, want %d", apex, asked[apex], want)
			}
		}
		s.now = s.now.Add(auditInterval)
		s.auditFor(5*time.Second, respond)
	}
}

func TestNewTargetsAreAuditedAtOnce(t *testing.T) {
	b := newTestSender(t)
	at := newSecondary(t)
	catalog := record.MustName("other.test.")
	set := func(apex record.Name, n record.ZoneSetting, value []byte) {
		b.store.Must(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: n, Data: [][]byte{value}})
	}
	set(catalog, record.ZoneCatalog, []byte(record.CatalogProducer))
	set(catalog, record.ZoneFeed, []byte(record.FeedNotify))
	s := b.simulate(t, at)
	s.leading, s.auditor.progress = true, resumeAudit(nil, s.now)
	s.auditor.auditNewTargets()

	for _, tt := range []struct {
		rule, want string
		change     func()
	}{
		{"a catalog gets a target", "[other.test.]", func() { b.setTargets(t, "other.test.", at.at()) }},
		{"a zone joins it", "[third.test.]", func() {
			set(record.MustName("third.test."), record.ZoneMember, record.Member{Catalog: catalog}.Encode())
		}},
		{"a zone is loaded, and then joins it", "[restored.test.]", func() {
			b.store.LoadText("$ORIGIN restored.test.\n@ 60 SOA a. b. 1 2 3 4 5\n@ 60 NS a.\n")
			set(record.MustName("restored.test."), record.ZoneMember, record.Member{Catalog: catalog}.Encode())
		}},
		{"another setting changes", "[]", func() { set(catalog, record.ZoneSerialPolicy, []byte(record.SerialIncrement)) }},
	} {
		tt.change()
		s.auditor.auditNewTargets()

		var asked []record.Name
		s.auditFor(time.Second, func(j *job) {
			asked = append(asked, j.apex)
			zone, _, _, _ := s.currentZone(j)
			s.reply(j, 0, zone.Serial)
		})
		if got := fmt.Sprint(asked); got != tt.want {
			t.Errorf("%s: queried %s, want %s", tt.rule, got, tt.want)
		}
	}
}

// A restore can remove a target, and `connect` add it again, before the audit reads the targets.
func TestTargetThatReturnsBetweenPollsIsAudited(t *testing.T) {
	b := newTestSender(t)
	at := newSecondary(t)
	b.setTargets(t, "other.test.", at.at())
	s := b.simulate(t, at)
	s.leading = true
	s.auditor.progress = resumeAudit(nil, s.now)
	s.auditor.auditNewTargets()

	apex := record.MustName("other.test.")
	view := s.sender.options.View()
	unfinished := s.queue.addJob(jobKey{apex, Configured(view, apex).Targets[0]}, s.now)
	view.Close()

	b.setTargets(t, "other.test.", newSecondary(t).at())
	if _, _, _, ok := s.currentZone(unfinished); ok {
		t.Fatal("the job continues without its target")
	}
	b.setTargets(t, "other.test.", at.at())
	s.auditor.auditNewTargets()

	var asked []record.Name
	s.auditFor(time.Second, func(j *job) {
		asked = append(asked, j.apex)
		zone, _, _, _ := s.currentZone(j)
		s.reply(j, 0, zone.Serial)
	})
	if !slices.Equal(asked, []record.Name{apex}) {
		t.Errorf("queried %v, want %v", asked, apex)
	}
}
