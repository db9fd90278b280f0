package apply_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The content of a zone in a view is valid for the servers that transfer it.
func TestViewsKeepRulesOfZones(t *testing.T) {
	const text = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
		"a.b A 192.0.2.1\ntree DNAME example.\n"
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	for _, tt := range []struct {
		rule        string
		before, ops []record.Op
		says        string // empty: it is accepted
	}{
		{"a CNAME at the apex", nil, add("z.test.@office 60 CNAME a.example."), "apex of a zone has other records"},
		{"a CNAME elsewhere", nil, add("b.z.test.@office 60 CNAME a.example."), ""},
		{
			"a record in a view below a DNAME outside of views", nil, add("a.tree.z.test.@office 60 A 10.0.0.1"),
			"the DNAME record of tree.z.test. hides it",
		},
		{
			"a record below a DNAME that the view hides", add("tree.z.test.@office 60 NOTHING"),
			add("a.tree.z.test.@office 60 A 10.0.0.1"), "",
		},
		{
			"a DNAME in a view above names outside of views", nil, add("b.z.test.@office 60 DNAME example."),
			"invalid DNAME record of b.z.test. in view office",
		},
		{"a DNAME above names that the view hides", add("a.b.z.test.@office 60 NOTHING"), add("b.z.test.@office 60 DNAME example."), ""},
		{
			"a DNAME outside of views above a name in a view", add("a.c.z.test.@office 60 A 10.0.0.1"),
			add("c.z.test. 60 DNAME example."), "invalid name a.c.z.test. in view office",
		},
		{
			"a record outside of views below a DNAME in a view", add("c.z.test.@office 60 DNAME example."),
			add("a.c.z.test. 60 A 192.0.2.1"), "invalid DNAME record of c.z.test. in view office",
		},
		{"a DNAME of another view", add("c.z.test.@home 60 DNAME example."), add("a.c.z.test.@office 60 A 10.0.0.1"), ""},
	} {
		for _, level := range []uint16{5, 6} {
			s := storetest.NewAt(t, level)
			s.Must(clientViews("office", "home")...)
			s.LoadText(text)
			if len(tt.before) > 0 {
				s.Must(tt.before...)
			}
			res := s.Apply(record.Change{Ops: tt.ops})[0]
			refused := tt.says != "" && level >= 6
			if (res.Status == record.Refused) != refused || (refused && !strings.Contains(res.Reason, tt.says)) {
				t.Errorf("%s, level %d: got %v %q, want %q", tt.rule, level, res.Status, res.Reason, tt.says)
			}
		}
	}
}

// If one of several independent lines is invalid in a view, only that line is refused.
func TestViewRulesForEachLine(t *testing.T) {
	s := storetest.New(t)
	s.Must(clientViews("office")...)
	s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n")
	s.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))
	ops := storetest.Add(t, "a.z.test. 60 A 192.0.2.1", "z.test.@office 60 CNAME a.example.",
		"new.z.test.@office 60 A 10.0.0.1", "b.z.test. 60 A 192.0.2.1")
	res := s.Apply(record.Change{Each: true, Ops: ops})[0]
	for i, want := range []record.Status{record.OK, record.Refused, record.Refused, record.OK} {
		if got := res.ForOp(i, &ops[i]); got.Status != want {
			t.Errorf("%v: got %v %s, want %v", ops[i].Owner, got.Status, got.Reason, want)
		}
	}
}

// A name in a signed zone has the same types in all views. If a POOL adds or removes addresses
// outside of views, the addresses in views follow, and the zone keeps all names.
func TestFailoverInSignedZoneWithViews(t *testing.T) {
	const text = `$ORIGIN z.test.
$TTL 60
@ SOA ns admin 1 3600 600 86400 60
@ NS ns
ns A 192.0.2.53
www POOL 192.0.2.1 else nothing
other POOL 192.0.2.1 else nothing
`
	apex := name("z.test.")
	remake := []record.Op{record.Remake(apex, name("www.z.test.")), record.Remake(apex, name("other.z.test."))}
	for _, tt := range []struct {
		level uint16
		want  record.Status
	}{{5, record.Refused}, {6, record.OK}} {
		s := storetest.NewAt(t, tt.level)
		s.Must(clientViews("office")...)
		s.LoadText(text)
		s.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))
		s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1")...)
		down := record.Observation{State: record.Down, By: "check"}
		s.Must(record.Observe("192.0.2.1", nil, &down))
		if res := s.Apply(record.Change{Ops: remake})[0]; res.Status != tt.want {
			t.Fatalf("level %d: a server failed: %v %s, want %v", tt.level, res.Status, res.Reason, tt.want)
		}
		if tt.want != record.OK {
			continue
		}
		outcomes := func(when string, want lookup.Outcome) {
			t.Helper()
			v := s.View()
			defer v.Close()
			for _, view := range []string{"", "office"} {
				for _, host := range []string{"www.z.test.", "other.z.test."} {
					if got := outcomeFor(v, view, host, record.TypeA); got != want {
						t.Errorf("%s: %s in view %q: %v, want %v", when, host, view, got, want)
					}
				}
			}
			for m := range v.OutdatedSources() {
				t.Errorf("%s: the %v of %v is not applied", when, m.Type, m.Owner)
			}
		}
		outcomes("down", lookup.NoData)
		s.Must(storetest.Add(t, "www.z.test. 60 TXT x")...) // other changes to the name are still accepted
		s.Must(record.Observe("192.0.2.1", &down, nil))
		s.Must(remake...)
		outcomes("up again", lookup.Success)
	}
}

// Records in a view of a signed zone that would never be served are refused.
func TestViewsWithoutEffectInSignedZone(t *testing.T) {
	for _, tt := range []struct {
		rule, line string
		want       record.Status
	}{
		{"a POOL at a name that only exists in the view", "printer.z.test.@office 60 POOL 10.0.0.1", record.Refused},
		{"an ALIAS at such a name", "printer.z.test.@office 60 ALIAS www.z.test.", record.Refused},
		{"a POOL of the other address family", "www.z.test.@office 60 POOL 2001:db8::1", record.Refused},
		{"a POOL with both address families", "www.z.test.@office 60 POOL 10.0.0.1 2001:db8::1", record.OK},
		{"an address at the name of an unresolved ALIAS", "lb.z.test.@office 60 A 10.0.0.1", record.OK},
		{"a POOL at the name of an unresolved ALIAS", "lb.z.test.@office 60 POOL 10.0.0.1", record.OK},
		{"an address of a family that the POOL outside of views lacks", "pool.z.test.@office 60 AAAA 2001:db8::1", record.Refused},
	} {
		s := storetest.New(t)
		s.Must(clientViews("office")...)
		s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
			"www A 192.0.2.1\npool POOL 192.0.2.2\nlb ALIAS lb.example.\n")
		s.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))
		res := s.Apply(record.Change{Ops: storetest.Add(t, tt.line)})[0]
		if res.Status != tt.want || (res.Status == record.Refused && !strings.Contains(res.Reason, "same types in all views")) {
			t.Errorf("%s: got %v %q, want %v", tt.rule, res.Status, res.Reason, tt.want)
		}
	}
}
