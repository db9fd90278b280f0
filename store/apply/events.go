package apply

import (
	"bytes"
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// maxEventBytes is the maximum size of the events of one class: about 15,000 with short reasons.
const maxEventBytes = 2 << 20

// watchedSetting is a setting that the current change writes, with its previous value.
type watchedSetting struct {
	op     *record.Op
	form   *eventForm
	before []byte
}

// eventLog records the history of settings. Its writes cannot be rolled back, so they follow the
// change.
type eventLog struct {
	*transaction
}

// record adds an event to the history for each watched setting that an applied change has altered.
func (el *eventLog) record(c *record.Change, watched []watchedSetting) {
	isFromCatalog := slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.IsZoneSetting(record.ZoneOrigin) && !op.DeletesSetting()
	})
	// The history of the catalog shows a batch of new members, whose events would displace all others.
	isBatch := el.level >= record.CatalogFeedLevel && len(c.Ops) > 0 && c.Ops[0].IsZoneSetting(record.ZoneFeed)

	for _, w := range watched {
		if isBatch && w.op.IsZoneSetting(record.ZoneMember) && !w.op.Name.Equal(c.Ops[0].Name) {
			continue
		}

		// Two kinds of writes are left out: the first table of members, and the settings in a change
		// that sets the consumed catalog of a zone.
		isFounding := w.form == &membersForm && w.before == nil
		if isFounding || (isFromCatalog && w.form == &zoneForm) {
			continue
		}

		e := journal.Event{
			Index: el.index, Time: el.time, Zone: w.op.Name, Setting: w.op.Type,
			Attribution: record.Attribution{Author: c.By, Reason: c.Reason},
		}
		w.form.setValues(&e, w.before, el.watchedValue(w.op))
		if e.Before != e.After || e.NewSecret {
			el.addEvent(w.form.class, &e)
		}
	}
}

// watchSettings returns the recorded settings that c writes, each once. It allocates nothing for a
// change of records.
func (el *eventLog) watchSettings(c *record.Change) (watched []watchedSetting) {
	if el.level < record.EventLevel {
		return nil
	}

	var seen map[string]bool
	for i := range c.Ops {
		op := &c.Ops[i]
		form := eventFormOf(op, c.By)
		if form == nil || el.level < form.level {
			continue
		}

		if seen == nil {
			seen = map[string]bool{}
		}
		if key := string(watchedKey(op)); !seen[key] {
			seen[key] = true
			watched = append(watched, watchedSetting{op, form, el.watchedValue(op)})
		}
	}
	return watched
}

// watchRule makes the history record a rule that the state machine is about to write.
func (ch *changeState) watchRule(setting record.Setting) {
	op := record.DeleteSettingOp(setting)
	before, _ := ch.tree.Get(watchedKey(&op))
	ch.droppedRules = append(ch.droppedRules, watchedSetting{&op, eventFormOf(&op, ""), bytes.Clone(before)})
}

// withOtherSettings appends those of further settings of the cluster that are not watched yet.
func withOtherSettings(watched, further []watchedSetting) []watchedSetting {
	for _, w := range further {
		if !slices.ContainsFunc(watched, func(other watchedSetting) bool { return other.op.IsSetting(w.op.Type) }) {
			watched = append(watched, w)
		}
	}
	return watched
}

func watchedKey(op *record.Op) []byte {
	if op.Kind == record.OpZoneSetting {
		return codec.AppendZoneSettingKey(nil, op.Name.Key(), op.Type)
	}
	return codec.AppendSettingKey(nil, op.Type)
}

// watchedValue returns a copy of the current value of the setting of op. For the table of members,
// it returns the JSON in all parts.
func (el *eventLog) watchedValue(op *record.Op) []byte {
	value, ok := el.tree.Get(watchedKey(op))
	if !ok {
		return nil
	}

	value = bytes.Clone(value)
	if !op.IsSetting(record.SettingMembers) {
		return value
	}

	for i := record.Setting(1); i < record.MaxMemberParts; i++ {
		part, _ := el.tree.Get(codec.AppendSettingKey(nil, record.SettingMembers+i))
		value = append(value, part...)
	}

	const headerSize = 10 // see cluster/consensus/member_table.go
	return value[min(headerSize, len(value)):]
}

// addEvent stores an event, and removes the oldest ones of its class beyond maxEventBytes.
func (el *eventLog) addEvent(class byte, e *journal.Event) {
	// The key keyformat.Event alone holds the last sequence number, and prefix the size of the class.
	val := e.Append(nil)
	prefix := []byte{keyformat.Event, class}
	el.tree.Put(keyformat.EventKey(class, el.addToNumber([]byte{keyformat.Event}, 1)), val)

	for size := el.addToNumber(prefix, len(val)); size > maxEventBytes; {
		var oldest btree.Cursor
		if !oldest.Seek(el.tree.Root, keyformat.EventKey(class, 0)) || !oldest.HasPrefix(prefix) {
			return
		}

		freed := len(oldest.Val())
		el.tree.Delete(oldest.AppendKey(nil))
		size = el.addToNumber(prefix, -freed)
	}
}

// addToNumber adds delta to the number under a key, and returns the sum.
func (el *eventLog) addToNumber(key []byte, delta int) uint64 {
	sum := uint64(delta)
	if val, ok := el.tree.Get(key); ok {
		sum += binary.BigEndian.Uint64(val)
	}
	el.tree.Put(key, binary.BigEndian.AppendUint64(nil, sum))
	return sum
}
