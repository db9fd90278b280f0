package crosscheck

import (
	"net/netip"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/questions"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// zoneInto returns a generator that appends its questions to a list.
func zoneInto(asked *[]compare.Question) *questions.Zone {
	return &questions.Zone{Put: func(q compare.Question) error {
		*asked = append(*asked, q)
		return nil
	}}
}

func TestQueriesAskForTheTypesThatClientsGet(t *testing.T) {
	tests := []struct {
		name, line string
		want       uint16
	}{
		{name: "a record of a view", line: "VIEW office SRV 0 0 389 dc.test.", want: dns.TypeSRV},
		{name: "a name that a view lacks", line: "VIEW office NOTHING", want: dns.TypeA},
		{name: "an ALIAS", line: "ALIAS other.test.", want: dns.TypeAAAA},
		{name: "an ALIAS of PowerDNS", line: `TYPE65401 \# 1 00`, want: dns.TypeA},
		{name: "a LUA record", line: `TYPE65402 \# 3 001000`, want: dns.TypeTXT},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			rr, err := zonefile.ParseRR("z.test. 60 "+tt.line, zonefile.LineOptions{})
			require.NoError(t, err)
			set := record.RRset{Name: rr.Name, Type: rr.Type, Data: [][]byte{rr.Data}}
			var fromFile, fromNode []compare.Question

			require.NoError(t, zoneInto(&fromFile).Record(rr.Name, rr.Name, QueryType(rr.Type, rr.Data)))
			for listed := range history.RecordsOf(set, func(record.Type) bool { return true }) {
				require.NoError(t, putListed(zoneInto(&fromNode), rr.Name, listed))
			}

			assert.Contains(t, fromFile, compare.DNSSECQuestion(rr.Name, tt.want))
			assert.Equal(t, fromFile, fromNode)
		})
	}
}

func TestAddressesOfNodesAreRecognized(t *testing.T) {
	tests := []struct {
		name, listener, target string
		isOnThisHost, want     bool
	}{
		{name: "a local wildcard", listener: "0.0.0.0:53", target: "127.0.0.2:53", isOnThisHost: true, want: true},
		{name: "another port", listener: "0.0.0.0:53", target: "127.0.0.2:5300", isOnThisHost: true},
		{name: "another node", listener: "192.0.2.1:53", target: "192.0.2.1:53", want: true},
		{name: "the loopback address of another host", listener: "127.0.0.1:53", target: "127.0.0.1:53"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, receives(tt.listener, netip.MustParseAddrPort(tt.target), tt.isOnThisHost))
		})
	}
}
