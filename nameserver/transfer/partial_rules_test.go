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

// setRules replaces all rules.
func (s *testServer) setRules(rules ...access.Rule) {
	view := s.store.View()
	defer view.Close()

	change, err := access.Replace(view, func(*access.Rule) bool { return true }, rules)
	require.NoError(s.tb, err)
	s.store.Must(change.Ops...)
}

func TestCopyOfAViewIsReplacedAsAWhole(t *testing.T) {
	const unchangedRecord = "www.example.org. 300 IN A 192.0.2.10"
	s := newTestServer(t, Options{}, zoneText)
	plain := access.Rule{
		Zone: record.MustName("example.org."), Prefixes: []netip.Prefix{netip.MustParsePrefix("127.0.0.1/32")}, Allow: access.Transfer,
	}
	withView := plain
	withView.View = "office"
	s.setRules(withView)

	s.setRules()
	s.setRules(plain)
	s.store.Must(storetest.Add(t, "first.example.org. 60 A 192.0.2.7")...)
	s.store.Must(storetest.Add(t, "second.example.org. 60 A 192.0.2.8")...)

	fromViewSerial, _, _ := s.query(newQuery(dns.TypeIXFR, 100), localAddr, true)
	fromLaterSerial, _, _ := s.query(newQuery(dns.TypeIXFR, 101), localAddr, true)
	assert.Contains(t, texts(fromViewSerial), unchangedRecord)
	assert.NotContains(t, texts(fromLaterSerial), unchangedRecord)
}
