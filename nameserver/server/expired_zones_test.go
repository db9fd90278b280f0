package server

import (
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// An expired zone does not change the answers for other zones, including their ZONEVERSION (RFC
// 9660).
func TestExpiredZoneDoesNotAffectOthers(t *testing.T) {
	s := testServer(t, fixed(exampleZones(t)))
	query := packed(t, ednsQuery("www.example.org.", dns.TypeA, &dns.EDNS0_LOCAL{Code: message.OptionVersion}))
	before := s.Handle(query, nil, UDP)

	s.SetExpiredZones(map[uint32]struct{}{1 << 30: {}})

	assert.Equal(t, before, s.Handle(query, nil, UDP))
	assert.Zero(t, s.Stats().Panics)
}

// An alias into an expired zone is still returned, so that the resolver can ask other servers of
// that zone.
func TestAliasIntoExpiredZone(t *testing.T) {
	st := storetest.New(t)
	st.LoadText("$ORIGIN example.org.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\nalias 300 CNAME www.partner.test.\n",
		"$ORIGIN partner.test.\n@ 300 SOA a b 1 2 3 4 5\n@ 300 NS a\nwww 300 A 192.0.2.1\n")
	v := st.View()
	partner, _ := v.FindZone(record.MustName("partner.test."))
	v.Close()

	tests := []struct {
		name, qname string
		expired     bool
		rcode       int
		answer      string
	}{
		{name: "alias before the expiry", qname: "alias.example.org.", answer: "www.partner.test. 192.0.2.1"},
		{name: "target before the expiry", qname: "www.partner.test.", answer: "192.0.2.1"},
		{name: "alias after the expiry", qname: "alias.example.org.", expired: true, answer: "www.partner.test."},
		{name: "target after the expiry", qname: "www.partner.test.", expired: true, rcode: dns.RcodeServerFailure},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := testServer(t, func() View { return st.View() })
			if tt.expired {
				s.SetExpiredZones(map[uint32]struct{}{partner.ID: {}})
			}

			r := handle(t, s, addressQuery(tt.qname))

			assert.Equal(t, tt.rcode, r.Rcode)
			assert.Equal(t, tt.answer, answerData(r))
		})
	}
}
