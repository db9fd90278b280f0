package signer_test

import (
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

// A zone that is too large to be validated in one entry publishes its first keys only after it was
// validated in steps, and not while it contains an invalid signature.
func TestLargeZoneIsValidatedBeforeItPublishesKeys(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}

	synctest.Test(t, func(t *testing.T) {
		var leads atomic.Bool
		n := openWith(t, true, 60, func(o *signer.Options) { o.Leading = leads.Load })
		const names, each = 10_500, 3500

		for i := 0; i < names; i += each {
			var ops []record.Op
			for j := i; j < min(names, i+each); j++ {
				ops = append(ops, hostWithTTL(fmt.Sprintf("h%d", j), 60))
			}
			n.do(ops...)
		}

		n.do(n.policyOp("on"))
		n.applyTampered(hostWithTTL("www", 60), func(ops []record.Op) []record.Op {
			for i := range ops {
				if ops[i].Kind == record.OpSign && ops[i].Type == record.TypeA {
					ops[i].Data[0][3]++ // number of labels
				}
			}
			return ops
		})

		leads.Store(true)
		time.Sleep(time.Hour)
		require.Equal(t, signer.StateSigning, n.status().State)
		require.Contains(t, fmt.Sprint(n.signer.Findings()), "www.signed.test. A has an invalid signature")

		www := hostWithTTL("www", 60)
		www.Kind = record.OpRemove
		n.do(www)
		for i := 0; i < 120 && n.status().State != signer.StateSigned; i++ { // not longer, since the leader revalidates a signed zone
			time.Sleep(time.Minute)
		}
		assert.Equal(t, signer.StateSigned, n.status().State)
		assert.Empty(t, n.signer.Findings())
	})
}
