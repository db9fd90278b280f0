package gss

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/gss/internal/kerberos"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A keytab has the Kerberos keys of the DNS service. The cluster stores one entry for each principal
// and key version (kvno), in a numbered slot of its settings, with the keys sealed: encrypted with the
// cluster's secret. A security context refers to the slot and the generation of the entry with which
// it was negotiated. Removing the entry increments the generation, which ends these contexts.

// KeytabEntry is one key version of a service, without its keys.
type KeytabEntry = access.KeytabEntry

// storedEntry is the format of a KeytabEntry in the settings.
type storedEntry struct {
	Principal string  `json:"principal"`
	Version   uint32  `json:"kvno"`
	Types     []int32 `json:"types"`
	Sealed    []byte  `json:"sealed"` // the keys in the order of Types, as JSON
}

func (e storedEntry) key() string { return fmt.Sprintf("%s kvno %d", e.Principal, e.Version) }

// sealContext returns the authenticated data of the encryption.
func (e storedEntry) sealContext() []byte {
	return fmt.Appendf(nil, "eider keytab\n%s\n%v", e.key(), e.Types)
}

var keytabList = settinglist.Declare(settinglist.List[storedEntry]{
	Kind: settinglist.Kind{
		Name: "keytab entry", Plural: "keytab entries", First: record.SettingKeytab, Limit: record.MaxKeytabEntries,
		Counter: settinglist.Counter{Setting: record.SettingKeytabs, Lists: 1, Extra: generationSize * record.MaxKeytabEntries},
		Restore: settinglist.AfterZones,
	},
	Key:   storedEntry.key,
	Merge: missingEntries,
})

// missingEntries returns the entries that a restore adds. It replaces none, since those of the backup
// may be encrypted with another secret.
func missingEntries(current, saved []storedEntry, _ bool) (missing []storedEntry, warnings []string) {
	for _, e := range saved {
		if !slices.ContainsFunc(current, func(other storedEntry) bool { return other.key() == e.key() }) {
			missing = append(missing, e)
		}
	}
	return missing, nil
}

// generationSize is the size in bytes of the generation of a slot: the number of entries that were
// removed from it. The counter of the list holds them, so that no restore resets them.
const generationSize = 2

// entryRef identifies the entry with which a context was negotiated.
type entryRef struct {
	Slot       uint8
	Generation uint16
}

// generationOf returns the bytes of edit that start with the generation of a slot. They are not a copy.
func generationOf(edit *settinglist.Edit, slot int) []byte { return edit.Extra()[generationSize*slot:] }

// refTo returns the reference to the current entry in a slot.
func refTo(view settinglist.Reader, slot int) entryRef {
	return entryRef{uint8(slot), binary.BigEndian.Uint16(generationOf(keytabList.Edit(view), slot))}
}

// removeEntry frees a slot, which ends the contexts of its entry.
func removeEntry(edit *settinglist.Edit, slot int) {
	generation := generationOf(edit, slot)
	binary.BigEndian.PutUint16(generation, binary.BigEndian.Uint16(generation)+1)
	edit.Write(keytabList.Setting(slot), nil)
}

// HasKeytab reports whether the cluster has a keytab entry, even if this node cannot decrypt it.
func HasKeytab(view settinglist.Reader) bool {
	for range keytabList.Values(view) {
		return true
	}
	return false
}

// EachSealed passes the encrypted part of each keytab entry to yield. It stops and returns false if
// yield does.
func EachSealed(view settinglist.Reader, yield func(settinglist.Sealed) bool) bool {
	for slot, e := range keytabList.All(view) {
		s := settinglist.Sealed{
			Label: "keytab entry " + e.key(), AdditionalData: e.sealContext(), Ciphertext: e.Sealed, Setting: keytabList.Setting(slot),
			Replacement: e.replacement,
		}
		if !yield(s) {
			return false
		}
	}
	return true
}

// replacement returns the advice to an operator on how to replace the entry.
func (e storedEntry) replacement() string {
	return suggest.Command("eider keytab remove %v --kvno=%v", e.Principal, e.Version) +
		"  # after `eider keytab import FILE` with a new key"
}

// keytabsUnchanged returns a precondition that fails after the next change of the keytab entries.
func keytabsUnchanged(view settinglist.Reader) record.Precondition {
	return record.SettingIs(record.SettingKeytabs, view.Setting(record.SettingKeytabs))
}

// open decrypts the keys of the entry.
func (e storedEntry) open(secret *access.Secret) (keys []kerberos.ServiceKey, err error) {
	var secrets [][]byte
	text, err := secret.Open(e.sealContext(), e.Sealed)
	if err != nil {
		return nil, err
	}
	if json.Unmarshal(text, &secrets) != nil || len(secrets) != len(e.Types) {
		return nil, errors.New("the keys are damaged")
	}

	for i, t := range e.Types {
		keys = append(keys, kerberos.ServiceKey{Principal: e.Principal, Version: e.Version, Type: t, Secret: secrets[i]})
	}
	return keys, nil
}

func (e storedEntry) describe(secret *access.Secret) KeytabEntry {
	_, err := e.open(secret)
	out := KeytabEntry{Principal: e.Principal, Version: e.Version, Types: []string{}, Usable: err == nil}
	for _, t := range e.Types {
		out.Types = append(out.Types, kerberos.TypeName(t))
	}
	return out
}

// Keytabs returns the keytab entries, ordered by principal and key version.
func Keytabs(view settinglist.Reader, secret *access.Secret) []KeytabEntry {
	entries := []KeytabEntry{}
	for _, e := range keytabList.All(view) {
		entries = append(entries, e.describe(secret))
	}
	slices.SortFunc(entries, func(a, b KeytabEntry) int {
		return cmp.Or(cmp.Compare(a.Principal, b.Principal), cmp.Compare(a.Version, b.Version))
	})
	return entries
}

// Editor changes the keytab entries of a cluster, on any node.
type Editor struct {
	secret  *access.Secret
	cluster settinglist.Cluster
}

// NewEditor returns an Editor that uses the same cluster and secret as the editor of TSIG keys.
func NewEditor(keys *access.Editor) *Editor {
	return &Editor{
		keys.Secret,
		settinglist.Cluster{View: func() settinglist.View { return keys.View() }, Propose: keys.Propose, CatchUp: keys.CatchUp},
	}
}

// ImportResult describes the import of a keytab.
type ImportResult = access.ImportResult

// ImportedEntry is an entry of an imported keytab.
type ImportedEntry = access.ImportedEntry

// Import stores the AES keys of the DNS services in a keytab file. Other key versions remain. If a
// version exists with other keys, it is replaced, which ends its contexts.
func (e *Editor) Import(ctx context.Context, file []byte) (out ImportResult, err error) {
	groups, skipped, err := selectKeys(file)
	if err != nil {
		return out, err
	}

	res, err := keytabList.Update(ctx, e.cluster, func(edit *settinglist.Edit) error {
		out.Entries = nil
		for _, keys := range groups {
			entry, err := e.seal(keys)
			if err != nil {
				return err
			}
			out.Entries = append(out.Entries, ImportedEntry{KeytabEntry: entry.describe(e.secret), Outcome: e.put(edit, entry, keys)})
		}
		return nil
	})

	out.Index = res.Index
	out.Skipped = skipped
	return out, err
}

// seal returns the entry for the keys of one principal and version.
func (e *Editor) seal(keys []kerberos.ServiceKey) (entry storedEntry, err error) {
	entry = storedEntry{Principal: keys[0].Principal, Version: keys[0].Version}
	var secrets [][]byte
	for _, k := range keys {
		entry.Types = append(entry.Types, k.Type)
		secrets = append(secrets, k.Secret)
	}

	text, _ := json.Marshal(secrets) // cannot fail
	entry.Sealed, err = e.secret.Seal(entry.sealContext(), text)
	return entry, err
}

// put stores an entry unless the cluster has its keys already, and returns the outcome.
func (e *Editor) put(edit *settinglist.Edit, entry storedEntry, keys []kerberos.ServiceKey) string {
	outcome := "added"
	if previous, slot, exists := keytabList.Find(edit, entry.key()); exists {
		if previousKeys, _ := previous.open(e.secret); slices.EqualFunc(previousKeys, keys, isSameKey) {
			return "unchanged"
		}
		removeEntry(edit, slot)
		outcome = "replaced"
	}

	keytabList.Add(edit, entry)
	return outcome
}

// Remove removes one key version of a principal, or all if version is nil. This ends their contexts.
func (e *Editor) Remove(ctx context.Context, principal string, version *int64) (record.Result, error) {
	return keytabList.Update(ctx, e.cluster, func(edit *settinglist.Edit) error {
		what := fmt.Sprintf("keytab entry for %.100q", principal)
		if version != nil {
			what += fmt.Sprintf(" with key version %d", *version)
		}

		var err error = &access.NotFoundError{What: what + "; `eider keytab list` shows the entries"}
		for slot, entry := range keytabList.All(edit) {
			if entry.Principal == principal && (version == nil || int64(entry.Version) == *version) {
				removeEntry(edit, slot)
				err = nil
			}
		}
		return err
	})
}
