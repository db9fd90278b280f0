package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// In a signed zone, a view has only the types that the name has outside of views. Leases must end
// nevertheless. From level 9 on, the records of views are then withheld: they stay in the zone, and
// are served again when their type returns.

// checkWithheld refuses a change that withholds new records of a view, or that withholds existing
// ones by removing permanent records.
func (vr *viewRules) checkWithheld(z *zoneState, owner record.Name, name []byte, views [][]byte) error {
	for _, d := range views {
		v, _ := record.SplitInView(d)
		switch {
		case v.Type == record.Nothing, v.Type.IsAddressSource():
		case names.SetIn(vr.tree.Root, z.id, name, v.Type) != nil, vr.generator.awaitsGeneratedAddress(z, name, v.Type):
		case z.signing.started || !vr.dependedOnLeases(z, name, v.Type, d):
			return refuse(record.ReasonSignedViewType, z.apex, owner, v.Type, v.View)
		}
	}
	return nil
}

// dependedOnLeases reports whether, before the change, the view of a VIEW record had the type t at
// a name that had no permanent record of that type outside of views.
func (vr *viewRules) dependedOnLeases(z *zoneState, name []byte, t record.Type, viewRecord []byte) bool {
	id := z.id
	if z.isNew() {
		id = z.previous.id
	}
	views, _ := recordsOf(vr.valueBefore(layout.AppendSet(nil, layout.Maker, id, name, record.TypeView)))
	common, _ := recordsOf(vr.valueBefore(layout.AppendSet(nil, layout.Of(t), id, name, t)))
	ownerships, _ := record.DecodeClaims(vr.valueBefore(layout.AppendSet(nil, layout.Claim, vr.attributes.idOf(z), name, t)))
	isPermanent := func(rdata []byte) bool { return ownerships.Of(t, rdata).Expires == 0 }
	return !lacksAll(views, [][]byte{viewRecord}) && !slices.ContainsFunc(common, isPermanent)
}

// restoresSignedZone reports whether the change brings a zone back with its keys, or loads it
// leniently as a restore does. Such content may have withheld records.
func (vr *viewRules) restoresSignedZone(z *zoneState) bool {
	return vr.level >= withheldViewsLevel && slices.ContainsFunc(vr.ch.ops, func(op record.Op) bool {
		bringsKeys := op.Kind == record.OpZoneUndelete || op.Kind == record.OpZoneSetting && op.Type == record.ZoneSigning
		keepsKeys := op.Kind == record.OpLoadCommit && op.Flags&record.OpLenient != 0 && !z.signing.started
		return (bringsKeys || keepsKeys) && op.Owner.Equal(z.apex)
	})
}
