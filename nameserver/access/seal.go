package access

import (
	"crypto/rand"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Seal encrypts text with the secret of the cluster (AES-256-GCM). additionalData is authenticated as
// well: Open needs the same value. An error wraps ErrNoSecret.
func (s *Secret) Seal(additionalData, text []byte) ([]byte, error) {
	view := s.view()
	defer view.Close()
	secret, err := s.forSealing(view)
	if err != nil {
		return nil, err
	}
	return encrypt(secret, additionalData, text)
}

// encrypt returns a random nonce, followed by the ciphertext.
func encrypt(secret, additionalData, text []byte) ([]byte, error) {
	gcm, err := newGCM(secret)
	if err != nil {
		return nil, err
	}

	nonce := make([]byte, gcm.NonceSize())
	rand.Read(nonce) //nolint:errcheck // never returns an error
	return gcm.Seal(nonce, nonce, text, additionalData), nil
}

// Open decrypts the result of Seal with any known secret. If that fails, it reads the secret file
// again if it has changed.
func (s *Secret) Open(additionalData, sealed []byte) ([]byte, error) {
	for _, read := range []func() (secretSet, error){s.read, s.reload} {
		set, err := read()
		if err != nil {
			return nil, fmt.Errorf("%w; %s", err, s.copyHint())
		}
		for _, secret := range set.known {
			if text, err := unseal(secret, additionalData, sealed); !errors.Is(err, errOtherSecret) {
				return text, err
			}
		}
	}
	return nil, fmt.Errorf("%w; %s", errOtherSecret, s.copyHint())
}

// unseal is the inverse of encrypt. It returns errOtherSecret if authentication fails, which altered
// data also causes.
func unseal(secret, additionalData, sealed []byte) ([]byte, error) {
	gcm, err := newGCM(secret)
	if err != nil {
		return nil, err
	}

	n := gcm.NonceSize()
	if len(sealed) < n {
		return nil, errors.New("the ciphertext is damaged")
	}

	text, err := gcm.Open(nil, sealed[:n], sealed[n:], additionalData)
	if err != nil {
		return nil, errOtherSecret
	}
	return text, nil
}

const (
	// maxReencryptedBytes is the approximate size of a change. It leaves room for others in the log entry.
	maxReencryptedBytes = record.MaxEntry / 2
	// maxReencryptions is the maximum number of changes in a plan, which limits its memory.
	maxReencryptions = 128
)

// PlanReencryption returns changes that encrypt stored values with the secret to which the cluster has
// switched. The caller proposes them in order, stops at a refusal, and repeats it until there are
// none. lacksSecret reports that values were left because this node lacks a file.
func (s *Secret) PlanReencryption() (changes []record.Change, lacksSecret bool) {
	view := s.view()
	defer view.Close()

	choice := SecretChoiceOf(view)
	if !choice.IsSwitched {
		return nil, false
	}

	set, _ := s.reload()
	current := set.inFiles.find(choice.Current) // a secret that is only in memory would be lost with the process
	if current == nil {
		return nil, true
	}

	room := 0 // bytes left in the last change
	thefts := readThefts(view)
	var exposed []fingerprintID
	for sealed := range s.unsettled(view, set, thefts) {
		if opens(current, sealed) {
			continue
		}

		ciphertext := set.known.reencrypt(sealed, current)
		if ciphertext == nil {
			lacksSecret = lacksSecret || sealed.Context == ""
			continue
		}

		if room <= 0 {
			if len(changes) == maxReencryptions {
				break
			}
			changes = append(changes, record.Change{Pre: choiceUnchanged(view)})
			room = maxReencryptedBytes
		}

		last := &changes[len(changes)-1]
		op := sealed.ReplaceOp(ciphertext)
		last.Ops = append(last.Ops, op)
		room -= len(op.Name) + 2*len(ciphertext)

		if id, isStolen := thefts.identify(set.known, sealed); isStolen {
			exposed = append(exposed, id)
		}
	}

	// Only its present ciphertext shows that a key is stolen, so the record must be committed first.
	return append(thefts.planRecord(view, exposed), changes...), lacksSecret
}

// reencrypt returns the ciphertext of a value for another secret, or nil if l does not decrypt it.
func (l secretList) reencrypt(s settinglist.Sealed, next []byte) []byte {
	for _, secret := range l {
		if text, err := unseal(secret, s.AdditionalData, s.Ciphertext); err == nil {
			ciphertext, _ := encrypt(next, s.AdditionalData, text) // the size of the secret is valid
			return ciphertext
		}
	}
	return nil
}
