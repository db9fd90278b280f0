package main

import (
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
)

// maxClaimChanges is the number of changes that claimChanges proposes at once.
const maxClaimChanges = 64

var errSharedLevel = errors.New("records that were added under a rule with --shared get no owner, since the cluster is below " +
	"feature level 7; finish the upgrade and repeat the command")

// claimChanges collects the changes that give existing records the claims of a backup or a dump.
type claimChanges struct {
	level uint16    // feature level of the cluster
	now   time.Time // start of the leases below record.AttributesLevel

	permanent, assigned writerChanges
	err                 error
}

func newClaimChanges(level uint16, now time.Time) *claimChanges {
	return &claimChanges{level: level, now: now, permanent: writerChanges{}, assigned: writerChanges{}}
}

// claimedRecord is a record of the cluster with its current claim.
type claimedRecord struct {
	zone, name record.Name
	t          record.Type
	ttl        uint32 // only needed below record.AttributesLevel
	record.Claim
}

// listedClaim returns the claim of a listed record.
func listedClaim(rec *history.Record, rdata []byte) record.Claim {
	c := record.Claim{RData: rdata, Owner: rec.OwnerID, Shared: rec.Shared}
	if !rec.Expires.IsZero() {
		c.Expires = rec.Expires.Unix()
	}
	return c
}

// add plans to give a record the claim wanted. It shortens no lease.
func (p *claimChanges) add(rec *claimedRecord, wanted record.Claim) {
	wanted = wanted.Restored(rec.Claim)
	switch {
	case wanted.SameTerms(rec.Claim) && wanted.Expires == rec.Expires:
	case p.level >= record.AttributesLevel:
		p.assigned.add(record.Writer{ID: wanted.Owner}, record.SetClaim(rec.zone, rec.name, rec.t, wanted))
	case wanted.Shared: // its owner would get a right to the name
		p.err = errSharedLevel
	default:
		p.addAgain(rec, wanted)
	}
}

// addAgain is add for clusters without record.SetClaim: the owner adds the record again.
func (p *claimChanges) addAgain(rec *claimedRecord, wanted record.Claim) {
	op := record.Op{
		Kind: record.OpAdd, Flags: record.OpKeepTTL | record.OpLenient, Zone: rec.zone,
		Owner: rec.name, Type: rec.t, TTL: rec.ttl, Data: [][]byte{rec.RData},
	}
	if wanted.Expires == 0 && rec.Expires != 0 {
		p.permanent.add(record.Writer{ID: rec.Owner}, op)
	}
	w := record.Writer{ID: wanted.Owner, Reassign: true}
	if wanted.Expires > rec.Expires {
		w.Start = p.now.Unix()
		w.Lease = uint32(min(max(wanted.Expires-w.Start, 1), int64(record.MaxLease/time.Second)))
	}
	if w.ID != rec.Owner || w.Lease != 0 {
		p.assigned.add(w, op)
	}
}

// apply proposes the changes. After a refusal, it continues with the other owners.
func (p *claimChanges) apply(propose func([]record.Change) ([]record.Result, error)) error {
	for changes := range slices.Chunk(append(p.permanent.changes(), p.assigned.changes()...), maxClaimChanges) {
		results, err := propose(changes)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(results, func(res record.Result) bool { return res.Status == record.Refused }); i >= 0 {
			p.err = errors.New(results[i].Reason)
		}
	}
	return p.err
}

// writerChanges groups ops by their writer.
type writerChanges map[record.Writer][]record.Op

func (m writerChanges) add(w record.Writer, op record.Op) { m[w] = append(m[w], op) }

// changes returns the ops as changes of a limited size.
func (m writerChanges) changes() (changes []record.Change) {
	for w, ops := range m {
		for part := range chunkOps(ops) {
			change := record.Change{Ops: part}
			change.SetWriter(w)
			changes = append(changes, change)
		}
	}
	return changes
}
