package signer_test

import (
	"fmt"
	"math"
	"net/netip"
	"slices"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// unsignedContent hides the signatures and chains of a zone.
type unsignedContent struct{ signed dnssec.Content }

func withoutSignatures(set record.Set, t record.Type) record.Set {
	if set == nil || t == record.TypeNSEC || t == record.TypeNSEC3 {
		return nil
	}
	unsigned := set.RRset(record.Root, t)
	unsigned.Sigs = nil
	return unsigned.Append(nil)
}

func (c unsignedContent) Get(key []byte, t record.Type) record.Set {
	return withoutSignatures(c.signed.Get(key, t), t)
}

func (c unsignedContent) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	for _, ts := range c.signed.Node(key, nil) {
		dst = append(dst, record.TypeSet{Type: ts.Type, Set: withoutSignatures(ts.Set, ts.Type)})
	}
	return dst
}

func (c unsignedContent) After(of dnssec.Owners, key, buf []byte) []byte {
	if of != dnssec.OfData {
		return nil
	}
	return c.signed.After(of, key, buf)
}

func (c unsignedContent) Before(of dnssec.Owners, key, buf []byte) []byte {
	if of != dnssec.OfData {
		return nil
	}
	return c.signed.Before(of, key, buf)
}

func (c unsignedContent) InViews(key []byte, fn func(view string, t record.Type, set record.Set)) {
	validator.InViews(c.signed, key, func(view string, t record.Type, set record.Set) { fn(view, t, withoutSignatures(set, t)) })
}

// signingOutline lists the chain of a zone and whether each RRset is signed, also in views and
// weighted pools.
func signingOutline(c dnssec.Content) (lines []string) {
	add := func(key []byte, view string, t record.Type, set record.Set) {
		owner, _ := record.NameFromKey(key)
		line := fmt.Sprintf("%v %v view=%q signed=%v", owner, t, view, set.SigCount() > 0)
		if t == record.TypeNSEC || t == record.TypeNSEC3 {
			line += fmt.Sprintf(" %d %x", set.TTL(), set.First())
		}
		lines = append(lines, line)
	}

	for key := c.After(dnssec.OfData, nil, nil); key != nil; key = c.After(dnssec.OfData, key, nil) {
		for _, ts := range c.Node(key, nil) {
			add(key, "", ts.Type, ts.Set)
		}
		validator.InViews(c, key, func(view string, t record.Type, set record.Set) { add(key, view, t, set) })
	}

	for of, t := range map[dnssec.Owners]record.Type{dnssec.OfNSEC: record.TypeNSEC, dnssec.OfNSEC3: record.TypeNSEC3} {
		for key := c.After(of, nil, nil); key != nil; key = c.After(of, key, nil) {
			add(key, "", t, c.Get(key, t))
		}
	}
	return lines
}

// signedFromScratch returns the same content as if it were signed for the first time, with a new key.
func (n *node) signedFromScratch(c dnssec.Content, denial dnssec.Denial) dnssec.Content {
	n.t.Helper()
	key, err := dnssec.GenerateKey(dnssec.ED25519, 257, nil)
	require.NoError(n.t, err)
	key.Signs = dnssec.SignsKeys | dnssec.SignsZone
	params := dnssec.Zone{Apex: apex, Keys: []dnssec.Key{key}, Published: [][]byte{key.DNSKEY}, Denial: denial}

	unsigned := unsignedContent{c}
	var all []dnssec.Touched
	for key := apex.Key(); key != nil; key = c.After(dnssec.OfData, key, nil) {
		all = append(all, dnssec.Touched{Key: key})
	}

	ops, err := params.Sign(unsigned, all, time.Now().UnixNano(), math.MaxInt)
	require.NoError(n.t, err)
	return validator.After(unsigned, ops)
}

// verifyAsFromScratch fails the test unless the zone validates, has the chain and the signed RRsets
// of the same content signed from scratch, and answers queries with signatures.
func (n *node) verifyAsFromScratch(when string, denial dnssec.Denial) {
	n.t.Helper()
	view := n.store.View()
	defer view.Close()

	zone, _ := view.FindZone(apex)
	content := view.Content(zone.ID)
	got := signingOutline(content)
	want := signingOutline(n.signedFromScratch(content, denial))
	slices.Sort(got)
	slices.Sort(want)
	require.Equal(n.t, slices.Compact(want), slices.Compact(got), when)

	n.verify(when)
	for key := apex.Key(); key != nil; key = content.After(dnssec.OfData, key, nil) {
		name, _ := record.NameFromKey(key)
		for _, clientView := range []string{"", "office"} {
			for client := range byte(8) {
				n.verifyAnswerIsSigned(when, view, name, clientView, netip.AddrFrom4([4]byte{10, client, 0, 1}))
			}
		}
	}
}

func (n *node) verifyAnswerIsSigned(when string, view *store.View, name record.Name, clientView string, from netip.Addr) {
	n.t.Helper()
	var reader lookup.Reader = view
	if clientView != "" {
		inView := &views.Reader{}
		inView.Reset(view, clientView)
		reader = inView
	}

	var pools views.PoolReader
	pools.Reset(reader, view, clientView, from, record.TypeA)
	var a lookup.Answer
	lookup.Resolve(&pools, &lookup.Question{Name: []byte(name), Type: record.TypeA, DNSSEC: true}, &a)

	for _, e := range slices.Concat(a.Answer, a.Authority) {
		if e.Set == nil || e.Type == record.TypeNS {
			continue
		}
		if !e.Sigs || e.Set.SigCount() == 0 {
			require.Failf(n.t, "unsigned RRset", "%s: %v in the response for %v to %v in view %q", when, e.Type, name, from, clientView)
		}
	}
}
