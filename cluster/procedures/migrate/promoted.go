package migrate

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// A repeated import must not make a promoted zone secondary again. Such a zone has a mark. For
// promotions by releases before 1.3.0, the only evidence is the history of settings.

// neverFollowed returns the precondition that a zone has not followed an old server before. A primary
// zone that has was promoted since, by whichever command.
func neverFollowed(apex record.Name) record.Precondition {
	return record.ZoneSettingIs(apex, record.ZoneMigrated, nil)
}

// MarkMigrated returns the op which records that a zone follows an old server, or has done so.
func MarkMigrated(apex record.Name, old secondary.Primary) record.Op {
	return record.SetZoneSettingOp(apex, record.ZoneMigrated, []byte(old.Addr.String()))
}

// findPromoted returns the existing primary zones that were promoted.
func (im *Importer) findPromoted(ctx context.Context) map[*task]bool {
	var primaries []*task
	for i := range im.tasks {
		if task := &im.tasks[i]; task.exists && !task.isSecondary {
			primaries = append(primaries, task)
		}
	}
	if len(primaries) == 0 {
		return nil
	}

	wasSecondary, err := im.formerSecondaries(ctx)
	if err != nil {
		im.Plan.Difference(plan.Location{File: "the cluster"}, "check the list of zones that will follow",
			"cannot read the history, so zones that were promoted before release 1.3.0 may follow again: %v", err)
	}

	promoted := im.findMarked(ctx, primaries)
	for _, task := range primaries {
		promoted[task] = promoted[task] || wasSecondary[task.zone.Apex.Lower()]
	}
	return promoted
}

// findMarked returns the zones that have the mark of MarkMigrated. If the preview fails, the precondition
// in follow protects them.
func (im *Importer) findMarked(ctx context.Context, primaries []*task) map[*task]bool {
	marked := make(map[*task]bool)
	for tasks := range slices.Chunk(primaries, batchChanges) {
		changes := make([]record.Change, len(tasks))
		for i, task := range tasks {
			changes[i].Pre = []record.Precondition{neverFollowed(task.zone.Apex)}
			changes[i].Ops = []record.Op{MarkMigrated(task.zone.Apex, im.Follow)}
		}

		results, _ := im.Node.PreviewChanges(ctx, changes)
		for i, res := range results {
			marked[tasks[i]] = res.Status == record.Refused && res.Cause == record.CauseSetting
		}
	}
	return marked
}

// formerSecondaries returns the zones, in lower case, whose primaries were removed according to the
// retained history. A deleted zone of the same name does not count.
func (im *Importer) formerSecondaries(ctx context.Context) (map[record.Name]bool, error) {
	wasSecondary := make(map[record.Name]bool)

	// One request serves all zones, since the node would read all settings again for each zone.
	_, err := im.Node.Changes(ctx, history.Filter{All: true}, func(entry history.ChangeEntry) error {
		event := entry.Event
		isAboutPrimaries := event != nil && event.Kind == "setting" && event.Name == "primaries"
		isPromotion := isAboutPrimaries && event.Action == "removed"
		if !isPromotion && !entry.Recreated {
			return nil
		}

		apex, _ := record.ParseName(entry.Zone) // the node has formatted it
		if _, hasNewerEntry := wasSecondary[apex.Lower()]; !hasNewerEntry {
			wasSecondary[apex.Lower()] = isPromotion
		}
		return nil
	})
	return wasSecondary, err
}
