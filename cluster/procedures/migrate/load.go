package migrate

import (
	"context"
	"errors"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

// settingOps returns the ops for the settings with which the zone is created.
func (t *task) settingOps() ([]record.Op, error) {
	ops, err := zoneconfig.ParseSettings(t.zone.Apex, t.zone.Settings)
	if err != nil || t.zone.ClientData == nil {
		return ops, err
	}
	return append(ops, ClientDataOp(t.zone)), nil
}

// ClientDataOp returns the op that gives a zone its kind, account and metadata from the old server.
func ClientDataOp(zone *plan.Zone) record.Op {
	if zone.ClientData == nil {
		return record.DeleteZoneSettingOp(zone.Apex, record.ZoneClient)
	}
	return record.SetZoneSettingOp(zone.Apex, record.ZoneClient, zone.ClientData)
}

// load loads zones and their settings into a cluster or a dry run, and calls each with the result
// of every zone.
func (im *Importer) load(ctx context.Context, importer operator.Proposer, tasks []*task, each func(*task, zoneload.Loaded)) error {
	return im.loadWith(ctx, importer, im.Lenient, tasks, each)
}

// loadIntoCluster is like load for zones that have passed the dry run. A deleted zone continues its
// serials, so the cluster refuses signatures for an earlier one. If the import has the keys to
// replace them, it repeats the load leniently.
func (im *Importer) loadIntoCluster(ctx context.Context, tasks []*task, each func(*task, zoneload.Loaded)) error {
	var refused []*task
	err := im.load(ctx, im.Options.WrapProposer(im.Node), tasks, func(task *task, l zoneload.Loaded) {
		canBeResigned := task.Signed && task.keys != nil && task.Records <= maxDryRunRecords
		if errors.Is(l.Err, zoneload.ErrRefused) && canBeResigned {
			refused = append(refused, task)
			return
		}
		each(task, l)
	})
	if err != nil || len(refused) == 0 {
		return err
	}
	return im.loadWith(ctx, im.Options.WrapProposer(im.Node), true, refused, each)
}

func (im *Importer) loadWith(
	ctx context.Context, importer operator.Proposer, lenient bool, tasks []*task, each func(*task, zoneload.Loaded),
) error {
	taskOf := make(map[record.Name]*task, len(tasks))
	settings := make(map[record.Name][]record.Op, len(tasks))
	sources := make([]zoneload.Source, 0, len(tasks))
	for _, task := range tasks {
		apex := task.zone.Apex.Lower()
		ops, err := task.settingOps()
		var src zoneload.Source
		if err == nil {
			src, err = task.source(ctx, im.Lenient)
		}
		if err != nil {
			each(task, zoneload.Loaded{Source: src, Err: err})
			continue
		}

		taskOf[apex] = task
		settings[apex] = append(ops, task.zone.Annotations[:CountFitting(task.zone.Annotations)]...)
		sources = append(sources, src)
	}

	loader := zoneload.Loader{
		Proposer: importer, Lenient: lenient, RetryFor: im.RetryFor,
		// Keep a zone that was created in the meantime.
		Held:     func(context.Context, record.Name) (zoneload.ZoneVersion, error) { return zoneload.ZoneVersion{}, nil },
		Settings: func(apex record.Name) []record.Op { return settings[apex.Lower()] },
	}
	return loader.Load(ctx, sources, func(l zoneload.Loaded) { each(taskOf[l.Source.Zone.Lower()], l) })
}
