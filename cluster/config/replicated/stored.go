// Package replicated stores the settings of `eider config set` in the replicated state.
// Package config defines the keys, checks their values, and combines them with the file of a node.
package replicated

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

const (
	// HTTPSPrefix starts the keys of `eider https`, which checks their values itself.
	HTTPSPrefix = "https."
	// SealedSuffix ends the keys whose values are ciphertexts in base64, which are never shown.
	SealedSuffix = ".sealed"
	// Plural names the settings in messages.
	Plural = "cluster settings"

	// maxPart is the number of bytes of a value in one slot, which leaves room for the encoding.
	maxPart = 3000
)

// entry is a value, or a part of a long one.
type entry struct {
	Name   string `json:"name"`
	Part   int    `json:"part,omitempty"`
	Value  string `json:"value,omitempty"`
	Sealed string `json:"sealed,omitempty"` // in place of Value
}

// label includes the value, so that the audit log and the report of a restore show it.
func (e entry) label() string {
	if e.Sealed != "" {
		return e.Name
	}
	if strings.Contains(e.Value, "\n") { // certificates
		return fmt.Sprintf("%s=(sha256:%.8x)", e.Name, sha256.Sum256([]byte(e.Value)))
	}
	return e.Name + "=" + e.Value
}

var list = settinglist.Declare(settinglist.List[entry]{
	Kind: settinglist.Kind{
		Name: "cluster setting", Plural: Plural, First: record.SettingConfig, Limit: record.MaxConfigEntries,
		Counter: settinglist.Counter{Setting: record.SettingConfigs, Lists: 1}, Restore: settinglist.WithSettings,
	},
	Key: entry.label,
})

// Read returns the stored values by key, in the format of the command line. There are none below
// record.ConfigLevel, since the releases of that time let tokens write to the slots.
func Read(view settinglist.Reader) map[string]string {
	values := map[string]string{}
	if level := record.ClusterLevel(view); level != 0 && level < record.ConfigLevel {
		return values
	}
	entries := list.Sorted(view)
	slices.SortStableFunc(entries, func(a, b entry) int { return cmp.Compare(a.Part, b.Part) })
	for _, e := range entries {
		values[e.Name] += e.Value + e.Sealed
	}
	return values
}

// SettingOf returns the slot of a short value, or 0 if the key is not stored.
func SettingOf(view settinglist.Reader, key string) record.Setting {
	for slot, e := range list.All(view) {
		if e.Name == key {
			return list.Setting(slot)
		}
	}
	return 0
}

// Change returns the change that sets and removes values. It has no ops if it would have no effect.
func Change(view settinglist.Reader, set map[string]string, unset []string) (record.Change, error) {
	values := Read(view)
	for _, key := range unset {
		if _, ok := set[key]; ok {
			return record.Change{}, fmt.Errorf("%.80q is both set and unset; remove one", key)
		}
		if _, isStored := values[key]; !isStored {
			if _, err := normalize(key, ""); err != nil {
				return record.Change{}, err
			}
		}
		delete(values, key)
	}
	for _, key := range slices.Sorted(maps.Keys(set)) {
		var err error
		if values[key], err = normalize(key, set[key]); err != nil {
			return record.Change{}, err
		}
	}
	if err := config.CheckSettings(values); err != nil {
		return record.Change{}, fmt.Errorf("the settings would be invalid: %w", err)
	}
	return replace(view, values)
}

func normalize(key, text string) (string, error) {
	if strings.HasPrefix(key, HTTPSPrefix) {
		return text, nil
	}
	return config.NormalizeSetting(key, text)
}

// Restore returns the change that sets the values of a backup. With exact, it removes all others.
func Restore(current, saved settinglist.Reader, exact bool) (record.Change, error) {
	values := Read(current)
	restored := Read(saved)
	isHTTPS := func(key string) bool { return strings.HasPrefix(key, HTTPSPrefix) }
	const serve = HTTPSPrefix + "serve"
	if !exact && restored[serve] == "" && values[serve] != "" { // what remains of a disabled listener does not replace an open one
		maps.DeleteFunc(restored, func(key, _ string) bool { return isHTTPS(key) })
	}
	hasHTTPS := slices.ContainsFunc(slices.Collect(maps.Keys(restored)), isHTTPS) // these only make sense together
	maps.DeleteFunc(values, func(key, _ string) bool { return exact || (hasHTTPS && isHTTPS(key)) })
	maps.Copy(values, restored)
	if err := config.CheckSettings(values); err != nil {
		return record.Change{}, fmt.Errorf("they conflict with those of the cluster: %w", err)
	}
	return replace(current, values)
}

// replace returns the change after which the list has exactly these values. An entry keeps its slot,
// and none takes a slot that the same change frees, so that each event of the history is about one key.
func replace(view settinglist.Reader, values map[string]string) (record.Change, error) {
	edit := list.Edit(view)
	unused := map[entry]int{}
	for slot, e := range list.All(view) {
		unused[entry{Name: e.Name, Part: e.Part}] = slot
	}

	for _, key := range slices.Sorted(maps.Keys(values)) {
		for part, text := range split(values[key]) {
			e := entry{Name: key, Part: part}
			slot, exists := unused[e]
			delete(unused, e)

			if strings.HasSuffix(key, SealedSuffix) {
				e.Sealed = text
			} else {
				e.Value = text
			}

			if exists {
				list.Set(edit, slot, e)
			} else {
				list.Add(edit, e)
			}
		}
	}

	for _, slot := range slices.Sorted(maps.Values(unused)) {
		edit.Write(list.Setting(slot), nil)
	}
	edit.SkipUnchanged()
	return edit.Change()
}

// split divides a long text after items or lines.
func split(text string) (parts []string) {
	for len(text) > maxPart {
		end := strings.LastIndexAny(text[:maxPart], ",\n") + 1
		if end == 0 {
			break
		}
		parts = append(parts, text[:end])
		text = text[end:]
	}
	return append(parts, text)
}
