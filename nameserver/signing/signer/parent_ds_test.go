package signer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

func TestDeletionOfChildLeavesParentOfAnotherSignerUnchanged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.setPolicyAndSettle("on")
		n.signElsewhere(parentApex, 1, generateKeys(t))
		serial := n.serialOf(parentApex)

		n.do(record.DeleteZoneOp(apex).WithFlags(record.OpLenient))

		assert.Equal(t, serial, n.serialOf(parentApex))
	})
}

func TestChildIsSecureOnlyBelowASignedParent(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.setPolicyAndSettle("on")
		assert.False(t, n.status().Secure)
		assert.Equal(t, "test.", n.status().UnsignedParent)

		n.signParentZone()
		assert.True(t, n.status().Secure)
	})
}

func TestGeneratedDSDoesNotReturnAfterARollover(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.setPolicyAndSettle("on")
		old := n.records(parentApex, record.TypeDS)
		n.roll(signer.RolloverRequest{KSK: true})
		time.Sleep(settleTime)
		current := n.records(parentApex, record.TypeDS)

		result := n.tryChange(record.ReplaceOp(parentApex, apex, record.TypeDS, 1, old...))

		assert.Contains(t, result.Reason, "was skipped")
		assert.Equal(t, current, n.records(parentApex, record.TypeDS))
	})
}
