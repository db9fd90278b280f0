package draft

import (
	"cmp"
	"context"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A change that is too large becomes a load. The content of a load has only served records, so
// everything else belongs to its last change: preconditions, attribution, markers, and ops on
// attributes. The state machine adds what follows from the previous version: records that stay keep
// their attributes, new ones get the owner of the writer, and generated ones follow their source.
//
// For example, a change adds 5000 records, and adds a leased record again to make it permanent. The
// content has all 5001, but cannot express the end of the lease. That op follows the commit.

// Load passes the draft to a loader as a whole zone, whatever the size of its difference. It calls
// done with the outcome, at the latest when the loader is flushed. An error means that the cluster
// does not accept changes; done may not be called then.
func (d *Draft) Load(ctx context.Context, loader *Loader, done func(record.Result, error)) error {
	z := d.zone()
	z.Done = func(z *Zone) error {
		if d.mayBeDueToStored(z.Result) {
			z.Result, z.Err = d.loadStoredFirst(ctx, loader.Sender)
		}
		done(z.Result, z.Err)
		return nil
	}

	if d.Source == nil {
		if err := d.Whole.Check(); err != nil {
			z.Err = err
			return z.Done(z)
		}
	}
	return loader.loadSource(ctx, z, d.records)
}

// records is the Source of the load.
func (d *Draft) records(fn func(Record) error) error {
	inStoredCase := func(r Record) error {
		if d.StoredName != nil {
			r.Name = cmp.Or(d.StoredName(r), r.Name)
		}
		return fn(r)
	}

	if d.Source != nil {
		return d.Source(inStoredCase)
	}
	return EachRecord(d.Whole.RRsets(), inStoredCase)
}

// zone returns the Zone for a load of the draft, without its records.
func (d *Draft) zone() *Zone {
	more := slices.Concat(d.AfterLoad, d.More)
	z := &Zone{Apex: d.apex, Flags: d.Flags, By: d.By, Pre: d.Pre, More: more, ID: d.ID, original: d.original}
	z.Steps = d.Steps || (&record.Change{Ops: more}).TooLarge(record.MaxEntry) // even a small zone would not fit next to them
	if d.Source == nil {
		z.Apex = cmp.Or(d.Spelling, d.Whole.apex)
	}
	return z
}

// loadAlone is Load with a loader of its own.
func (d *Draft) loadAlone(ctx context.Context, p Proposer) (res record.Result, err error) {
	loader := Loader{Sender: Sender{Proposer: p, RetryFor: DefaultTimeout, Signing: d.Signing}}
	done := func(result record.Result, failure error) {
		res = result
		err = failure
	}
	if d.Load(ctx, &loader, done) == nil {
		_ = loader.Flush(ctx) // done gets the same error
	}
	return res, err
}

// attributeView is a View with the attributes of records.
type attributeView interface {
	View
	ownershipView
	AnnotationOf(apex, name record.Name, t record.Type) record.Annotation
}

// OfChange returns a draft whose load has the effect of a change. before and after are the states
// around a preview that has accepted it. The change must alter the served records of no other zone
// than apex, and its writer may have only an ID.
func OfChange(c *record.Change, apex record.Name, before, after attributeView) (*Draft, error) {
	v := conversion{change: c, apex: apex, before: before, after: after}
	v.previous, _ = record.ZoneAt(before, apex)
	v.next, _ = record.ZoneAt(after, apex)

	content := New(apex, Bounds{})
	err := EachRecord(v.rrsets(), func(r Record) error { return content.Add(r.Name, r.Type, r.TTL, r.Data) })
	if err != nil {
		return nil, fmt.Errorf("content after the change: %w", err)
	}

	return &Draft{
		Whole:    content,
		Flags:    record.OpLenient, // the preview has checked the ops, and other records must stay as they are
		Pre:      append(slices.Clip(c.Pre), record.Precondition{Kind: record.PreSerialIs, Name: apex, Serial: v.previous.Serial}),
		More:     slices.Concat(v.generatedRemovals(), v.remainingOps()),
		By:       c.By,
		ID:       c.ID,
		Steps:    true,
		original: c,
	}, nil
}

// conversion is the state of OfChange.
type conversion struct {
	change         *record.Change
	apex           record.Name
	before, after  attributeView
	previous, next record.Zone // in before and after
}

// rrsets returns the content to load.
func (c *conversion) rrsets() iter.Seq[record.RRset] {
	generated := GeneratedIn(c.after, c.apex)
	sets := generated.Without(c.apex, c.after.RRsets(c.next.ID, ""))
	generated.Records = stillGenerated{before: ClassesIn(c.before, c.apex), after: generated.Records}
	return generated.WithoutAutomaticPTRs(sets)
}

// stillGenerated identifies the generated records that a change neither restores nor takes over.
type stillGenerated struct{ before, after GeneratedRecords }

// GeneratedOf implements GeneratedRecords.
func (g stillGenerated) GeneratedOf(set *record.RRset) [][]byte {
	return g.after.GeneratedOf(&record.RRset{Name: set.Name, Type: set.Type, Data: g.before.GeneratedOf(set)})
}

// generatedRemovals returns ops for the automatic PTR records and maintained DS records that the
// change removes. A load would keep them although its content lacks them.
func (c *conversion) generatedRemovals() (ops []record.Op) {
	classes := ClassesIn(c.before, c.apex)
	compared := map[record.Name]bool{}
	for _, op := range c.change.Ops {
		name := op.Name.Lower()
		if !op.Kind.ChangesRecords() || compared[name] || !c.isInZone(&op) {
			continue
		}
		compared[name] = true

		after := func(t record.Type) [][]byte { return RRsetIn(c.after, c.next.ID, name, t).Data }
		remains := func(t record.Type) bool { return len(after(t)) > 0 }
		for _, t := range [...]record.Type{record.TypePTR, record.TypeDS} {
			previous := RRsetIn(c.before, c.previous.ID, name, t)
			removed := record.WithoutRDataFold(t, classes.GeneratedOf(&previous), after(t))
			switch {
			case len(removed) == 0 || !record.SurvivesReplacement(t, remains):
			case remains(t):
				ops = append(ops, record.RemoveOp(op.Zone, name, t, removed...))
			default: // without data, since all ops must fit in one change
				ops = append(ops, record.RemoveRRsetOp(op.Zone, name, t))
			}
		}
	}
	return ops
}

// remainingOps returns the ops that follow the commit of the load. An op is omitted only if the
// content expresses it.
func (c *conversion) remainingOps() []record.Op {
	annotated := c.annotatedNames()
	statesOwners := c.change.Marked(record.OpRestoring)
	compared := map[rrsetID]bool{}

	var ownerships, repeated []record.Op
	for _, op := range c.change.Ops {
		id := rrsetID{op.Name.Lower(), op.Type}
		switch {
		case op.Kind == record.OpZoneReturn:
		case !op.Kind.ChangesRecords() || !c.isInZone(&op) || annotated[id.name]:
			repeated = append(repeated, op)
		case op.WritesRecords() && !statesOwners && !compared[id]:
			compared[id] = true
			ownerships = append(ownerships, c.ownershipOps(&op)...)
		}
	}
	return append(ownerships, repeated...) // markers must be last
}

// annotatedNames returns the names at which the change affects comments or disabled records. All of
// their ops are repeated in order, which leaves the loaded records as they are.
func (c *conversion) annotatedNames() map[record.Name]bool {
	names := map[record.Name]bool{}
	for _, op := range c.change.Ops {
		if op.Kind != record.OpAnnotate && !op.HasFlag(record.OpAnnotated) {
			continue
		}
		if annotation := c.before.AnnotationOf(c.apex, op.Name, op.Type); op.Kind == record.OpAnnotate || !annotation.Empty() {
			names[op.Name.Lower()] = true
		}
	}
	return names
}

// isInZone reports whether an op on records addresses the loaded zone.
func (c *conversion) isInZone(op *record.Op) bool {
	if op.Zone != "" {
		return op.Zone.Equal(c.apex)
	}
	zone, ok := record.ZoneFor(c.before, op.Name, op.Type)
	return ok && zone.Apex.Equal(c.apex)
}

// ownershipOps returns the ops for those records in the RRset of op that stay, but get an owner or
// become permanent.
func (c *conversion) ownershipOps(op *record.Op) (ops []record.Op) {
	was := c.before.OwnershipsOf(c.apex, op.Name, op.Type)
	is := c.after.OwnershipsOf(c.apex, op.Name, op.Type)
	if len(was)+len(is) == 0 {
		return nil
	}

	previous := RRsetIn(c.before, c.previous.ID, op.Name, op.Type)
	next := RRsetIn(c.after, c.next.ID, op.Name, op.Type)
	var permanent [][]byte
	for _, data := range next.Data {
		ownership := is.Of(op.Type, data)
		switch {
		case !record.HasRData(op.Type, previous.Data, data) || ownership.SameTerms(was.Of(op.Type, data)):
		case ownership.Expires == 0:
			permanent = append(permanent, data)
		default:
			ops = append(ops, record.SetOwnership(op.Zone, op.Name, op.Type, ownership))
		}
	}

	if len(permanent) > 0 {
		ops = append(ops, record.AddOp(op.Zone, op.Name, op.Type, next.TTL, permanent...).WithFlags(record.OpKeepTTL|record.OpLenient))
	}
	return ops
}
