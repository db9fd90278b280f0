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

// An operator who rotates or removes a key by hand may do so because its secret was stolen. The file
// still has that secret, and so does each earlier commit. Such a secret is *withdrawn*: no sync stores it again,
// under any name. For example:
//  1. A sync stores the secret A, and its hash as the *applied* one.
//  2. `key rotate` replaces A by B. In the same change, WithdrawSecret adds A to the withdrawn ones.
//  3. A sync with A is a conflict. One with B, or with a new secret C, makes that the applied one.
//
// A node of release 1.7.0, or one that cannot decrypt the key, omits step 2. So the applied secret also counts
// as withdrawn if the key is gone, or has another one. A secret that a sync replaces is not withdrawn.

// maxWithdrawn is the number of withdrawn secrets that the entry of a key keeps.
const maxWithdrawn = 16

// secretHash is a random salt and a digest of it with a secret, in base64. Each hash has its own salt, so that a
// restore can merge the hashes of two entries.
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

// withHashes returns a list with those further hashes that it lacks, and without the oldest ones beyond the limit.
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

// WithdrawSecret implements [access.Editor.OnWithdrawal]. The change has no ops if no file has declared the key.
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

// Keys is a List together with the secrets of the stored keys.
type Keys struct {
	*List
	stored map[string]*tsig.Key // see [access.Secret.KeysIn]

	allWithdrawn []secretHash // of all keys; nil until its first use
}

// ReadKeys is Read for the comparison and the edits of keys.
func ReadKeys(view access.Reader, secret *access.Secret) *Keys {
	return &Keys{List: Read(view), stored: secret.KeysIn(view)}
}

// entryOf returns the reconciled entry of a key, or a new one.
func (k *Keys) entryOf(name string) entry {
	id := objectID{client.KindKey, name}
	if e, ok := k.entries[id]; ok {
		return k.reconciled(e)
	}
	return entry{Kind: id.kind, Name: name, id: id}
}

// reconciled returns an entry whose applied secret is withdrawn if its key has lost it.
func (k *Keys) reconciled(e entry) entry {
	key, exists := k.stored[e.Name]
	if !exists || (key != nil && !e.Applied.matches(key.Secret)) {
		e.withdrawApplied()
	}
	return e
}

// isWithdrawnAnywhere reports whether any key has withdrawn a secret.
func (k *Keys) isWithdrawnAnywhere(secret []byte) bool {
	if k.allWithdrawn == nil {
		k.allWithdrawn = []secretHash{}
		for _, e := range entryList.All(k.view) { // without the edits, whose keys are not stored yet
			if e.Kind == client.KindKey {
				k.allWithdrawn = append(k.allWithdrawn, k.reconciled(e).Withdrawn...)
			}
		}
	}
	return anyMatches(k.allWithdrawn, secret)
}

// Compare returns what the sync of an owner does to a key. An error is a conflict.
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
	if err == nil && action == "" && e.Applied == "" { // the file has caught up with a rotation
		return Adopt, nil
	}
	return action, err
}

// Declare gives a key to an owner. It returns the action of Compare, which the caller must carry out.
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

// Release takes keys and their rules from an owner, and returns the keys that the caller must remove.
// Withdrawn secrets stay in the list.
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

		name, _ := record.ParseName(text) // an entry has it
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

// KeyInUseError returns the conflict of a key that leaves its file while another owner declares a rule for it.
func KeyInUseError(key, rule string, holder record.OwnerID) error {
	return fmt.Errorf("the key %s has left the file, but the owner %q declares a rule for it: %s; first remove that rule from its file",
		key, holder, rule)
}
