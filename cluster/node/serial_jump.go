package node

import (
	"context"
	"log/slog"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// maxSerialJumps is the maximum number of zones in one proposal, each with its own change.
const maxSerialJumps = 256

// serialJump increases the serials of zones after the end of the log was lost (record.SettingSerialJump).
// Otherwise secondaries would keep the lost changes until the next change of the zone. It is used
// by one goroutine.
type serialJump struct {
	log      *slog.Logger
	store    *store.Store
	proposer *deferredProposer

	done     string      // last completed value of the setting
	current  string      // value of the setting in progress
	lastZone record.Name // last zone of the current run; refused changes are not repeated
}

// run increases serials while this node is the leader and zones remain.
func (j *serialJump) run(term context.Context) {
	for term.Err() == nil {
		changes, value := j.nextChanges()
		if len(changes) == 0 {
			j.done = value
			return
		}

		results, err := j.proposer.Propose(term, changes)
		if err != nil {
			return // continued at the next tick
		}

		j.lastZone = changes[len(changes)-1].Ops[0].Name
		for i := range results {
			if results[i].Status != record.OK {
				apex := changes[i].Ops[0].Name
				j.log.Warn("secondaries may keep lost changes until the zone changes",
					slog.String("zone", apex.String()), slog.String("why", results[i].Reason))
			}
		}
	}
}

// nextChanges returns changes for the next zones, and the value of the setting that requires them.
// Zones signed elsewhere keep their serial, since a new one would invalidate the signature of the
// SOA record.
func (j *serialJump) nextChanges() (changes []record.Change, value string) {
	view := j.store.View()
	defer view.Close()

	value = string(view.Setting(record.SettingSerialJump))
	if value == j.done {
		return nil, value
	}

	if value != j.current {
		j.current = value
		j.lastZone = ""
	}

	for zone := range view.ZonesAfter(j.lastZone) {
		if view.ZoneSetting(zone.Apex, record.ZoneSerialJump) == nil {
			continue
		}

		soa := view.Get(zone.ID, zone.Apex.Key(), record.TypeSOA)
		if soa == nil || (soa.SigCount() > 0 && view.ZoneSetting(zone.Apex, record.ZoneDNSSEC) == nil) {
			continue
		}
		changes = append(changes, record.Change{Ops: []record.Op{record.TouchOp(zone.Apex)}})
		if len(changes) == maxSerialJumps {
			break
		}
	}
	return changes, value
}
