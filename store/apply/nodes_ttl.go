package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// The leader gives the addresses of the nodes a short TTL, so that resolvers soon forget a failed node.
// Up to release 1.2.0, those of `eider https` had a TTL of 300 seconds, which zone files and programs
// had to repeat. To keep such writers working, the cluster ignores their TTL where the owner of the
// addresses would otherwise refuse the whole change.

// keepNodesTTL restores the TTL of the addresses of the nodes if a change of another writer has raised it.
func (ar *automaticRecords) keepNodesTTL(z *zoneState) error {
	if ar.level < record.NodesTTLLevel || !z.isLive() || !z.writes.has(clientRecords) {
		return nil
	}

	// An override and an undo ask for exactly their TTL.
	if ar.ch.overrides(record.OverrideOwners) || ar.ch.restoring {
		return nil
	}

	for _, previous := range ar.candidatesForNodesTTL(z) {
		if !previous.hasNodesOfOthers(ar.ch.writer.ID) {
			continue
		}

		ref := rrsetRef{z, previous.name, previous.t}
		kept := previous.set.TTL()
		data, ttl := recordsOf(slices.Clone(nameindex.SetIn(ar.tree.Root, z.id, ref.name, ref.t)))
		if ttl <= kept || ar.hasExternalSignaturesOrDigest(z) { // another TTL would invalidate them
			continue
		}

		tg := target{z: z, owner: ref.ownerName(), name: ref.name, t: ref.t, ttl: kept}
		if err := ar.rrsets.write(tg, data, nil, mergeRecords); err != nil {
			return err
		}
		if ar.ch.warning == nil {
			ar.ch.warning = record.NewReason(record.ReasonWarnSharedTTL, ref.ownerName(), ref.t, kept)
		}
	}
	return nil
}

// candidatesForNodesTTL returns RRsets as they were before the change, including all that keepNodesTTL must restore.
func (ar *automaticRecords) candidatesForNodesTTL(z *zoneState) []*storedRRset {
	if ar.attributes.idOf(z) == 0 {
		return nil
	}
	if z.isNew() {
		return ar.attributes.replacedRRsets(z)
	}

	// Most changes overwrite no RRset with such a TTL, and need no second pass over their attributes.
	hadShortTTL := func(u undoEntry) bool {
		return len(u.old) > 0 && u.key[0] == keyformat.RRset && record.Set(u.old).TTL() <= record.NodesTTL
	}
	if !slices.ContainsFunc(ar.undo.current(), hadShortTTL) {
		return nil
	}
	return ar.attributes.writtenRRsets(z)
}

// hasNodesOfOthers reports whether the RRset has the short TTL, and addresses of the nodes that do not
// belong to the writer.
func (s *storedRRset) hasNodesOfOthers(writer record.OwnerID) bool {
	if !s.t.Address() || len(s.set) == 0 || s.set.TTL() > record.NodesTTL {
		return false
	}

	return slices.ContainsFunc(s.decode().Ownerships, func(c record.Ownership) bool {
		return (c.Owner == record.OwnerNodes || c.Owner == record.OwnerHTTPS) && c.Excludes(writer)
	})
}
