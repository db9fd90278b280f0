package restore

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// warnPendingChanges warns of unconfirmed changes of the zones to restore.
func (cs *clusterSteps) warnPendingChanges(ctx context.Context) error {
	pending, err := cs.node.UnconfirmedChanges(ctx)
	for _, change := range pending {
		zones := slices.DeleteFunc(change.Zones, func(zone string) bool {
			apex, _ := record.ParseName(zone) // was formatted from a name
			return cs.savedZones[apex.Lower()] == nil
		})
		if len(zones) > 0 {
			cs.out.Noticef("restore: warning: the unconfirmed change %s will be undone at %s, which can revert restored data in %s; "+
				"to prevent this: %s",
				change.ID, change.Until.Format(time.RFC3339), strings.Join(zones, ", "), suggest.Command("eider confirm %v", change.ID))
		}
	}
	return err
}

// warnUnconfirmedInBackup warns of the changes of the restored zones that were unconfirmed when the
// backup was made. They may have been undone since.
func (cs *clusterSteps) warnUnconfirmedInBackup(context.Context) error {
	for _, change := range history.UnconfirmedChanges(cs.view) {
		var zones []string
		for _, z := range change.Zones {
			apex, _ := record.ParseName(z.Zone) // was formatted from a name
			if cs.isWhole || slices.ContainsFunc(cs.zones, func(zone *savedZone) bool { return zone.originalName.Equal(apex) }) {
				zones = append(zones, z.Zone)
			}
		}
		if len(zones) > 0 {
			cs.out.Noticef(
				"restore: warning: the backup contains the change %s by %q, which was not confirmed when the backup was made; "+
					"the restore does not undo it, so check the data of %s", change.ID, change.By, strings.Join(zones, ", "))
		}
	}
	return nil
}
