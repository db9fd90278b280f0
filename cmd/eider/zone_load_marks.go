package main

import (
	"cmp"
	"context"
	"errors"
	"net/http"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// automaticPTRKeeper returns the function for zoneload.Loader.KeepsAutomatic.
func automaticPTRKeeper(ctx context.Context, node *client.Client) func(record.Name) (bool, error) {
	featureLevel := sync.OnceValues(func() (uint16, error) { return node.FeatureLevel(ctx) })
	return func(apex record.Name) (bool, error) {
		level, err := featureLevel()
		if err != nil || level < record.KeepGeneratedLevel {
			return false, err
		}
		generated, err := node.GeneratedRecords(ctx, apex)
		if refused := (*client.RequestError)(nil); errors.As(err, &refused) && refused.Status == http.StatusNotFound {
			return false, nil
		}
		return generated.Reverse, err
	}
}

// restoreMarks gives the records of a loaded zone the owners and leases with which its file marks
// them. It shortens no lease. A lease that has ended since the dump ends again at once.
func restoreMarks(ctx context.Context, c *cli.Context, node *client.Client, loaded *zoneload.Loaded) error {
	type recordKey struct{ name, t, data string }
	keyOf := func(name record.Name, t, data string) recordKey { return recordKey{string(name.Lower()), t, data} }
	marked := map[recordKey]*zonefile.RR{}
	for i := range loaded.Marked {
		if rr := &loaded.Marked[i]; record.Claimable(rr.Type, rr.Owner.Equal(loaded.Zone)) {
			marked[keyOf(rr.Owner, zonefile.TypeString(rr.Type), zonefile.FormatRData(rr.Type, rr.Data))] = rr
		}
	}
	level, err := node.FeatureLevel(ctx)
	if err != nil {
		return err
	}
	changes := newClaimChanges(level, time.Now())
	_, err = node.Records(ctx, client.Filter{Zone: loaded.Zone}, func(rec history.Record) error {
		name, _ := record.ParseName(rec.Owner) // was formatted from a name
		rr := marked[keyOf(name, rec.Type, rec.RData)]
		if rr == nil {
			return nil
		}
		current := listedClaim(&rec, rr.Data)
		wanted := record.Claim{RData: rr.Data, Owner: rr.Mark.Owner, Expires: cmp.Or(rr.Mark.Expires, current.Expires), Shared: rr.Mark.Shared}
		changes.add(&claimedRecord{loaded.Zone, rr.Owner, rr.Type, rec.TTL, current}, wanted)
		return nil
	})
	if err != nil {
		return err
	}
	return changes.apply(func(list []record.Change) ([]record.Result, error) {
		return changeOptions(c).WrapProposer(node).Propose(ctx, list)
	})
}
