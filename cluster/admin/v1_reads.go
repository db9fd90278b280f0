package admin

import (
	"cmp"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"net/http"
	"slices"
	"strconv"

	"github.com/eider-dns/eider/cluster/admin/timeline"
	"github.com/eider-dns/eider/cluster/admin/zonefilter"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

func (o *zoneOps) getDigest(_ *request, view store.Reader) (any, error) {
	sum := view.Digest()
	return client.DigestInfo{Index: view.Index(), Digest: hex.EncodeToString(sum[:])}, nil
}

// getZones lists the zones that pass a filter, optionally after a name in canonical order.
func (o *zoneOps) getZones(r *request, view store.Reader) (_ any, err error) {
	var after record.Name
	if text := r.query.Get("after"); text != "" {
		if after, err = record.ParseName(text); err != nil {
			return nil, fmt.Errorf("after: %w", err)
		}
	}

	filter, err := zonefilter.Parse(r.query)
	if err != nil {
		return nil, err
	}
	matches, err := zonefilter.Matcher(r.Context(), view, filter, o.problems)
	if err != nil {
		return nil, withStatus(http.StatusServiceUnavailable, err)
	}

	return writeItems(r, view, func(yield func(client.ZoneInfo) bool) {
		for z := range view.ZonesAfter(after) {
			if !matches(z) {
				continue
			}

			info := o.zoneInfo(z)
			info.Account = zoneconfig.AccountOf(view, z.Apex)
			if !yield(info) {
				return
			}
		}
	})
}

// getDeleted lists the deleted zones that can be restored.
func (o *zoneOps) getDeleted(r *request, view store.Reader) (any, error) {
	return writeItems(r, view, history.DeletedZones(view))
}

// getChanges lists the recent changes of all zones, newest first.
func (o *zoneOps) getChanges(r *request, view store.Reader) (any, error) {
	f, err := client.ParseChangesFilter(r.query)
	if err == nil {
		f.Limit, err = r.number("limit", 0)
	}
	if err != nil {
		return nil, err
	}
	entries, err := timeline.List(view, f, r.caller().Role)
	if err != nil {
		return nil, withStatus(http.StatusNotFound, err)
	}
	return writeChanges(r, view, f, entries)
}

// writeChanges sends the entries that match a filter. Its last line lists the zones whose journals
// do not reach back to the start of the requested period.
func writeChanges(r *request, view store.Reader, f history.Filter, entries iter.Seq[history.ChangeEntry]) (any, error) {
	counted := func(yield func(history.ChangeEntry) bool) {
		count := uint32(0)
		for e := range entries {
			count++
			if count == f.Limit {
				f.Since = e.Time // the list ends here, so older gaps do not matter
			}
			if !yield(e) {
				return
			}
		}
	}
	return writeItemsAndEnd(r, view, counted, func() any { return client.HistoryEnd{End: true, ShortHistory: f.ShortHistory(view, nil)} })
}

func (o *zoneOps) getUnconfirmed(r *request, view store.Reader) (any, error) {
	return UnconfirmedChanges(view, r.caller()), nil
}

func (o *zoneOps) getZone(r *request, view store.Reader, zone record.Zone) (any, error) {
	out := client.ZoneDetail{
		Zone:     zone.Apex.String(),
		Serial:   zone.Serial,
		Index:    view.Index(),
		Account:  zoneconfig.AccountOf(view, zone.Apex),
		Settings: zoneconfig.Settings(view, zone),
		Notes:    zoneconfig.UnnotifiedSecondaries(view, zone.Apex),
		Lacks:    diagnose.DelegationProblems(view, zone),
	}
	if start, hasDropped := history.StartOf(view, zone); hasDropped {
		out.CompleteSince = start.Since
	}
	if parameters.IsTrue(r.query.Get("findings")) {
		out.Findings = o.collector.ExamineZone(view, zone.Apex)
	}
	for i := range out.Settings {
		out.Settings[i].Help = ""
	}
	if o.transfers != nil {
		if st, ok := o.transfers.Status(zone.Apex); ok {
			out.Secondary = &st
		}
	}
	if o.catalogs != nil {
		if st, ok := o.catalogs.Status(zone.Apex); ok {
			out.Catalog = &st
		}
	}
	return out, nil
}

// getHistory lists the changes of a zone, newest first.
func (o *zoneOps) getHistory(r *request, view store.Reader, zone record.Zone) (any, error) {
	limit, err := r.number("limit", 0)
	if err != nil {
		return nil, err
	}
	entries := history.OfZone(view, zone.Apex, int(limit), parameters.IsTrue(r.query.Get("dnssec")))
	return writeChanges(r, view, history.Filter{Zone: zone.Apex, Limit: limit}, entries)
}

// getDiff lists the differences between two serials, removed records first.
func (o *zoneOps) getDiff(r *request, view store.Reader, zone record.Zone) (any, error) {
	if r.query.Get("from") == "" {
		return nil, errors.New("from: missing serial")
	}
	from, fromErr := r.number("from", 0)
	to, toErr := r.number("to", zone.Serial)
	if err := cmp.Or(fromErr, toErr); err != nil {
		return nil, err
	}
	lines, err := history.DiffLines(view, zone, from, to)
	if err != nil {
		return nil, withStatus(http.StatusConflict, err)
	}
	return writeItems(r, view, slices.Values(lines))
}

func (o *zoneOps) getDump(r *request, view store.Reader, zone record.Zone) (any, error) {
	r.w.Header().Set(client.IndexHeader, strconv.FormatUint(view.Index(), 10))
	out := r.stream("text/dns") // RFC 4027

	dump := operator.DumpOf(view, zone.Apex)
	dump.MarksAbove = r.query.Get(client.MarksParam) != client.MarksInLine
	if err := dump.Format(out, zone.Apex, view.RRsets(zone.ID, "")); err != nil {
		panic(http.ErrAbortHandler) // the client must not mistake a partial body for a zone
	}
	return nil, nil
}

func (o *zoneOps) getRecords(r *request, view store.Reader) (any, error) {
	f, err := client.ParseFilter(r.query)
	if err != nil {
		return nil, err
	}

	zones, err := matchingRRsets(view, f)
	if err != nil {
		return nil, withStatus(http.StatusNotFound, err)
	}

	if f.OwnerID, err = r.caller().ResolveOwner(f.OwnerID); err != nil {
		return nil, err
	}

	matchesType := func(t record.Type) bool { return f.Type == 0 || f.Type == t }
	return writeItems(r, view, func(yield func(history.Record) bool) {
		for apex, sets := range zones {
			hasOwnership := operator.HasOwnerships(view, apex)
			if !hasOwnership && f.OwnerID != "" {
				continue
			}

			classes := draft.ClassesIn(view, apex)
			for set := range sets {
				var ownerships record.Ownerships
				if hasOwnership && matchesType(set.Type) {
					ownerships = view.OwnershipsOf(apex, set.Name, set.Type)
				}

				i := 0 // signatures follow the records
				for rec := range history.RecordsOf(set, matchesType) {
					if matchesType(set.Type) && i < len(set.Data) {
						ownership := ownerships.Of(set.Type, set.Data[i])
						rec.OwnerID = ownership.Owner
						rec.Expires = operator.LeaseEnd(ownership)
						rec.Shared = ownership.Shared
						rec.Generated = classes.ClassOf(set.Name, set.Type, ownership) == record.ClassGenerated
					} else {
						rec.Generated = classes.GeneratesRRset(set.Name, record.TypeRRSIG)
					}
					i++

					matchesOwner := f.OwnerID == "" || rec.OwnerID == f.OwnerID
					if matchesOwner && !yield(rec) {
						return
					}
				}
			}
		}
	})
}

// matchingRRsets returns the apex of each zone with its matching RRsets, in canonical order. RRSIGs
// are part of the RRset they cover.
func matchingRRsets(view store.Reader, f client.Filter) (iter.Seq2[record.Name, iter.Seq[record.RRset]], error) {
	if f.Zone == "" && f.Name == "" {
		return func(yield func(record.Name, iter.Seq[record.RRset]) bool) {
			for z := range view.Zones() {
				if !yield(z.Apex, view.RRsets(z.ID, "")) {
					return
				}
			}
		}, nil
	}

	zone, err := zoneOfFilter(view, f)
	if err != nil {
		return nil, err
	}

	matchesName := func(name record.Name) bool {
		if f.Name == "" || name.Equal(f.Name) {
			return true
		}
		return f.Below && name.In(f.Name)
	}

	// In canonical order, the names below f.Name follow it directly, so the first other name is the end.
	sets := func(yield func(record.RRset) bool) {
		for set := range view.RRsets(zone.ID, f.Name) {
			if !matchesName(set.Name) || !yield(set) {
				return
			}
		}
	}
	return func(yield func(record.Name, iter.Seq[record.RRset]) bool) { yield(zone.Apex, sets) }, nil
}

// zoneOfFilter returns the zone that a filter names, or else the one that contains its name.
func zoneOfFilter(view store.Reader, f client.Filter) (record.Zone, error) {
	if f.Zone != "" {
		zone, ok := record.ZoneAt(view, f.Zone)
		if !ok {
			return zone, history.ZoneNotFoundError(view, f.Zone)
		}
		if f.Name != "" && !f.Name.In(zone.Apex) {
			return zone, fmt.Errorf("%s is not in the zone %s", f.Name, zone.Apex)
		}
		return zone, nil
	}

	zone, ok := record.ZoneFor(view, f.Name, f.Type)
	if ok {
		return zone, nil
	}
	if version, deleted := history.DeletedAncestor(view, f.Name); deleted {
		return zone, history.ZoneDeletedError(&version)
	}
	return zone, fmt.Errorf("no zone contains %s; `eider zone list` shows the zones", f.Name)
}
