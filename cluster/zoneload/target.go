package zoneload

import (
	"context"
	"errors"
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Target is the zone that a file with marks replaces. It need not exist.
type Target struct {
	Apex      record.Name
	Level     uint16 // feature level of the cluster
	Generated draft.Generated

	// Lookup returns the ownership of a record of the file, and whether the zone has that record.
	// Generated addresses do not count.
	Lookup func(rr *zonefile.RR) (ownership record.Claim, exists bool)
}

// TargetIn returns a zone of a view. It is valid while the view is open.
func TargetIn(view operator.Reader, apex record.Name) *Target {
	zone, _ := record.ZoneAt(view, apex)
	lookup := func(rr *zonefile.RR) (record.Claim, bool) {
		stored := operator.ReadRRset(view, zone, rr.Owner, rr.Type)
		exists := record.HasRData(rr.Type, stored.Data, rr.Data) || record.HasRData(rr.Type, stored.Note.Disabled, rr.Data)
		return stored.Claims.Of(rr.Type, rr.Data), exists
	}
	return &Target{Apex: apex, Level: operator.FeatureLevel(view), Generated: draft.GeneratedIn(view, apex), Lookup: lookup}
}

// FetchTarget reads a zone from a node. Its Lookup knows only the marked records of file.
func FetchTarget(ctx context.Context, node *client.Client, apex record.Name, file *Traits) (*Target, error) {
	type recordKey struct{ name, t, data string }
	keyOf := func(rr *zonefile.RR) recordKey {
		return recordKey{rr.Owner.Lower().String(), zonefile.TypeString(rr.Type), string(record.Canonical(rr.Type, rr.Data))}
	}
	isMarked := map[recordKey]bool{} // by name and type
	for i := range file.marked {
		key := keyOf(&file.marked[i])
		isMarked[recordKey{name: key.name, t: key.t}] = true
	}

	existing := map[recordKey]record.Claim{}
	target := &Target{Apex: apex, Lookup: func(rr *zonefile.RR) (record.Claim, bool) {
		ownership, exists := existing[keyOf(rr)]
		return ownership, exists
	}}

	var err error
	if target.Level, err = node.FeatureLevel(ctx); err != nil {
		return nil, err
	}
	if target.Generated, err = node.GeneratedRecords(ctx, apex); err != nil {
		return target, unlessNotFound(err)
	}

	_, err = node.Records(ctx, client.Filter{Zone: apex}, func(rec history.Record) error {
		key := recordKey{name: strings.ToLower(rec.Owner), t: rec.Type}
		if !isMarked[key] || rec.Generated {
			return nil
		}

		t, _ := zonefile.ParseType(rec.Type) // was formatted from a type
		data, err := zonefile.ParseRData(t, rec.RData)
		ownership := record.Claim{RData: data, Owner: rec.OwnerID, Shared: rec.Shared}
		if !rec.Expires.IsZero() {
			ownership.Expires = rec.Expires.Unix()
		}
		key.data = string(record.Canonical(t, data))
		existing[key] = ownership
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
