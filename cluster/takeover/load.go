package takeover

import (
	"context"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/store/record"
)

// load loads zones and their settings into a cluster or a dry run, and calls each with the result
// of every zone.
func (t *Importer) load(ctx context.Context, importer admin.Proposer, tasks []*task, each func(*task, admin.Loaded)) error {
	taskOf, settings := make(map[record.Name]*task, len(tasks)), make(map[record.Name][]record.Op, len(tasks))
	sources := make([]admin.Source, 0, len(tasks))
	for _, task := range tasks {
		apex := task.zone.Apex.Lower()
		ops, err := admin.ParseZoneSettings(task.zone.Apex, task.zone.Settings)
		var src admin.Source
		if err == nil {
			src, err = task.source(ctx, t.Lenient)
		}
		if err != nil {
			each(task, admin.Loaded{Source: src, Err: err})
			continue
		}
		taskOf[apex], settings[apex] = task, append(ops, task.zone.Notes[:countFitting(task.zone.Notes)]...)
		sources = append(sources, src)
	}
	loader := admin.Loader{
		Proposer: importer, Lenient: t.Lenient, Patience: t.Patience,
		Held:     func(context.Context, record.Name) (admin.ZoneVersion, error) { return admin.ZoneVersion{}, nil }, // keep a zone that was created in the meantime
		Settings: func(apex record.Name) []record.Op { return settings[apex.Lower()] },
	}
	return loader.Load(ctx, sources, func(l admin.Loaded) { each(taskOf[l.Source.Zone.Lower()], l) })
}
