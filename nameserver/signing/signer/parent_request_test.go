package signer_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

// stepText returns the text of the first next step of a kind, or "".
func (n *node) stepText(what string) string {
	status := n.status()
	steps := status.Steps(time.Now())
	if i := slices.IndexFunc(steps, func(step signer.Step) bool { return step.What == what }); i >= 0 {
		return steps[i].Text
	}
	return ""
}

func TestRequestIsShownWhileTheRolloverWaitsForCaches(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.setPolicyAndSettle("on,ksk+zsk")
		n.reportDS(requestedTag(n.status()))
		n.do(hostWithTTL("www", 86400))

		n.roll(signer.RolloverRequest{KSK: true, ZSK: true})
		time.Sleep(settleTime)
		require.Equal(t, "caches", n.status().Waits)
		assert.Contains(t, n.stepText(signer.StepDS), "ds-seen")

		n.reportDS(requestedTag(n.status()))
		assert.Empty(t, n.stepText(signer.StepDS))
	})
}

func TestTimeOfTheFirstRequestIsNotThatOfAnEarlierStep(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(hostWithTTL("www", 3600))
		n.do(n.policyOp("on,ksk+zsk,propagation=1m"))
		n.roll(signer.RolloverRequest{ZSK: true})
		time.Sleep(settleTime)

		status := n.status()
		require.True(t, status.Request.From.After(status.Until), "request at %v, next step at %v", status.Request.From, status.Until)

		time.Sleep(time.Until(status.Request.From) - time.Second)
		assert.Empty(t, n.records(apex, record.TypeCDS))
		time.Sleep(2 * time.Minute)
		assert.Len(t, n.records(apex, record.TypeCDS), 1)
	})
}

func TestFailingPollsAreShownUntilOneSucceeds(t *testing.T) {
	registry := startRegistry(t)
	registry.isDown.Store(true)
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(setParent(registry.address))
		n.setPolicyAndSettle("on")
		assert.Contains(t, n.stepText(signer.StepPoll), "SERVFAIL")
		assert.Contains(t, n.stepText(signer.StepDS), "ds-seen")

		registry.isDown.Store(false)
		n.restartAfter(0)
		time.Sleep(settleTime)
		assert.Empty(t, n.stepText(signer.StepPoll))
		assert.Contains(t, n.stepText(signer.StepDS), "automatically")
	})
}

func TestEnclosingZoneIsTheParentOnlyWithADelegation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.do(record.RemoveRRsetOp(parentApex, apex, record.TypeNS))
		n.setPolicyAndSettle("on")
		assert.Contains(t, n.stepText(signer.StepDS), "ds-seen")
		assert.Contains(t, n.stepText(signer.StepParentNS), "add NS records")

		n.do(record.ReplaceOp(parentApex, apex, record.TypeNS, 1, nameServer))
		time.Sleep(settleTime)
		assert.Len(t, n.records(parentApex, record.TypeDS), 1)
	})
}
