package api

import (
	"time"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file handles the members of a step that set the owners and leases of its records: expires, succeeds and as_new.

// permanent is the value of expires that ends the lease of a record without removing it.
const permanent = "never"

// hasPredecessor reports whether a step names a record that its records succeed. Generated clients send
// an empty one for none.
func (b *opBody) hasPredecessor() bool {
	return b.Succeeds != nil && *b.Succeeds != client.Predecessor{}
}

// setsOwnership reports whether a step states the owner or the lease of its records.
func (b *opBody) setsOwnership() bool { return b.Expires != "" || b.hasPredecessor() || b.AsNew }

// recordID identifies a record in a transaction.
type recordID struct {
	stepTarget
	data string
}

// predecessor returns the record that a step succeeds.
func (b *opBody) predecessor() (recordID, error) {
	name, t, err := parseOwnerAndType(b.Succeeds.Name, b.Succeeds.Type)
	if err != nil {
		return recordID{}, err
	}
	data, err := parseRecords(name, t, []string{b.Succeeds.Record}, false)
	if err != nil {
		return recordID{}, err
	}
	return recordID{stepTarget{name.Lower(), t}, string(data[0])}, nil
}

// predecessors returns the records that the steps of a transaction succeed.
func (b *changesBody) predecessors() map[recordID]bool {
	all := map[recordID]bool{}
	for i := range b.Ops {
		if !b.Ops[i].hasPredecessor() {
			continue
		}
		if id, err := b.Ops[i].predecessor(); err == nil { // stepOps reports the error
			all[id] = true
		}
	}
	return all
}

// inheritedOwnership returns the owner and the lease that the records of a step get from their predecessor.
// An automatic PTR record passes nothing on, since its successor is a manual record.
func (b *opBody) inheritedOwnership(c *endpoint.Call, view store.Reader, op *record.Op) (record.Ownership, error) {
	if !b.hasPredecessor() {
		return record.Ownership{}, nil
	}
	id, err := b.predecessor()
	if err != nil {
		return record.Ownership{}, err
	}

	data := []byte(id.data)
	stored := operator.ReadRRset(endpoint.WithWriters(view), operator.ZoneOfRRset(view, op.Zone, id.name, id.t), id.name, id.t)
	if !record.HasRData(id.t, stored.Data, data) && !record.HasRData(id.t, stored.Annotation.Disabled, data) {
		c.WarnCaller("%s %s %s no longer exists, so %s %s gets neither its owner nor its lease",
			id.name, zonefile.TypeString(id.t), zonefile.FormatRData(id.t, data), op.Name, b.Type)
	}

	ownership := stored.Ownerships.Of(id.t, data)
	if ownership.Owner == record.OwnerReverse {
		return record.Ownership{}, nil
	}
	return ownership, nil
}

// leaseEnd returns the end of the lease of a step that starts at now, in Unix seconds, or 0 for none.
func (b *opBody) leaseEnd(now int64) (int64, error) {
	if b.Expires == "" || b.Expires == permanent {
		return 0, nil
	}
	lease, err := operator.ParseExpires(b.Expires)
	if err != nil {
		return 0, endpoint.Invalidf("%v, or %s", err, permanent)
	}
	return now + int64(lease/time.Second), nil
}

// ownershipOps returns the ops that give the records of an op the lease of their step, or else the lease
// of their predecessor. New records get the owner of the predecessor, and the others keep theirs. A record
// among the predecessors of the transaction counts as new, since it has moved, and so do those of a step with as_new.
func (b *opBody) ownershipOps(c *endpoint.Call, view store.Reader, op record.Op, predecessors map[recordID]bool) ([]record.Op, error) {
	inherited, err := b.inheritedOwnership(c, view, &op)
	if err != nil {
		return nil, err
	}
	now := c.Admin.AgreedTime().Unix() + 1 // rounded up, so that no lease ends early
	end, err := b.leaseEnd(now)
	if err != nil {
		return nil, err
	}

	zone := operator.ZoneOfRRset(view, op.Zone, op.Name, op.Type)
	if !record.IsOwnable(op.Type, op.Name.Equal(zone.Apex)) {
		return nil, b.checkNoLease(&op, inherited)
	}

	var ops []record.Op
	stored := operator.ReadRRset(endpoint.WithWriters(view), zone, op.Name, op.Type)
	for _, data := range op.Data {
		current := stored.Ownerships.Of(op.Type, data)
		hasMoved := predecessors[recordID{stepTarget{op.Name.Lower(), op.Type}, string(data)}]
		isNew := hasMoved || !record.HasRData(op.Type, stored.Data, data)
		inherits := b.AsNew || (b.hasPredecessor() && isNew)

		wanted := current
		if inherits || wanted.Owner == "" {
			wanted = inherited
		}
		wanted.RData = data
		if b.Expires != "" {
			wanted.Expires = end
		}

		hasNoTerms := current.SameTerms(record.Ownership{}) && wanted.SameTerms(current)
		if b.Expires == "" && (!inherits || hasNoTerms) {
			continue
		}

		if endpoint.IsLimited(view, zone.Apex) {
			op.Zone = zone.Apex
			if err := b.requestOwnLease(c, view, &op, wanted, now); err != nil {
				return nil, err
			}
			continue
		}
		changes, err := b.changeOwnership(c, &op, current, wanted)
		if err != nil {
			return nil, err
		}
		ops = append(ops, changes...)
	}
	return ops, nil
}

// checkNoLease returns an error if a step would give a lease to records that cannot have one.
func (b *opBody) checkNoLease(op *record.Op, inherited record.Ownership) error {
	if b.Expires != "" {
		return endpoint.Invalidf("%v", record.NewReason(record.ReasonLeaseType, op.Name, op.Type))
	}
	if inherited.Expires != 0 {
		return endpoint.Invalidf("%s %s has a lease, which records of views and the name servers of a zone cannot have; "+
			"make it permanent first", b.Succeeds.Name, b.Succeeds.Type)
	}
	return nil
}

// requestOwnLease requests the lease of a record of a limited caller, whose access rules determine its
// owner. It warns if they also shorten the lease of the step. The parameter expires shortens all leases of such
// a caller, so a step cannot have a longer one.
func (b *opBody) requestOwnLease(c *endpoint.Call, view store.Reader, op *record.Op, wanted record.Ownership, now int64) error {
	options, err := c.ChangeOptions()
	if err != nil {
		return err
	}

	var seconds uint32
	if wanted.Expires != 0 {
		seconds = uint32(min(max(wanted.Expires-now, 1), int64(record.MaxLease/time.Second))) // an ended lease must not become none
	}

	limit := c.RequestLease(view, op, wanted.RData, seconds)
	if b.Expires == "" {
		return nil
	}

	granted := record.ShorterLease(seconds, limit)
	if record.ShorterLease(granted, uint32(options.Expires/time.Second)) != granted {
		return endpoint.Invalidf(`%s %s: "expires": %q is longer than the parameter expires, which limits all leases of a caller `+
			`with --own; remove the parameter, and use "expires" in each step`, op.Name, b.Type, b.Expires)
	}
	if granted != seconds {
		c.WarnCaller("%s %s expires after %v, since an access rule allows no longer lease",
			op.Name, b.Type, time.Duration(limit)*time.Second)
	}
	return nil
}

// changeOwnership returns the ops that replace the ownership of a record. With a lease in the step, the writer
// becomes the owner of a record that has none.
func (b *opBody) changeOwnership(c *endpoint.Call, op *record.Op, current, wanted record.Ownership) (ops []record.Op, err error) {
	options, err := c.ChangeOptions()
	if err != nil {
		return nil, err
	}
	writer, err := c.Caller.ResolveOwner(options.Owner)
	if err != nil {
		return nil, endpoint.Invalidf("%v", err)
	}
	if b.Expires != "" && !wanted.Excludes(writer) {
		wanted.Owner = writer
	}

	// record.SetOwnership keeps a later end, so the current lease is removed first.
	if wanted.Expires != 0 && (wanted.Expires < current.Expires || options.Expires != 0) {
		withoutLease := wanted
		withoutLease.Expires = 0
		ops = append(ops, record.SetOwnership(op.Zone, op.Name, op.Type, withoutLease))
	}
	return append(ops, record.SetOwnership(op.Zone, op.Name, op.Type, wanted)), nil
}
