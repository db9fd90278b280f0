package transfer

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// setViewRules replaces the rules that have a view.
func (b *testServer) setViewRules(rules ...access.Rule) {
	view := b.store.View()
	defer view.Close()

	change, err := access.Replace(view, (*access.Rule).AltersTransfers, rules)
	require.NoError(b.tb, err)
	b.store.Must(change.Ops...)
}

func TestCopyOfAViewIsReplacedAsAWhole(t *testing.T) {
	const unchangedRecord = "www.example.org. 300 IN A 192.0.2.10"
	b := newTestServer(t, Options{}, zoneText)
	b.setViewRules(access.Rule{
		Zone: record.MustName("example.org."), Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")},
		Allow: access.Transfer, View: "office",
	})

	b.setViewRules()
	b.store.Must(storetest.Add(t, "first.example.org. 60 A 192.0.2.7")...)
	b.store.Must(storetest.Add(t, "second.example.org. 60 A 192.0.2.8")...)

	fromViewSerial, _, _ := b.query(newQuery(dns.TypeIXFR, 100), localAddr, true)
	fromLaterSerial, _, _ := b.query(newQuery(dns.TypeIXFR, 101), localAddr, true)
	assert.Contains(t, texts(fromViewSerial), unchangedRecord)
	assert.NotContains(t, texts(fromLaterSerial), unchangedRecord)
}
