package apply_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The content of a zone in a view is valid for the servers that transfer it.
func TestViewsKeepRulesOfZones(t *testing.T) {
	const text = "$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
		"a.b A 192.0.2.1\ntree DNAME example.\n"
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	tests := []struct {
		rule        string
		before, ops []record.Op
		wantReason  string // empty: it is accepted
	}{
		{
			rule:       "a CNAME at the apex",
			before:     nil,
			ops:        add("z.test.@office 60 CNAME a.example."),
			wantReason: "apex of a zone has other records",
		},
		{rule: "a CNAME elsewhere", before: nil, ops: add("b.z.test.@office 60 CNAME a.example.")},
		{
			rule:       "a record in a view below a DNAME outside of views",
			before:     nil,
			ops:        add("a.tree.z.test.@office 60 A 10.0.0.1"),
			wantReason: "the DNAME record of tree.z.test. hides it",
		},
		{
			rule:   "a record below a DNAME that the view hides",
			before: add("tree.z.test.@office 60 NOTHING"),
			ops:    add("a.tree.z.test.@office 60 A 10.0.0.1"),
		},
		{
			rule:       "a DNAME in a view above names outside of views",
			before:     nil,
			ops:        add("b.z.test.@office 60 DNAME example."),
			wantReason: "invalid DNAME record of b.z.test. in view office",
		},
		{
			rule:   "a DNAME above names that the view hides",
			before: add("a.b.z.test.@office 60 NOTHING"),
			ops:    add("b.z.test.@office 60 DNAME example."),
		},
		{
			rule:       "a DNAME outside of views above a name in a view",
			before:     add("a.c.z.test.@office 60 A 10.0.0.1"),
			ops:        add("c.z.test. 60 DNAME example."),
			wantReason: "invalid name a.c.z.test. in view office",
		},
		{
			rule:       "a record outside of views below a DNAME in a view",
			before:     add("c.z.test.@office 60 DNAME example."),
			ops:        add("a.c.z.test. 60 A 192.0.2.1"),
			wantReason: "invalid DNAME record of c.z.test. in view office",
		},
		{
			rule:   "a DNAME of another view",
			before: add("c.z.test.@home 60 DNAME example."),
			ops:    add("a.c.z.test.@office 60 A 10.0.0.1"),
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			for _, level := range []uint16{5, 6} {
				s := storetest.NewAt(t, level)
				s.Must(clientViews("office", "home")...)
				s.LoadText(text)
				if len(tt.before) > 0 {
					s.Must(tt.before...)
				}

				res := applyChange(s, tt.ops...)

				if tt.wantReason == "" || level < 6 {
					assert.NotEqual(t, record.Refused, res.Status, "level %d: %s", level, res.Reason)
					continue
				}
				assert.Equal(t, record.Refused, res.Status)
				assert.Contains(t, res.Reason, tt.wantReason)
			}
		})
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

	res := s.Apply(record.Change{Independent: true, Ops: ops})[0]

	for i, want := range []record.Status{record.OK, record.Refused, record.Refused, record.OK} {
		assert.Equal(t, want, res.ForOp(i, &ops[i]).Status, "line %d", i)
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
	tests := []struct {
		name  string
		level uint16
		want  record.Status
	}{
		{name: "refused at level 5", level: 5, want: record.Refused},
		{name: "applied from level 6 on", level: 6, want: record.OK},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			s.Must(clientViews("office")...)
			s.LoadText(text)
			s.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))
			s.Must(storetest.Add(t, "www.z.test.@office 60 A 10.0.0.1")...)

			down := record.Observation{State: record.Down, By: "check"}
			s.Must(record.Observe("192.0.2.1", nil, &down))
			require.Equal(t, tt.want, applyChange(s, remake...).Status)
			if tt.want != record.OK {
				return
			}

			assertOutcomes := func(when string, want lookup.Outcome) {
				t.Helper()
				v := s.View()
				defer v.Close()

				for _, view := range []string{"", "office"} {
					for _, host := range []string{"www.z.test.", "other.z.test."} {
						assert.Equal(t, want, outcomeFor(v, view, host, record.TypeA), "%s: %s in view %q", when, host, view)
					}
				}
				assert.Empty(t, slices.Collect(v.OutdatedSources()), when)
			}

			assertOutcomes("down", lookup.NoData)

			s.Must(storetest.Add(t, "www.z.test. 60 TXT x")...) // other changes to the name are still accepted
			s.Must(record.Observe("192.0.2.1", &down, nil))
			s.Must(remake...)
			assertOutcomes("up again", lookup.Success)
		})
	}
}

// Records in a view of a signed zone that would never be served are refused.
func TestViewsWithoutEffectInSignedZone(t *testing.T) {
	tests := []struct {
		rule, line string
		want       record.Status
	}{
		{rule: "a POOL at a name that only exists in the view", line: "printer.z.test.@office 60 POOL 10.0.0.1", want: record.Refused},
		{rule: "an ALIAS at such a name", line: "printer.z.test.@office 60 ALIAS www.z.test.", want: record.Refused},
		{rule: "a POOL of the other address family", line: "www.z.test.@office 60 POOL 2001:db8::1", want: record.Refused},
		{rule: "a POOL with both address families", line: "www.z.test.@office 60 POOL 10.0.0.1 2001:db8::1", want: record.OK},
		{rule: "an address at the name of an unresolved ALIAS", line: "lb.z.test.@office 60 A 10.0.0.1", want: record.OK},
		{rule: "a POOL at the name of an unresolved ALIAS", line: "lb.z.test.@office 60 POOL 10.0.0.1", want: record.OK},
		{
			rule: "an address of a family that the POOL outside of views lacks",
			line: "pool.z.test.@office 60 AAAA 2001:db8::1",
			want: record.Refused,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.Must(clientViews("office")...)
			s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n" +
				"www A 192.0.2.1\npool POOL 192.0.2.2\nlb ALIAS lb.example.\n")
			s.Must(zoneSet("z.test.", record.ZoneDNSSEC, "on"))

			res := applyChange(s, storetest.Add(t, tt.line)...)

			assert.Equal(t, tt.want, res.Status, res.Reason)
			if res.Status == record.Refused {
				assert.Contains(t, res.Reason, "same types in all views")
			}
		})
	}
}
