package restore

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// DHCP hosts and the leases of owners describe clients that do not return to the time of a backup. So a
// rollback neither removes these records, nor brings them back: another client may have their address.
// A zone gets the saved records without such ones, and without those in the way of the present ones.

// keptRecords selects the records of a zone that the restore leaves alone. The zero value selects none.
// It is valid while the state of the cluster from which it was made is open.
type keptRecords struct {
	liveHosts  map[record.Name]hosts.Records // by name in lower case, like the next two
	liveOthers map[record.Name]hosts.Records // leases of owners, and records of views that count as hosts
	savedHosts map[record.Name]hosts.Records
	liveRRsets []record.RRset // the served records of liveHosts and liveOthers, in canonical order

	isLeased      recordFilter                // by an owner, now or in the backup
	losesSource   func(name record.Name) bool // a saved POOL or ALIAS does not return
	preconditions []record.Precondition       // no client has come or gone since
}

type recordFilter func(name record.Name, t record.Type, data []byte) bool

// recordKeeper finds the keptRecords of zones in one state of the cluster.
type recordKeeper struct {
	*attributeSteps
	current             *store.View
	inCluster, inBackup *hosts.Finder
}

func (s *attributeSteps) newRecordKeeper(current *store.View) *recordKeeper {
	return &recordKeeper{s, current, hosts.In(current), hosts.In(s.view)}
}

func isLeaseOfOwner(o record.Ownership) bool { return o.Owner != "" && o.Expires != 0 }

// keptIn returns the keptRecords of a zone. One with the signatures of another signer cannot have any.
func (rk *recordKeeper) keptIn(zone *savedZone) *keptRecords {
	existing, exists := rk.current.FindZone(zone.Apex)
	if !exists || !zone.isRolledBack || zone.plan.signing == keepsSignatures || !rk.restoresOwnership(zone) {
		return &keptRecords{}
	}

	earlier := rk.inCluster.Earlier(zone.Apex)
	mayHaveLeases := rk.current.HasOwnerships(zone.Apex) || rk.hasLeases(zone)
	if !earlier.MayHaveHosts() && !mayHaveLeases {
		return &keptRecords{}
	}

	isOrWasHost := earlier.IsHostName
	earlier.IsHostName = func(name record.Name) bool { return rk.inBackup.IsHostName(name) || isOrWasHost(name) }
	k := &keptRecords{
		liveHosts:  byName(rk.inCluster.Live(existing)),
		liveOthers: map[record.Name]hosts.Records{},
		savedHosts: byName(earlier.All(rk.view.RRsets(zone.ID, ""))),

		isLeased: func(name record.Name, t record.Type, data []byte) bool {
			return isLeaseOfOwner(rk.current.OwnershipsOf(zone.Apex, name, t).Of(t, data)) ||
				isLeaseOfOwner(rk.savedOwnerships(zone, name, t).Of(t, data))
		},
	}
	k.losesSource = func(name record.Name) bool { return hasSource(rk.view, zone.Zone, name, k.omits) }
	rk.addLiveRecords(k, zone, existing, earlier)

	if earlier.MayHaveHosts() || len(k.liveRRsets) > 0 {
		k.preconditions = []record.Precondition{{Kind: record.PreSerialIs, Name: zone.Apex, Serial: existing.Serial}}
	}
	return k
}

func byName(all iter.Seq[hosts.Host]) map[record.Name]hosts.Records {
	records := map[record.Name]hosts.Records{}
	for host := range all {
		records[host.Name.Lower()] = host.Records
	}
	return records
}

// addLiveRecords sets liveOthers and liveRRsets.
func (rk *recordKeeper) addLiveRecords(k *keptRecords, zone *savedZone, existing record.Zone, earlier hosts.Zone) {
	hadDisabled := map[record.Name]bool{}
	for set := range rk.savedNotes(zone) {
		if len(set.Annotation.Disabled) > 0 {
			hadDisabled[set.Name.Lower()] = true
		}
	}

	classes := draft.ClassesIn(rk.current, zone.Apex)
	for set := range rk.current.RRsets(existing.ID, "") {
		name := set.Name.Lower()
		if set.Type.IsGenerated() && hasSource(rk.current, existing, name, k.isLeased) { // an ALIAS would lack them for a while
			set.Sigs = nil
			k.liveRRsets = append(k.liveRRsets, set)
			continue
		}

		live := record.RRset{Name: set.Name, Type: set.Type, TTL: set.TTL}
		for _, data := range record.WithoutRData(set.Type, set.Data, classes.GeneratedOf(&set)) {
			r := hosts.RecordOf(set.Type, set.TTL, data)
			isHostOfView := earlier.CoversInView(name, r.View, r.Type) && !hadDisabled[name] && !rk.hasSavedName(zone, name)
			switch {
			case k.liveHosts[name].Has(r):
			case isHostOfView || k.isLeased(name, set.Type, data):
				k.liveOthers[name] = append(k.liveOthers[name], r)
			default:
				continue
			}
			live.Data = append(live.Data, data)
		}

		if len(live.Data) > 0 {
			k.liveRRsets = append(k.liveRRsets, live)
		}
	}
}

// hasSource reports whether a name has a POOL or an ALIAS record that matches.
func hasSource(view *store.View, zone record.Zone, name record.Name, matches recordFilter) bool {
	for _, t := range []record.Type{record.TypePool, record.TypeAlias} {
		if slices.ContainsFunc(draft.RRsetIn(view, zone.ID, name, t).Data, func(data []byte) bool { return matches(name, t, data) }) {
			return true
		}
	}
	return false
}

// hasSavedName reports whether a zone serves any record at a name in the backup.
func (s *source) hasSavedName(zone *savedZone, name record.Name) bool {
	for set := range s.view.RRsets(zone.ID, name) {
		return set.Name.Equal(name)
	}
	return false
}

// has reports whether the restore leaves a served or disabled record as the cluster has it, or lacks it.
func (k *keptRecords) has(name record.Name, t record.Type, data []byte) bool {
	if k.isLeased == nil {
		return false
	}

	r := hosts.RecordOf(t, 0, data)
	name = name.Lower()
	return k.liveHosts[name].Has(r) || k.savedHosts[name].Has(r) || k.isLeased(name, t, data)
}

// hasLive reports whether an RRset serves a kept record.
func (k *keptRecords) hasLive(name record.Name, t record.Type) bool {
	isOfType := func(r record.InView) bool { return r.View == "" && r.Type == t }
	return slices.ContainsFunc(k.liveHosts[name.Lower()], isOfType) || slices.ContainsFunc(k.liveOthers[name.Lower()], isOfType)
}

// isInTheWay reports whether a saved record cannot be served together with the kept ones.
func (k *keptRecords) isInTheWay(name record.Name, t record.Type, data []byte) bool {
	saved := hosts.RecordOf(t, 0, data)
	if _, conflicts := k.liveHosts[name.Lower()].Conflict(saved); conflicts {
		return true
	}

	return slices.ContainsFunc(k.liveOthers[name.Lower()], func(live record.InView) bool {
		if live.View != saved.View {
			return false
		}
		if live.Type == record.TypeCNAME || saved.Type == record.TypeCNAME {
			return true
		}

		// A name has either addresses or one kind of their source.
		if saved.Type.IsAddressSource() {
			return live.Type.Address() || (live.Type.IsAddressSource() && live.Type != saved.Type)
		}
		return saved.Type.IsGenerated() && live.Type.IsAddressSource()
	})
}

// omits reports whether a saved record does not return. The backup also has the addresses that a POOL or
// an ALIAS has generated, which would become ordinary records without it.
func (k *keptRecords) omits(name record.Name, t record.Type, data []byte) bool {
	return k.has(name, t, data) || k.isInTheWay(name, t, data) || (t.IsGenerated() && k.losesSource(name))
}

// mayChangeContent reports whether mergeInto may return other records than it gets.
func (k *keptRecords) mayChangeContent() bool { return k.isLeased != nil }

// mergeInto returns the saved RRsets of a zone with the kept records as the cluster has them. The saved
// ones must be unsigned.
func (k *keptRecords) mergeInto(saved iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		rest := k.liveRRsets
		for set := range saved {
			// The SOA comes first, whatever its type number.
			for set.Type != record.TypeSOA && len(rest) > 0 && compareRRsets(&rest[0], &set) < 0 {
				if !yield(rest[0]) {
					return
				}
				rest = rest[1:]
			}

			set.Data = slices.DeleteFunc(slices.Clone(set.Data), func(data []byte) bool { return k.omits(set.Name, set.Type, data) })
			if len(rest) > 0 && compareRRsets(&rest[0], &set) == 0 {
				set.Data = record.SortRData(set.Type, append(set.Data, rest[0].Data...))
				set.TTL = rest[0].TTL // all records of an RRset share it
				rest = rest[1:]
			}

			if len(set.Data) > 0 && !yield(set) {
				return
			}
		}

		for _, set := range rest {
			if !yield(set) {
				return
			}
		}
	}
}

// compareRRsets compares RRsets in canonical order.
func compareRRsets(a, b *record.RRset) int {
	return cmp.Or(bytes.Compare(a.Name.Key(), b.Name.Key()), cmp.Compare(a.Type, b.Type))
}
