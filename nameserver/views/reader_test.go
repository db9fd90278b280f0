package views_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const zone = `$ORIGIN z.test.
$TTL 60
@ SOA ns admin 1 3600 600 86400 60
@ NS ns
@ MX 5 ns
ns A 192.0.2.53
* A 192.0.2.1
a.hidden A 192.0.2.2
b.c.hidden A 192.0.2.3
a.half A 192.0.2.4
b.half A 192.0.2.5
sub NS ns.sub
ns.sub A 192.0.2.6
`

const inOffice = `z.test.@office NOTHING
z.test.@office NS ns.z.test.
a.hidden.z.test.@office NOTHING
b.c.hidden.z.test.@office NOTHING
a.half.z.test.@office NOTHING
new.deep.z.test.@office A 10.0.0.1
sub.z.test.@office NOTHING
ns.sub.z.test.@office NOTHING
cut.z.test.@office NS ns.z.test.
*.wild.z.test.@office A 10.0.0.2`

// A view replaces and hides records as if the zone had the resulting content.
func TestResolveInView(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(zone)
	for i, name := range []string{"office", "home"} {
		s.Must(record.Op{
			Kind: record.OpSetting,
			Type: record.SettingView + record.Setting(i),
			Data: [][]byte{[]byte(`{"name":"` + name + `"}`)},
		})
	}
	s.Must(storetest.Add(t, strings.Split(inOffice, "\n")...)...)
	v := s.View()
	defer v.Close()
	var r views.Reader
	for _, tt := range []struct {
		rule, qname  string
		qtype        record.Type
		office, home lookup.Outcome
	}{
		{
			"a name whose descendants are all hidden does not exist, so the wildcard applies", "hidden.z.test.",
			record.TypeA, lookup.Success, lookup.NoData,
		},
		{"a hidden name does not block the wildcard", "x.c.hidden.z.test.", record.TypeA, lookup.Success, lookup.NXDomain},
		{"a name with a visible descendant exists", "half.z.test.", record.TypeA, lookup.NoData, lookup.NoData},
		{"a name with a descendant in the view exists only there", "deep.z.test.", record.TypeA, lookup.NoData, lookup.Success},
		{"a descendant in another view does not matter", "wild.z.test.", record.TypeA, lookup.NoData, lookup.Success},
		{"the SOA remains if the view hides the apex", "z.test.", record.TypeSOA, lookup.Success, lookup.Success},
		{"types that the view does not define are hidden", "z.test.", record.TypeMX, lookup.NoData, lookup.Success},
		{"a hidden delegation", "x.sub.z.test.", record.TypeA, lookup.Success, lookup.Referral},
		{"a delegation in the view", "x.cut.z.test.", record.TypeA, lookup.Referral, lookup.Success},
		{"a wildcard in the view", "x.wild.z.test.", record.TypeA, lookup.Success, lookup.Success},
	} {
		for view, want := range map[string]lookup.Outcome{"office": tt.office, "home": tt.home} {
			r.Reset(v, view)
			q := lookup.Question{Name: []byte(record.MustName(tt.qname)), Type: tt.qtype}
			var a lookup.Answer
			lookup.Resolve(&r, &q, &a)
			if a.Outcome != want {
				t.Errorf("%s: %s %v in view %s: got %v, want %v", tt.rule, tt.qname, tt.qtype, view, a.Outcome, want)
			}
			if want == lookup.NoData && len(a.Authority) == 0 {
				t.Errorf("%s: %s in view %s: the SOA is missing", tt.rule, tt.qname, view)
			}
			if n := testing.AllocsPerRun(20, func() { lookup.Resolve(&r, &q, &a) }); n != 0 {
				t.Errorf("%s in view %s: %v allocations", tt.qname, view, n)
			}
		}
	}
}
