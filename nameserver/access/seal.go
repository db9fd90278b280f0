package access

import (
	"bytes"
	"crypto/rand"
	"errors"
	"fmt"
)

// Seal encrypts text with the secret (AES-256-GCM). additionalData is authenticated as well: Open
// needs the same value. An error wraps ErrNoSecret.
func (s *Secret) Seal(additionalData, text []byte) ([]byte, error) {
	secret, err := s.read()
	if err != nil {
		return nil, err
	}
	gcm, err := newGCM(s.reload(secret)) // new ciphertexts use the current file
	if err != nil {
		return nil, err
	}
	nonce := make([]byte, gcm.NonceSize())
	rand.Read(nonce) //nolint:errcheck // never returns an error
	return gcm.Seal(nonce, nonce, text, additionalData), nil
}

// Open decrypts the result of Seal. If that fails, it reads the secret file again if it has
// changed.
func (s *Secret) Open(additionalData, sealed []byte) ([]byte, error) {
	secret, err := s.read()
	if err != nil {
		return nil, fmt.Errorf("%w; %s", err, s.copyHint())
	}
	text, err := unseal(secret, additionalData, sealed)
	if errors.Is(err, errOtherSecret) {
		if reloaded := s.reload(secret); !bytes.Equal(reloaded, secret) {
			text, err = unseal(reloaded, additionalData, sealed)
		}
	}
	if errors.Is(err, errOtherSecret) {
		return nil, fmt.Errorf("%w; %s", err, s.copyHint())
	}
	return text, err
}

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
