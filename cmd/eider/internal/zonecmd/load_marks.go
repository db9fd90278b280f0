package zonecmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/cmd/eider/internal/restore"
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
// them. It shortens no lease, and gives none to a record that was permanent before the load. A lease
// that has ended since the dump ends again at once.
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
	changes := restore.NewOwnershipChanges(level, time.Now())
	permanent := 0
	newRecords := sync.OnceValues(func() (func(history.Record) bool, error) { return addedByLoad(ctx, node, loaded) })
	_, err = node.Records(ctx, client.Filter{Zone: loaded.Zone}, func(rec history.Record) error {
		name, _ := record.ParseName(rec.Owner) // was formatted from a name
		rr := marked[keyOf(name, rec.Type, rec.RData)]
		if rr == nil {
			return nil
		}
		current := restore.ListedOwnership(&rec, rr.Data)
		wanted := record.Claim{
			RData:   rr.Data,
			Owner:   rr.Mark.Owner,
			Expires: cmp.Or(rr.Mark.Expires, current.Expires),
			Shared:  rr.Mark.Shared,
		}
		if wanted.Expires != 0 && current.Expires == 0 {
			switch isNew, err := newRecords(); {
			case err != nil:
				wanted.Expires = 0
				changes.Fail(fmt.Errorf("leases were not restored, since the records that the load has added are unknown: %w", err))
			case !isNew(rec):
				wanted.Expires = 0
				permanent++
			}
		}
		changes.Add(&restore.OwnedRecord{Zone: loaded.Zone, Name: rr.Owner, Type: rr.Type, TTL: rec.TTL, Claim: current}, wanted)
		return nil
	})
	if err != nil {
		return err
	}
	if permanent > 0 {
		output.Notice(c, "%s: records that the file marks as leased stay permanent, as they were before the load: %d",
			loaded.Zone, permanent)
	}
	return changes.Apply(func(list []record.Change) ([]record.Result, error) {
		loaded.Change = 0 // no single undo reverses both the load and these changes
		return option.OfChange(c).WrapProposer(node).Propose(ctx, list)
	})
}

// addedByLoad returns a function that reports whether a load has added a record to its zone.
func addedByLoad(ctx context.Context, node *client.Client, loaded *zoneload.Loaded) (func(history.Record) bool, error) {
	keyOf := func(rec history.Record) string { return strings.ToLower(rec.Owner + " " + rec.Type + " " + rec.RData) }
	balance := map[string]int{}    // a record with another TTL is both removed and added
	hadSource := map[string]bool{} // names whose addresses were generated
	isAdded := func(rec history.Record) bool {
		t, _ := zonefile.ParseType(rec.Type)
		return balance[keyOf(rec)] > 0 || (t.Address() && hadSource[strings.ToLower(rec.Owner)])
	}
	if loaded.Unchanged {
		return isAdded, nil
	}
	var load *history.ChangeEntry
	_, err := node.Changes(ctx, history.Filter{Zone: loaded.Zone}, func(e history.ChangeEntry) error {
		if e.Index < loaded.Index {
			return errEarlierEntry
		}
		if e.Index == loaded.Index && e.To == loaded.Serial {
			load = &e
		}
		return nil
	})
	switch {
	case err != nil && !errors.Is(err, errEarlierEntry):
		return nil, err
	case load == nil:
		return nil, errors.New("the history does not contain the load")
	case load.From == 0 || load.Again: // the zone did not exist
		return func(history.Record) bool { return true }, nil
	}
	_, err = node.Diff(ctx, loaded.Zone, load.From, &load.To, func(l history.DiffLine) error {
		if t, _ := zonefile.ParseType(l.Type); t.IsAddressSource() && l.Sign == "-" {
			hadSource[strings.ToLower(l.Owner)] = true
		}
		if l.Sign == "+" && !l.Enabled {
			balance[keyOf(l.Record)]++
		} else {
			balance[keyOf(l.Record)]--
		}
		return nil
	})
	return isAdded, err
}
