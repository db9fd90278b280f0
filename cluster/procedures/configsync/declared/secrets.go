package declared

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
)

// This file keeps `eider sync` from bringing back a stolen TSIG secret. An operator who rotates or
// removes a key by hand may do so because its secret was stolen. The file of the sync still has
// that secret, and so do its earlier versions in Git. Such a secret is *withdrawn*: no sync stores
// it again, under any name. For example:
//  1. A sync stores the secret A. The entry of the key gets the hash of A, as its *applied* secret.
//  2. `key rotate` replaces A by B. In the same change, [WithdrawSecret] marks A as withdrawn.
//  3. A sync with A fails. A sync with B, or with a new secret C, makes that the applied secret.
//
// A node of release 1.7.0, or one that cannot decrypt the key, does not mark A in step 2. So the
// applied secret also counts as withdrawn if the key is gone, or has another secret. A secret that
// a sync replaces is not withdrawn.

// maxWithdrawn is the number of withdrawn secrets that the entry of a key keeps.
const maxWithdrawn = 16

// secretHash is a random salt, followed by a digest of that salt and a secret, in base64. Each hash
// has its own salt, so that a restore can merge the hashes of two entries.
type secretHash string

const saltSize, digestSize = 12, 24

func newSecretHash(secret []byte) secretHash {
	salt := make([]byte, saltSize)
	rand.Read(salt) //nolint:errcheck // never returns an error
	return secretHash(base64.StdEncoding.EncodeToString(append(salt, saltedDigest(salt, secret)...)))
}

func saltedDigest(salt, secret []byte) []byte {
	digest := sha256.Sum256(slices.Concat(salt, secret))
	return digest[:digestSize]
}

func (h secretHash) matches(secret []byte) bool {
	data, err := base64.StdEncoding.DecodeString(string(h))
	return err == nil && len(data) > saltSize && hmac.Equal(data[saltSize:], saltedDigest(data[:saltSize], secret))
}

func anyMatches(hashes []secretHash, secret []byte) bool {
	return slices.ContainsFunc(hashes, func(h secretHash) bool { return h.matches(secret) })
}

// withHashes returns a copy of list, extended by the hashes in more that it lacks. The copy has
// only the last [maxWithdrawn] hashes.
func withHashes(list []secretHash, more ...secretHash) []secretHash {
	list = slices.Clone(list)
	for _, h := range more {
		if h != "" && !slices.Contains(list, h) {
			list = append(list, h)
		}
	}
	return list[max(0, len(list)-maxWithdrawn):]
}

// withdrawApplied makes the applied secret of an entry a withdrawn one.
func (e *entry) withdrawApplied() {
	e.Withdrawn = withHashes(e.Withdrawn, e.Applied)
	e.Applied = ""
}

// WithdrawSecret returns the change that marks the secret of old as withdrawn, when a user rotates
// or removes that key ([access.Editor.OnWithdrawal]). If the key has no entry, it has no ops.
func WithdrawSecret(view access.Reader, old *tsig.Key) (record.Change, error) {
	e, slot, ok := entryList.Find(view, objectID{client.KindKey, old.Name.String()}.String())
	if !ok {
		return record.Change{}, nil
	}

	e.withdrawApplied()
	if !anyMatches(e.Withdrawn, old.Secret) {
		e.Withdrawn = withHashes(e.Withdrawn, newSecretHash(old.Secret))
	}

	edit := entryList.Edit(view)
	entryList.Set(edit, slot, e)
	return edit.Change()
}

// Keys is a [List] together with the secrets of the stored keys.
type Keys struct {
	*List
	stored map[string]*tsig.Key // by name; nil for a key that cannot be decrypted

	allWithdrawn []secretHash // of all keys; nil until its first use
}

// ReadKeys is like [Read], but also decrypts the stored keys with secret.
func ReadKeys(view access.Reader, secret *access.Secret) *Keys {
	return &Keys{List: Read(view), stored: secret.KeysIn(view)}
}

// entryOf returns the entry of a key after [Keys.reconciled], or a new entry if it has none.
func (k *Keys) entryOf(name string) entry {
	id := objectID{client.KindKey, name}
	if e, ok := k.entries[id]; ok {
		return k.reconciled(e)
	}
	return entry{Kind: id.kind, Name: name, id: id}
}

// reconciled returns e with its applied secret withdrawn if the key is gone or has another secret.
// Otherwise it returns e unchanged.
func (k *Keys) reconciled(e entry) entry {
	key, exists := k.stored[e.Name]
	if !exists || (key != nil && !e.Applied.matches(key.Secret)) {
		e.withdrawApplied()
	}
	return e
}

// isWithdrawnAnywhere reports whether secret is withdrawn in the entry of any key.
func (k *Keys) isWithdrawnAnywhere(secret []byte) bool {
	if k.allWithdrawn == nil {
		k.allWithdrawn = []secretHash{}
		// This reads the stored entries. An edited one may be for a key that is not stored yet, so its
		// secret would seem withdrawn.
		for _, e := range entryList.All(k.view) {
			if e.Kind == client.KindKey {
				k.allWithdrawn = append(k.allWithdrawn, k.reconciled(e).Withdrawn...)
			}
		}
	}
	return anyMatches(k.allWithdrawn, secret)
}

// Compare returns what the sync of an owner does to a key that its file declares. It returns an
// error if the declared secret is withdrawn, or if [Decide] returns one.
func (k *Keys) Compare(owner record.OwnerID, wanted *tsig.Key) (Action, error) {
	e := k.entryOf(wanted.Name.String())
	key, exists := k.stored[e.Name]
	hasSecret := key != nil && hmac.Equal(key.Secret, wanted.Secret)

	if anyMatches(e.Withdrawn, wanted.Secret) || k.isWithdrawnAnywhere(wanted.Secret) {
		return "", fmt.Errorf("the secret of the key %s was rotated or removed by hand, and may be stolen; "+
			"give the key another secret, or remove it from the file", e.Name)
	}

	isSame := hasSecret && key.AlgorithmText() == wanted.AlgorithmText()
	action, err := Decide(owner, k.present(e.id, exists), isSame)
	if err == nil && action == "" && e.Applied == "" { // the file now has the secret from a rotation by hand
		return Adopt, nil
	}
	return action, err
}

// Declare records owner as the owner of a key, and the secret of wanted as its applied one. It
// returns the action of [Keys.Compare], which the caller must carry out.
func (k *Keys) Declare(owner record.OwnerID, wanted *tsig.Key) (Action, error) {
	action, err := k.Compare(owner, wanted)
	if action == "" {
		return "", err
	}

	e := k.entryOf(wanted.Name.String())
	e.Owner = owner
	e.Applied = newSecretHash(wanted.Secret)
	k.put(e)
	return action, nil
}

// Release ends the ownership of keys that the file of owner no longer declares, and drops the
// entries of the rules for these keys. It returns the keys that the caller must remove. Withdrawn
// secrets stay in the list.
func (k *Keys) Release(owner record.OwnerID, names []string) (removed []record.Name, err error) {
	isRemoved := map[record.Name]bool{}
	for _, text := range names {
		e := k.entryOf(text)
		isOwn, err := k.owns(owner, e.id)
		if err != nil {
			return nil, err
		}
		if !isOwn {
			continue
		}

		e.Owner = ""
		e.Applied = ""
		k.put(e)

		name, _ := record.ParseName(text) // cannot fail: it is the name in an entry
		removed = append(removed, name)
		isRemoved[name] = true
	}

	for _, e := range entryList.All(k.view) {
		if e.Rule == nil || !isRemoved[e.Rule.Key] {
			continue
		}
		if e.Owner != owner {
			return nil, KeyInUseError(e.Rule.Key.String(), e.id.name, e.Owner)
		}
		k.remove(e.id)
	}
	return removed, nil
}

// KeyInUseError returns the error for a key that its file no longer declares, while the file of
// another owner, holder, still declares a rule for it.
func KeyInUseError(key, rule string, holder record.OwnerID) error {
	return fmt.Errorf("the key %s has left the file, but the owner %q declares a rule for it: %s; first remove that rule from its file",
		key, holder, rule)
}
