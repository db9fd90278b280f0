package history

import (
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// undoDeletion restores a deleted zone. The state machine returns its content unchecked, so the same
// change removes the records of views that were removed since. If that is not possible, the zone
// returns with them, and the node names them in a note.
func (u *zoneUndo) undoDeletion(apex record.Name) error {
	undelete := record.Op{Kind: record.OpZoneUndelete, Owner: apex}.WithSerial(u.effects.From)
	c := &u.plan.Change
	first := len(c.Ops)
	if err := u.addZoneOp(record.Precondition{Kind: record.PreZoneAbsent, Owner: apex}, undelete); err != nil || len(c.Ops) == first {
		return err
	}
	removals, left := u.removedViews(apex)
	ops := slices.Concat(c.Ops, removals)
	if len(removals) > 0 && u.fits(ops) && u.refusal(ops...) == "" {
		c.Ops = ops
		u.plan.add(left...)
	}
	return nil
}

// removedViews returns the ops that remove the records of unknown views from the deleted zone, and
// the omissions that describe them.
func (u *zoneUndo) removedViews(apex record.Name) (removals []record.Op, left []omission) {
	state, hasViews := u.View.(interface{ ClientViews() []record.ClientView })
	versions := u.View.KeptOf(apex)
	at := slices.IndexFunc(versions, func(k store.ZoneVersion) bool { return k.Deleted && k.Serial == u.effects.From })
	if !hasViews || at < 0 {
		return nil, nil
	}
	exists := map[string]bool{}
	for _, v := range state.ClientViews() {
		exists[v.Name] = true
	}
	for set := range u.View.RRsets(versions[at].ID, "") {
		if set.Type != record.TypeView {
			continue
		}
		name := nameState{}
		name.addServed(&set)
		for _, id := range rrsetsOf(name) {
			if exists[id.view] {
				delete(name, id)
				continue
			}
			refusal := record.NewReason(record.ReasonNoView, id.view).Error()
			left = append(left, omission{Zone: u.effects.Zone, Subject: id.describe(set.Owner), refusal: refusal})
		}
		for _, lost := range name.servedRRsets(set.Owner) {
			removals = append(removals, record.Op{Kind: record.OpRemove, Zone: apex, Owner: lost.Owner, Type: lost.Type, Data: lost.Data})
		}
	}
	return removals, left
}
