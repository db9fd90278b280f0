package secondary

import (
	"context"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// recordKey identifies a record without its TTL.
type recordKey struct {
	owner record.Name // lower case
	t     record.Type
	data  string // canonical
}

// verifySteps verifies the ZONEMD record that the zone has after the steps of an IXFR (RFC 8976
// section 4), before they are committed. It needs the memory of a whole transfer, with the same
// limits. Its errors wrap ErrIncrement, so that the whole zone is transferred, once.
func (rf *Refresher) verifySteps(ctx context.Context, memory *reservation, zs *zoneState, steps []Step) error {
	if zs.ownSerials { // a local ZONEMD record covers other records
		return rejectZONEMD(zs, steps)
	}

	view := rf.options.View()
	defer view.Close()
	if z, ok := view.FindZone(zs.zone.Apex); !ok || z.ID != zs.zone.ID || z.Serial != zs.zone.Serial {
		return errChanged
	}
	if !hasZONEMD(view, zs, steps) {
		return nil
	}

	content, err := rf.contentAfter(ctx, memory, view, zs, changedRecords(steps), steps[len(steps)-1].SOA)
	if err == nil {
		_, err = zonemd.Verify(content.Apex(), content.RRsets())
	}
	if errors.Is(err, errMemory) || ctx.Err() != nil {
		return err
	}
	if err != nil {
		return fmt.Errorf("%w: %w", ErrIncrement, err)
	}
	return nil
}

// changedRecords returns the final state of each record that the steps mention: nil if it is removed.
func changedRecords(steps []Step) map[recordKey]*rr {
	changed := make(map[recordKey]*rr)
	for i := range steps {
		for j := range steps[i].Removed {
			changed[keyOf(&steps[i].Removed[j])] = nil
		}
		for j := range steps[i].Added {
			changed[keyOf(&steps[i].Added[j])] = &steps[i].Added[j]
		}
	}
	return changed
}

func keyOf(r *rr) recordKey {
	return recordKey{r.owner.Lower(), r.t, string(record.Canonical(r.t, r.data))}
}

// hasZONEMD reports whether the zone has a ZONEMD record, or gets one.
func hasZONEMD(view View, zs *zoneState, steps []Step) bool {
	for i := range steps {
		for j := range steps[i].Added {
			if r := &steps[i].Added[j]; r.t == record.TypeZONEMD && r.owner.Equal(zs.zone.Apex) {
				return true
			}
		}
	}
	for set := range view.RRsets(zs.zone.ID, zs.zone.Apex) {
		if !set.Name.Equal(zs.zone.Apex) || set.Type > record.TypeZONEMD {
			return false
		}
		if set.Type == record.TypeZONEMD {
			return len(set.Data) > 0
		}
	}
	return false
}

// contentAfter returns the content of the zone with the changed records and the new SOA.
func (rf *Refresher) contentAfter(
	ctx context.Context, memory *reservation, view View, zs *zoneState, changed map[recordKey]*rr, soa rr,
) (*draft.Content, error) {
	c := draft.New(zs.zone.Apex, rf.options.Limits.Bounds)
	keep := func(set *record.RRset, t record.Type, data [][]byte) error {
		for _, d := range data {
			_, isChanged := changed[recordKey{set.Name.Lower(), t, string(record.Canonical(t, d))}]
			if isChanged || t == record.TypeSOA {
				continue
			}

			if err := c.Add(set.Name, t, set.TTL, d); err != nil {
				return err
			}
			if err := memory.acquire(ctx, memoryCost(set.Name, d)); err != nil {
				return err
			}
		}
		return nil
	}

	for set := range view.RRsets(zs.zone.ID, zs.zone.Apex) {
		if err := keep(&set, set.Type, set.Data); err != nil {
			return nil, err
		}
		if err := keep(&set, record.TypeRRSIG, set.Sigs); err != nil {
			return nil, err
		}
	}

	for _, r := range changed {
		if r == nil {
			continue
		}
		if err := c.Add(r.owner, r.t, r.ttl, r.data); err != nil {
			return nil, err
		}
	}
	return c, c.Add(soa.owner, soa.t, soa.ttl, soa.data)
}
