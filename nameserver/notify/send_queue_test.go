package notify

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// Each address has its own rate, also if one is silent, and a single change overtakes a bulk change.
func TestSingleChangeOvertakesBulkChange(t *testing.T) {
	const zones, secondaries, rate = 200, 10, 20
	b := newTestSender(t)
	silent := newSecondary(t)
	targets := []string{silent.at()}
	for range secondaries - 1 {
		targets = append(targets, newSecondary(t).at())
	}
	b.addZones(t, zones+1, "only:"+strings.Join(targets, ","))
	b.SetRate(rate)
	s := b.simulate(t, silent)
	s.leading = true
	var names []record.Name
	for i := range zones + 1 {
		names = append(names, record.MustName(fmt.Sprintf("z%d.test.", i)))
	}
	sent := map[netip.AddrPort]int{}
	single := 0
	run := func(d time.Duration) {
		for end := s.now.Add(d); ; {
			j := s.nextMessage(end.Sub(s.now))
			if j == nil {
				return
			}
			if j.to.String() == silent.at() {
				continue
			}
			if j.action == actionNotify {
				sent[j.to.Addr]++
				if j.apex == names[zones] {
					single++
				}
			}
			s.reply(j, 0, 11)
		}
	}
	s.scheduleZones(slices.Values(names[:zones]), s.now)
	run(2 * time.Second)
	for addr, n := range sent {
		if n < 2*rate || n > 2*rate+1 {
			t.Errorf("%v got %d NOTIFYs in 2 s at a rate of %d", addr, n, rate)
		}
	}
	s.scheduleZones(slices.Values(names[zones:]), s.now)
	run(3 * time.Second / rate)
	if single != secondaries-1 {
		t.Errorf("%d secondaries got the single change among the next messages, want %d", single, secondaries-1)
	}
	run(zones * time.Second / rate)
	for addr, n := range sent {
		if n != zones+1 {
			t.Errorf("%v got %d NOTIFYs, want %d", addr, n, zones+1)
		}
	}
}

// zoneSettings contains the settings of the catalog "cat." (true) and of its member (false).
type zoneSettings map[bool]map[record.ZoneSetting][]byte

func (s zoneSettings) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	return s[apex.String() == "cat."][n]
}

func TestMembersUseTheTargetsOfTheirCatalog(t *testing.T) {
	encode := func(text string) []byte {
		setting, err := Parse(text)
		if err != nil {
			return nil
		}
		value, _ := setting.Encode()
		return value
	}
	for _, tt := range []struct{ rule, feed, own, want string }{
		{"not without feed", "", "192.0.2.1", "192.0.2.1"},
		{"with feed", "notify", "", "192.0.2.7%k"},
		{"in addition to its own", "all-zones", "192.0.2.1", "192.0.2.1,192.0.2.7%k"},
		{"its own entry wins", "notify", "192.0.2.7%own", "192.0.2.7%own"},
		{"an entry without a key gets that of the catalog", "notify", "192.0.2.7", "192.0.2.7%k"},
		{"also with only", "notify", "only:192.0.2.7", "only:192.0.2.7%k"},
		{"only wins", "notify", "only:192.0.2.1", "only:192.0.2.1"},
		{"off wins", "notify", "off", "off"},
	} {
		state := zoneSettings{
			true:  {record.ZoneFeed: []byte(tt.feed), record.ZoneNotify: encode("192.0.2.7%k")},
			false: {record.ZoneMember: record.Member{Catalog: record.MustName("cat.")}.Encode(), record.ZoneNotify: encode(tt.own)},
		}
		if got := Configured(state, record.MustName("a.test.")).String(); got != tt.want {
			t.Errorf("%s: got %q, want %q", tt.rule, got, tt.want)
		}
	}
}
