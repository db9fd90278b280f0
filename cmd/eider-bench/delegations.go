package main

import (
	"bufio"
	"crypto/sha256"
	"fmt"
	"math/rand/v2"
	"path/filepath"

	"github.com/miekg/dns"
)

// registryZone is a zone of delegations with two name servers each. Every fourth has a DS record.
type registryZone struct {
	delegations int
	ttl         int // of all records and of negative responses, in seconds
}

const (
	registryApex = "bench.test."
	// defaultDelegations is the default of -delegations.
	defaultDelegations = 200_000
	// hosters is the number of different NS RRsets.
	hosters = 1000
)

// registryMix is the query mix of a registry.
var registryMix = []share{{referral, 50}, {nxdomain, 50}}

// delegationName returns the name of delegation i, which need not exist.
func delegationName(i int) string { return "d-" + scramble(uint32(i)) + "." + registryApex }

func nameServer(i, n int) string { return fmt.Sprintf("ns%d.hoster%d.example.", n, i%hosters) }

// dsText returns the rdata of a DS record for a name.
func dsText(name string) string {
	digest := sha256.Sum256([]byte(name))
	return fmt.Sprintf("%d 13 2 %X", int(digest[0])<<8|int(digest[1]), digest)
}

func (z registryZone) write(path string) error {
	return writeFile(path, func(w *bufio.Writer) {
		fmt.Fprintf(w, "$ORIGIN %s\n$TTL %d\n@ SOA ns1 hostmaster 1 3600 900 1209600 %[2]d\n", registryApex, z.ttl)
		fmt.Fprint(w, "@ NS ns1\n@ NS ns2\nns1 A 192.0.2.1\nns2 A 192.0.2.2\n")
		for i := range z.delegations {
			name := delegationName(i)
			fmt.Fprintf(w, "%s NS %s\n%[1]s NS %[3]s\n", name, nameServer(i, 1), nameServer(i, 2))
			if i%4 == 0 {
				fmt.Fprintf(w, "%s DS %s\n", name, dsText(name))
			}
		}
	})
}

// query returns a random query for a referral, or for a name that does not exist.
func (z registryZone) query(r *rand.Rand, k queryKind) query {
	if k == nxdomain {
		name := "x-" + scramble(r.Uint32()) + "." + registryApex
		return query{name: name, qtype: dns.TypeA, rcode: dns.RcodeNameError, negative: registryApex}
	}
	i := r.IntN(z.delegations)
	cut := delegationName(i)
	return query{name: "www." + cut, qtype: dns.TypeA, referral: sorted(cut+" NS "+nameServer(i, 1), cut+" NS "+nameServer(i, 2))}
}

// dataset writes the zone file into dir, unless an earlier run left it.
func (z registryZone) dataset(dir string) (*dataset, error) {
	const file = "bench.test.zone"
	d := &dataset{name: "registry", query: z.query, count: max(100_000, min(z.delegations, 1_000_000))}
	d.dir = filepath.Join(dir, fmt.Sprintf("zones-registry-%d-%d", z.delegations, z.ttl))
	d.zones = []zone{{registryApex, filepath.Join(d.dir, file)}}
	d.known = z.query(rand.New(rand.NewPCG(3, 4)), referral)
	return d, generateOnce(d.dir, func(dir string) error { return z.write(filepath.Join(dir, file)) })
}
