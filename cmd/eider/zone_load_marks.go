package main

import (
	"context"
	"errors"
	"net/http"
	"slices"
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
// them. It shortens no lease. A lease that has ended since the dump ends again a second later.
func restoreMarks(ctx context.Context, c *cli.Context, node *client.Client, loaded *zoneload.Loaded) error {
	type recordKey struct{ name, t, data string }
	keyOf := func(name record.Name, t, data string) recordKey { return recordKey{string(name.Lower()), t, data} }
	marked := map[recordKey]*zonefile.RR{}
	for i := range loaded.Marked {
		if rr := &loaded.Marked[i]; record.Claimable(rr.Type, rr.Owner.Equal(loaded.Zone)) {
			marked[keyOf(rr.Owner, zonefile.TypeString(rr.Type), zonefile.FormatRData(rr.Type, rr.Data))] = rr
		}
	}
	byWriter, now := writerChanges{}, time.Now().Unix()
	_, err := node.Records(ctx, client.Filter{Zone: loaded.Zone}, func(rec history.Record) error {
		name, _ := record.ParseName(rec.Owner) // was formatted from a name
		rr := marked[keyOf(name, rec.Type, rec.RData)]
		if rr == nil {
			return nil
		}
		w := record.Writer{ID: rr.Mark.Owner, Reassign: true}
		if rr.Mark.Expires != 0 && (rec.Expires.IsZero() || rec.Expires.Unix() < rr.Mark.Expires) {
			w.Lease, w.Start = uint32(min(max(rr.Mark.Expires-now, 1), int64(record.MaxLease/time.Second))), now
		}
		if w.ID != rec.OwnerID || w.Lease != 0 {
			byWriter.add(w, record.Op{
				Kind: record.OpAdd, Flags: record.OpKeepTTL | record.OpLenient, Zone: loaded.Zone,
				Owner: rr.Owner, Type: rr.Type, TTL: rec.TTL, Data: [][]byte{rr.Data},
			})
		}
		return nil
	})
	if err != nil {
		return err
	}
	var refusal error // the other owners are still restored
	for changes := range slices.Chunk(byWriter.changes(), maxClaimChanges) {
		results, err := changeOptions(c).WrapProposer(node).Propose(ctx, changes)
		if err != nil {
			return err
		}
		if i := slices.IndexFunc(results, func(res record.Result) bool { return res.Status == record.Refused }); i >= 0 {
			refusal = errors.New(results[i].Reason)
		}
	}
	return refusal
}
