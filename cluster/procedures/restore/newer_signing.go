package restore

import (
	"cmp"
	"iter"
	"slices"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Parent zones and resolvers do not return to the time of a backup. So a restore keeps the keys and the
// other signers that a zone has got since, and the DS records that belong to these keys.

// inspectDeletedZones finds the zones that were deleted with other keys than those of the backup.
func (insp *inspection) inspectDeletedZones(current *store.View) {
	isEarlier := func(v store.ZoneVersion) bool { return !v.Deleted || v.Time < insp.file.Made.UnixNano() }

	for _, zone := range insp.zones {
		// A zone that is unsigned in the backup stays so if it is unsigned now, or follows its primary.
		hasOtherSource := insp.hasRecordsHere(zone) || insp.setting(zone, record.ZoneSecondary) != nil
		needsNoKeys := hasOtherSource && insp.setting(zone, record.ZoneDNSSEC) == nil
		_, hasOwnPolicy := zone.ownSettings[record.ZoneDNSSEC]
		if zone.isCopy() || insp.isAlreadySigned(zone) || needsNoKeys || hasOwnPolicy {
			continue
		}

		for i, deleted := range slices.Backward(slices.DeleteFunc(current.RetainedOf(zone.Apex), isEarlier)) {
			if len(draft.RRsetIn(current, deleted.ID, zone.Apex, record.TypeDNSKEY).Data) > 0 {
				isSameZone := insp.isSameCluster && zone.deletedVersion == nil && i == 0
				insp.inspectDeletedKeys(current, zone, &deleted, isSameZone)
				break
			}
		}
	}
}

// inspectDeletedKeys lets the keys of a deleted version take the place of those in the backup, or warns.
func (insp *inspection) inspectDeletedKeys(current *store.View, zone *savedZone, deleted *store.ZoneVersion, isSameZone bool) {
	saved := draft.RRsetIn(insp.view, zone.ID, zone.Apex, record.TypeDNSKEY).Data
	last := draft.RRsetIn(current, deleted.ID, zone.Apex, record.TypeDNSKEY).Data
	if slices.EqualFunc(saved, last, slices.Equal) {
		return
	}

	if insp.opts.OverwriteNewer || !signer.SupersedesBackup(deleted.Setting, saved, isSameZone) {
		insp.out.Noticef("restore: warning: zone %s was deleted with other keys (key tags: %s), and does not get them back. "+
			"If the parent zone has DS records only for these, resolvers reject the zone: replace the DS records, "+
			"or run `%s` and `%s`",
			zone.Apex, formatKeyTags(last), suggest.Command("eider zone delete --force %v", zone.Apex),
			suggest.Command("eider zone undelete --force=replace %v --serial=%v", zone.Apex, deleted.Serial))
		return
	}

	settings := map[record.ZoneSetting][]byte{
		record.ZoneSigning: deleted.Setting(record.ZoneSigning),
		record.ZoneDNSSEC:  mergePolicies(insp.setting(zone, record.ZoneDNSSEC), deleted.Setting(record.ZoneDNSSEC)),
	}
	if insp.setting(zone, record.ZoneParent) == nil { // see settingToRestore
		settings[record.ZoneParent] = deleted.Setting(record.ZoneParent)
	}
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		settings[n] = deleted.Setting(n)
	}

	zone.newerSigning = settings
	for _, key := range last {
		zone.newerKeys = append(zone.newerKeys, slices.Clone(key)) // current is closed before the load
	}
	insp.out.Noticef("restore: zone %s gets the keys that it had when it was deleted (key tags: %s), since the backup is older; "+
		"with --overwrite-newer, a deleted zone gets those of the backup",
		zone.Apex, formatKeyTags(last))
}

// inspectPlaceholders finds the zones that stay skipped, and their DS records in the cluster.
func (insp *inspection) inspectPlaceholders(current *store.View) {
	insp.placeholders = map[record.Name]bool{}
	for zone := range current.Zones() {
		if insp.savedZones[zone.Apex.Lower()] == nil && draft.IsSkipped(current, zone) {
			insp.placeholders[zone.Apex.Lower()] = true
		}
	}

	for _, zone := range insp.zones {
		if existing, ok := current.FindZone(zone.Apex); ok && len(insp.placeholders) > 0 {
			insp.keepDSOfPlaceholders(zone, current.RRsets(existing.ID, ""))
		}
	}
}

// keepDSOfPlaceholders notes the DS rdata, or its absence, for each placeholder that a newer version of a
// zone delegates. Secondaries still serve such a child, with keys that the backup may lack.
func (insp *inspection) keepDSOfPlaceholders(zone *savedZone, newer iter.Seq[record.RRset]) {
	zone.newerDS = map[record.Name][][]byte{}
	for set := range newer {
		if (set.Type != record.TypeNS && set.Type != record.TypeDS) || !insp.placeholders[set.Name.Lower()] {
			continue
		}

		ds := zone.newerDS[set.Name.Lower()]
		if set.Type == record.TypeDS {
			for _, data := range set.Data {
				ds = append(ds, slices.Clone(data))
			}
		}
		zone.newerDS[set.Name.Lower()] = ds
	}
}

// inspectChildZones finds the zones of the cluster that do not get back the keys to which a saved DS RRset
// refers. That RRset would make them bogus, so their parent zone keeps its present one, or has none.
func (insp *inspection) inspectChildZones(current *store.View) {
	restored := map[record.Name]*savedZone{}
	for _, zone := range insp.zones {
		if !zone.isCopy() {
			restored[zone.Apex.Lower()] = zone
		}
	}

	for child := range current.Zones() {
		apex := child.Apex.Lower()
		above, _ := insp.view.ZoneOf(apex.Parent())
		parent := restored[above.Apex.Lower()]
		if parent == nil || draft.IsPlaceholder(current, child) || insp.replacesKeys(restored[apex]) {
			continue
		}

		savedDS := draft.RRsetIn(insp.view, parent.ID, apex, record.TypeDS).Data
		if !hasKeyFor(insp.view, apex, savedDS) || hasKeyFor(current, apex, savedDS) {
			continue
		}

		var ds [][]byte
		if existing, ok := current.FindZone(parent.Apex); ok {
			for _, data := range draft.RRsetIn(current, existing.ID, apex, record.TypeDS).Data {
				ds = append(ds, slices.Clone(data)) // current is closed before the load
			}
		}
		if parent.newerDS == nil {
			parent.newerDS = map[record.Name][][]byte{}
		}
		parent.newerDS[apex] = ds
	}
}

// replacesKeys reports whether the backup decides which keys an existing zone has. zone is nil if it is not restored.
func (insp *inspection) replacesKeys(zone *savedZone) bool {
	return zone != nil && !insp.keepsContent(zone) && zone.plan.signing != keepsOwnKeys && zone.plan.signing != staysUnsigned
}

// hasKeyFor reports whether a state has a zone with a key to which any of the DS rdata refers.
func hasKeyFor(view *store.View, apex record.Name, ds [][]byte) bool {
	zone, exists := view.FindZone(apex)
	if !exists {
		return false
	}
	keys := draft.RRsetIn(view, zone.ID, apex, record.TypeDNSKEY).Data
	return slices.ContainsFunc(ds, func(data []byte) bool { return record.IsDSOf(apex, data, keys...) })
}

// mergePolicies returns the value of record.ZoneDNSSEC for a zone that keeps keys with the policy newer:
// the saved options, with the signers that it has now. Signing never ends because of the backup.
func mergePolicies(saved, newer []byte) []byte {
	merged, err := signer.DecodePolicy(saved)
	if err != nil || merged.Off {
		return newer
	}

	now, err := signer.DecodePolicy(newer)
	if err != nil || now.Off || now.Others == merged.Others {
		return saved
	}

	merged.Others = now.Others
	value, _ := merged.Encode() // it has no values that could fail
	return value
}

// dsRecords returns the DS rdata for the key-signing keys among DNSKEY rdata.
func dsRecords(apex record.Name, dnskeys [][]byte) (ds [][]byte) {
	for _, key := range dnskeys {
		if dnssec.KeyFlags(key)&(dnssec.FlagSEP|dnssec.FlagRevoke) == dnssec.FlagSEP {
			ds = append(ds, dnssec.DS(apex, key, dnssec.DigestSHA256))
		}
	}
	return record.SortRData(record.TypeDS, ds)
}

// withNewerSigning returns the RRsets of a zone without the signatures and keys that newer keys replace,
// and with the DS records for the newer keys of its child zones.
func (insp *inspection) withNewerSigning(zone *savedZone, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if zone.plan.signing == keepsSignatures { // any change would break them
		return sets
	}
	if zone.newerSigning != nil {
		sets = draft.Generated{Signatures: true}.Without(zone.Apex, sets)
	}

	return func(yield func(record.RRset) bool) {
		for set := range sets {
			if set.Type == record.TypeDS {
				set = insp.withNewerDS(zone, set)
				if len(set.Data) == 0 {
					continue
				}
			}
			if !yield(set) {
				return
			}
		}
	}
}

// withNewerDS returns a DS RRset that matches the keys with which its child zone is served after the restore.
// It is empty if secondaries continue to serve that zone unsigned.
func (insp *inspection) withNewerDS(zone *savedZone, set record.RRset) record.RRset {
	if ds, ok := zone.newerDS[set.Name.Lower()]; ok {
		return record.RRset{Name: set.Name, Type: set.Type, TTL: set.TTL, Data: ds}
	}

	child := cmp.Or(insp.savedZones[set.Name.Lower()], &savedZone{})
	if child.hasEndedSigning && (insp.isSkipped(child) || child.plan.signing == keepsSignatures) {
		return record.RRset{}
	}

	matches := func(ds []byte) bool { return record.IsDSOf(set.Name, ds, child.newerKeys...) }
	if ds := dsRecords(set.Name, child.newerKeys); len(ds) > 0 && !slices.ContainsFunc(set.Data, matches) {
		if child.plan.signing == keepsSignatures { // the cluster serves it with the saved keys
			ds = record.SortRData(record.TypeDS, append(ds, set.Data...))
		}
		set.Data = ds
		set.Sigs = nil
	}
	return set
}
