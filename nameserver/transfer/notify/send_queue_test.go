package notify

import (
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
)

// Each address has its own rate, also if one is silent, and a single change overtakes a bulk change.
func TestSingleChangeOvertakesBulkChange(t *testing.T) {
	const zones, secondaries, rate = 200, 10, 20
	ts := newTestSender(t)
	silent := newSecondary(t)
	targets := []string{silent.at()}
	for range secondaries - 1 {
		targets = append(targets, newSecondary(t).at())
	}
	ts.addZones(t, zones+1, "only:"+strings.Join(targets, ","))
	ts.SetRate(rate)

	s := ts.simulate(t, silent)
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
		assert.GreaterOrEqual(t, n, 2*rate, "NOTIFYs to %v in two seconds", addr)
		assert.LessOrEqual(t, n, 2*rate+1, "NOTIFYs to %v in two seconds", addr)
	}

	s.scheduleZones(slices.Values(names[zones:]), s.now)
	run(3 * time.Second / rate)
	assert.Equal(t, secondaries-1, single, "secondaries that have heard of the single change")

	run(zones * time.Second / rate)
	for addr, n := range sent {
		assert.Equal(t, zones+1, n, "NOTIFYs to %v in total", addr)
	}
}

// zoneSettings contains the settings of zones by their names.
type zoneSettings map[string]map[record.ZoneSetting][]byte

func (s zoneSettings) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	return s[apex.String()][n]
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

	tests := []struct{ rule, feed, own, want string }{
		{rule: "not without feed", feed: "", own: "192.0.2.1", want: "192.0.2.1"},
		{rule: "with feed", feed: "notify", want: "192.0.2.7%k"},
		{rule: "in addition to its own", feed: "all-zones", own: "192.0.2.1", want: "192.0.2.1,192.0.2.7%k"},
		{rule: "its own entry wins", feed: "notify", own: "192.0.2.7%own", want: "192.0.2.7%own"},
		{rule: "an entry without a key gets that of the catalog", feed: "notify", own: "192.0.2.7", want: "192.0.2.7%k"},
		{rule: "also with only", feed: "notify", own: "only:192.0.2.7", want: "only:192.0.2.7%k"},
		{rule: "only wins", feed: "notify", own: "only:192.0.2.1", want: "only:192.0.2.1"},
		{rule: "off wins", feed: "notify", own: "off", want: "off"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			state := zoneSettings{
				"cat.":    {record.ZoneFeed: []byte(tt.feed), record.ZoneNotify: encode("192.0.2.7%k")},
				"a.test.": {record.ZoneMember: record.Member{Catalog: record.MustName("cat.")}.Encode(), record.ZoneNotify: encode(tt.own)},
			}

			assert.Equal(t, tt.want, Configured(state, record.MustName("a.test.")).String())
		})
	}
}
