package signer_test

import (
	"context"
	"encoding/binary"
	"testing"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

// Signatures of a leader whose clock is days ahead are valid immediately.
func TestSignaturesUseClusterTime(t *testing.T) {
	t.Parallel()
	const ahead = 72 * time.Hour
	n := openWith(t, true, 60, func(o *signer.Options) {
		o.Ahead = func(context.Context) (time.Duration, bool) { return -ahead, true }
	})
	n.do(n.policyOp("on"))
	view := n.store.View()
	defer view.Close()
	zone, _ := view.FindZone(apex)
	sigs := view.Content(zone.ID).Get(apex.Key(), record.TypeDNSKEY).Sigs()
	if !sigs.Next() {
		t.Fatal("the DNSKEY RRset has no signature")
	}
	begins := time.Unix(int64(binary.BigEndian.Uint32(sigs.RData()[12:])), 0) // inception is an hour before the time of signing
	if time.Since(begins) < ahead {
		t.Errorf("the signature of the DNSKEY RRset is valid from %v", begins)
	}
}
