package signer_test

import (
	"testing"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// soaOp replaces the SOA record with one that has other TTLs, in seconds.
func soaOp(ttl, minimum uint32) record.Op {
	soa := storetest.RData(record.TypeSOA, "ns.signed.test. host.signed.test. 1 3600 900 604800 %d", minimum)
	return record.Op{
		Kind: record.OpReplaceRRset,
		Name: apex,
		Type: record.TypeSOA,
		TTL:  ttl,
		Data: [][]byte{soa},
	}
}

// hostWithTTL replaces the A record of a name. The TTL is in seconds.
func hostWithTTL(label string, ttl uint32) record.Op {
	op := add(label, 1)
	op.Kind = record.OpReplaceRRset
	op.TTL = ttl
	return op
}

// RFC 7583 section 3.2.1: a rollover step waits until resolvers have dropped what was served
// before, even if the zone has lower TTLs now.
func TestRolloverWaitsForCachedTTLs(t *testing.T) {
	t.Parallel()
	const on = "on,ksk+zsk,propagation=1s"
	for _, tt := range []struct {
		rule   string
		do     func(n *node)
		next   string
		waited time.Duration // at least
	}{
		{"a record whose TTL was reduced from 3 h to 1 s before signing", func(n *node) {
			n.do(hostWithTTL("www", 10800))
			n.do(hostWithTTL("www", 1))
			n.do(n.policyOp(on))
		}, "ask", 3 * time.Hour},
		{"a record that was removed before signing", func(n *node) {
			n.do(hostWithTTL("www", 10800))
			n.do(record.Op{Kind: record.OpRemoveName, Name: record.MustName("www.signed.test.")})
			n.do(n.policyOp(on))
		}, "ask", 3 * time.Hour},
		{"RFC 2308 section 5: the absence of a DNSKEY RRset", func(n *node) {
			n.do(soaOp(7200, 7200))
			n.do(soaOp(1, 1))
			n.do(n.policyOp(on))
		}, "ask", 2 * time.Hour},
		{"the DNSKEY RRset with the TTL of a former SOA", func(n *node) {
			n.do(n.policyOp(on))
			testenv.Until(n.t, "a DS is requested", func() bool { return requestedTag(n.status()) != 0 })
			if err := n.signer.SawDS(n.t.Context(), apex, []uint16{requestedTag(n.status())}, time.Second); err != nil {
				n.t.Fatal(err)
			}
			n.do(soaOp(3600, 1))
			n.do(soaOp(1, 1))
			n.roll(signer.RolloverRequest{ZSK: true})
		}, "resign", time.Hour},
		{"the DNSKEY RRset of an earlier period in which the zone was signed", func(n *node) {
			n.do(soaOp(3600, 1))
			n.do(n.policyOp(on))
			n.do(n.policyOp("off,force"))
			testenv.Until(n.t, "the zone is unsigned", func() bool { _, err := n.signer.Status(apex); return err != nil })
			n.do(soaOp(1, 1))
			n.do(n.policyOp(on))
		}, "ask", time.Hour},
		{
			"the DNSKEY RRset of the previous server",
			func(n *node) { n.importSignedZone(3600); n.roll(signer.RolloverRequest{ZSK: true}) }, "resign", time.Hour,
		},
		{
			"the same, of a zone that was loaded without it",
			func(n *node) { n.importSignedZone(0); n.roll(signer.RolloverRequest{ZSK: true}) }, "resign", time.Hour,
		},
		{"the NS records that lead to the previous server", func(n *node) {
			n.do(record.Op{
				Kind: record.OpReplaceRRset,
				Name: apex,
				Type: record.TypeNS,
				TTL:  7200,
				Data: [][]byte{nameServer},
			})
			n.importSignedZone(3600)
			n.roll(signer.RolloverRequest{ZSK: true})
		}, "resign", 3 * time.Hour},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			t.Parallel()
			n := open(t, true, 1)
			begin := time.Now()
			tt.do(n)
			testenv.Until(n.t, "the rollover waits", func() bool {
				st := n.status()
				return st.Next == tt.next && st.Until.Sub(begin) >= tt.waited-time.Second && st.Until.Sub(begin) < tt.waited+time.Minute
			})
			n.verify("meanwhile")
		})
	}
}

// Operators schedule the DS for the time that they see right after they enable signing.
func TestFirstStatusIncludesCachedTTLs(t *testing.T) {
	t.Parallel()
	n := open(t, true, 1)
	begin := time.Now()
	n.do(hostWithTTL("www", 10800))
	n.do(hostWithTTL("www", 1))
	n.do(n.policyOp("on,propagation=1s"))
	if wait := n.status().Until.Sub(begin); wait < 3*time.Hour-time.Minute {
		t.Errorf("the DS is announced in %v, but an unsigned record may be cached for 3h", wait)
	}
}

func (n *node) roll(which signer.RolloverRequest) {
	n.t.Helper()
	if err := n.signer.Roll(n.t.Context(), apex, which); err != nil {
		n.t.Fatal(err)
	}
}

// importSignedZone imports a signed zone whose DNSKEY RRset has this TTL in seconds; 0 means a
// zone without that RRset.
func (n *node) importSignedZone(ttl uint32, options ...func(*dnssec.Zone)) {
	n.t.Helper()
	keys := generateKeys(n.t)
	if ttl > 0 {
		n.signElsewhere(apex, ttl, keys, options...)
	}
	if err := n.signer.Import(n.t.Context(), apex, keys); err != nil {
		n.t.Fatal(err)
	}
	n.do(n.policyOp("on,ksk+zsk,propagation=1s"))
}
