package update

import (
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

func inView(rule access.Rule, view string) access.Rule {
	rule.View = view
	return rule
}

// newViewServer returns a server whose zone has records in the views office and guest.
func newViewServer(t *testing.T, rules ...access.Rule) *testServer {
	s := newTestServer(t, rules...)
	s.store.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"office"}`)),
		record.SetSettingOp(record.SettingView+1, []byte(`{"name":"guest"}`)))
	s.store.Must(storetest.Add(t,
		"www.example.org.@office 60 A 10.0.0.10", "a.ent.example.org.@office 0 NOTHING", "ghost.example.org.@office 0 NOTHING",
		"pc.example.org.@office 60 A 10.0.0.20", "pc.example.org.@office 60 TXT id", "pc.example.org.@guest 60 A 10.7.0.20",
		"ref.example.org.@office 60 CNAME pc.example.org.", "visitor.example.org.@guest 60 A 10.7.0.21",
		"pool.example.org. 60 POOL 192.0.2.7", "own-pool.example.org.@office 60 POOL 192.0.2.8")...)
	return s
}

// allRecords returns the records of the zone with those of views, and without the SOA record.
func (s *testServer) allRecords() (lines []string) {
	view := s.store.View()
	defer view.Close()

	zone, _ := view.FindZone(record.MustName("example.org."))
	for set := range view.RRsets(zone.ID, "") {
		for _, data := range set.Data {
			text := string(zonefile.AppendRR(nil, zonefile.RR{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: data}))
			if set.Type != record.TypeSOA {
				lines = append(lines, strings.NewReplacer(";$ ", "", ".example.org.", "", "\tIN\t", " ", "\t", " ").Replace(text))
			}
		}
	}
	return lines
}

// update sends a message from localAddr in which ~ stands for the zone, and returns the code and the changes.
func (s *testServer) update(t *testing.T, key, pre, updates string) (code int, changes []string) {
	expand := strings.NewReplacer("~", "example.org.").Replace
	m := updateMsg(t, 1, expand(pre), expand(updates))
	msg := pack(t, m)
	if key != "" {
		msg = sign(t, m, key, secret, time.Now())
	}

	before := s.allRecords()
	code = s.rcodeFor(t, msg, localAddr, false)
	after := s.allRecords()

	for sign, lists := range map[string][2][]string{"-": {before, after}, "+": {after, before}} {
		for _, line := range lists[0] {
			if !slices.Contains(lists[1], line) {
				changes = append(changes, sign+line)
			}
		}
	}
	return code, changes
}

func TestUpdatesIntoAView(t *testing.T) {
	const host, added = "new.~ 60 IN A 10.0.0.30", "+new@office 60 A 10.0.0.30"
	const removedPC = `-pc@office 60 A 10.0.0.20|-pc@office 60 TXT "id"`
	typed := []record.Type{record.TypeA, record.TypeDS}
	tests := []struct {
		name, pre, updates string
		types              []record.Type // of the rule
		code               int
		changes            string
	}{
		{name: "a new host", pre: "new.~ 0 NONE ANY", updates: host, changes: added},
		{name: "a renewal", pre: `pc.~ 0 IN TXT id`, updates: "pc.~ 0 ANY A|pc.~ 60 IN A 10.0.0.20"},
		{name: "a new TTL", updates: "pc.~ 90 IN A 10.0.0.20", changes: "-pc@office 60 A 10.0.0.20|+pc@office 90 A 10.0.0.20"},
		{name: "one record is removed", updates: "pc.~ 0 NONE A 10.0.0.20", changes: "-pc@office 60 A 10.0.0.20"},
		{name: "a name is deleted only in the view", updates: "pc.~ 0 ANY ANY", changes: removedPC},
		{name: "a deletion keeps NOTHING", updates: "ghost.~ 0 ANY ANY"},
		{
			name: "an RRset that hides a default one is replaced", updates: "www.~ 0 ANY A|www.~ 60 IN A 10.0.0.11",
			changes: "-www@office 60 A 10.0.0.10|+www@office 60 A 10.0.0.11",
		},
		{name: "a new type at a default name", updates: "www.~ 60 IN TXT x", changes: `+www@office 60 TXT "x"`},
		{
			name: "a hidden name is free", pre: "a.ent.~ 0 NONE ANY", updates: "a.ent.~ 60 IN A 10.0.0.30",
			changes: "+a.ent@office 60 A 10.0.0.30",
		},
		{name: "a name of another view is free", pre: "visitor.~ 0 NONE ANY", updates: host, changes: added},

		{name: "an inherited name is in use", pre: "ns1.~ 0 NONE ANY", updates: "ns1.~ 60 IN A 10.0.0.30", code: dns.RcodeYXDomain},
		{name: "an own name is in use", pre: "pc.~ 0 NONE ANY", updates: host, code: dns.RcodeYXDomain},
		{name: "a hidden name does not exist", pre: "a.ent.~ 0 ANY ANY", updates: host, code: dns.RcodeNameError},
		{name: "an inherited RRset exists", pre: "www.~ 0 NONE AAAA", updates: host, code: dns.RcodeYXRrset},
		{name: "a hidden RRset does not exist", pre: "a.ent.~ 0 ANY A", updates: host, code: dns.RcodeNXRrset},
		{name: "hidden data differs", pre: "www.~ 0 IN A 192.0.2.10|www.~ 0 IN A 192.0.2.11", updates: host, code: dns.RcodeNXRrset},
		{name: "inherited data is equal", pre: "ns1.~ 0 IN A 192.0.2.1", updates: host, changes: added},

		{name: "an inherited RRset", updates: host + "|ns1.~ 60 IN A 10.0.0.30", code: dns.RcodeRefused},
		{name: "the removal of an inherited RRset", updates: "www.~ 0 ANY AAAA", code: dns.RcodeRefused},
		{name: "a name with an inherited CNAME", updates: "alias.~ 60 IN TXT x", code: dns.RcodeRefused},
		{name: "a CNAME at a default name", updates: "a.ent.~ 60 IN CNAME pc.~", code: dns.RcodeRefused},
		{name: "the deletion of a default name", updates: "www.~ 0 ANY ANY", code: dns.RcodeRefused},
		{name: "a delegation at a default name", updates: "www.~ 60 IN NS ns.test.", code: dns.RcodeRefused},
		{name: "a delegation above a default name", updates: "ent.~ 60 IN NS ns.test.", code: dns.RcodeRefused},
		{name: "a DNAME above a default name", updates: "ent.~ 60 IN DNAME other.test.", code: dns.RcodeRefused},
		{name: "a delegation of a free name", updates: "en.~ 60 IN NS ns.test.", changes: "+en@office 60 NS ns.test."},
		{name: "the SOA record", updates: "~ 60 IN SOA ns1.~ admin.~ 200 1 2 3 4", code: dns.RcodeRefused},
		{name: "the name servers", updates: "~ 60 IN NS pc.~", code: dns.RcodeRefused},
		{name: "a default POOL", updates: "pool.~ 60 IN TXT x", code: dns.RcodeRefused},
		{name: "a POOL of the view", updates: "own-pool.~ 0 ANY ANY", code: dns.RcodeRefused},
		{name: "a type that no view has", updates: "new.~ 60 IN DS 1 13 2 " + strings.Repeat("00", 32), code: dns.RcodeRefused},
		{name: "a record without data", updates: "new.~ 60 IN APL", code: dns.RcodeRefused},

		{name: "a CNAME next to records is ignored", updates: "pc.~ 60 IN CNAME www.~"},
		{name: "a record next to a CNAME is ignored", updates: "ref.~ 60 IN A 10.0.0.30"},
		{name: "a CNAME replaces a CNAME", updates: "ref.~ 60 IN CNAME www.~", changes: "-ref@office 60 CNAME pc|+ref@office 60 CNAME www"},
		{
			name: "a CNAME after a deletion", updates: "pc.~ 0 ANY ANY|pc.~ 60 IN CNAME www.~",
			changes: removedPC + "|+pc@office 60 CNAME www",
		},

		{name: "types cover the name", types: append(typed, record.TypeTXT), updates: "pc.~ 0 ANY ANY", changes: removedPC},
		{name: "types do not cover the name", types: typed, updates: "pc.~ 0 ANY ANY", code: dns.RcodeRefused},
		{name: "types do not delete a default name", types: typed, updates: "www.~ 0 ANY ANY", code: dns.RcodeRefused},
		{name: "prerequisites come first", types: typed, pre: "www.~ 0 ANY TXT", updates: "www.~ 0 ANY ANY", code: dns.RcodeNXRrset},
	}

	rule := inView(keyRule("good."), "office")
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			rule.Types = tt.types
			s := newViewServer(t, rule)
			soa := s.dump()

			code, changes := s.update(t, "good.", tt.pre, tt.updates)

			assert.Equal(t, dns.RcodeToString[tt.code], dns.RcodeToString[code])
			assert.ElementsMatch(t, lines(tt.changes), changes)
			assert.Equal(t, tt.changes == "", soa == s.dump(), "only a change raises the serial")
		})
	}
}

func TestRulesSelectTheViewOfAnUpdate(t *testing.T) {
	const byDefault, inOffice = "+new 60 TXT \"x\"", "+new@office 60 TXT \"x\""
	network := inView(localRule(), "office")
	key := keyRule("good.")

	ownElsewhere := keyRule("good.")
	ownElsewhere.Own = true
	ownElsewhere.Prefixes = []netip.Prefix{netip.MustParsePrefix("192.0.2.0/24")}
	onlyAddresses := keyRule("good.")
	onlyAddresses.Types = []record.Type{record.TypeA}
	exceptKey := network
	exceptKey.ExceptKeys = []record.Name{key.Key}

	tests := []struct {
		name, key string
		rules     []access.Rule
		want      string // empty: refused
	}{
		{name: "an address", rules: []access.Rule{network, key}, want: inOffice},
		{name: "a key decides before an address", key: "good.", rules: []access.Rule{network, key}, want: byDefault},
		{name: "a key for a view decides", key: "good.", rules: []access.Rule{localRule(), inView(key, "office")}, want: inOffice},
		{name: "a key without a rule", key: "other.", rules: []access.Rule{network, key}, want: inOffice},
		{name: "a rule for a view allows no default record", key: "good.", rules: []access.Rule{network, onlyAddresses}},
		{name: "rules for a key disagree", key: "good.", rules: []access.Rule{key, inView(key, "office")}},
		{name: "rules for addresses disagree", rules: []access.Rule{network, inView(localRule(), "guest")}},
		{name: "a limited key", key: "good.", rules: []access.Rule{network, ownElsewhere}},
		{name: "an excepted key", key: "good.", rules: []access.Rule{exceptKey}},
		{name: "the view does not exist", rules: []access.Rule{inView(localRule(), "absent")}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			code, changes := newViewServer(t, tt.rules...).update(t, tt.key, "", "new.~ 60 IN TXT x")

			assert.Equal(t, tt.want == "", code == dns.RcodeRefused)
			assert.ElementsMatch(t, lines(tt.want), changes)
		})
	}
}

func TestUpdateIntoAViewGetsNoLease(t *testing.T) {
	s := newViewServer(t, inView(localRule(), "office"))
	s.options.LeaseLimits = func() LeaseLimits { return LeaseLimits{Min: time.Second, Max: time.Hour, MaxKey: time.Hour} }
	m := updateMsg(t, 1, "", "new.example.org. 60 IN A 10.0.0.30").SetEdns0(1232, false)
	m.IsEdns0().Option = []dns.EDNS0{&dns.EDNS0_UL{Code: dns.EDNS0UL, Lease: 60}}

	var response dns.Msg
	require.NoError(t, response.Unpack(s.Handle(pack(t, m), localAddr, false)))

	assert.Equal(t, dns.RcodeSuccess, response.Rcode)
	assert.Empty(t, response.IsEdns0().Option)
}
