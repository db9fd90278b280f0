package zonesync

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// addZonesWithoutFile adds a note for each zone that has permanent records of the plan's owner, but
// no file. paths has the file of each zone, by its apex in lower case.
func (s *Syncer) addZonesWithoutFile(ctx context.Context, plan *Plan, paths map[record.Name]string) error {
	return s.retry(ctx, func() error {
		counts, err := s.Node.Owners(ctx, "")
		if err != nil {
			return fmt.Errorf("listing the zones of the owner: %w", err)
		}
		for _, count := range counts {
			apex, _ := record.ParseName(count.Zone) // was formatted from a name
			permanent := count.Records - count.Leased
			if _, hasFile := paths[apex.Lower()]; hasFile || count.Owner != plan.Owner || permanent == 0 {
				continue
			}
			note := fmt.Sprintf("the zone has %s of the owner %q; restore its file, delete the zone, or run: %s",
				operator.Count(permanent, "record"), plan.Owner,
				suggest.Command("eider owner release --zone=%v --from=%v", apex, plan.Owner))
			plan.Zones = append(plan.Zones, &ZonePlan{Apex: apex, Notes: []string{note}})
			plan.Unresolved++
		}
		return nil
	})
}
