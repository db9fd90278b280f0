package signer_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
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
	require.NoError(n.t, err)
	now := time.Now().UnixNano()
	_, more, err := n.signer.Complete([][]byte{encoded}, now)
	require.NoError(n.t, err)

	for i := range more {
		signing, err := record.DecodeChange(more[i])
		require.NoError(n.t, err)
		signing.Ops = edit(signing.Ops)
		more[i], err = signing.AppendBinary(nil)
		require.NoError(n.t, err)
	}

	n.index++
	entry := store.Entry{Index: n.index, Term: 1, Time: now, Level: n.level, Changes: append([][]byte{encoded}, more...)}
	for _, res := range n.store.Apply([]store.Entry{entry})[0] {
		require.NotEqual(n.t, record.Refused, res.Status, "the tampered change was refused: %s", res.Reason)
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

		parentZone := record.MustName("test.")
		n.do(record.CreateZoneOp(parentZone, 60, [][]byte{soa, nameServer}))
		n.do(record.AddOp(parentZone, apex, record.TypeNS, 60, nameServer))
		n.do(record.Op{Kind: record.OpZoneSetting, Name: parentZone, Type: record.ZoneDNSSEC, Data: n.policyOp("on").Data})

		ds := append([]byte{1, 2, dnssec.ECDSAP256SHA256, dnssec.DigestSHA256}, make([]byte, 32)...)
		n.do(record.AddOp(parentZone, apex, record.TypeDS, 60, ds))
		time.Sleep(time.Hour)
		found := fmt.Sprint(n.signer.Findings())
		assert.Contains(t, found, "signed.test. DS matches no key of the child zone", "unsigned child zone")
		assert.Contains(t, found, "run `eider record remove signed.test. DS`")

		n.do(n.policyOp("on"))
		time.Sleep(time.Hour)
		found = fmt.Sprint(n.signer.Findings())
		assert.Contains(t, found, "signed.test. DNSKEY is not signed by any key that matches the DS in the parent zone",
			"signed child zone")
	})
}

// A node that is not the leader reports an error in a signed zone within an hour, and stops
// reporting it once it is fixed.
func TestRevalidationFindsInvalidSignatures(t *testing.T) {
	www := record.MustName("www.signed.test.")
	tests := []struct {
		rule, want string
		edit       func(ops []record.Op) []record.Op
	}{
		{
			rule: "a wrong signature",
			want: "www.signed.test. A has an invalid signature",
			edit: func(ops []record.Op) []record.Op {
				for i := range ops {
					if ops[i].Kind == record.OpSign && ops[i].Type == record.TypeA {
						ops[i].Data[0][90]++
					}
				}
				return ops
			},
		},
		{
			rule: "a gap in the chain",
			want: "www.signed.test. has no NSEC",
			edit: func(ops []record.Op) []record.Op {
				return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == record.TypeNSEC && op.Name.Equal(www) })
			},
		},
		{
			rule: "a DNSKEY set without its signature",
			want: "signed.test. DNSKEY has no valid signature",
			edit: func(ops []record.Op) []record.Op {
				return append(ops, record.Op{Kind: record.OpSign, Flags: record.OpSigner, Zone: apex, Name: apex, Type: record.TypeDNSKEY})
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				var leads atomic.Bool
				n := openWith(t, true, 60, func(o *signer.Options) { o.Leading = leads.Load })
				n.do(n.policyOp("on"))
				time.Sleep(time.Hour)
				require.Empty(t, n.signer.Findings())
				require.NotZero(t, n.signer.Stats().Reviewed)

				n.applyTampered(hostWithTTL("www", 60), tt.edit)
				time.Sleep(time.Hour)
				assert.Contains(t, fmt.Sprint(n.signer.Findings()), tt.want)
				assert.Equal(t, 1, n.signer.Stats().Faulty)

				leads.Store(true)
				n.do(n.policyOp("on,validity=62d"))
				time.Sleep(time.Hour)
				leads.Store(false)
				time.Sleep(time.Hour)
				assert.Empty(t, n.signer.Findings(), "the zone was signed again, but still has findings")
			})
		})
	}
}
