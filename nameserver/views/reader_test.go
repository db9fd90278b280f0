package views_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"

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
		s.Must(record.SetSettingOp(record.SettingView+record.Setting(i), []byte(`{"name":"`+name+`"}`)))
	}

	s.Must(storetest.Add(t, strings.Split(inOffice, "\n")...)...)
	v := s.View()
	defer v.Close()

	var r views.Reader
	tests := []struct {
		rule, qname  string
		qtype        record.Type
		office, home lookup.Outcome
	}{
		{
			rule:   "a name whose descendants are all hidden does not exist, so the wildcard applies",
			qname:  "hidden.z.test.",
			qtype:  record.TypeA,
			office: lookup.Success,
			home:   lookup.NoData,
		},
		{
			rule:   "a hidden name does not block the wildcard",
			qname:  "x.c.hidden.z.test.",
			qtype:  record.TypeA,
			office: lookup.Success,
			home:   lookup.NXDomain,
		},
		{
			rule:   "a name with a visible descendant exists",
			qname:  "half.z.test.",
			qtype:  record.TypeA,
			office: lookup.NoData,
			home:   lookup.NoData,
		},
		{
			rule:   "a name with a descendant in the view exists only there",
			qname:  "deep.z.test.",
			qtype:  record.TypeA,
			office: lookup.NoData,
			home:   lookup.Success,
		},
		{
			rule:   "a descendant in another view does not matter",
			qname:  "wild.z.test.",
			qtype:  record.TypeA,
			office: lookup.NoData,
			home:   lookup.Success,
		},
		{
			rule:   "the SOA remains if the view hides the apex",
			qname:  "z.test.",
			qtype:  record.TypeSOA,
			office: lookup.Success,
			home:   lookup.Success,
		},
		{
			rule:   "types that the view does not define are hidden",
			qname:  "z.test.",
			qtype:  record.TypeMX,
			office: lookup.NoData,
			home:   lookup.Success,
		},
		{rule: "a hidden delegation", qname: "x.sub.z.test.", qtype: record.TypeA, office: lookup.Success, home: lookup.Referral},
		{rule: "a delegation in the view", qname: "x.cut.z.test.", qtype: record.TypeA, office: lookup.Referral, home: lookup.Success},
		{rule: "a wildcard in the view", qname: "x.wild.z.test.", qtype: record.TypeA, office: lookup.Success, home: lookup.Success},
	}

	for _, tt := range tests {
		for view, want := range map[string]lookup.Outcome{"office": tt.office, "home": tt.home} {
			t.Run(tt.rule+"/"+view, func(t *testing.T) {
				r.Reset(v, view)
				q := lookup.Question{Name: []byte(record.MustName(tt.qname)), Type: tt.qtype}

				var a lookup.Answer
				lookup.Resolve(&r, &q, &a)

				assert.Equal(t, want, a.Outcome)
				if want == lookup.NoData {
					assert.NotEmpty(t, a.Authority)
				}
				assert.Zero(t, testing.AllocsPerRun(20, func() { lookup.Resolve(&r, &q, &a) }))
			})
		}
	}
}
