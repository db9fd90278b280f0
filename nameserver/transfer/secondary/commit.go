package secondary

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// transferFlags are set on all ops, since the primary decides on the content of its zone.
const transferFlags = record.OpTransferred | record.OpLenient

// stepsPerProposal is the number of IXFR steps proposed at once.
const stepsPerProposal = 64

// errChanged is wrapped by errors about a zone that was changed during the refresh.
var errChanged = errors.New("the zone was changed in the meantime")

// errGuard is wrapped by errors about a transferred zone that violates the zone's guard. The
// previous content is kept.
var errGuard = errors.New("the previous version is kept")

// zoneState is a zone at the start of a refresh. The result is committed only if the zone has not
// changed since.
type zoneState struct {
	zone          record.Zone
	setting       []byte // value of record.ZoneSecondary
	refreshed     Refreshed
	transferred   bool   // it was transferred before
	hasOldSource  bool   // its content is from a server that is no longer one of its primaries
	wasPrimary    bool   // it was a primary zone and still has that content
	primarySerial uint32 // the primary's serial of the current content
	ownSerials    bool   // the zone's own serials differ from the primary's, because the cluster signs or signed it (signed_secondary.go)
	isSigned      bool   // the cluster signs the zone
	leavesSigning bool   // signing has ended, and the zone returns to the primary's version and serials
	isPublished   bool   // secondaries of the cluster have the content that it had before it got these primaries
	mode          refreshMode
}

// mustKeepRecords reports whether a transfer with this serial must not change the zone. Its secondaries
// would not notice that, and would later apply differences to other records than those of the cluster.
// A zone with its own serials has no such problem, but may lose the changes that it got as a primary zone.
func (zs *zoneState) mustKeepRecords(serial uint32) bool {
	switch {
	case zs.mode != refreshNormal:
		return false
	case zs.ownSerials:
		return zs.wasPrimary && zs.primarySerial != unknownSerial && record.SerialLess(serial, zs.primarySerial)
	}
	return zs.isPublished && serial == zs.primarySerial
}

// preconditions requires that the zone still has the primary's version with this serial, and the
// same primaries.
func (zs *zoneState) preconditions(serial uint32) []record.Precondition {
	same := record.Precondition{Kind: record.PreSerialIs, Name: zs.zone.Apex, Serial: serial}
	if zs.ownSerials {
		same = record.ZoneSettingIs(zs.zone.Apex, record.ZonePrimarySerial, encodeSerial(serial))
	}
	return []record.Precondition{
		same,
		record.ZoneSettingIs(zs.zone.Apex, record.ZoneSecondary, zs.setting),
	}
}

// refreshOps returns the ops that record a successful refresh up to this serial.
func (zs *zoneState) refreshOps(r Refreshed, serial uint32) []record.Op {
	return append(zs.serialOps(serial), record.SetZoneSettingOp(zs.zone.Apex, record.ZoneRefresh, r.encode()))
}

// change converts an IXFR step to one change, so that the zone's own secondaries see the same
// serials. Signatures are removed first and added last, since they belong to an RRset.
func (s *Step) change(zs *zoneState, by string, pre []record.Precondition, more ...record.Op) (record.Change, error) {
	removed := zs.primaryRecords(s.Removed)
	soa := []rr{zs.primarySOA(s)}
	added := zs.primaryRecords(s.Added)

	const signatures, otherRecords = true, false
	ops := slices.Concat(
		s.ops(record.OpRemove, zs.zone.Apex, removed, signatures),
		s.ops(record.OpRemove, zs.zone.Apex, removed, otherRecords),
		s.ops(record.OpAdd, zs.zone.Apex, soa, otherRecords),
		s.ops(record.OpAdd, zs.zone.Apex, added, otherRecords),
		s.ops(record.OpAdd, zs.zone.Apex, added, signatures),
		more)

	c := record.Change{ID: newID(), By: by, Pre: append(zs.preconditions(s.From), pre...), Ops: ops}
	if len(ops) > record.MaxOps {
		return c, fmt.Errorf("%w: a step of %d ops exceeds the limit of a change", ErrIncrement, len(ops))
	}
	if err := c.Fits(); err != nil {
		return c, fmt.Errorf("%w: the step from serial %d to %d: %w", ErrIncrement, s.From, s.To, err)
	}
	return c, nil
}

// ops returns the ops for the signatures or for all other records of a list. Consecutive records of
// an RRset share an op.
func (s *Step) ops(kind record.OpKind, apex record.Name, list []rr, sigs bool) (ops []record.Op) {
	for i := range list {
		r := &list[i]
		if (r.t == record.TypeRRSIG) != sigs {
			continue
		}

		if len(ops) > 0 {
			last := &ops[len(ops)-1]
			isSameRRset := last.Type == r.t && last.Name == r.owner
			if isSameRRset && (kind == record.OpRemove || last.TTL == r.ttl) {
				last.Data = append(last.Data, r.data)
				continue
			}
		}

		op := record.Op{Kind: kind, Flags: transferFlags, Zone: apex, Name: r.owner, Type: r.t, Data: [][]byte{r.data}}
		if kind == record.OpAdd {
			op.TTL = r.ttl
		}
		ops = append(ops, op)
	}
	return ops
}

func newID() (id record.RequestID) {
	_, _ = rand.Read(id[:]) // never fails
	return id
}

// commitSteps commits each step of an IXFR as one change. If the error wraps ErrIncrement, the
// steps do not match the local zone.
func (rf *Refresher) commitSteps(ctx context.Context, zs *zoneState, steps []Step, now Refreshed) error {
	if pre, validated := rf.options.Validator.Precondition(zs.zone.Apex); validated && !zs.ownSerials {
		return rf.commitValidatedSteps(ctx, zs, steps, now, pre, true)
	}

	changes := make([]record.Change, len(steps))
	for i := range steps {
		more := zs.serialOps(steps[i].To)
		if i == len(steps)-1 {
			more = zs.refreshOps(now, steps[i].To)
		}

		var err error
		if changes[i], err = steps[i].change(zs, now.author(), nil, more...); err != nil {
			return err
		}
	}

	// Each step requires the serial of the previous one, so a refusal also stops the rest of its batch.
	for batch := range slices.Chunk(changes, stepsPerProposal) {
		results, err := rf.propose(ctx, batch)
		for _, res := range results {
			refusal := refusalError(res)
			if errors.Is(refusal, errGuard) && len(steps) > 1 {
				// A later step may repair the zone. As with AXFR, the guard judges the newest version.
				return rf.commitSteps(ctx, zs, []Step{mergeSteps(steps)}, now)
			}
			if refusal != nil {
				return refusal
			}
			steps = steps[1:]
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// refusalError converts a refused result to an error; nil if it was not refused.
func refusalError(res record.Result) error {
	switch {
	case res.Status != record.Refused:
		return nil
	case res.Cause == record.CauseSerial || res.Cause == record.CauseSetting || res.Cause == record.CauseNoZone:
		return fmt.Errorf("%w: %s", errChanged, res.Reason)
	case res.Cause == record.CauseGuard:
		return fmt.Errorf("%w: %s; to override the guard of a secondary zone, run `eider zone refresh --force`", errGuard, res.Reason)
	}
	return fmt.Errorf("%w: refused: %s", ErrIncrement, res.Reason)
}

// commitContent commits a whole zone: as a difference if the serial is higher and the difference
// fits into one change, otherwise as a load.
func (rf *Refresher) commitContent(ctx context.Context, zs *zoneState, content *draft.Content, now Refreshed) error {
	if err := rf.checkSignatures(zs, content); err != nil {
		return err
	}
	next := draft.Draft{
		Whole: content,
		Flags: transferFlags,
		Pre:   zs.preconditions(zs.primarySerial),
		More:  zs.refreshOps(now, content.Serial()),
		By:    now.author(),
	}
	if zs.ownSerials { // a load must take the same records from the primary as a difference
		if err := content.Check(); err != nil {
			return err
		}
		next.SetSource(zs.zone.Apex, zs.primaryRRsets(content.RRsets()))
	}

	var d *draft.Diff
	hasContent := zs.transferred || (zs.wasPrimary && zs.isSigned)
	mustKeepRecords := zs.mustKeepRecords(content.Serial())
	if hasContent || mustKeepRecords || content.Records() <= record.MaxOps { // for a new zone, the difference would be as large as the zone
		var err error
		switch d, err = rf.diff(zs, content); {
		case err != nil:
			return err
		case d.Empty():
			next.Diff = d
			next.By = ""
		case mustKeepRecords && changesData(d):
			return fmt.Errorf("primary %s: it has other records than the cluster under serial %d, and the local serial is %d; %w",
				now.Primary, content.Serial(), zs.primarySerial, errStaleSerial)
		case zs.ownSerials || record.SerialLess(zs.primarySerial, content.Serial()):
			// A change must increase the serial. Only a load can keep or lower it.
			next.Diff = d
		}
	}
	if pre, validated := rf.options.Validator.Precondition(zs.zone.Apex); validated && (!zs.ownSerials || zs.leavesSigning) {
		next.Pre = append(next.Pre, pre)
		switch verdict, err := rf.options.Validator.CheckContent(ctx, content, d, now.Primary); {
		case err != nil:
			return err
		case verdict != nil && verdict.Err != nil:
			return rf.storeVerdict(ctx, zs, zs.primarySerial, verdict)
		case verdict != nil:
			next.More = append(next.More, verdict.Op())
		}
	}
	if zs.mode == refreshOverride {
		next.More = append(next.More, record.OverrideAllOp())
	}
	res, _, err := next.Commit(ctx, proposeFunc(rf.propose))
	if err == nil {
		err = refusalError(res)
	}
	return err
}

// changesData reports whether two versions differ in more than TTLs and case.
func changesData(d *draft.Diff) bool { return !slices.EqualFunc(d.Removed, d.Added, record.SameData) }

// diff returns the difference between the local zone and content.
func (rf *Refresher) diff(zs *zoneState, content *draft.Content) (*draft.Diff, error) {
	view := rf.options.View()
	defer view.Close()

	z, ok := view.FindZone(zs.zone.Apex)
	if !ok || z.ID != zs.zone.ID {
		return nil, errChanged
	}
	if z.Serial != zs.zone.Serial && !zs.ownSerials { // with own serials, new signatures may have increased it
		return nil, errChanged
	}

	zs.zone.Serial = z.Serial
	return draft.Compare(z.Apex, zs.primaryRRsets(view.RRsets(z.ID, z.Apex)), zs.primaryRRsets(content.RRsets()), transferFlags, true), nil
}

type proposeFunc func(ctx context.Context, changes []record.Change) ([]record.Result, error)

func (f proposeFunc) Propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	return f(ctx, changes)
}

// propose proposes changes with proposeTimeout.
func (rf *Refresher) propose(ctx context.Context, changes []record.Change) ([]record.Result, error) {
	ctx, cancel := context.WithTimeout(ctx, proposeTimeout)
	defer cancel()
	return rf.options.Propose(ctx, changes)
}

// proposeOne proposes a change, and returns a refusal as an error.
func (rf *Refresher) proposeOne(ctx context.Context, c record.Change) error {
	results, err := rf.propose(ctx, []record.Change{c})
	if err == nil && len(results) == 1 {
		err = refusalError(results[0])
	}
	return err
}
