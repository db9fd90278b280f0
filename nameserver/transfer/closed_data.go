package transfer

import (
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A closed zone is one whose queries are restricted by access rules. Automatic PTR records and ALIAS
// copy data from other zones. If a secondary may not read such a zone, the copies are removed, but an
// IXFR would still list them.

// mayRevealClosedData reports whether a record that was removed since the client's serial may come
// from a closed zone that the client may not read. The journal does not record the origin of
// records, so the result is true in case of doubt.
func (s *session) mayRevealClosedData(view store.Reader) bool {
	rules := s.server.options.Access.At(view)
	if !rules.HasZonesClosedTo(s.client) {
		return false
	}

	zone, _ := view.FindZone(s.req.apex)
	isClosedName := func(rdata []byte) bool {
		source, _ := view.ZoneOf(record.Name(rdata))
		return rules.IsNameClosedTo(s.client, record.Name(rdata), source.Apex)
	}

	for entry := range view.Recent(zone.Apex) {
		if entry.AttributesOnly() {
			continue
		}
		if !record.SerialLess(s.req.serial, entry.To) {
			break
		}

		diff, _ := entry.Diff()
		for _, set := range diff.Removed {
			switch {
			case set.Type == record.TypePTR && slices.ContainsFunc(set.Data, isClosedName),
				set.Type == record.TypeAlias, // the zones that its target led to are unknown
				set.Type.Address() && mayHaveClosedTarget(view, rules, zone, set.Name):
				return true
			}
		}
	}
	return false
}

// mayHaveClosedTarget reports whether a name has an ALIAS whose addresses may have come from a closed
// zone: its own zone is closed, which permits that, or the addresses were revoked.
func mayHaveClosedTarget(view store.Reader, rules *access.Snapshot, zone record.Zone, name record.Name) bool {
	for source := range view.AddressSourcesAt(zone, name) {
		if source.Type == record.TypeAlias && source.View == "" {
			target, _ := view.Observation(record.SubjectOfTarget(record.Name(source.RData).Lower()))
			return rules.IsClosed(zone.Apex) || target.State == record.Down
		}
	}
	return false
}
