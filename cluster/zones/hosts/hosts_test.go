package hosts

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

const (
	dhcid  = " 60 DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA="
	digest = "a6b2d7c1e04f5a9b8c7d6e5f4a3b2c1d"
	pc     = "pc 60 A 10.0.0.1; pc" + dhcid
)

func TestHostIsCoveredAndMarked(t *testing.T) {
	everything := access.UpdateScopes{{}}
	only := func(types ...record.Type) access.UpdateScopes { return access.UpdateScopes{{Types: types}} }
	onlyPC := access.UpdateScopes{{Match: access.MatchExact, Name: record.MustName("pc.z.test")}}
	tests := []struct {
		name    string
		scopes  access.UpdateScopes
		records string
		want    string
	}{
		{"DHCID", everything, pc + "; pc 60 AAAA ::1; pc 60 PTR a.test.", "pc A, pc PTR, pc AAAA, pc DHCID"},
		{"other records of the name", everything, pc + "; pc 60 MX 1 a.test.; pc 60 TXT desk", "pc A, pc DHCID"},
		{"no marker", everything, "pc 60 A 10.0.0.1", ""},
		{"a marker at another name", everything, "nas 60 A 10.0.0.2; a.nas" + dhcid, "a.nas DHCID"},
		{"the apex", everything, "@ 60 A 10.0.0.1; @" + dhcid, ""},
		{"TXT with 00", everything, "pc 60 A 10.0.0.1; pc 60 TXT 00" + digest, "pc A, pc TXT"},
		{"TXT with 02", everything, "pc 60 TXT 02" + digest, "pc TXT"},
		{"TXT with 31", everything, "pc 60 TXT 31" + strings.ToUpper(digest), "pc TXT"},
		{"TXT with 01", everything, "pc 60 TXT 01" + digest, ""},
		{"TXT with 35 digits", everything, "pc 60 TXT 310" + digest, ""},
		{"TXT with 33 digits", everything, "pc 60 TXT 31" + digest[1:], ""},
		{"TXT with a letter", everything, "pc 60 TXT 31g" + digest[1:], ""},
		{"TXT with two strings", everything, "pc 60 TXT 31" + digest + " more", ""},
		{"no rule", nil, pc, ""},
		{"a rule for another name", onlyPC, "nas 60 A 10.0.0.2; nas" + dhcid, ""},
		{"a rule for some of its types", only(record.TypeDHCID), pc, "pc A, pc DHCID"},
		{"a rule for none of its types", only(record.TypeTXT), pc, ""},
		{"a rule for a view", access.UpdateScopes{{View: "office"}}, pc, ""},
		{"a PTR record to a host", everything, pc + "; x 60 PTR PC.z.test.", "pc A, pc DHCID, x PTR"},
		{"a PTR record to another name", everything, "nas 60 A 10.0.0.2; x 60 PTR nas.z.test.", ""},
		{"a PTR record that is not covered", onlyPC, pc + "; x 60 PTR pc.z.test.", "pc A, pc DHCID"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			view := zonetest.New(t, tt.records).State()
			zone, ok := view.FindZone(zonetest.Apex)
			require.True(t, ok)
			finder := In(view)
			finder.scopes[zonetest.Apex] = tt.scopes

			var got []string
			for host := range finder.Live(zone) {
				for _, r := range host.Records {
					got = append(got, strings.TrimSuffix(host.Name.String(), ".z.test.")+" "+zonefile.TypeString(r.Type))
				}
			}
			assert.Equal(t, tt.want, strings.Join(got, ", "))
		})
	}
}

func TestEachViewIsJudgedAlone(t *testing.T) {
	z := Zone{Apex: zonetest.Apex, Scopes: access.UpdateScopes{{}, {View: "office"}, {View: "lab"}}}
	var addresses Records
	for _, view := range []string{"", "office", "lab", "guest"} {
		addresses = append(addresses, record.InView{View: view, Type: record.TypeA, RData: []byte{10, 0, 0, 1}})
	}

	for i, address := range addresses {
		t.Run("marker in "+address.View, func(t *testing.T) {
			marker := record.InView{View: address.View, Type: record.TypeDHCID, RData: []byte{0, 1, 1}}

			got := z.At(record.MustName("pc.z.test"), append(Records{marker}, addresses...))

			if address.View == "guest" {
				assert.Empty(t, got)
				return
			}
			assert.Equal(t, Records{marker, addresses[i]}, got)
		})
	}
}

func TestUpdateWritesNoPoolOrNothingIntoView(t *testing.T) {
	z := Zone{Scopes: access.UpdateScopes{{}, {View: "office"}, {View: "office", Types: []record.Type{record.TypePool}}}}
	name := record.MustName("pc.z.test")

	assert.True(t, z.CoversInView(name, "office", record.TypeMX))
	assert.False(t, z.CoversInView(name, "office", record.TypePool))
	assert.False(t, z.CoversInView(name, "office", record.Nothing))
	assert.False(t, z.CoversInView(name, "", record.TypeMX))
}
