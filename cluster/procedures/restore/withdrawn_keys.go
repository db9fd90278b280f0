package restore

import (
	"encoding/json"
	"slices"

	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/cluster/procedures/restore/statediff"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// A secret of `eider sync` that was rotated or removed by hand may be stolen, so no restore brings it back.
// A rotated key keeps its present secret. A removed one stays away, with its rules and NOTIFY targets.

const keyIsWithdrawn = "rotated or removed by hand since the backup, so the saved secret may be stolen; " +
	"run `eider sync` with a new secret"

// inspectWithdrawnKeys records the keys of the backup that the restore skips for that reason.
func (insp *inspection) inspectWithdrawnKeys(current *store.View) {
	insp.withdrawnKeys = nil
	if !insp.restoresGrants() {
		return
	}

	isRemoved := map[string]bool{}
	present := access.AlgorithmsIn(current)
	for _, name := range declared.KeysWithdrawnSince(current, insp.view) {
		_, exists := present[name.String()]
		isRemoved[name.String()] = !exists
		insp.keptKeys = append(insp.keptKeys, name)
	}

	keys := settinglist.KindOf(record.SettingKeys)
	for slot, value := range keys.Values(insp.view) {
		var key struct{ Name string }
		if json.Unmarshal(value, &key) != nil {
			continue
		}
		if removed, isWithdrawn := isRemoved[key.Name]; isWithdrawn {
			insp.withdrawnKeys = append(insp.withdrawnKeys, withdrawnKey{key.Name, keys.Setting(slot), removed})
		}
	}
}

// withdrawnKey is a key of the backup that the restore skips.
type withdrawnKey struct {
	name      string
	setting   record.Setting // in the backup
	isRemoved bool           // the cluster has no key of that name
}

type withdrawnKeys []withdrawnKey

func (keys withdrawnKeys) has(name string) bool {
	return slices.ContainsFunc(keys, func(k withdrawnKey) bool { return k.name == name })
}

// staysRemoved reports whether the cluster lacks a key, and does not get it back.
func (keys withdrawnKeys) staysRemoved(name record.Name) bool {
	return slices.ContainsFunc(keys, func(k withdrawnKey) bool { return k.isRemoved && k.name == name.Lower().String() })
}

// remainingKeys is a backup without the keys that stay removed.
type remainingKeys struct {
	saved access.Reader
	keys  withdrawnKeys
}

func (w remainingKeys) Setting(id record.Setting) []byte {
	if slices.ContainsFunc(w.keys, func(k withdrawnKey) bool { return k.isRemoved && k.setting == id }) {
		return nil
	}
	return w.saved.Setting(id)
}

// differsOnlyInHashes reports whether a declared object has its saved owner. The rest of its entry describes secrets.
func (insp *inspection) differsOnlyInHashes(d statediff.Difference, after statediff.State) bool {
	isChangedEntry := d.Change == statediff.Changed && string(d.Kind) == declared.Plural
	return isChangedEntry && declared.HasSameOwner(insp.view, after, d.Name)
}
