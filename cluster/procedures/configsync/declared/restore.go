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

// This file decides which entries the cluster has after the restore of a backup. An entry stores
// which file of `eider sync` manages an object: a TSIG key, a view or an access rule. The entry of
// a key also has the hashes of the secret that the last sync has stored (the *applied* secret), and
// of those that a user has rotated or removed by hand (the *withdrawn* secrets). A withdrawn secret
// may be stolen, so no sync stores it again (secrets.go).
//
// A restore may bring back only some objects. It must restore an entry together with its object:
//   - A rule that returns without its entry has no owner, so no sync would ever remove it.
//   - An entry that returns without its key looks as if a user had removed the key. Its applied
//     secret would count as withdrawn, and the next sync would refuse that secret.
//
// A secret that is withdrawn in the cluster stays withdrawn, whichever entry the restore chooses.

// Restore is the input of [PlanRestore].
type Restore struct {
	Current, Saved settinglist.Reader // the settings of the cluster, and those of the backup
	// Planned returns the settings that the cluster will have after the restore. It is only called
	// if the cluster or the backup has entries.
	Planned func() (settinglist.Reader, error)

	// IsComplete means that the restore adds all objects that the cluster lacks. Otherwise it only
	// adds the rules that restrict the queries of the restored zones.
	IsComplete bool
	// IsExact means that the restore also replaces objects, and removes those that the backup lacks.
	IsExact bool
}

// KeysWithdrawnSince returns the keys of which a secret was withdrawn after the backup was made. A
// restore must skip these keys. It cannot decrypt the secret in the backup, so it cannot rule out
// that this is the withdrawn one.
func KeysWithdrawnSince(current, saved settinglist.Reader) (names []record.Name) {
	savedEntries := Read(saved).entries
	for _, e := range entryList.All(current) {
		if len(onlyIn(e.Withdrawn, savedEntries[e.id].Withdrawn)) > 0 {
			name, _ := record.ParseName(e.Name) // cannot fail: e.Name was formatted from a valid name
			names = append(names, name)
		}
	}
	return names
}

// HasSameOwner reports whether an object has an entry in both states, and both entries name the
// same owner. label is the kind and the name of the object, for example "view office".
func HasSameOwner(a, b settinglist.Reader, label string) bool {
	inA, _, isInA := entryList.Find(a, label)
	inB, _, isInB := entryList.Find(b, label)
	return isInA && isInB && inA.Owner == inB.Owner
}

// entriesPerChange is the number of entries that one change writes. They fit into
// [record.MaxChange] even if each has the maximum size.
const entriesPerChange = record.MaxChange/record.MaxSetting - 2

// PlanRestore returns the changes that write the entries for a restore. The caller applies them
// before it restores the objects themselves.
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

// objectValues looks up the object of an entry before the restore, after it, and in the backup.
// Each function returns the object as a text for comparisons, or "" if it is missing in that state.
type objectValues struct {
	before, after, saved func(*entry) string
}

// valuesIn returns the function of [objectValues] for one state. The text of a key contains its
// secret in encrypted form.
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

	// If a key is missing but its entry still has an applied secret, a node of release 1.7.0 may have
	// removed the key without withdrawing that secret. So it is withdrawn here. The exception is the
	// secret of the backup: an interrupted restore may have written the entry, but not yet the key.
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

// onlyIn returns the hashes in list that are not in other.
func onlyIn(list, other []secretHash) []secretHash {
	return slices.DeleteFunc(slices.Clone(list), func(h secretHash) bool { return slices.Contains(other, h) })
}
