package admin

import (
	"context"
	"crypto/rand"
	"encoding/base64"
	"errors"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
)

var errNoKeys = errors.New("this node does not store keys and access rules")

// parseKey validates a key. Errors do not contain the secret.
func parseKey(k Key) (*tsig.Key, error) {
	name, err := record.ParseName(k.Name)
	if err != nil {
		return nil, err
	}
	key := tsig.Key{Name: name.Lower()}
	if key.Algorithm, key.MinMAC, err = tsig.ParseAlgorithm(k.Algorithm); err != nil {
		return nil, err
	}
	key.Secret, err = tsig.ParseSecret(k.Secret)
	return &key, err
}

func keyWithSecret(key *tsig.Key) Key {
	return Key{Name: key.Name.String(), Algorithm: key.AlgorithmText(), Secret: base64.StdEncoding.EncodeToString(key.Secret)}
}

// Keys lists the TSIG keys without their secrets.
func (s *Server) Keys() ([]access.KeyInfo, error) {
	if s.access == nil {
		return nil, errNoKeys
	}
	return s.access.Keys()
}

// Key returns a TSIG key with its secret. Access is recorded in the audit log.
func (s *Server) Key(ctx context.Context, caller Caller, name record.Name) (Key, error) {
	if s.access == nil {
		return Key{}, errNoKeys
	}
	key, err := s.access.Key(name)
	if err != nil {
		return Key{}, err
	}
	if s.audit != nil {
		s.audit.Act(WithCaller(ctx, caller), "secret of key "+key.Name.String()+" read", s.appliedIndex(), nil)
	}
	return keyWithSecret(key), nil
}

// AddKey adds a TSIG key and returns it. Without a secret, it generates one.
func (s *Server) AddKey(ctx context.Context, caller Caller, k Key) (Key, error) {
	return s.storeKey(ctx, caller, k, (*access.Editor).AddKey)
}

// ReplaceKey changes the secret or algorithm of a TSIG key.
func (s *Server) ReplaceKey(ctx context.Context, caller Caller, k Key) (Key, error) {
	return s.storeKey(ctx, caller, k, (*access.Editor).ReplaceKey)
}

func (s *Server) storeKey(ctx context.Context, caller Caller, k Key, store func(*access.Editor, context.Context, *tsig.Key) (record.Result, error)) (Key, error) {
	if s.access == nil {
		return Key{}, errNoKeys
	}
	if k.Secret == "" {
		algorithm, _, err := tsig.ParseAlgorithm(k.Algorithm)
		if err != nil {
			return Key{}, err
		}
		secret := make([]byte, algorithm.Size())
		rand.Read(secret) //nolint:errcheck // never returns an error
		k.Secret = base64.StdEncoding.EncodeToString(secret)
	}
	key, err := parseKey(k)
	if err != nil {
		return Key{}, err
	}
	_, err = store(s.access, WithCaller(ctx, caller), key)
	return keyWithSecret(key), err
}

// RemoveKey removes a TSIG key that is not in use.
func (s *Server) RemoveKey(ctx context.Context, caller Caller, name record.Name) error {
	if s.access == nil {
		return errNoKeys
	}
	_, err := s.access.RemoveKey(WithCaller(ctx, caller), name)
	return err
}
