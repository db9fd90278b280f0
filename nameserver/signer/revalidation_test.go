package signer_test

import (
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// applyTampered applies a change with edited signing changes, as if the leader had not validated
// them.
func (n *node) applyTampered(op record.Op, edit func(ops []record.Op) []record.Op) {
	n.t.Helper()
	n.mu.Lock()
	defer n.mu.Unlock()
	c := record.Change{Ops: []record.Op{op}}
	encoded, err := c.AppendBinary(nil)
	if err != nil {
		n.t.Fatal(err)
	}
	now := time.Now().UnixNano()
	_, more, err := n.signer.Complete([][]byte{encoded}, now)
	if err != nil {
		n.t.Fatal(err)
	}
	for i := range more {
		signing, err := record.DecodeChange(more[i])
		if err != nil {
			n.t.Fatal(err)
		}
		signing.Ops = edit(signing.Ops)
		if more[i], err = signing.AppendBinary(nil); err != nil {
			n.t.Fatal(err)
		}
	}
	n.index++
	for _, res := range n.store.Apply([]store.Entry{
		{Index: n.index, Term: 1, Time: now, Level: n.level, Changes: append([][]byte{encoded}, more...)},
	})[0] {
		if res.Status == record.Refused {
			n.t.Fatalf("the tampered change was refused: %s", res.Reason)
		}
	}
}

// RFC 4035 section 5.2: a DS that matches no key is found in the parent zone and in the child zone.
func TestRevalidationFindsDSWithoutKey(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := openWith(t, true, 60, func(o *signer.Options) { o.Leading = func() bool { return false } })
		view := n.store.View()
		zone, _ := view.FindZone(apex)
		soa := slices.Clone(view.Get(zone.ID, apex.Key(), record.TypeSOA).First())
		view.Close()
		above := record.MustName("test.")
		n.do(record.Op{Kind: record.OpZoneCreate, Owner: above, TTL: 60, Data: [][]byte{soa, nameServer}})
		n.do(record.Op{Kind: record.OpAdd, Zone: above, Owner: apex, Type: record.TypeNS, TTL: 60, Data: [][]byte{nameServer}})
		n.do(record.Op{Kind: record.OpZoneSetting, Owner: above, Type: record.ZoneDNSSEC, Data: n.policyOp("on").Data})
		ds := append([]byte{1, 2, dnssec.ECDSAP256SHA256, dnssec.DigestSHA256}, make([]byte, 32)...)
		n.do(record.Op{Kind: record.OpAdd, Zone: above, Owner: apex, Type: record.TypeDS, TTL: 60, Data: [][]byte{ds}})
		time.Sleep(time.Hour)
		found := fmt.Sprint(n.signer.Findings())
		if !strings.Contains(found, "signed.test. DS matches no key of the child zone") ||
			!strings.Contains(found, "run `eider record remove signed.test. DS`") {
			t.Errorf("unsigned child zone: %s", found)
		}
		n.do(n.policyOp("on"))
		time.Sleep(time.Hour)
		found = fmt.Sprint(n.signer.Findings())
		if !strings.Contains(found, "signed.test. DNSKEY is not signed by any key that matches the DS in the parent zone") {
			t.Errorf("signed child zone: %s", found)
		}
	})
}

// A node that is not the leader reports an error in a signed zone within an hour, and stops
// reporting it once it is fixed.
func TestRevalidationFindsInvalidSignatures(t *testing.T) {
	www := record.MustName("www.signed.test.")
	for _, tt := range []struct {
		rule, want string
		edit       func(ops []record.Op) []record.Op
	}{
		{"a wrong signature", "www.signed.test. A has an invalid signature", func(ops []record.Op) []record.Op {
			for i := range ops {
				if ops[i].Kind == record.OpSign && ops[i].Type == record.TypeA {
					ops[i].Data[0][90]++
				}
			}
			return ops
		}},
		{"a gap in the chain", "www.signed.test. has no NSEC", func(ops []record.Op) []record.Op {
			return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == record.TypeNSEC && op.Owner.Equal(www) })
		}},
		{"a DNSKEY set without its signature", "signed.test. DNSKEY has no valid signature", func(ops []record.Op) []record.Op {
			return append(ops, record.Op{Kind: record.OpSign, Flags: record.OpSigner, Zone: apex, Owner: apex, Type: record.TypeDNSKEY})
		}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var leads atomic.Bool
				n := openWith(t, true, 60, func(o *signer.Options) { o.Leading = leads.Load })
				n.do(n.policyOp("on"))
				time.Sleep(time.Hour)
				if found := n.signer.Findings(); len(found) > 0 || n.signer.Stats().Reviewed == 0 {
					t.Fatalf("%d signatures were validated again, and a valid zone has findings: %v", n.signer.Stats().Reviewed, found)
				}
				n.applyTampered(hostWithTTL("www", 60), tt.edit)
				time.Sleep(time.Hour)
				if found := n.signer.Findings(); !strings.Contains(fmt.Sprint(found), tt.want) || n.signer.Stats().Faulty != 1 {
					t.Errorf("%v\nwant %q", found, tt.want)
				}
				leads.Store(true)
				n.do(n.policyOp("on,validity=62d"))
				time.Sleep(time.Hour)
				leads.Store(false)
				time.Sleep(time.Hour)
				if found := n.signer.Findings(); len(found) > 0 {
					t.Errorf("the zone was signed again, but still has findings: %v", found)
				}
			})
		})
	}
}
