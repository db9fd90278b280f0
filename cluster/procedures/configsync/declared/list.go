// Package declared stores which file of `eider sync` manages a TSIG key, a view or an access rule,
// and decides what a sync may do to it. The package builds changes, but does not propose them.
//
// It uses these terms:
//   - An *object* is a TSIG key, a view or an access rule.
//   - A *sync* is a run of `eider sync`, which makes the cluster match a file. The file *declares*
//     objects, and states a name such as "git" as their *owner*.
//   - An *entry* stores the owner of one object. All entries form one replicated list ([List]).
//
// Users can still remove or change a declared object, and its entry then stays. The next sync
// restores the object, or drops the entry. The list needs no feature level, since the state machine
// does not interpret it.
package declared

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Plural names the entries in messages.
const Plural = "declared objects"

// entry stores the owner of an object. Copies of an entry share Rule and Withdrawn, so neither may
// be modified in place.
type entry struct {
	Kind  string         `json:"kind"`
	Name  string         `json:"name,omitempty"`  // of a key or view
	Rule  *access.Rule   `json:"rule,omitempty"`  // as [CanonicalRule] returns it
	Owner record.OwnerID `json:"owner,omitempty"` // empty for a key that its file no longer declares

	// Only keys have these hashes. Applied is that of the secret that the last sync has stored.
	// Withdrawn has those of the secrets that no sync may store again (secrets.go).
	Applied   secretHash   `json:"applied,omitempty"`
	Withdrawn []secretHash `json:"withdrawn,omitempty"` // oldest first

	id objectID
}

// objectID identifies an object. The name of a rule is the result of [RuleName].
type objectID struct{ kind, name string }

func (id objectID) String() string { return id.kind + " " + id.name }

func compareIDs(a, b objectID) int {
	return cmp.Or(cmp.Compare(a.kind, b.kind), cmp.Compare(a.name, b.name))
}

var entryList = settinglist.Declare(settinglist.List[entry]{
	Kind: settinglist.Kind{
		Name: "declared object", Plural: Plural,
		First: record.SettingDeclared, Rest: record.SettingDeclaredRest, Limit: record.MaxDeclared,
		Counter: settinglist.Counter{Setting: record.SettingDeclarations, Lists: 1}, Restore: settinglist.WithZones,
	},
	Key:      func(e entry) string { return e.id.String() },
	Decode:   decodeEntry,
	Describe: func(label string, e entry) string { return fmt.Sprintf("%s owner=%q", label, e.Owner) },
	Clone:    func(e entry) entry { return e },
})

func decodeEntry(value []byte) (e entry, ok bool) {
	if json.Unmarshal(value, &e) != nil {
		return entry{}, false
	}

	e.id = objectID{e.Kind, e.Name}
	if e.Rule != nil {
		e.id.name = audit.RuleText(e.Rule)
	}
	return e, (e.Kind == client.KindRule) == (e.Rule != nil)
}

// List holds the entries in one state of the cluster. Its methods edit them in memory, and
// [List.Change] returns the change that stores the edits. Use it from one goroutine.
type List struct {
	view    settinglist.Reader
	edit    *settinglist.Edit
	entries map[objectID]entry
	slots   map[objectID]int
}

// Read returns the entries in a view of the store, which must stay open while the list is used.
func Read(view settinglist.Reader) *List {
	used := entryList.Used(view)
	l := &List{view: view, edit: entryList.Edit(view), entries: make(map[objectID]entry, used), slots: make(map[objectID]int, used)}
	for slot, e := range entryList.All(view) {
		l.entries[e.id] = e
		l.slots[e.id] = slot
	}
	return l
}

// put stores an entry. If it is for a key, and has neither an owner nor withdrawn secrets, put
// removes it instead.
func (l *List) put(e entry) {
	slot, exists := l.slots[e.id]
	switch {
	case e.isEmpty():
		l.remove(e.id)
		return
	case exists:
		entryList.Set(l.edit, slot, e)
	default:
		l.slots[e.id] = entryList.Add(l.edit, e)
	}
	l.entries[e.id] = e
}

func (e *entry) isEmpty() bool {
	return e.Kind == client.KindKey && e.Owner == "" && len(e.Withdrawn) == 0
}

func (l *List) remove(id objectID) {
	if slot, exists := l.slots[id]; exists {
		l.edit.Write(entryList.Setting(slot), nil)
		delete(l.slots, id)
		delete(l.entries, id)
	}
}

// Change returns the change that stores the edits so far. Without edits, it has no ops.
func (l *List) Change() (record.Change, error) {
	l.edit.SkipUnchanged()
	return l.edit.Change()
}

// Objects returns all keys, views and rules of a state, with their owners. It includes the objects
// that have an owner but no longer exist, and marks them as missing.
func Objects(view store.Reader) []client.DeclaredObject {
	l := Read(view)
	objects := make(map[objectID]client.DeclaredObject, len(l.entries))

	for name, algorithm := range access.AlgorithmsIn(view) {
		objects[objectID{client.KindKey, name}] = client.DeclaredObject{Algorithm: algorithm}
	}
	for _, v := range zoneconfig.ClientViews(view) {
		objects[objectID{client.KindView, v.Name}] = client.DeclaredObject{View: &v}
	}
	for text, rules := range l.indexRulesIn(view).byText {
		object := ruleObject(&rules[0])
		object.Missing = !hasAwakeRule(rules)
		objects[objectID{client.KindRule, text}] = object
	}

	for id, e := range l.entries {
		if e.Owner == "" {
			continue
		}

		object, exists := objects[id]
		if !exists {
			object = ruleObject(e.Rule)
			object.Missing = true
		}
		object.Owner = e.Owner
		objects[id] = object
	}

	list := make([]client.DeclaredObject, 0, len(objects))
	for _, id := range slices.SortedFunc(maps.Keys(objects), compareIDs) {
		object := objects[id]
		object.Kind = id.kind
		object.Name = id.name
		list = append(list, object)
	}
	return list
}

// ruleObject returns an object in which only the fields that describe a rule are set. If r is nil,
// the object is zero.
func ruleObject(r *access.Rule) (object client.DeclaredObject) {
	if r == nil {
		return object
	}

	if r.Key != "" {
		object.Key = r.Key.String()
	}
	object.Limits = LimitsOtherRules(r)
	return object
}
