package signer

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/dnssec/rollover"
)

func TestOnlyASoleSignerRequestsTheRemovalOfTheDS(t *testing.T) {
	for name, isSoleSigner := range map[string]bool{"both keys are the cluster's": true, "one key is another signer's": false} {
		t.Run(name, func(t *testing.T) {
			leaving := State{Roll: rollover.New(0)}
			leaving.Roll.Keys = []rollover.Key{{ID: 0, KSK: true}, {ID: 1, KSK: true, Other: !isSoleSigner}}
			leaving.Roll.DNSKEY = []rollover.Version{{Keys: 0b11}}

			assert.Equal(t, isSoleSigner, leaving.publishesDeleteCDS())
		})
	}
}
