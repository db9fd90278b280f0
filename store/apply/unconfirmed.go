package apply

import (
	"bytes"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/record"
)

// A change with record.OpConfirm is undone unless a user confirms it. The state machine stores its
// effects in a setting. The leader undoes it with regular changes, based on the journals of its
// zones. The limits of journals are therefore higher until then.

// notUndoable contains the settings of zones that cannot be undone automatically, with the reasons.
var notUndoable = map[record.ZoneSetting]record.ReasonNumber{
	record.ZoneDNSSEC:    record.ReasonUnconfirmedSigning,
	record.ZoneSecondary: record.ReasonUnconfirmedPrimaries,
	record.ZoneCatalog:   record.ReasonUnconfirmedCatalog,
	record.ZoneMember:    record.ReasonUnconfirmedCatalog,
	record.ZoneOrigin:    record.ReasonUnconfirmedCatalog,
}

// confirmationStore stores the effects of unconfirmed changes, from which the leader can undo them.
type confirmationStore struct {
	*transaction
	ch *changeState
}

// isInternalSetting reports whether only the cluster writes a setting of a zone.
func isInternalSetting(n record.ZoneSetting) bool {
	switch n {
	case record.ZoneRemovals,
		record.ZoneSerialJump,
		record.ZoneAttributesID,
		record.ZoneRefresh,
		record.ZonePrimarySerial,
		record.ZoneUncompared,
		record.ZoneGeneration:
		return true
	}
	return isSignerSetting(n)
}

// require stores the effects of a change that must be confirmed within that many seconds. before is
// the state without the change.
func (cs *confirmationStore) require(c *record.Change, before *btree.Node, within uint32) error {
	if within > uint32(record.MaxConfirmTime/time.Second) {
		return refuse(record.ReasonUnconfirmedTime, record.MaxConfirmTime)
	}

	zones, err := cs.unconfirmedZones(c, before)
	if err != nil {
		return err
	}
	if len(zones) == 0 {
		return refuse(record.ReasonUnconfirmedNoZone)
	}

	unconfirmed := record.Unconfirmed{
		ID:      record.UnconfirmedID(c.ID),
		By:      c.By,
		Owner:   cs.ch.writer.ID,
		Limited: cs.level >= limitedWriterLevel && cs.ch.writer.Limited,
		Index:   cs.index,
		Until:   cs.time + int64(within)*int64(time.Second),
		Zones:   zones,
	}
	if cs.ch.by.inFields {
		unconfirmed.By = record.Shorten(cs.ch.by.fields.String(), record.MaxBy) // the history has the whole reason
		unconfirmed.Author = c.By
	}
	return cs.store(&unconfirmed)
}

// store stores an unconfirmed change in the first free setting, and adds the deadline to the result.
func (cs *confirmationStore) store(unconfirmed *record.Unconfirmed) error {
	value := unconfirmed.Encode()
	if len(value) > record.MaxSetting {
		return refuse(record.ReasonUnconfirmedSize)
	}

	for n := record.SettingUnconfirmed; n < record.SettingUnconfirmed+record.MaxUnconfirmed; n++ {
		cs.key = codec.AppendSettingKey(cs.key[:0], n)
		if _, taken := cs.tree.Get(cs.key); taken {
			continue
		}
		cs.put(cs.key, value)

		deadline := time.Unix(0, unconfirmed.Until).UTC().Format(time.RFC3339)
		cs.ch.warning = record.NewReason(record.ReasonWarnUnconfirmed, deadline, unconfirmed.ID)
		cs.ch.warnIfIrreversible()
		return nil
	}
	return refuse(record.ReasonUnconfirmedLimit, record.MaxUnconfirmed)
}

// unconfirmedZones returns the effects of a change on each zone that differs from the state before.
func (cs *confirmationStore) unconfirmedZones(c *record.Change, before *btree.Node) (zones []record.UnconfirmedZone, err error) {
	var handled [][]byte // apex keys; several zoneStates may have the same one
	catalog, _ := cs.allZonesCatalog()
	if catalog != "" && !slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Name.Valid() && op.Name.In(catalog) }) {
		handled = append(handled, catalog.Key()) // it only follows its members, also in the undo
	}

	for i := range cs.ch.zones {
		z := &cs.ch.zones[i]
		if z.isLoad() || len(z.apexKey) == 0 || slices.ContainsFunc(handled, z.isApex) {
			continue
		}
		handled = append(handled, z.apexKey)

		effects, differs, err := cs.unconfirmedZone(z, before, catalog)
		if err != nil {
			return nil, err
		}
		if differs {
			zones = append(zones, effects)
		}
	}
	return zones, nil
}

// unconfirmedZone returns the effects of a change on one zone. A zone that the change creates or
// deletes may be a member of the catalog allZones.
func (cs *confirmationStore) unconfirmedZone(
	z *zoneState, before *btree.Node, allZones record.Name,
) (out record.UnconfirmedZone, differs bool, err error) {
	previous, had := codec.ReadZone(before, z.apexKey)
	current, has := codec.ReadZone(cs.tree.Root, z.apexKey)
	if !had && !has {
		return out, false, nil
	}

	out = record.UnconfirmedZone{Zone: z.apex.String(), Made: !had, Deleted: !has, From: previous.Serial, To: current.Serial}
	if cs.ch.contentLost {
		return out, false, refuse(record.ReasonUnconfirmedContent, z.apex)
	}

	was := userSettings(before, z.apexKey)
	is := userSettings(cs.tree.Root, z.apexKey)

	if had != has && allZones != "" {
		isListing := func(s zoneSettingEntry) bool {
			m, _ := record.DecodeMember(s.value)
			return s.n == record.ZoneMember && m.Catalog == allZones
		}
		was = slices.DeleteFunc(was, isListing)
		is = slices.DeleteFunc(is, isListing)
	}

	// Only a zone that exists before and after stores its settings. A new or deleted one is only checked.
	switch {
	case had && has:
		out.Settings, err = changedSettings(z, was, is)
	case has: // a setting that changes the serial automatically would look like a later change
		_, err = changedSettings(z, was, is)
	case inCatalog(was):
		err = refuseUndo(z, record.ZoneMember)
	}
	if err != nil {
		return out, false, err
	}

	if had && has && cs.level == undoneCommentsLevel {
		out.Annotations = cs.commentsSince(z, before)
	}
	out.Attributes = z.effect.attributeDiff

	hasOtherRecords := !had || !has || out.From != out.To
	hasOtherAttributes := len(out.Annotations) > 0 || out.Attributes
	return out, hasOtherRecords || hasOtherAttributes || len(out.Settings) > 0, nil
}

// changedSettings returns the settings of a zone that differ between two states.
func changedSettings(z *zoneState, was, is []zoneSettingEntry) (list []record.UnconfirmedSetting, err error) {
	for _, s := range was {
		if i := slices.IndexFunc(is, func(o zoneSettingEntry) bool { return o.n == s.n }); i < 0 {
			list = append(list, record.UnconfirmedSetting{Number: s.n, Was: s.value})
		} else if !bytes.Equal(is[i].value, s.value) {
			list = append(list, record.UnconfirmedSetting{Number: s.n, Was: s.value, Is: is[i].value})
		}
	}

	for _, s := range is {
		if !slices.ContainsFunc(was, func(o zoneSettingEntry) bool { return o.n == s.n }) {
			list = append(list, record.UnconfirmedSetting{Number: s.n, Is: s.value})
		}
	}

	for _, s := range list {
		if notUndoable[s.Number] != 0 {
			return nil, refuseUndo(z, s.Number)
		}
	}
	return list, nil
}

// inCatalog reports whether a zone is a catalog or a member of one. Creating or deleting it changes
// the catalog, too.
func inCatalog(settings []zoneSettingEntry) bool {
	return slices.ContainsFunc(settings, func(s zoneSettingEntry) bool {
		return s.n == record.ZoneMember || s.n == record.ZoneCatalog
	})
}

// refuseUndo refuses a change because of a setting in notUndoable.
func refuseUndo(z *zoneState, n record.ZoneSetting) error {
	return refuse(record.ReasonUnconfirmedSetting, z.apex, record.NewReason(notUndoable[n]))
}

// userSettings returns the settings of a zone that users set, ordered by number.
func userSettings(root *btree.Node, apexKey []byte) []zoneSettingEntry {
	return slices.DeleteFunc(settingsOf(root, apexKey), func(s zoneSettingEntry) bool { return isInternalSetting(s.n) })
}
