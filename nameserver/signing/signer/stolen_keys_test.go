package signer_test

import (
	"bytes"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// stealKeys makes all current keys of the zone count as stolen.
func (n *node) stealKeys() {
	keys := n.status().Keys
	isStolen := func(s settinglist.Sealed) bool {
		return slices.ContainsFunc(keys, func(k signer.Key) bool { return bytes.HasSuffix(s.AdditionalData, k.DNSKEY) })
	}

	n.options.StolenIn = func(*store.View) func(settinglist.Sealed) bool { return isStolen }
	n.restartAfter(0)
	time.Sleep(settleTime)
}

func TestDSOfStolenKeyIsNeitherRequestedNorShown(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.do(n.policyOp("on,propagation=1s"))

		n.stealKeys()

		assert.Empty(t, n.records(apex, record.TypeCDS))
		assert.Empty(t, n.records(parentApex, record.TypeDS))
		assert.Empty(t, n.status().Keys[0].DS)
	})
}

func TestRequestForStolenKeyIsWithdrawn(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.setPolicyAndSettle("on")

		n.stealKeys()

		assert.Empty(t, n.records(apex, record.TypeCDS))
	})
}

func TestRolloverToStolenKeyCanBeReplaced(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.setPolicyAndSettle("on")
		n.rollUntilParent()
		n.stealKeys()

		n.roll(signer.RolloverRequest{KSK: true})
		time.Sleep(settleTime)
		n.reportDS(n.status().Keys[2].Tag)

		assert.Equal(t, 1, n.keysAfter(time.Hour))
	})
}
