package restore

import (
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

// maxOwnershipChanges is the number of changes that OwnershipChanges proposes at once.
const maxOwnershipChanges = 64

var errSharedLevel = errors.New("records that were added under a rule with --shared get no owner, since the cluster is below " +
	"feature level 7; finish the upgrade and repeat the command")

// OwnershipChanges collects the changes that give existing records the owners and leases of a
// backup or a dump.
type OwnershipChanges struct {
	level uint16    // feature level of the cluster
	now   time.Time // start of the leases below record.AttributesLevel

	permanent, assigned writerChanges
	err                 error
}

// NewOwnershipChanges returns an empty collection for a cluster at a feature level.
func NewOwnershipChanges(level uint16, now time.Time) *OwnershipChanges {
	return &OwnershipChanges{level: level, now: now, permanent: writerChanges{}, assigned: writerChanges{}}
}

// OwnedRecord is a record of the cluster with its current ownership.
type OwnedRecord struct {
	Zone, Name record.Name
	Type       record.Type
	TTL        uint32 // only needed below record.AttributesLevel
	record.Claim
}

// ListedOwnership returns the ownership of a listed record.
func ListedOwnership(rec *history.Record, rdata []byte) record.Claim {
	c := record.Claim{RData: rdata, Owner: rec.OwnerID, Shared: rec.Shared}
	if !rec.Expires.IsZero() {
		c.Expires = rec.Expires.Unix()
	}
	return c
}

// Add plans to give a record the wanted owner and lease. It shortens no lease.
func (c *OwnershipChanges) Add(rec *OwnedRecord, wanted record.Claim) {
	wanted = wanted.Restored(rec.Claim)
	switch {
	case wanted.SameTerms(rec.Claim) && wanted.Expires == rec.Expires:
	case c.level >= record.AttributesLevel:
		c.assigned.add(record.Writer{ID: wanted.Owner}, record.SetClaim(rec.Zone, rec.Name, rec.Type, wanted))
	case wanted.Shared: // its owner would get a right to the name
		c.err = errSharedLevel
	default:
		c.addAgain(rec, wanted)
	}
}

// addAgain is Add for clusters without record.SetClaim: the owner adds the record again.
func (c *OwnershipChanges) addAgain(rec *OwnedRecord, wanted record.Claim) {
	op := record.AddOp(rec.Zone, rec.Name, rec.Type, rec.TTL, rec.RData).WithFlags(record.OpKeepTTL | record.OpLenient)
	if wanted.Expires == 0 && rec.Expires != 0 {
		c.permanent.add(record.Writer{ID: rec.Owner}, op)
	}
	w := record.Writer{ID: wanted.Owner, Reassign: true}
	if wanted.Expires > rec.Expires {
		w.Start = c.now.Unix()
		w.Lease = uint32(min(max(wanted.Expires-w.Start, 1), int64(record.MaxLease/time.Second)))
	}
	if w.ID != rec.Owner || w.Lease != 0 {
		c.assigned.add(w, op)
	}
}

// list returns the changes in the order in which they must be applied.
func (c *OwnershipChanges) list() []record.Change {
	return append(c.permanent.changes(), c.assigned.changes()...)
}

// Apply proposes the changes. After a refusal, it continues with the other owners.
func (c *OwnershipChanges) Apply(propose func([]record.Change) ([]record.Result, error)) error {
	for changes := range slices.Chunk(c.list(), maxOwnershipChanges) {
		results, err := propose(changes)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(results, func(res record.Result) bool { return res.Status == record.Refused }); i >= 0 {
			c.err = errors.New(results[i].Reason)
		}
	}
	return c.err
}

// writerChanges groups ops by their writer.
type writerChanges map[record.Writer][]record.Op

func (c writerChanges) add(w record.Writer, op record.Op) { c[w] = append(c[w], op) }

// changes returns the ops as changes of a limited size.
func (c writerChanges) changes() (changes []record.Change) {
	for w, ops := range c {
		for part := range chunkOps(ops) {
			change := record.Change{Ops: part}
			change.SetWriter(w)
			changes = append(changes, change)
		}
	}
	return changes
}
