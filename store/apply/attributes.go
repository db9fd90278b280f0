package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// The *attributes* of an RRset are the owners and leases of its records, its comments, and its
// disabled records. They are stored apart from the served records, and ops write the two separately.
// At the end of a change, [attributeRules.settleAttributes] makes them agree, and checks the net
// effect against the owners. This applies from the feature level [record.AttributesLevel] on.

// storedRRset is an RRset with its attributes at one time.
type storedRRset struct {
	name []byte // key
	t    record.Type
	set  record.Set
	journal.StoredAttributes
}

// decodedRRset is a storedRRset that shares no memory with the tree.
type decodedRRset struct {
	t      record.Type
	served [][]byte
	ttl    uint32
	record.Attributes

	generated bool // served has the addresses of a POOL or an ALIAS
}

func (s *storedRRset) decode() decodedRRset {
	out := decodedRRset{t: s.t}
	out.served, out.ttl = recordsOf(bytes.Clone(s.set))
	out.Attributes, _ = record.DecodeAttributes(bytes.Clone(s.Ownerships), bytes.Clone(s.Note))
	return out
}

func (r *decodedRRset) serves(rdata []byte) bool { return record.HasRData(r.t, r.served, rdata) }

func (r *decodedRRset) has(rdata []byte) bool {
	return r.serves(rdata) || record.HasRData(r.t, r.Annotation.Disabled, rdata)
}

// servesUserData reports whether the RRset serves records of users: neither generated addresses nor
// only automatic PTR records.
func (r *decodedRRset) servesUserData() bool {
	return !r.generated &&
		slices.ContainsFunc(r.served, func(d []byte) bool { return r.Ownerships.Of(r.t, d).Owner != record.OwnerReverse })
}

func (r *decodedRRset) hasRecords() bool { return len(r.served)+len(r.Annotation.Disabled) > 0 }

// storedIn reads an RRset and its attributes from the tree. A zone has two IDs in its keys: content
// for its records, and attributesID for their attributes ([record.ZoneAttributesID]).
func storedIn(root *btree.Node, content, attributesID uint32, name []byte, t record.Type) *storedRRset {
	return &storedRRset{name, t, nameindex.SetIn(root, content, name, t), journal.AttributesIn(root, attributesID, name, t)}
}

// settleAttributes calls [attributeRules.settleRRset] for each RRset of z that the change has written
// or replaced. It is the main step of [attributeRules.checkOwners].
func (ar *attributeRules) settleAttributes(z *zoneState) error {
	if ar.attributes.idOf(z) == 0 {
		return nil
	}

	var before []*storedRRset
	if z.isNew() {
		before = ar.attributes.replacedRRsets(z)
	} else {
		before = ar.attributes.writtenRRsets(z)
	}
	for _, was := range before {
		if err := ar.settleRRset(z, was); err != nil {
			return err
		}
	}

	if !ar.attributes.anyOwnership() {
		return nil
	}
	return ar.guards.checkPermanentRecords(z)
}

// detach copies the values, which later writes to the tree may move.
func (s *storedRRset) detach() {
	s.set = bytes.Clone(s.set)
	s.Ownerships = bytes.Clone(s.Ownerships)
	s.Note = bytes.Clone(s.Note)
}

// settleRRset drops the attributes of records that are gone, and refuses changes of the records of
// other owners.
func (ar *attributeRules) settleRRset(z *zoneState, previous *storedRRset) error {
	ref := rrsetRef{z, previous.name, previous.t}
	attributesID := ar.attributes.idOf(z)
	current := storedIn(ar.tree.Root, z.id, attributesID, ref.name, ref.t)

	// Nobody owned the RRset, and it has no attributes to drop.
	if len(previous.Ownerships)+len(current.Ownerships)+len(current.Note) == 0 {
		return nil
	}
	was := previous.decode()
	is := current.decode()

	// A user may have disabled a record since the leader planned an automatic PTR record.
	isAutomatic := ar.ch.writer.ID == record.OwnerReverse
	if isAutomatic && len(was.Annotation.Disabled) > 0 && len(record.WithoutRDataFold(ref.t, is.served, was.served)) > 0 {
		return refuse(record.ReasonRRsetExists, ref.ownerName(), ref.t)
	}

	stored := is.Attributes
	if ar.rrsets.isGenerated(ref) {
		is.served = nil // they belong to their POOL or ALIAS
		was.generated = bytes.Equal(previous.set, current.set)
	} else if was.hasRecords() && !is.hasRecords() && slices.Equal(was.Annotation.Comments, is.Annotation.Comments) {
		// Comments go with the last record, unless this change has written them.
		is.Annotation.Comments = nil
	}
	is.alignAttributes(z)

	if err := ar.checkSettled(ref, &was, &is); err != nil {
		return err
	}

	// alignAttributes only removes ownerships, so an equal count means an equal list.
	if len(is.Ownerships) != len(stored.Ownerships) {
		if err := ar.attributes.writeOwnership(ref, stored.Ownerships, is.Ownerships); err != nil {
			return err
		}
	}
	if is.Annotation.Equal(&stored.Annotation) {
		return nil
	}
	return ar.attributes.writeCommentsAndDisabled(attributesID, ref.ownerName(), ref.name, ref.t, &is.Annotation)
}

// alignAttributes makes the attributes of an RRset in z agree with its records.
func (r *decodedRRset) alignAttributes(z *zoneState) {
	// A record is served or disabled, never both.
	r.Annotation.Disabled = record.WithoutRDataFold(r.t, r.Annotation.Disabled, r.served)

	// An RRset has one TTL.
	mayChangeTTL := z.writes.has(clientRecords|clientAttributes) || z.isNew()
	if len(r.Annotation.Disabled) > 0 && r.servesUserData() && mayChangeTTL {
		r.Annotation.TTL = r.ttl
	}

	r.Ownerships = slices.DeleteFunc(slices.Clone(r.Ownerships), func(c record.Ownership) bool { return !r.has(c.RData) })
}

// checkSettled checks the net effect on an RRset against its owners. If the zone has guards, which
// are conditions that its records must meet, it also refuses new leases of disabled records.
// [guardRules.check] checks the guards in all other respects.
func (ar *attributeRules) checkSettled(ref rrsetRef, was, is *decodedRRset) error {
	// Owners are not protected against the signer and the primary.
	byClient := ref.z.writes.has(clientRecords | clientAttributes)
	isExempt := ar.isMaintainedDS(ref) || ar.ch.limited.hasReplacedPTRs(ref)
	if byClient && ar.ch.enforces(record.OverrideOwners) && !isExempt {
		for _, owner := range ar.otherOwnersAffected(was, is) {
			if err := ar.ch.violateOwner(ref, ref.ownerName(), owner); err != nil {
				return err
			}
		}
	}

	if ar.ch.writer.LeaseOf(ref.t) != 0 && ar.guards.guardOf(ref.z.apexKey) != nil && leasesDisabledRecord(was, is) {
		return ar.guards.violateLeaseGuard(ref, ref.ownerName())
	}
	return nil
}

// leasesDisabledRecord reports whether a permanent record that is or was disabled has got a lease.
// checkNewLeases covers the served ones.
func leasesDisabledRecord(was, is *decodedRRset) bool {
	return slices.ContainsFunc(is.Ownerships, func(c record.Ownership) bool {
		wasPermanent := was.has(c.RData) && was.Ownerships.Of(was.t, c.RData).Expires == 0
		staysServed := was.serves(c.RData) && is.serves(c.RData)
		return c.Expires != 0 && wasPermanent && !staysServed
	})
}

// otherOwnersAffected returns the owners other than the writer whose records were removed or changed,
// or restored by an undo or a rollback.
func (ar *attributeRules) otherOwnersAffected(was, is *decodedRRset) (owners []record.OwnerID) {
	writer := ar.ch.writer.ID

	// Next to served records of users, the TTL of the disabled ones follows theirs.
	changesDisabledTTL := was.Annotation.TTL != is.Annotation.TTL && !was.servesUserData() && !is.servesUserData()

	for _, c := range was.Ownerships {
		if !c.Excludes(writer) || !was.has(c.RData) {
			continue
		}
		if _, isRemovable := slices.BinarySearch(ar.ch.removableOwners, c.Owner); isRemovable && !is.has(c.RData) {
			continue
		}

		now := is.Ownerships.Of(is.t, c.RData)
		changesOwnership := !c.SameTerms(now) || c.Expires != now.Expires
		isServed := is.serves(c.RData)
		wasServed := !record.HasRData(was.t, was.Annotation.Disabled, c.RData) // a POOL may have generated an equal address
		changesTTL := (isServed && was.ttl != is.ttl) || changesDisabledTTL
		if changesOwnership || isServed != wasServed || changesTTL {
			owners = append(owners, c.Owner)
		}
	}

	for _, c := range is.Ownerships {
		if ar.ch.restoring && c.Excludes(writer) && was.Ownerships.Of(is.t, c.RData).Owner != c.Owner {
			owners = append(owners, c.Owner)
		}
	}
	return slices.Compact(owners)
}
