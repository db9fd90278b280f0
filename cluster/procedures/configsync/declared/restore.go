package declared

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// An entry must follow its object through a restore. A rule that returned without its entry would never be
// removed by a sync, and an entry that returned without its key would make the applied secret a withdrawn one.
// Withdrawn secrets are never forgotten, whichever entry stays.

// Restore describes a restore of keys, views and rules.
type Restore struct {
	Current, Saved settinglist.Reader
	// Planned returns the settings that the cluster will have afterwards. It is only called if there are entries.
	Planned func() (settinglist.Reader, error)

	IsComplete bool // it adds all missing objects, and not only the rules that keep zones private
	IsExact    bool // it also replaces objects, and removes those that the backup lacks
}

// KeysWithdrawnSince returns the keys that have withdrawn a secret since a backup. A restore must skip them:
// it cannot decrypt their saved secrets, each of which may be a withdrawn one.
func KeysWithdrawnSince(current, saved settinglist.Reader) (names []record.Name) {
	savedEntries := Read(saved).entries
	for _, e := range entryList.All(current) {
		if len(onlyIn(e.Withdrawn, savedEntries[e.id].Withdrawn)) > 0 {
			name, _ := record.ParseName(e.Name) // was formatted from a name
			names = append(names, name)
		}
	}
	return names
}

// HasSameOwner reports whether an object has an entry with the same owner in two states. label names the
// object as the list does, for example "key k.".
func HasSameOwner(a, b settinglist.Reader, label string) bool {
	inA, _, isInA := entryList.Find(a, label)
	inB, _, isInB := entryList.Find(b, label)
	return isInA && isInB && inA.Owner == inB.Owner
}

// entriesPerChange keeps the largest entries within record.MaxChange.
const entriesPerChange = record.MaxChange/record.MaxSetting - 2

// PlanRestore returns the changes that give the objects of a restore their saved owners.
func PlanRestore(r Restore) (changes []record.Change, err error) {
	current := Read(r.Current)
	saved := Read(r.Saved)
	all := maps.Clone(current.entries)
	maps.Copy(all, saved.entries)
	if len(all) == 0 {
		return nil, nil
	}

	planned, err := r.Planned()
	if err != nil {
		return nil, err
	}
	values := objectValues{before: valuesIn(r.Current, saved), after: valuesIn(planned, saved), saved: valuesIn(r.Saved, saved)}

	for ids := range slices.Chunk(slices.SortedFunc(maps.Keys(all), compareIDs), entriesPerChange) {
		for _, id := range ids {
			if e, ok := r.restoredEntry(current, saved, &values, new(all[id])); ok {
				current.put(e)
			} else {
				current.remove(id)
			}
		}

		change, err := current.Change()
		if err != nil {
			return nil, err
		}
		if len(change.Ops) > 0 {
			changes = append(changes, change)
		}
	}
	return changes, nil
}

// objectValues have the object of an entry in three states, as a text that is empty if it is missing.
type objectValues struct {
	before, after, saved func(*entry) string
}

// valuesIn returns one function of objectValues. A key is compared in its encrypted form.
func valuesIn(view settinglist.Reader, saved *List) func(*entry) string {
	keys := settinglist.KindOf(record.SettingKeys).Entries(view)
	views := settinglist.KindOf(record.SettingView).Entries(view)
	rules := saved.indexRulesIn(view)

	return func(e *entry) string {
		switch e.Kind {
		case client.KindKey:
			return keys[e.Name]
		case client.KindView:
			return views[e.Name]
		case client.KindRule:
			var names []string
			for _, r := range rules.rulesOf(e) {
				names = append(names, RuleName(r))
			}
			slices.Sort(names)
			return strings.Join(names, "\n")
		}
		return ""
	}
}

// restoredEntry returns the entry that an object has after the restore, if it has one.
func (r *Restore) restoredEntry(currentList, savedList *List, values *objectValues, object *entry) (result entry, ok bool) {
	current, isCurrent := currentList.entries[object.id]
	saved, isSaved := savedList.entries[object.id]

	before := values.before(object)
	after := values.after(object)
	isAsSaved := after == values.saved(object)
	returns := after != "" && after != before
	staysMissing := r.IsComplete && isAsSaved && after == ""
	needsSavedEntry := returns || (staysMissing && !isCurrent)

	// A node of release 1.7.0 removes a key without withdrawing its secret. The saved secret is spared,
	// since an interrupted restore also leaves an entry without its key.
	if before == "" && current.Applied != saved.Applied {
		current.withdrawApplied()
	}

	switch {
	case r.IsExact && isAsSaved:
		result = saved
		ok = isSaved
	case isSaved && needsSavedEntry:
		result = saved
		result.Owner = cmp.Or(current.Owner, saved.Owner)
		ok = true
	default:
		result = current
		ok = isCurrent
	}

	keepsSecrets := ok || isCurrent || r.IsComplete
	if object.Kind != client.KindKey || !keepsSecrets {
		return result, ok
	}

	result.Kind = object.Kind
	result.Name = object.Name
	result.id = object.id
	result.Withdrawn = withHashes(nil, slices.Concat(onlyIn(saved.Withdrawn, current.Withdrawn), current.Withdrawn)...)
	return result, true
}

// onlyIn returns the hashes of a list that another one lacks.
func onlyIn(list, other []secretHash) []secretHash {
	return slices.DeleteFunc(slices.Clone(list), func(h secretHash) bool { return slices.Contains(other, h) })
}
