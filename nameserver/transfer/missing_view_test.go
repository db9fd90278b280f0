package transfer

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestRuleWithMissingViewBlocksTransfers(t *testing.T) {
	zone := record.MustName("example.org.")
	local := func(apex record.Name, view string) access.Rule {
		return access.Rule{Zone: apex, Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.0/8")}, Allow: access.Transfer, View: view}
	}
	ofKey := access.Rule{Zone: zone, Key: record.MustName("good."), Allow: access.Transfer, View: "absent"}

	tests := []struct {
		name  string
		rules []access.Rule // in addition to one without a view
		want  int
	}{
		{name: "the view exists", rules: []access.Rule{local(zone, "guests")}},
		{name: "the rule is for another client", rules: []access.Rule{ofKey}},
		{name: "the view is missing", rules: []access.Rule{local(zone, "absent")}, want: dns.RcodeRefused},
		{name: "an earlier rule has a view", rules: []access.Rule{local(zone, "guests"), local(zone, "absent")}, want: dns.RcodeRefused},
		{name: "the rule is for all zones", rules: []access.Rule{local(access.EveryZone, "absent")}, want: dns.RcodeRefused},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := newTestServer(t, Options{}, zoneText)
			s.store.Must(record.SetSettingOp(record.SettingView, []byte(`{"name":"guests"}`)))
			view := s.store.View()
			defer view.Close()
			change, err := access.Replace(view, func(*access.Rule) bool { return false }, tt.rules)
			require.NoError(t, err)
			s.store.Must(change.Ops...)

			axfr, _ := s.onlyReply(pack(t, newQuery(dns.TypeAXFR, 0)), localAddr, access.TCP)
			ixfr, _ := s.onlyReply(pack(t, newQuery(dns.TypeIXFR, 7)), localAddr, access.TCP)
			overUDP, _ := s.onlyReply(pack(t, newQuery(dns.TypeIXFR, 7)), localAddr, access.UDP)

			assert.Equal(t, tt.want, axfr.Rcode)
			assert.Equal(t, tt.want, ixfr.Rcode)
			assert.Equal(t, tt.want, overUDP.Rcode)
		})
	}
}
