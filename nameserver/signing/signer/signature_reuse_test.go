package signer_test

import (
	"fmt"
	"math/rand/v2"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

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
		require.NoError(n.t, c.Add(record.MustName(owner), t, ttl, data))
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

// changeSomeHosts changes the address or the TTL of a few hosts, and removes a few.
func changeSomeHosts(r *rand.Rand, list map[string]testHost) {
	oneIn := func(in int) bool { return r.IntN(in) == 0 }
	for name, h := range list {
		switch {
		case oneIn(30):
			h.last++
		case oneIn(30):
			h.ttl++
		case oneIn(30):
			h.hasTwoAddresses = true
		case oneIn(30):
			delete(list, name)
			continue
		}

		list[name] = h
	}
}

// A large load reuses the signatures of unchanged RRsets, but none of changed or no longer
// authoritative data.
func TestLargeReloadKeepsSignatures(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	t.Parallel()

	for seed, policy := range []string{"on", "on,nsec3"} {
		t.Run(policy, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				r := rand.New(rand.NewPCG(uint64(seed), 0))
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
					isSignedInSteps := false
					load := draft.Load{Signing: func(string) { isSignedInSteps = true }}
					res, err := load.Run(t.Context(), proposer(n.propose), n.zoneOfHosts(list, cuts))
					require.NoError(t, err)
					require.Equal(t, record.OK, res.Status)
					require.True(t, isSignedInSteps)

					report, err := n.signer.Check(apex)
					require.NoError(t, err)
					require.Empty(t, report.Problems)
					return int(n.signer.Stats().Signatures - before), report.Signatures
				}

				load(1300)
				changeSomeHosts(r, list)
				delete(cuts, 1)
				cuts[3] = true // the names below it were signed

				made, all := load(750)

				assert.LessOrEqual(t, made, all*2/3, "new signatures out of %d", all)
			})
		})
	}
}
