package zonesync

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Syncer creates and applies plans through a node.
type Syncer struct {
	Node     *client.Client
	Options  operator.ChangeOptions // Apply uses the owner of the plan instead of Options.Owner
	Lenient  bool                   // accept data that violates DNS rules
	RetryFor time.Duration          // limits the retries of a request while there is no leader

	// NewZoneSettings has ops for the change that creates a zone, by apex in lower case. It may be nil.
	NewZoneSettings map[record.Name][]record.Op

	Warn    func(zonefile.Warning) // may be nil
	Signing func(progress string)  // see draft.Sender

	Previewed func(*client.Effect) // is called with the effect of a plan before it is applied; may be nil
}

// Files are compared in batches of up to batchZones zones or batchRecords records, which limits
// both the memory and the number of requests.
const (
	batchZones   = 256
	batchRecords = 100_000
)

// Plan compares zone files with the cluster. If files are invalid, it returns all their errors.
func (s *Syncer) Plan(ctx context.Context, sources []zoneload.Source) (*Plan, error) {
	plan := &Plan{Owner: s.Options.Owner}
	var batch []zoneload.FileZone
	var invalid []error
	paths := map[record.Name]string{}
	records := 0

	loader := zoneload.Loader{Lenient: s.Lenient, Warn: s.Warn, Check: true}
	err := loader.Read(ctx, sources, func(z zoneload.FileZone, err error) error {
		if err != nil {
			invalid = append(invalid, err)
			return nil
		}

		apex := z.Content.Apex()
		if earlier, ok := paths[apex]; ok {
			invalid = append(invalid, fmt.Errorf("%s and %s both contain the zone %s; remove one of them", earlier, z.Path, apex))
		}
		paths[apex] = z.Path
		if len(invalid) > 0 {
			return nil
		}

		batch = append(batch, z)
		records += z.Content.Records()
		if len(batch) < batchZones && records < batchRecords {
			return nil
		}
		full := batch
		batch = nil
		records = 0
		return s.addZones(ctx, plan, full)
	})
	if err = errors.Join(append(invalid, err)...); err != nil {
		return nil, err
	}

	err = s.addZones(ctx, plan, batch)
	if err == nil && plan.Owner != "" && slices.ContainsFunc(sources, zoneload.Source.FromDirectory) {
		err = s.addZonesWithoutFile(ctx, plan, paths)
	}
	return plan, err
}

// addZones adds the plans for some files.
func (s *Syncer) addZones(ctx context.Context, plan *Plan, files []zoneload.FileZone) error {
	apexes := make([]record.Name, len(files))
	for i, f := range files {
		apexes[i] = f.Content.Apex()
	}
	zones, caller, err := s.readZones(ctx, apexes)
	if err != nil {
		return err
	}
	if plan.Owner, err = resolveOwner(plan.Owner, caller); err != nil {
		return err
	}

	hostTargets, err := s.findHostTargets(ctx, files, zones)
	if err != nil {
		return err
	}

	for i, f := range files {
		z := &ZonePlan{Apex: f.Apex, File: f.Path, Lenient: f.Lenient, Serial: f.Content.Serial()}
		c := newComparison(zones[i], z, plan.Owner)
		c.hostTargets = hostTargets
		if f.IsTransfer {
			if f.Content, err = c.completeTransfer(f.Content); err != nil {
				return fmt.Errorf("%s: %w", f.Path, err)
			}
		}
		c.skipMarked(f.Content, f.Marked())
		c.compareFile(f.Content)

		if len(z.Changes) == 0 {
			plan.Unchanged = append(plan.Unchanged, z.Apex)
		}

		plan.Unresolved += c.unowned
		if c.hasSkipped {
			plan.skipped++
		} else if len(z.Changes)+len(z.Conflicts) == 0 {
			plan.InSync++
		}
		if len(z.Changes)+len(z.Conflicts)+len(z.Notes) > 0 {
			plan.Zones = append(plan.Zones, z)
		}
	}
	return nil
}
