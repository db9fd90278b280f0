package api

import (
	"bytes"
	"iter"
	"maps"
	"net/http"
	"slices"

	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// getOwners lists the owners of all zones, or of the one that the parameter zone names.
func getOwners(c *endpoint.Call, view store.Reader) error {
	var apex record.Name
	var err error
	if text := c.R.URL.Query().Get("zone"); text != "" {
		if apex, err = endpoint.ParseAbsoluteName("zone", text); err != nil {
			return err
		}
	}

	zones, err := selectZones(view, apex)
	if err != nil {
		return err
	}
	return writeOwners(c, view, zones)
}

func getZoneOwners(c *endpoint.Call, view store.Reader, z record.Zone) error {
	return writeOwners(c, view, slices.Values([]record.Zone{z}))
}

// writeOwners responds with the number of records of each owner, zone by zone.
func writeOwners(c *endpoint.Call, view store.Reader, zones iter.Seq[record.Zone]) error {
	out := endpoint.JSONArray{Call: c}
	for z := range zones {
		counts := map[record.OwnerID]client.OwnerCount{}
		for set := range view.Ownerships(z.Apex, "") {
			for _, ownership := range set.Ownerships {
				count := counts[ownership.Owner]
				count.Records++
				if ownership.Expires != 0 {
					count.Leased++
				}
				counts[ownership.Owner] = count
			}
		}

		for _, id := range slices.Sorted(maps.Keys(counts)) {
			count := counts[id]
			count.Zone = z.Apex.String()
			count.Owner = id
			if !out.Add(count) {
				return nil
			}
		}
	}
	return out.Finish("")
}

// maxReassignedBytes limits the names and records of one request that changes owners. Its change
// has each record twice, in an op and in a precondition.
const maxReassignedBytes = record.MaxChange / 4

// recordOverhead is an upper bound for the size of an op without its names and records, in bytes.
const recordOverhead = 16

// reassignment selects the records that get a new owner. One request reassigns as many as fit into
// a change, and tells the client where to continue.
type reassignment struct {
	zone, name record.Name    // empty: all
	below      bool           // also the names below name
	t          record.Type    // 0: all
	from, to   record.OwnerID // an empty from selects any owner; an empty to removes the owner

	startZone, startName record.Name // where the previous request ended; empty: at the beginning
}

func parseReassignment(c *endpoint.Call, body *client.OwnerChange) (r reassignment, err error) {
	r.below = body.Below
	if body.Zone == "" && body.Name == "" && body.From == "" {
		return r, endpoint.Invalidf("no records are selected; give a zone, a name or a former owner")
	}

	if body.Zone != "" {
		if r.zone, err = endpoint.ParseAbsoluteName("zone", body.Zone); err != nil {
			return r, err
		}
	}
	if body.Name != "" {
		if r.name, err = endpoint.ParseAbsoluteName("name", body.Name); err != nil {
			return r, err
		}
	}

	if body.Start != (client.OwnerPosition{}) {
		if r.startZone, err = endpoint.ParseAbsoluteName("start.zone", body.Start.Zone); err != nil {
			return r, err
		}
		if r.startName, err = endpoint.ParseAbsoluteName("start.name", body.Start.Name); err != nil {
			return r, err
		}
	}

	if body.Type != "" {
		var ok bool
		if r.t, ok = zonefile.ParseType(body.Type); !ok {
			return r, endpoint.Invalidf("type: unknown record type %.40q", body.Type)
		}
	}

	if r.from, err = parseOptionalOwner(c, body.From); err != nil {
		return r, err
	}
	r.to, err = parseOptionalOwner(c, body.To)
	return r, err
}

// parseOptionalOwner parses an owner, which may be empty or operator.OwnerSelf.
func parseOptionalOwner(c *endpoint.Call, text string) (id record.OwnerID, err error) {
	if text == "" {
		return "", nil
	}
	if id, err = operator.ParseOwner(text); err == nil {
		id, err = c.Caller.ResolveOwner(id)
	}
	if err != nil {
		return "", endpoint.Invalidf("%v", err)
	}
	return id, nil
}

// zones returns the zones that may have selected records.
func (r *reassignment) zones(view store.Reader) (iter.Seq[record.Zone], error) {
	apex := r.zone
	if apex == "" && r.name != "" {
		var err error
		if apex, err = endpoint.ZoneContaining(view, r.name, r.t); err != nil {
			return nil, err
		}
	}
	return selectZones(view, apex)
}

// selectZones returns the zone with an apex, or all zones if apex is empty.
func selectZones(view store.Reader, apex record.Name) (iter.Seq[record.Zone], error) {
	if apex == "" {
		return view.Zones(), nil
	}
	z, ok := record.ZoneAt(view, apex)
	if !ok {
		return nil, endpoint.ZoneNotFound(apex)
	}
	return slices.Values([]record.Zone{z}), nil
}

// rrsets iterates over the RRsets of a zone with their selected records that do not have the new
// owner yet.
func (r *reassignment) rrsets(view store.Reader, z record.Zone) iter.Seq2[record.RRset, [][]byte] {
	return func(yield func(record.RRset, [][]byte) bool) {
		start := r.name
		if z.Apex.Equal(r.startZone) {
			start = r.startName
		}

		for set := range draft.Written(draft.GeneratedIn(view, z.Apex).Without(z.Apex, view.RRsets(z.ID, start))) {
			if !r.coversName(set.Name) {
				return
			}
			selected := r.selectRecords(view, z, &set, set.Data)
			if len(selected) > 0 && !yield(set, selected) {
				return
			}
		}
	}
}

// disabledOps iterates over the ops that give the selected disabled records of a zone the new owner.
func (r *reassignment) disabledOps(view store.Reader, z record.Zone) iter.Seq[record.Op] {
	return func(yield func(record.Op) bool) {
		// A request that continues in this zone follows one that has handled the disabled records.
		if z.Apex.Equal(r.startZone) {
			return
		}

		for set := range view.Annotations(z.Apex, r.name) {
			if !r.coversName(set.Name) {
				return
			}
			selected := r.selectRecords(view, z, &set.RRset, set.Annotation.Disabled)
			op, _ := record.AnnotateOp(z.Apex, set.Name, set.Type, set.Annotation.TTL, nil, selected) // only comments can be invalid
			if len(selected) > 0 && !yield(op) {
				return
			}
		}
	}
}

// coversName reports whether a name is among the selected ones.
func (r *reassignment) coversName(name record.Name) bool {
	if r.name == "" || name.Equal(r.name) {
		return true
	}
	return r.below && name.In(r.name)
}

// selectRecords returns the selected records in data, which belongs to set, that do not have the new
// owner yet.
func (r *reassignment) selectRecords(view store.Reader, z record.Zone, set *record.RRset, data [][]byte) [][]byte {
	if (r.t != 0 && set.Type != r.t) || !record.IsOwnable(set.Type, set.Name.Equal(z.Apex)) {
		return nil
	}

	ownerships := view.OwnershipsOf(z.Apex, set.Name, set.Type)
	return slices.DeleteFunc(slices.Clone(data), func(d []byte) bool {
		owner := ownerships.Of(set.Type, d).Owner
		isUnselected := r.from != "" && owner != r.from
		return owner == r.to || owner == record.OwnerReverse || isUnselected
	})
}

// change returns the change for as many records as fit, and their number. The preconditions keep it
// from adding a record again that was removed in the meantime.
func (r *reassignment) change(view store.Reader, zones iter.Seq[record.Zone]) (change record.Change, out client.OwnerChangeResult) {
	size := 0 // estimated bytes of the change
	zoneCount := 0
	isFull := func() bool { return size > maxReassignedBytes || zoneCount == record.MaxResultZones }

	for z := range zones {
		isDone := r.startZone != "" && bytes.Compare(z.Apex.Key(), r.startZone.Key()) < 0
		if isDone || (r.from != "" && !operator.HasOwnerships(view, z.Apex)) {
			continue
		}

		before := len(change.Ops)
		for op := range r.disabledOps(view, z) {
			out.More = isFull()
			if out.More {
				return change, out
			}

			change.Ops = append(change.Ops, op)
			out.Records = out.Records + len(op.Data) - 1 // Data[0] is for comments, not a record
			for _, data := range op.Data {
				size += recordOverhead + len(z.Apex) + len(op.Name) + len(data)
			}
		}

		for set, selected := range r.rrsets(view, z) {
			out.More = isFull()
			if out.More {
				out.Next = client.OwnerPosition{Zone: z.Apex.String(), Name: set.Name.String()}
				return change, out
			}

			change.Pre = append(change.Pre,
				record.Precondition{Kind: record.PreRRsetEquals, Zone: z.Apex, Name: set.Name, Type: set.Type, Data: set.Data})
			add := record.AddOp(z.Apex, set.Name, set.Type, set.TTL, selected...)
			change.Ops = append(change.Ops, add.WithFlags(record.OpKeepTTL|record.OpLenient))

			out.Records += len(selected)
			for _, data := range set.Data {
				size += recordOverhead + len(z.Apex) + len(set.Name) + len(data)
			}
		}

		if len(change.Ops) > before {
			zoneCount++
		}
	}
	return change, out
}

// postOwners gives existing records another owner, or none.
func postOwners(c *endpoint.Call) error {
	var body client.OwnerChange
	if err := c.ReadJSON(&body); err != nil {
		return err
	}
	r, err := parseReassignment(c, &body)
	if err != nil {
		return err
	}
	return c.Retry(false, func() error { return r.apply(c) })
}

// apply builds the change from the current state, submits it, and responds with the result.
func (r *reassignment) apply(c *endpoint.Call) error {
	view, err := c.OpenView()
	if err != nil {
		return err
	}
	defer view.Close()

	zones, err := r.zones(view)
	if err != nil {
		return err
	}

	change, out := r.change(view, zones)
	res := record.Result{Status: record.Unchanged, Index: view.Index()}
	if len(change.Ops) > 0 {
		change.SetWriter(record.Writer{ID: r.to, Reassign: true})
		if res, err = c.Submit(change); err != nil {
			return err
		}
	}

	out.Status = res.Status.String()
	out.Index = res.Index
	out.More = out.More && res.Status == record.OK
	out.Change = res.Change
	return c.WriteJSON(http.StatusOK, out)
}
