package zonesync

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/hosts"
	"github.com/eider-dns/eider/store/record"
)

// A PTR record of a file is a host if its target is one, and that target is usually in another zone. The
// node knows the current hosts, and those in its history. The other files of the sync know whether the name
// was a host when they were written, or is to become a static name.

// findHostTargets returns the targets of PTR records in files that are the names of hosts, in lower case.
// zones[i] is the state of the zone of files[i].
func (s *Syncer) findHostTargets(ctx context.Context, files []zoneload.FileZone, zones []*zoneState) (map[record.Name]bool, error) {
	targets := map[record.Name]bool{}
	for i, file := range files {
		addPTRTargets(targets, file, zones[i])
	}
	if len(targets) == 0 {
		return nil, nil
	}

	state, err := s.readState(ctx, "target", slices.Sorted(maps.Keys(targets)))
	if err != nil {
		return nil, fmt.Errorf("reading the targets of PTR records: %w", err)
	}

	isHost := map[record.Name]bool{}
	for i, file := range files {
		judgeTargets(isHost, targets, file, zones[i])
	}
	for _, target := range state.targets {
		name := record.Name(target.Name)
		if _, isInFile := isHost[name]; !isInFile || !target.HasLeft {
			isHost[name] = true
		}
	}
	return isHost, nil
}

// addPTRTargets adds the targets of the covered PTR records that a file would add to an existing zone.
func addPTRTargets(targets map[record.Name]bool, file zoneload.FileZone, zone *zoneState) {
	z := zone.hostsOfFile(file.Apex, nil)
	if !z.MayHaveHosts() {
		return
	}

	for set := range file.Content.RRsets() {
		for _, data := range set.Data {
			r := hosts.RecordOf(set.Type, set.TTL, data)
			if z.CoversPTR(set.Name, r) && !zone.names[set.Name.Lower()].records().Has(r) {
				targets[record.Name(r.RData).Lower()] = true
			}
		}
	}
}

// judgeTargets sets isHost for each of the targets that has records in a file.
func judgeTargets(isHost, targets map[record.Name]bool, file zoneload.FileZone, zone *zoneState) {
	z := zone.hostsOfFile(file.Apex, nil)
	for set := range file.Content.RRsets() {
		if name := set.Name.Lower(); targets[name] {
			isHost[name] = isHost[name] || z.IsMarked(name, hosts.Records{}.With(set))
		}
	}
}
