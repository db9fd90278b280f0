package settinglist

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"iter"
	"math"
	"slices"
	"sync/atomic"

	"github.com/eider-dns/eider/store/record"
)

// Kind is the part of a list that does not depend on the type of its entries.
type Kind struct {
	Name     string         // of an entry, in the audit log
	Plural   string         // of the entries, in messages
	First    record.Setting // holds slot 0
	Rest     record.Setting // holds the slot after the highest setting, if Limit reaches that far
	Limit    int            // number of slots
	Counter  Counter
	Position int // among the Counter.Lists
	Restore  RestoreStep

	Content // set by Declare
}

// Content has the operations of a Kind that interpret entries.
type Content interface {
	// Text describes a write to a slot for the audit log. value is nil for a removal.
	Text(id record.Setting, value []byte) string
	// PlanRestore restores the entries of saved in current. With onlyMissing, it replaces none.
	PlanRestore(current, saved Reader, onlyMissing bool) RestorePlan
	// PlanReplacement gives each entry of current the value that it has in saved, or removes it.
	PlanReplacement(current, saved Reader) RestorePlan
	// Entries returns the encoded entries by their keys. It is empty for a list without List.Key.
	Entries(view Reader) map[string]string
}

// List is a Kind whose entries are JSON values of type T. The functions are optional.
type List[T any] struct {
	Kind
	Key func(T) string // identifies an entry; without it, only the slot does
	// Terms returns further texts by which an Index finds an entry. Entries may share them.
	Terms func(T) []string
	// Decode reports false for an invalid entry, which keeps its slot. The default is json.Unmarshal.
	Decode func(value []byte) (T, bool)
	// Size returns the bytes of an entry that count toward record.MaxSetting. The default is all of them.
	Size func(T) int
	// Describe returns the audit text, without secrets. label has the name, number and key.
	Describe func(label string, entry T) string
	// Merge returns the entries that a restore writes, if entries depend on each other.
	Merge func(current, saved []T, onlyMissing bool) (changed []T, warnings []string)
	// Clone returns a copy of an entry that its receiver may modify. Set it for long lists: DecodeSlot
	// then decodes each value once.
	Clone func(T) T

	decoded []atomic.Pointer[decodedValue[T]] // by slot; only with Clone
}

var kinds []*Kind

// Declare adds a list to Kinds. Call it only to initialize a package variable.
func Declare[T any](l List[T]) *List[T] {
	if l.Decode == nil {
		l.Decode = func(value []byte) (entry T, ok bool) {
			err := json.Unmarshal(value, &entry)
			return entry, err == nil
		}
	}
	if l.Clone != nil {
		l.decoded = make([]atomic.Pointer[decodedValue[T]], l.Limit)
	}
	l.Content = &l
	kinds = append(kinds, &l.Kind)
	return &l
}

// Kinds returns the lists of all packages in the program, in the order of their initialization.
func Kinds() iter.Seq[*Kind] { return slices.Values(kinds) }

// KindOf returns the list of which a setting is a slot, or nil.
func KindOf(id record.Setting) *Kind {
	if i := slices.IndexFunc(kinds, func(k *Kind) bool { return k.slotOf(id) < k.Limit }); i >= 0 {
		return kinds[i]
	}
	return nil
}

// Reader reads settings from a view of the store.
type Reader interface {
	Setting(id record.Setting) []byte
}

// orderedReader is a Reader that can read consecutive settings without a search for each.
type orderedReader interface {
	SettingsFrom(first record.Setting) iter.Seq2[record.Setting, []byte]
}

// View is a Reader that must be closed after use.
type View interface {
	Reader
	Close()
}

type emptyView struct{}

func (emptyView) Setting(record.Setting) []byte { return nil }
func (emptyView) Close()                        {}

// OrEmpty returns view. For nil, which a node has until its data is loaded, it returns an empty view
// and an error.
func OrEmpty(view View) (View, error) {
	if view == nil {
		return emptyView{}, errors.New("the node has no data yet")
	}
	return view, nil
}

// Setting returns the setting that holds a slot.
func (k *Kind) Setting(slot int) record.Setting {
	if k.Rest != 0 && slot >= k.consecutiveSlots() {
		return k.Rest + record.Setting(slot-k.consecutiveSlots())
	}
	return k.First + record.Setting(slot)
}

// consecutiveSlots returns the number of settings from First on.
func (k *Kind) consecutiveSlots() int { return math.MaxUint16 + 1 - int(k.First) }

// slotOf is the inverse of Setting. For other settings, its result is at least Limit.
func (k *Kind) slotOf(id record.Setting) int {
	switch {
	case id >= k.First:
		return int(id - k.First)
	case k.Rest != 0 && id >= k.Rest:
		return k.consecutiveSlots() + int(id-k.Rest)
	}
	return k.Limit
}

// Values iterates over the slots and their values, including invalid ones.
func (k *Kind) Values(view Reader) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		used := k.Used(view)
		if ordered, ok := view.(orderedReader); ok && used <= k.consecutiveSlots() {
			for id, value := range ordered.SettingsFrom(k.First) {
				if slot := int(id - k.First); slot >= used || !yield(slot, value) {
					return
				}
			}
			return
		}

		for slot := range used {
			if value := view.Setting(k.Setting(slot)); value != nil && !yield(slot, value) {
				return
			}
		}
	}
}

// All iterates over the slots and their valid entries.
func (l *List[T]) All(view Reader) iter.Seq2[int, T] {
	return func(yield func(int, T) bool) {
		for slot, value := range l.Values(view) {
			if entry, ok := l.DecodeSlot(slot, value); ok && !yield(slot, entry) {
				return
			}
		}
	}
}

// Find returns the valid entry with a key, and its slot. It visits the entries one by one; frequent
// searches in long lists use an Index.
func (l *List[T]) Find(view Reader, key string) (entry T, slot int, ok bool) {
	for slot, entry := range l.All(view) {
		if l.Key(entry) == key {
			return entry, slot, true
		}
	}
	return entry, 0, false
}

// Has reports whether there is a valid entry with a key.
func (l *List[T]) Has(view Reader, key string) bool {
	_, _, ok := l.Find(view, key)
	return ok
}

// Sorted returns the valid entries in the order of their keys. The result is never nil.
func (l *List[T]) Sorted(view Reader) []T {
	entries := []T{}
	for _, entry := range l.All(view) {
		entries = append(entries, entry)
	}
	slices.SortFunc(entries, func(a, b T) int { return cmp.Compare(l.Key(a), l.Key(b)) })
	return entries
}

// Text implements Content. The number of a removed entry is also in the line about its creation.
func (l *List[T]) Text(id record.Setting, value []byte) string {
	label := fmt.Sprintf("%s %d", l.Name, l.slotOf(id)+1)
	if value == nil {
		return label + " removed"
	}
	entry, ok := l.Decode(value)
	if l.Key != nil && l.Key(entry) != "" {
		label += " " + l.Key(entry)
	}
	if ok && l.Describe != nil {
		return l.Describe(label, entry)
	}
	return label
}

// Sealed is a part of a setting that is encrypted with the secret of the cluster.
type Sealed struct {
	Label          string // for messages, for example "TSIG key ddns."
	AdditionalData []byte
	Ciphertext     []byte
	IsDeleted      bool // it belongs to a deleted zone, and expires with it

	// Replacement returns the command that replaces a value in a Setting after a theft.
	Replacement func() string
	// IsUnused reports whether the key of a Zone is only kept after a rollover. It may be nil, and must be
	// called during the iteration.
	IsUnused func() bool

	// One of these is the location of the value.
	Setting record.Setting // has it in a JSON member "sealed"
	Zone    record.Name    // has it as a private key
	Context record.Name    // key name of a security context, which expires within an hour
}

// ReplaceOp returns the op that replaces the ciphertext, unless that has changed by then.
func (s *Sealed) ReplaceOp(ciphertext []byte) record.Op {
	place := record.SealedInSetting
	owner := record.Root
	switch {
	case s.Zone != "":
		place = record.SealedInZone
		owner = s.Zone
	case s.Context != "":
		place = record.SealedInContext
		owner = s.Context
	}
	return record.ReencryptOp(place, owner, s.Setting, bytes.Clone(s.Ciphertext), ciphertext)
}
