package signer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// testHost is a name of a zone that is loaded repeatedly.
type testHost struct {
	group           int
	last            byte
	ttl             uint32
	hasTwoAddresses bool
}

// zoneOfHosts returns a zone with these hosts. The groups in cuts are delegated.
func (n *node) zoneOfHosts(list map[string]testHost, cuts map[int]bool) *draft.Content {
	n.t.Helper()
	c := n.zoneWithHosts(0)
	put := func(owner string, t record.Type, ttl uint32, data []byte) {
		if err := c.Add(record.MustName(owner), t, ttl, data); err != nil {
			n.t.Fatal(err)
		}
	}
	for name, h := range list {
		owner := fmt.Sprintf("%s.g%d.signed.test.", name, h.group)
		put(owner, record.TypeA, h.ttl, []byte{192, 0, 2, h.last})
		if h.hasTwoAddresses {
			put(owner, record.TypeA, h.ttl, []byte{198, 51, 100, h.last})
		}
	}
	for group := range cuts {
		put(fmt.Sprintf("g%d.signed.test.", group), record.TypeNS, 60, nameServer)
	}
	return c
}

// A large load reuses the signatures of unchanged RRsets, but none of changed or no longer
// authoritative data.
func TestExtendedLargeReloadKeepsSignatures(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	t.Parallel()
	for seed, policy := range []string{"on", "on,nsec3"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(uint64(seed), 0))
				one := func(in int) bool { return r.IntN(in) == 0 }
				n := open(t, true, 300)
				n.do(n.policyOp(policy))
				list := make(map[string]testHost)
				cuts := map[int]bool{1: true, 2: true}
				load := func(fresh int) (made, all int) {
					t.Helper()
					for range fresh {
						list[fmt.Sprintf("h%d", r.IntN(1e9))] = testHost{group: r.IntN(60), last: byte(r.IntN(256)), ttl: 60}
					}
					before := n.signer.Stats().Signatures
					asked := false
					res, err := draft.Load{Signing: func(string) {
						asked = true
					}}.Run(t.Context(), proposer(n.propose), n.zoneOfHosts(list, cuts))
					if err != nil || res.Status != record.OK || !asked {
						t.Fatalf("%+v %v, signed in steps %v", res, err, asked)
					}
					report, err := n.signer.Check(apex)
					if err != nil || len(report.Problems) > 0 {
						t.Fatalf("Check = %+v, %v; want no problems", report, err)
					}
					return int(n.signer.Stats().Signatures - before), report.Signatures
				}
				load(1300)
				for name, h := range list {
					switch {
					case one(30):
						h.last++
					case one(30):
						h.ttl++
					case one(30):
						h.hasTwoAddresses = true
					case one(30):
						delete(list, name)
						continue
					}
					list[name] = h
				}
				delete(cuts, 1)
				cuts[3] = true // the names below it were signed
				made, all := load(750)
				t.Logf("created %d of %d signatures", made, all)
				if made > all*2/3 {
					t.Errorf("created %d of %d signatures, though half of the zone is unchanged", made, all)
				}
			})
		})
	}
}
