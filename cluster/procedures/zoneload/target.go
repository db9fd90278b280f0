package zoneload

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Target is the zone that a file with marks replaces. It need not exist.
type Target struct {
	Apex      record.Name
	Generated draft.Generated

	// Records returns the records that the zone has in an RRset, each with its owner and lease, if any.
	// Generated addresses do not count.
	Records func(name record.Name, t record.Type) []record.Ownership
}

// TargetIn returns a zone of a view. It is valid while the view is open.
func TargetIn(view store.Reader, apex record.Name) *Target {
	zone, _ := record.ZoneAt(view, apex)
	records := func(name record.Name, t record.Type) (list []record.Ownership) {
		stored := operator.ReadRRset(view, zone, name, t)
		for _, data := range slices.Concat(stored.Data, stored.Annotation.Disabled) {
			ownership := stored.Ownerships.Of(t, data)
			ownership.RData = data
			list = append(list, ownership)
		}
		return list
	}
	return &Target{Apex: apex, Generated: draft.GeneratedIn(view, apex), Records: records}
}

// FetchTarget reads a zone from a node. Its Records knows only the marked RRsets of file.
func FetchTarget(ctx context.Context, node *client.Client, apex record.Name, file *Traits) (*Target, error) {
	type rrsetKey struct{ name, t string }
	keyOf := func(name record.Name, t record.Type) rrsetKey {
		return rrsetKey{name.Lower().String(), zonefile.TypeString(t)}
	}
	isMarked := map[rrsetKey]bool{}
	for i := range file.marked {
		isMarked[keyOf(file.marked[i].Name, file.marked[i].Type)] = true
	}

	existing := map[rrsetKey][]record.Ownership{}
	target := &Target{Apex: apex, Records: func(name record.Name, t record.Type) []record.Ownership { return existing[keyOf(name, t)] }}

	var err error
	if target.Generated, err = node.GeneratedRecords(ctx, apex); err != nil {
		return target, unlessNotFound(err)
	}

	_, err = node.Records(ctx, client.Filter{Zone: apex}, func(rec history.Record) error {
		key := rrsetKey{name: strings.ToLower(rec.Name), t: rec.Type}
		if !isMarked[key] || rec.Generated {
			return nil
		}

		t, _ := zonefile.ParseType(rec.Type) // was formatted from a type
		data, err := zonefile.ParseRData(t, rec.RData)
		existing[key] = append(existing[key], rec.Ownership(data))
		return err
	})
	return target, unlessNotFound(err)
}

// HasLocalRecords reports whether a zone exists on a node, and has POOL, ALIAS or view records.
func HasLocalRecords(ctx context.Context, node *client.Client, apex record.Name) (found bool, err error) {
	for _, t := range [...]record.Type{record.TypePool, record.TypeAlias, record.TypeView} {
		_, err := node.Records(ctx, client.Filter{Zone: apex, Type: t}, func(history.Record) error {
			found = true
			return nil
		})
		if err != nil || found {
			return found, unlessNotFound(err)
		}
	}
	return false, nil
}

// unlessNotFound returns nil for the error about a missing zone, and otherwise err.
func unlessNotFound(err error) error {
	if refusal, ok := errors.AsType[*client.RequestError](err); ok && refusal.Status == http.StatusNotFound {
		return nil
	}
	return err
}
