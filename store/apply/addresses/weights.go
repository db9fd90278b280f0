package addresses

import (
	"net/netip"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// In a pool with weights, each client gets one address of each family, according to the weights
// (record.Client). The common RRset, which transfers and zone files contain, has the healthy
// address with the largest weight, so that only the selected clients reach a canary release. Next
// to it, there is an RRset for each address, including that one. A query therefore only reads
// these, at the cost of one more signature.

// splitByWeight splits the served addresses of a pool with weights. It returns the common address
// of each family, and the share of each address if a family has several.
func splitByWeight(p *record.Pool, served []netip.Addr) (common []netip.Addr, shares []Share) {
	seeds := selectionSeeds(p)
	for _, is4 := range [...]bool{true, false} {
		var family []Share
		heaviest := 0
		for _, a := range served {
			if a.Is4() != is4 {
				continue
			}
			family = append(family, Share{a, max(p.Weights[a], 1), seeds[a]})
			if n := len(family) - 1; family[n].weight > family[heaviest].weight {
				heaviest = n
			}
		}
		if len(family) > 0 {
			common = append(common, family[heaviest].Addr)
		}
		if len(family) > 1 {
			shares = append(shares, family...)
		}
	}
	return common, shares
}

// selectionSeeds returns the seeds for selecting addresses. The first IPv6 address of a group has
// the seed of its first IPv4 address, and so on. Dual-stack clients thus reach the same server by
// both families if the weights are the same.
func selectionSeeds(p *record.Pool) map[netip.Addr]record.Seed {
	seeds := make(map[netip.Addr]record.Seed)
	for _, group := range p.Groups {
		var v4 []netip.Addr
		for _, a := range group {
			if a.Is4() {
				v4 = append(v4, a)
			}
		}
		n := 0
		for _, a := range group {
			seedAddr := a
			if !a.Is4() {
				if n < len(v4) {
					seedAddr = v4[n]
				}
				n++
			}
			seeds[a] = keyformat.ShareSeed(record.SeedOf(seedAddr))
		}
	}
	return seeds
}

// ShareSets calls put for the RRset of each share. view contains the weight and seed.
func ShareSets(shares []Share, view string, put func(view string, t record.Type, data [][]byte)) {
	for _, s := range shares {
		put(keyformat.ShareView(view, s.weight, s.seed), TypeOf(s.Addr), [][]byte{s.AsSlice()})
	}
}
