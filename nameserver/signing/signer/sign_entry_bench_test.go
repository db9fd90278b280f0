package signer_test

import (
	"fmt"
	"testing"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// BenchmarkComplete measures signing a change that adds a name, including the validation before it
// is proposed.
func BenchmarkComplete(b *testing.B) {
	for _, words := range []string{"on", "on,ed25519", "on,nsec3"} {
		b.Run(words, func(b *testing.B) {
			n := open(b, true, 60)
			n.do(n.policyOp(words))
			for i := range 200 {
				n.do(hostWithTTL(fmt.Sprintf("h%d", i), 60))
			}
			c := record.Change{Ops: []record.Op{hostWithTTL("h77x", 60)}}
			encoded, err := c.AppendBinary(nil)
			if err != nil {
				b.Fatal(err)
			}
			b.ReportAllocs()
			for b.Loop() {
				if _, _, err := n.signer.Complete([][]byte{encoded}, time.Now().UnixNano()); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}

// BenchmarkInitialSigning signs a zone of 5,000 hosts with NSEC3 in steps, until it publishes its
// keys.
func BenchmarkInitialSigning(b *testing.B) {
	b.ReportAllocs()
	var signatures uint64
	for b.Loop() {
		b.StopTimer()
		n := open(b, true, 60)
		if _, err := (draft.Load{}).Run(b.Context(), proposer(n.propose), n.zoneWithHosts(5000)); err != nil {
			b.Fatal(err)
		}
		b.StartTimer()
		n.do(n.policyOp("on,nsec3"))
		testenv.Until(n.t, "the zone is signed", func() bool { return n.status().State == signer.StateSigned })
		signatures += n.signer.Stats().Signatures
	}
	b.ReportMetric(float64(signatures)/float64(b.N), "signatures/op")
}
