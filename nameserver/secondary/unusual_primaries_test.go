package secondary

import (
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

func TestRecordsOutsideTheZoneAreSkipped(t *testing.T) {
	const glue, similar = "dc.other.test. 60 A 192.0.2.9", "xz.test. 60 A 192.0.2.1"
	for _, tt := range []struct {
		rule    string
		reply   []string
		records int
	}{
		{"a whole zone", []string{"SOA 6", ns, glue, similar, "SOA 6"}, 2},
		{"directly after the first SOA", []string{"SOA 6", glue, similar, ns, "SOA 6"}, 2},
		{"differences", []string{"SOA 6", "SOA 5", glue, "SOA 6", similar, ns, "SOA 6"}, 1},
	} {
		p := startPrimary(t, func(q *dns.Msg) []*dns.Msg { return []*dns.Msg{answer(t, q, tt.reply...)} })
		warning := ""
		records := 0
		c := &Client{Primary: p.addr(), Limits: Limits{Stall: testTimeout}, Warn: func(_ record.Name, text string) { warning += text }}
		steps, content, err := c.IXFR(t.Context(), zoneName, soa5)
		must(t, err)
		if content != nil {
			records = content.Records()
		}
		for _, step := range steps {
			records += len(step.Added) + len(step.Removed)
		}
		if records != tt.records || !strings.HasSuffix(warning, "2, the first at dc.other.test.") {
			t.Errorf("%s: %d records, want %d; warning %q", tt.rule, records, tt.records, warning)
		}
	}
}

func TestPrimaryThatRefusesQueriesIsFollowed(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		rcode   int
		refused []uint16
	}{
		{"REFUSED", dns.RcodeRefused, []uint16{dns.TypeSOA}},
		{"NOTAUTH", dns.RcodeNotAuth, []uint16{dns.TypeSOA}},
		{"only AXFR is implemented", dns.RcodeNotImplemented, []uint16{dns.TypeSOA, dns.TypeIXFR}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			b := newTestSecondary(t, nil)
			b.waitForSerial(1)
			b.primary.mu.Lock()
			reply := b.primary.reply
			b.primary.reply = func(q *dns.Msg) []*dns.Msg {
				if !slices.Contains(tt.refused, q.Question[0].Qtype) {
					return reply(q)
				}
				m := answer(t, q)
				m.Rcode = tt.rcode
				return []*dns.Msg{m}
			}
			b.primary.mu.Unlock()
			b.addVersions([]string{"a.z.test. 60 A 192.0.2.1"})
			b.waitForSerial(2)
			before := b.secondary.stats.current.Load()
			b.waitFor("a refresh finds the zone current", func() bool { return b.secondary.stats.current.Load() > before })
		})
	}
}
