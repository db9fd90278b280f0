package peer

import (
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// Kinds lists the servers to compare with. Like Eider, they are configured with minimal responses,
// a UDP limit of 1232 bytes, no rate limit and no cookies.
var Kinds = []Kind{
	kind(otherservers.NSD, otherservers.Setup{Quiet: true, Options: `  minimal-responses: yes
  ipv4-edns-size: 1232
  tcp-count: 100
  tcp-timeout: 60
  tcp-query-count: 0
  answer-cookie: no
`}),
	kind(otherservers.Knot, otherservers.Setup{Quiet: true, Options: `  tcp-idle-timeout: 60
  tcp-max-clients: 100
  udp-max-payload: 1232
`, Config: `template:
  - id: default
    semantic-checks: off
    zonefile-sync: -1
    zonefile-load: whole
    journal-content: none
`}),
	kind(otherservers.BIND, otherservers.Setup{Quiet: true, Options: `  allow-query { any; };
  notify no;
  minimal-responses yes;
  zero-no-soa-ttl no;
  edns-udp-size 1232;
  max-udp-size 1232;
  answer-cookie no;
  check-names primary ignore;
  check-names secondary ignore;
  check-integrity no;
  check-mx ignore;
  check-mx-cname ignore;
  check-srv-cname ignore;
  check-sibling no;
  check-wildcard no;
  check-spf ignore;
  max-records-per-type 0;
  max-types-per-name 0;
`}),
}

// Secondaries lists common secondary servers, with their default zone checks.
var Secondaries = []Kind{
	kind(otherservers.NSD, otherservers.Setup{}),
	kind(otherservers.Knot, otherservers.Setup{}),
	kind(otherservers.BIND, otherservers.Setup{Options: `  notify no;
  serial-query-rate 1000;
  transfers-in 40;
  transfers-per-ns 40;
  tcp-clients 200;
`}),
	kind(otherservers.PowerDNS, otherservers.Setup{Options: `secondary=yes
retrieval-threads=8
query-local-address=127.0.0.1
`}),
}

func kind(m *otherservers.Make, setup otherservers.Setup) Kind {
	return Kind{Name: m.Name, Program: m.Program, make: m, setup: setup}
}
