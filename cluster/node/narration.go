package node

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/node/narration"
	"github.com/eider-dns/eider/store/record"
)

// startNarrator runs Settings.Narrator, if there is one, until stop is called.
func (l *localInput) startNarrator(imported <-chan narration.Import) (stop func()) {
	if l.settings.Narrator == nil {
		return func() {}
	}

	node := &narration.Node{
		ID:          l.settings.Node.ID,
		Config:      l.settings.Config,
		QueryAddrs:  slices.Compact(addressTexts(l.dns.Addrs())),
		Status:      l.raft.get().ClusterStatus,
		Imported:    imported,
		ExampleName: l.exampleName,
	}
	return runInBackground(func(ctx context.Context) { l.settings.Narrator.Run(ctx, node) })
}

// exampleName returns a name to which an input line can add an address, or "".
func (l *localInput) exampleName() string {
	view := l.store.View()
	defer view.Close()

	for zone := range view.Zones() {
		if zone.Apex.IsReverse() {
			continue
		}

		for _, label := range []string{"www", "new"} {
			name := zone.Apex.Below(label)
			if name.Valid() && view.Get(zone.ID, name.Key(), record.TypeCNAME) == nil {
				return name.WithoutDot()
			}
		}
	}

	if l.autoZone(l.activeConfig().config) {
		return "www.example.org"
	}
	return ""
}
