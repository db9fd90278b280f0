package server

import (
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup/lookuptest"
)

const expiring = `$ORIGIN long.test.
@ 60 SOA ns hostmaster 1 3600 900 7200 60
@ 60 NS ns
www 60 A 192.0.2.1
`

func TestOutdatedNodeAnswersNoQuery(t *testing.T) {
	zones := lookuptest.New()
	require.NoError(t, zones.Add("long.test", expiring))
	s, err := New(Options{View: fixed(zones)})
	require.NoError(t, err)
	query := ednsQuery("www.long.test.", dns.TypeA)

	s.SetOutdated(true)
	require.NoError(t, s.Reconfigure(Options{}))
	outdated := handle(t, s, query)
	s.SetOutdated(false)
	current := handle(t, s, query)

	assert.Equal(t, dns.RcodeServerFailure, outdated.Rcode)
	assert.Equal(t, dns.ExtendedErrorCodeInvalidData, extendedError(outdated))
	assert.Equal(t, dns.RcodeSuccess, current.Rcode)
}

// Stale answers are marked or refused as configured, only for existing zones.
func TestStale(t *testing.T) {
	zones := lookuptest.New()
	require.NoError(t, zones.Add("long.test", expiring))
	tests := []struct {
		rule  string
		stale Stale
		age   time.Duration
		qname string
		rcode int
		ede   uint16
	}{
		{rule: "no limit", stale: Stale{}, age: 1000 * time.Hour, qname: "www.long.test.", rcode: dns.RcodeSuccess, ede: 0},
		{
			rule:  "within the limit",
			stale: Stale{Limit: time.Hour},
			age:   time.Hour - time.Second,
			qname: "www.long.test.",
			rcode: dns.RcodeSuccess,
			ede:   0,
		},
		{
			rule:  "RFC 8914 4.4: marked beyond the limit",
			stale: Stale{Limit: time.Hour},
			age:   time.Hour,
			qname: "www.long.test.",
			rcode: dns.RcodeSuccess,
			ede:   dns.ExtendedErrorCodeStaleAnswer,
		},
		{
			rule:  "NXDOMAIN is marked, too",
			stale: Stale{Limit: time.Hour},
			age:   time.Hour,
			qname: "none.long.test.",
			rcode: dns.RcodeNameError,
			ede:   dns.ExtendedErrorCodeStaleAnswer,
		},
		{
			rule:  "RFC 8914 4.25: refused beyond the limit",
			stale: Stale{Limit: time.Hour, Refuse: true},
			age:   time.Hour,
			qname: "www.long.test.",
			rcode: dns.RcodeServerFailure,
			ede:   dns.ExtendedErrorCodeInvalidData,
		},
		{
			rule:  "a name in no zone is not affected",
			stale: Stale{Limit: time.Hour, Refuse: true},
			age:   time.Hour,
			qname: "www.other.test.",
			rcode: dns.RcodeRefused,
			ede:   dns.ExtendedErrorCodeNotAuthoritative,
		},
		{
			rule:  "before the EXPIRE of the zone",
			stale: Stale{Expire: true, Refuse: true},
			age:   7199 * time.Second,
			qname: "www.long.test.",
			rcode: dns.RcodeSuccess,
			ede:   0,
		},
		{
			rule:  "RFC 1035 3.3.13: after the EXPIRE of the zone",
			stale: Stale{Expire: true, Refuse: true},
			age:   7200 * time.Second,
			qname: "www.long.test.",
			rcode: dns.RcodeServerFailure,
			ede:   dns.ExtendedErrorCodeInvalidData,
		},
		{
			rule:  "the maximum age does not overflow",
			stale: Stale{Expire: true},
			age:   1<<63 - 1,
			qname: "www.long.test.",
			rcode: dns.RcodeSuccess,
			ede:   dns.ExtendedErrorCodeStaleAnswer,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s, err := New(Options{View: fixed(zones), Stale: tt.stale})
			require.NoError(t, err)
			query := ednsQuery(tt.qname, dns.TypeA)

			s.SetStale(tt.age)
			stale := handle(t, s, query)
			assert.Equal(t, tt.rcode, stale.Rcode)
			assert.Equal(t, tt.ede, extendedError(stale))

			s.SetStale(0)
			caughtUp := handle(t, s, query)
			assert.NotEqual(t, dns.ExtendedErrorCodeStaleAnswer, extendedError(caughtUp))
			assert.NotEqual(t, dns.ExtendedErrorCodeInvalidData, extendedError(caughtUp))
		})
	}
}
