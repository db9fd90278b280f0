package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestAddressesOfTheNodesKeepTheirTTL(t *testing.T) {
	t.Parallel()
	const (
		https   = record.OwnerHTTPS
		address = "dns 300 A 192.0.2.1"
	)

	level := record.LatestLevel()
	replace := ownerOps(t, "replace "+address)
	steps := func(text string) record.Change { return record.Change{Level: level, Ops: ownerOps(t, text)} }

	tests := []struct {
		rule       string
		owner      record.OwnerID
		change     record.Change
		wantStatus record.Status
		wantTTL    uint32
	}{
		{rule: "a replacement", owner: https, change: record.Change{Level: level, Ops: replace}, wantStatus: record.Unchanged, wantTTL: 20},
		{
			rule:       "at any name of the nodes",
			owner:      record.OwnerNodes,
			change:     record.Change{Level: level, Ops: replace},
			wantStatus: record.Unchanged,
			wantTTL:    20,
		},
		{
			rule:       "a removal and an addition",
			owner:      https,
			change:     steps("clear dns; add " + address),
			wantStatus: record.Unchanged,
			wantTTL:    20,
		},
		{
			rule:       "a further address",
			owner:      https,
			change:     steps("replace " + address + "; add dns 300 A 192.0.2.9"),
			wantStatus: record.OK,
			wantTTL:    20,
		},
		{
			rule:       "a load",
			owner:      https,
			change:     record.Change{Level: level, Ops: loadOps(t, 2, address, "new 60 A 192.0.2.9")},
			wantStatus: record.OK,
			wantTTL:    20,
		},
		{rule: "an override sets it", owner: https, change: steps("replace " + address + "; force"), wantStatus: record.OK, wantTTL: 300},
		{
			rule:       "another address is refused",
			owner:      https,
			change:     steps("replace dns 300 A 192.0.2.9"),
			wantStatus: record.Refused,
			wantTTL:    20,
		},
		{
			rule:       "other owners refuse it",
			owner:      "git",
			change:     record.Change{Level: level, Ops: replace},
			wantStatus: record.Refused,
			wantTTL:    20,
		},
		{
			rule:       "earlier levels refuse it",
			owner:      https,
			change:     record.Change{Level: record.NodesTTLLevel - 1, Ops: replace},
			wantStatus: record.Refused,
			wantTTL:    20,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.change.Level)
			s.Must(loadOps(t, 1)...)
			applyAs(s, record.Writer{ID: tt.owner}, ownerOps(t, "add dns 20 A 192.0.2.1"))

			res := s.Apply(tt.change)[0]

			assert.Equal(t, tt.wantStatus, res.Status, res.Reason)
			assert.Equal(t, ownedRecord{ttl: tt.wantTTL, owner: tt.owner}, ownedRecords(t, s)["dns A 192.0.2.1"])
		})
	}
}
