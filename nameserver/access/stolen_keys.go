package access

import (
	"context"
	"crypto/rand"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A thief who has a secret has every key that was ever encrypted with it, also those in the backups on
// the stolen host. This file keeps track of such keys:
//
//  1. Before the switch of a rekey after a theft, RecordStolenSecrets records all other secrets.
//  2. Before the leader re-encrypts a value that has a stolen secret, it records a digest of the key
//     (PlanReencryption). That also covers the keys that a later restore brings back.
//  3. A key is stolen if its secret or its digest is recorded. A replacement has another digest.
//  4. An operator can accept a stolen key. That lasts until the secret of that time is stolen, too.
//
// Nothing is ever removed, since any backup may bring a key back.

// fingerprintID identifies a secret or a key without revealing it.
type fingerprintID [fingerprintSize]byte

const (
	fingerprintSize = 8
	// fingerprintsPerPart is the number that fits into a setting, in base64.
	fingerprintsPerPart = 360
	// fingerprintsPerChange leaves room for other changes in the log entry.
	fingerprintsPerChange = 7 * fingerprintsPerPart
)

// Values of theftPart.Kind.
const (
	stolenSecrets = "secrets"
	stolenKeys    = "keys"
	acceptedKeys  = "accepted"
)

// theftPart is a setting with fingerprints of one kind. It only grows at its end.
type theftPart struct {
	ID           string `json:"id"` // random, so that a restore mixes the parts of two clusters
	Kind         string `json:"kind"`
	Secret       string `json:"secret,omitempty"` // with acceptedKeys: the current one at that time
	Fingerprints []byte `json:"fingerprints"`
}

var theftList = settinglist.Declare(settinglist.List[theftPart]{
	Kind: settinglist.Kind{
		Name: "list of stolen keys", Plural: "lists of stolen keys", First: record.SettingTheft, Limit: record.MaxTheftParts,
		Counter: settinglist.Counter{Setting: record.SettingThefts, Lists: 1}, Restore: settinglist.AfterZones,
	},
	Key:   func(p theftPart) string { return p.ID },
	Merge: longerParts,
	Describe: func(label string, p theftPart) string {
		return fmt.Sprintf("%s, %s: %d", label, p.Kind, len(p.Fingerprints)/fingerprintSize)
	},
})

// longerParts returns the parts of a backup that have fingerprints which the cluster lacks.
func longerParts(current, saved []theftPart, _ bool) (changed []theftPart, warnings []string) {
	sizes := map[string]int{}
	for _, p := range current {
		sizes[p.ID] = len(p.Fingerprints)
	}

	for _, p := range saved {
		if size, exists := sizes[p.ID]; !exists || size < len(p.Fingerprints) {
			changed = append(changed, p)
		}
	}
	return changed, nil
}

// thefts is the content of theftList.
type thefts struct {
	secrets  map[string]bool
	keys     map[fingerprintID]bool
	accepted map[fingerprintID]bool
}

func readThefts(view Reader) thefts {
	t := thefts{secrets: map[string]bool{}, keys: map[fingerprintID]bool{}, accepted: map[fingerprintID]bool{}}
	parts := theftList.Sorted(view)
	for _, p := range parts {
		for id := range p.fingerprintsOf(stolenSecrets) {
			t.secrets[id.String()] = true
		}
		for id := range p.fingerprintsOf(stolenKeys) {
			t.keys[id] = true
		}
	}

	for _, p := range parts {
		if t.secrets[p.Secret] { // it was accepted before another theft, or by the thief
			continue
		}
		for id := range p.fingerprintsOf(acceptedKeys) {
			t.accepted[id] = true
		}
	}
	return t
}

// fingerprintsOf iterates over the fingerprints of a part, if it is of a kind.
func (p theftPart) fingerprintsOf(kind string) iter.Seq[fingerprintID] {
	return func(yield func(fingerprintID) bool) {
		for rest := p.Fingerprints; p.Kind == kind && len(rest) >= fingerprintSize; rest = rest[fingerprintSize:] {
			if !yield(fingerprintID(rest)) {
				return
			}
		}
	}
}

func (id fingerprintID) String() string { return hex.EncodeToString(id[:]) }

// identify returns the fingerprint of the key in a value, if that key is stolen. It does not recognize a
// value that none of the secrets decrypts.
func (t thefts) identify(secrets secretList, s settinglist.Sealed) (id fingerprintID, isStolen bool) {
	if len(t.secrets) == 0 || s.Context != "" { // a security context expires within an hour
		return id, false
	}

	for _, secret := range secrets {
		key, err := unseal(secret, s.AdditionalData, s.Ciphertext)
		if err != nil {
			continue
		}

		// The name is no part of the digest, so that a key is also recognized under another one.
		digest := sha256.Sum256(append([]byte("eider stolen key\n"), key...))
		id = fingerprintID(digest[:])
		return id, t.keys[id] || t.secrets[fingerprintText(secret)]
	}
	return id, false
}

// appendFingerprints adds to the parts that have the Kind and the Secret of like, and then to new ones.
func appendFingerprints(edit *settinglist.Edit, like theftPart, ids []fingerprintID) {
	fill := func(p theftPart) theftPart {
		for len(ids) > 0 && len(p.Fingerprints) < fingerprintsPerPart*fingerprintSize {
			p.Fingerprints = append(p.Fingerprints, ids[0][:]...)
			ids = ids[1:]
		}
		return p
	}

	for slot, p := range theftList.All(edit) {
		hasRoom := len(p.Fingerprints) < fingerprintsPerPart*fingerprintSize
		isAlike := p.Kind == like.Kind && p.Secret == like.Secret
		if isAlike && hasRoom && len(ids) > 0 {
			theftList.Set(edit, slot, fill(p))
		}
	}

	for len(ids) > 0 {
		like.ID = rand.Text()
		theftList.Add(edit, fill(like))
	}
}

// planRecord returns the changes that record stolen keys, and adds these to t.
func (t thefts) planRecord(view Reader, ids []fingerprintID) (changes []record.Change) {
	var missing []fingerprintID
	for _, id := range ids {
		if !t.keys[id] {
			t.keys[id] = true
			missing = append(missing, id)
		}
	}

	edit := theftList.Edit(view)
	for some := range slices.Chunk(missing, fingerprintsPerChange) {
		appendFingerprints(edit, theftPart{Kind: stolenKeys}, some)
		change, err := edit.Change()
		if err != nil { // a full list must not keep the stolen secret in use
			break
		}
		changes = append(changes, change)
	}
	return changes
}

// editThefts proposes the writes of build to theftList.
func (e *Editor) editThefts(ctx context.Context, build func(*settinglist.Edit) error) (record.Result, error) {
	return theftList.Update(
		ctx,
		settinglist.Cluster{View: func() settinglist.View { return e.View() }, Propose: e.Propose, CatchUp: e.CatchUp},
		build,
	)
}

// RecordStolenSecrets records that a thief has all secrets that the cluster has used, and the unused
// ones in more. next is the secret that replaces them.
func (e *Editor) RecordStolenSecrets(ctx context.Context, next string, more []string) error {
	if !slices.Contains(e.Secret.FileIDs(), next) { // SwitchSecret refuses it
		return nil
	}

	view := e.Secret.view()
	canRecord := theftList.Used(view) < theftList.Limit
	view.Close()
	if !canRecord { // that must not keep the stolen secret in use
		return nil
	}

	_, err := e.editThefts(ctx, func(edit *settinglist.Edit) error {
		stolen := slices.Clone(more)
		for _, secret := range e.Secret.inventory(edit).Secrets {
			stolen = append(stolen, secret.ID)
		}
		slices.Sort(stolen)

		var ids []fingerprintID
		recorded := readThefts(edit).secrets
		for _, text := range slices.Compact(stolen) {
			id, _ := hex.DecodeString(text) // the length shows an error
			if len(id) == fingerprintSize && text != next && !recorded[text] {
				ids = append(ids, fingerprintID(id))
			}
		}

		appendFingerprints(edit, theftPart{Kind: stolenSecrets}, ids)
		return nil
	})
	return err
}

// StolenKeys lists the keys of a stolen host that the cluster still uses.
type StolenKeys struct {
	// IsRecorded means that the cluster has switched away from a secret that it knows to be stolen.
	// Otherwise, Keys says nothing about the latest rekey.
	IsRecorded bool        `json:"recorded"`
	Keys       []StolenKey `json:"keys"` // without the accepted ones
}

// StolenKey is a key that a thief has: a private key of a zone, a TSIG key, or any other encrypted value.
type StolenKey struct {
	ID          string `json:"id"`
	Label       string `json:"label"`
	Replacement string `json:"replacement"`    // a command, which may end with a comment
	Zone        string `json:"zone,omitempty"` // of a DNSSEC key
}

// stolenValues iterates over the stolen keys that are in use and not accepted.
func (s *Secret) stolenValues(view Reader, t thefts) iter.Seq2[fingerprintID, settinglist.Sealed] {
	return func(yield func(fingerprintID, settinglist.Sealed) bool) {
		if len(t.secrets) == 0 {
			return
		}

		set, _ := s.reload()
		for sealed := range s.unsettled(view, set, t) {
			id, isStolen := t.identify(set.known, sealed)
			if !isStolen || t.accepted[id] {
				continue
			}

			isGone := sealed.IsDeleted || (sealed.IsUnused != nil && sealed.IsUnused())
			if !isGone && !yield(id, sealed) {
				return
			}
		}
	}
}

// StolenIn returns a function that reports whether a value has a stolen key that is not accepted.
func (s *Secret) StolenIn(view Reader) func(settinglist.Sealed) bool {
	t := readThefts(view)
	if len(t.secrets) == 0 { // there is no need to read the files
		return func(settinglist.Sealed) bool { return false }
	}

	set, _ := s.reload() // a node without the secret cannot use the value either
	return func(sealed settinglist.Sealed) bool {
		id, isStolen := t.identify(set.known, sealed)
		return isStolen && !t.accepted[id]
	}
}

// CountStolenKeys returns the length of StolenKeys.Keys, and the first labels.
func (s *Secret) CountStolenKeys() (count int, labels []string) {
	view := s.view()
	defer view.Close()

	for _, sealed := range s.stolenValues(view, readThefts(view)) {
		count++
		if len(labels) < maxLabels {
			labels = append(labels, sealed.Label)
		}
	}
	return count, labels
}

// StolenKeys returns the stolen keys that this node decrypts. It fails on a node without a secret,
// whose empty list would mislead.
func (s *Secret) StolenKeys() (StolenKeys, error) {
	view := s.view()
	defer view.Close()

	t := readThefts(view)
	if _, err := s.reload(); err != nil && len(t.secrets) > 0 {
		return StolenKeys{}, fmt.Errorf("%w; connect to another node", err)
	}

	choice := SecretChoiceOf(view)
	replaced := slices.Concat(choice.Retired, choice.Previous)
	out := StolenKeys{IsRecorded: len(replaced) > 0 && t.secrets[replaced[len(replaced)-1]], Keys: []StolenKey{}}
	for id, sealed := range s.stolenValues(view, t) {
		key := StolenKey{ID: id.String(), Label: sealed.Label, Replacement: replacementOf(sealed)}
		if sealed.Replacement == nil {
			key.Zone = sealed.Zone.String()
		}
		out.Keys = append(out.Keys, key)
	}
	return out, nil
}

func replacementOf(s settinglist.Sealed) string {
	if s.Replacement != nil {
		return s.Replacement()
	}
	return suggest.Command("eider dnssec roll %v", s.Zone) + "  # unless it is running; the key counts until the rollover has ended"
}

// AcceptStolenKeys ends the warning about some stolen keys, or about all if ids is empty.
func (e *Editor) AcceptStolenKeys(ctx context.Context, ids []string) (res record.Result, err error) {
	if e.CatchUp != nil {
		e.CatchUp(ctx)
	}
	selected, err := e.Secret.selectStolenKeys(ids)
	if err != nil {
		return res, err
	}

	like := theftPart{Kind: acceptedKeys, Secret: e.Secret.Fingerprint()}
	for some := range slices.Chunk(selected, fingerprintsPerChange) {
		res, err = e.editThefts(ctx, func(edit *settinglist.Edit) error {
			appendFingerprints(edit, like, some)
			return nil
		})
		if err != nil {
			return res, err
		}
	}
	return res, nil
}

// selectStolenKeys returns the stolen keys with the given IDs, or all if ids is empty.
func (s *Secret) selectStolenKeys(ids []string) (selected []fingerprintID, err error) {
	view := s.view()
	defer view.Close()

	t := readThefts(view)
	if t.secrets[s.Fingerprint()] {
		return nil, errors.New("the cluster still uses a stolen secret; first run `eider cluster rekey finish`, or start another rekey")
	}

	inUse := map[string]fingerprintID{}
	for id := range s.stolenValues(view, t) {
		inUse[id.String()] = id
		if len(ids) == 0 {
			selected = append(selected, id)
		}
	}

	for _, text := range ids {
		id, ok := inUse[text]
		if !ok {
			return nil, &NotFoundError{What: fmt.Sprintf("stolen key %.40q; `eider key list-stolen` shows the IDs", text)}
		}
		selected = append(selected, id)
	}
	return selected, nil
}
