package settinglist

import (
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Counter is the setting that changes with each change of a list. Its value is the version in eight
// bytes, the number of used slots of each of its lists in two bytes, and further data.
type Counter struct {
	Setting record.Setting
	Lists   int // 0: the value is only the version, and readers visit all slots
	Extra   int // size of the further data in bytes
}

const versionSize, usedSize = 8, 2

func (c Counter) size() int { return versionSize + c.Lists*usedSize + c.Extra }

// value returns the value of the counter, or nil. A value in an unknown format counts as absent, so
// that no edit overwrites it.
func (c Counter) value(view Reader) []byte {
	if value := view.Setting(c.Setting); len(value) == c.size() {
		return value
	}
	return nil
}

// Used returns the number of slots that may contain a value.
func (k *Kind) Used(view Reader) int {
	if k.Counter.Lists == 0 {
		return k.Limit
	}
	if value := k.Counter.value(view); value != nil {
		return min(int(binary.BigEndian.Uint16(value[versionSize+k.Position*usedSize:])), k.Limit)
	}
	return 0
}

// Edit collects writes to the lists that share a counter. As a Reader, it includes these writes.
type Edit struct {
	view     Reader
	counter  Counter
	required []byte // value of the counter that the next change requires
	next     []byte // value of the counter after the writes, but with the previous version
	written  map[record.Setting][]byte
	ops      []record.Op // of the next change
	included record.Change
	err      error // of the first write that failed

	filled map[*Kind]int // the number of leading slots that are known to have a value
	freed  bool          // a write has removed a value
}

// Edit starts an edit of the list, and of others with its counter. The edit reads view.
func (k *Kind) Edit(view Reader) *Edit {
	e := &Edit{view: view, counter: k.Counter, required: bytes.Clone(k.Counter.value(view)), next: make([]byte, k.Counter.size())}
	copy(e.next, e.required)
	e.written = map[record.Setting][]byte{k.Counter.Setting: e.next}
	e.filled = map[*Kind]int{}
	return e
}

// Setting implements Reader.
func (e *Edit) Setting(id record.Setting) []byte {
	if value, ok := e.written[id]; ok {
		return value
	}
	return e.view.Setting(id)
}

// Before returns the view that the edit reads, without its writes.
func (e *Edit) Before() Reader { return e.view }

// Extra returns the further data of the counter. The caller may modify it.
func (e *Edit) Extra() []byte { return e.next[len(e.next)-e.counter.Extra:] }

// SetUsed sets the number of slots that may contain a value.
func (e *Edit) SetUsed(k *Kind, n int) {
	binary.BigEndian.PutUint16(e.next[versionSize+k.Position*usedSize:], uint16(n))
}

// Write sets a setting, or removes it if value is nil.
func (e *Edit) Write(id record.Setting, value []byte) {
	op := record.SetSettingOp(id, value)
	if value == nil {
		op = record.DeleteSettingOp(id)
		e.freed = true
		clear(e.filled)
	}

	e.written[id] = value
	for i := range e.ops {
		if e.ops[i].Type == id {
			e.ops[i] = op
			return
		}
	}
	e.ops = append(e.ops, op)
}

// Written returns the slots of a list that the edit has written, in ascending order.
func (e *Edit) Written(k *Kind) (slots []int) {
	for id := range e.written {
		if KindOf(id) == k {
			slots = append(slots, k.slotOf(id))
		}
	}
	slices.Sort(slots)
	return slots
}

// Include makes a change of lists with another counter a part of the next change, if that has writes.
func (e *Edit) Include(c record.Change) { e.included = c }

// SkipUnchanged drops the writes of values that the view already has.
func (e *Edit) SkipUnchanged() {
	e.ops = slices.DeleteFunc(e.ops, func(op record.Op) bool { return bytes.Equal(e.written[op.Type], e.view.Setting(op.Type)) })
}

// Set writes an entry to a slot. Like Add and Put, it leaves errors to Edit.Change.
func (l *List[T]) Set(e *Edit, slot int, entry T) {
	value, err := json.Marshal(entry)
	size := len(value)
	if l.Size != nil {
		size = l.Size(entry)
	}
	if size > record.MaxSetting {
		err = fmt.Errorf("the %s is too long: %d bytes, at most %d are possible; split it", l.Name, size, record.MaxSetting)
	}
	e.err = cmp.Or(e.err, err)
	e.Write(l.Setting(slot), value)
}

// firstFree returns the first slot without a value, which may be beyond the capacity. It continues
// its previous search, so that many additions visit each slot once.
func (k *Kind) firstFree(e *Edit) int {
	slot, isKnown := e.filled[k]
	if !isKnown && !e.freed {
		for filled := range k.Values(e.view) {
			if filled != slot {
				break
			}
			slot++
		}
	}

	used := k.Used(e)
	for slot < used && e.Setting(k.Setting(slot)) != nil {
		slot++
	}
	e.filled[k] = slot
	return slot
}

// IsFull reports whether Add would fail.
func (k *Kind) IsFull(e *Edit) bool { return k.firstFree(e) >= k.Limit }

// Add writes an entry to the first free slot.
func (l *List[T]) Add(e *Edit, entry T) (slot int) {
	used := l.Used(e)
	slot = l.firstFree(e)
	if slot >= l.Limit {
		e.err = cmp.Or(e.err, fmt.Errorf("the limit of %d %s is reached; remove some first", l.Limit, l.Plural))
		return slot
	}
	if slot == used {
		e.SetUsed(&l.Kind, used+1)
	}
	l.Set(e, slot, entry)
	return slot
}

// Put replaces the entry with the same key, or adds one.
func (l *List[T]) Put(e *Edit, entry T) {
	if _, slot, ok := l.Find(e, l.Key(entry)); ok {
		l.Set(e, slot, entry)
	} else {
		l.Add(e, entry)
	}
}

// Remove removes the entry with a key. If there is none, it returns missing.
func (l *List[T]) Remove(e *Edit, key string, missing error) error {
	_, slot, ok := l.Find(e, key)
	if !ok {
		return missing
	}
	e.Write(l.Setting(slot), nil)
	return nil
}

// Change returns the writes since the previous call as a change, which is refused with
// record.CauseSetting if another change of the lists comes first. Without writes, it has no ops.
func (e *Edit) Change() (record.Change, error) {
	c := record.Change{Pre: []record.Precondition{record.SettingIs(e.counter.Setting, e.required)}, Ops: e.ops}
	err := e.err
	e.ops = nil
	e.err = nil
	previous := append(make([]byte, 0, len(e.next)), e.required...)[:len(e.next)] // zeros if there is no counter yet
	if err != nil || (len(c.Ops) == 0 && bytes.Equal(e.next, previous)) {
		return record.Change{Pre: c.Pre}, err
	}

	version := binary.BigEndian.Uint64(e.next) + 1
	at := len(c.Ops)
	if e.counter.Lists == 0 { // as in the releases: this format starts at version 0, and is the second op
		at = 1
		if e.required == nil {
			version = 0
		}
	}
	binary.BigEndian.PutUint64(e.next, version)
	e.required = bytes.Clone(e.next)
	c.Ops = slices.Insert(c.Ops, at, record.SetSettingOp(e.counter.Setting, e.required))

	c.Pre = append(c.Pre, e.included.Pre...)
	c.Ops = append(c.Ops, e.included.Ops...)
	c.Level = e.included.Level
	e.included = record.Change{}
	return c, nil
}

// Cluster gives access to the replicated state, on any node. See record.Edit for Propose and CatchUp.
type Cluster struct {
	View    func() View // returns nil before the first data is loaded
	Propose func(context.Context, []record.Change) ([]record.Result, error)
	CatchUp func(context.Context)
	Queue   *record.EditQueue // may be nil
}

// Update proposes the writes of build. If another change comes first, it calls build again.
func (k *Kind) Update(ctx context.Context, c Cluster, build func(*Edit) error) (record.Result, error) {
	return c.Queue.Edit(ctx, k.Plural, c.Propose, c.CatchUp, func() (record.Change, error) {
		view, err := OrEmpty(c.View())
		defer view.Close()
		e := k.Edit(view)
		if err == nil {
			err = build(e)
		}
		e.err = cmp.Or(err, e.err)
		return e.Change()
	})
}
