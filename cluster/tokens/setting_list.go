package tokens

import (
	"bytes"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"

	"github.com/eider-dns/eider/store/record"
)

// settingList is a list of replicated settings with one value per slot. A counter setting changes
// with each of them, so that concurrent changes are detected.
type settingList struct {
	name     string
	counter  record.Setting
	first    record.Setting
	maxSlots uint16
}

var (
	tokenList = settingList{"tokens", record.SettingTokens, record.SettingToken, record.MaxTokens}
	userList  = settingList{"people", record.SettingUsers, record.SettingUser, record.MaxUsers}

	sessionList = settingList{"sessions", record.SettingSessions, record.SettingSession, record.MaxSessions}
)

// listState is the decoded counter setting: the version and the number of slots in use.
type listState struct {
	settingList
	encoded []byte
	version uint64
	slots   uint16
}

func (l settingList) read(view Reader) listState {
	s := listState{settingList: l}
	if b := view.Setting(l.counter); len(b) == 8+2 {
		s.encoded = bytes.Clone(b)
		s.version, s.slots = binary.BigEndian.Uint64(b), min(binary.BigEndian.Uint16(b[8:]), l.maxSlots)
	}
	return s
}

// slotCount returns the number of slots that may contain a value.
func (l settingList) slotCount(view Reader) uint16 { return l.read(view).slots }

// settingIs returns the precondition that a setting keeps the value that it has in view.
func settingIs(view Reader, id record.Setting) record.Precondition {
	pre := record.Precondition{Kind: record.PreSettingIs, Type: id}
	if value := view.Setting(id); value != nil {
		pre.Data = [][]byte{bytes.Clone(value)}
	}
	return pre
}

// unchanged returns the precondition that the slot which find returns keeps its value. If there is
// none, the whole list must stay the same, since the entry could be added to any slot.
func (s *Store) unchanged(l settingList, find func(view Reader) (slot uint16, ok bool)) record.Precondition {
	view := s.View()
	if view == nil {
		return record.Precondition{Kind: record.PreSettingIs, Type: l.counter}
	}
	defer view.Close()
	if slot, ok := find(view); ok {
		return settingIs(view, l.first+record.Setting(slot))
	}
	return settingIs(view, l.counter)
}

// slotOf returns the slot of the token or user with this name.
func (l settingList) slotOf(view Reader, name string) (slot uint16, ok bool) {
	for i := range l.slotCount(view) {
		var entry struct{ Name string }
		if json.Unmarshal(view.Setting(l.first+record.Setting(i)), &entry) == nil && entry.Name == name {
			return i, true
		}
	}
	return 0, false
}

// set returns the op that sets the value of a slot, or removes it if value is nil.
func (l settingList) set(slot uint16, value []byte) record.Op {
	op := record.Op{Kind: record.OpSetting, Type: l.first + record.Setting(slot)}
	if value != nil {
		op.Data = [][]byte{value}
	}
	return op
}

// add returns the op that stores a value in the first free slot.
func (s *listState) add(view Reader, value []byte) (record.Op, error) {
	for i := range s.slots {
		if view.Setting(s.first+record.Setting(i)) == nil {
			return s.set(i, value), nil
		}
	}
	if s.slots >= s.maxSlots {
		return record.Op{}, fmt.Errorf("the limit of %d %s is reached; remove some first", s.maxSlots, s.name)
	}
	s.slots++
	return s.set(s.slots-1, value), nil
}

// edit proposes the op that build returns for the current state. If the list changes in the
// meantime, it calls build again.
func (s *Store) edit(ctx context.Context, l settingList, build func(view Reader, list *listState) (record.Op, error)) (record.Result, error) {
	return s.editSlots(ctx, l, func(view Reader, list *listState) ([]record.Op, error) {
		op, err := build(view, list)
		return []record.Op{op}, err
	})
}

// editSlots is like edit for several ops.
func (s *Store) editSlots(ctx context.Context, l settingList, build func(Reader, *listState) ([]record.Op, error)) (record.Result, error) {
	return record.Edit(ctx, l.name, s.Propose, s.CatchUp, func() (record.Change, error) { return s.buildChange(l, build) })
}

func (s *Store) buildChange(l settingList, build func(Reader, *listState) ([]record.Op, error)) (record.Change, error) {
	view := s.View()
	if view == nil {
		return record.Change{}, errNoView
	}
	defer view.Close()
	unchanged := settingIs(view, l.counter) // read first, so that it fails after any change that build misses
	list := l.read(view)
	ops, err := build(view, &list)
	if err != nil {
		return record.Change{}, err
	}
	value := binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint64(nil, list.version+1), list.slots)
	return record.Change{
		Pre: []record.Precondition{unchanged},
		Ops: append(ops, record.Op{Kind: record.OpSetting, Type: l.counter, Data: [][]byte{value}}),
	}, nil
}
