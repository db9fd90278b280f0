package restore

import (
	"github.com/eider-dns/eider/store/record"
)

// ownedRecord is a record of the cluster with its current ownership.
type ownedRecord struct {
	Zone, Name record.Name
	Type       record.Type
	record.Ownership
}

// ownershipChanges collects the ops that give existing records the owners and leases of a backup, by
// the owner that writes them.
type ownershipChanges map[record.OwnerID][]record.Op

// add plans to give a record the wanted owner and lease. It shortens no lease.
func (c ownershipChanges) add(rec *ownedRecord, wanted record.Ownership) {
	wanted = wanted.Restored(rec.Ownership)
	if !wanted.SameTerms(rec.Ownership) || wanted.Expires != rec.Expires {
		c[wanted.Owner] = append(c[wanted.Owner], record.SetOwnership(rec.Zone, rec.Name, rec.Type, wanted))
	}
}

// list returns the ops as changes of a limited size.
func (c ownershipChanges) list() (changes []record.Change) {
	for owner, ops := range c {
		for part := range chunkOps(ops) {
			change := record.Change{Ops: part}
			change.SetWriter(record.Writer{ID: owner})
			changes = append(changes, change)
		}
	}
	return changes
}
