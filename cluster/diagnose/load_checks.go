package diagnose

import (
	"net/netip"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A large change becomes a load, which has no op for each record. These checks give it the warnings
// about POOL and ALIAS records that a small change gets for its ops.

// reloadsZone reports whether an op completes the load of a zone that exists.
func reloadsZone(e *examination, op *record.Op) (record.Name, bool) {
	return "", op.Kind == record.OpLoadCommit && e.start(op.Owner, "")
}

// isTooLargeForChange reports whether a change is examined, and must not read the whole zone.
func (e *examination) isTooLargeForChange() bool {
	return e.stored != nil && e.stored.CountDataRRsets(e.zone.ID) > maxFocusedRRsets
}

// findSlowPools reports the pools with a long TTL, as the state machine does for other changes.
func findSlowPools(e *examination) {
	for source := range e.stored.AddressSourcesOf(e.zone) {
		if source.Type == record.TypePool && source.View == "" && source.TTL > store.PoolWarningTTL {
			e.report(source.Owner, record.NewReason(record.ReasonNotePoolTTL, source.Owner, source.TTL).Error(), "")
		}
	}
}

// findAddressesReplacedByLoad reports the written addresses that a new POOL or ALIAS has replaced.
func findAddressesReplacedByLoad(e *examination) {
	if e.isRestricted { // the texts reveal other records, also of other zones
		return
	}
	if !e.isApplied {
		e.probe.earlier = e.writtenAddresses()
		return
	}

	written, _ := e.probe.earlier.(map[record.Name][]netip.Addr)
	for source := range e.stored.AddressSourcesOf(e.zone) {
		if source.View != "" {
			continue
		}

		op := record.AddOp("", source.Owner, source.Type, source.TTL, source.RData)
		for _, text := range replacedAddressWarnings(&op, e.view, written[source.Owner.Lower()], false) {
			e.report(source.Owner, text, "")
		}
	}
}

// writtenAddresses returns the addresses of the names without a POOL or an ALIAS, or nil for a large zone.
func (e *examination) writtenAddresses() map[record.Name][]netip.Addr {
	if e.isTooLargeForChange() {
		return nil
	}

	byName := map[record.Name][]netip.Addr{}
	for set := range e.view.RRsets(e.zone.ID, "") {
		if set.Type.Address() {
			name := set.Owner.Lower()
			byName[name] = append(byName[name], parseAddresses(set.Data)...)
		}
	}

	for source := range e.stored.AddressSourcesOf(e.zone) {
		if source.View == "" {
			delete(byName, source.Owner.Lower())
		}
	}
	return byName
}
