package signer

import (
	"bytes"
	"fmt"
	"slices"
	"sync"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// Sealer encrypts private keys with a secret that all nodes share. access.Secret implements it.
type Sealer interface {
	Seal(bound, text []byte) ([]byte, error)
	Open(bound, sealed []byte) ([]byte, error)
}

// sealContext returns the additional authenticated data of the encryption, which binds a private
// key to its zone and DNSKEY.
func sealContext(apex record.Name, dnskey []byte) []byte {
	return append([]byte("eider zone key\n"+apex.Lower().String()+"\n"), dnskey...)
}

// maxCachedKeys limits the decrypted keys in memory.
const maxCachedKeys = 100_000

// keyring decrypts keys and caches them. It is safe for concurrent use.
type keyring struct {
	sealer Sealer

	mu        sync.Mutex
	bySetting map[string]*dnssec.Key // by apex and value of the setting
	byDNSKEY  map[string]*dnssec.Key // the same keys by their DNSKEY rdata
	verifiers map[string]*validator.Key
}

// verifier returns a verifier for signatures of a DNSKEY. It is faster if the private key is
// cached.
func (kr *keyring) verifier(dnskey []byte) *validator.Key {
	kr.mu.Lock()
	v := kr.verifiers[string(dnskey)]
	pair := kr.byDNSKEY[string(dnskey)]
	kr.mu.Unlock()
	if v != nil {
		return v
	}

	dnskey = bytes.Clone(dnskey)
	v = validator.NewKey(dnskey)
	if pair != nil {
		v = validator.NewKeyPair(dnskey, pair.Private)
	}

	kr.mu.Lock()
	defer kr.mu.Unlock()
	if kr.verifiers == nil || len(kr.verifiers) >= maxCachedKeys {
		kr.verifiers = make(map[string]*validator.Key)
	}
	kr.verifiers[string(dnskey)] = v
	return v
}

// encrypt returns the value of the setting that stores a key, with the private key encrypted as
// PKCS #8.
func (kr *keyring) encrypt(apex record.Name, k *dnssec.Key) ([]byte, error) {
	private, err := k.MarshalPrivate()
	if err != nil {
		return nil, err
	}
	sealed, err := kr.sealer.Seal(sealContext(apex, k.DNSKEY), private)
	if err != nil {
		return nil, err
	}
	return record.AppendZoneKey(nil, k.DNSKEY, sealed), nil
}

// decrypt decrypts a key from the value of its setting.
func (kr *keyring) decrypt(apex record.Name, value []byte) (*dnssec.Key, error) {
	cacheKey := string(apex.Lower()) + "\x00" + string(value)
	kr.mu.Lock()
	k := kr.bySetting[cacheKey]
	kr.mu.Unlock()
	if k != nil {
		return k, nil
	}

	dnskey, sealed, ok := record.SplitZoneKey(value)
	if !ok {
		return nil, fmt.Errorf("cannot read a key of %v", apex)
	}
	private, err := kr.sealer.Open(sealContext(apex, dnskey), sealed)
	if err != nil {
		return nil, fmt.Errorf("key %d of %v %w: %w", dnssec.KeyTag(dnskey), apex, errUndecryptable, err)
	}
	parsed, err := dnssec.ParsePrivate(dnskey, private)
	if err != nil {
		return nil, fmt.Errorf("key %d of %v: %w", dnssec.KeyTag(dnskey), apex, err)
	}

	kr.mu.Lock()
	defer kr.mu.Unlock()
	if kr.bySetting == nil || len(kr.bySetting) >= maxCachedKeys {
		kr.bySetting = make(map[string]*dnssec.Key)
		kr.byDNSKEY = make(map[string]*dnssec.Key)
	}
	kr.bySetting[cacheKey] = &parsed
	kr.byDNSKEY[string(dnskey)] = &parsed
	delete(kr.verifiers, string(dnskey)) // it does not use the private key yet
	return &parsed, nil
}

// settingReader returns one setting of a zone.
type settingReader func(record.ZoneSetting) []byte

// decryptAll decrypts all keys of a zone. Keys of other signers have no private key.
func (kr *keyring) decryptAll(apex record.Name, s *State, setting settingReader) (all zoneKeys, err error) {
	for _, k := range s.Roll.Keys {
		value := setting(record.ZoneKey + record.ZoneSetting(k.ID))
		if value == nil {
			return all, fmt.Errorf("a key of %v is missing", apex)
		}
		if k.Other {
			dnskey, _, _ := record.SplitZoneKey(value)
			all[k.ID] = &dnssec.Key{DNSKEY: dnskey}
			continue
		}
		if all[k.ID], err = kr.decrypt(apex, value); err != nil {
			return all, err
		}
	}
	return all, nil
}

// publicKeys returns the DNSKEY rdata of a zone's keys by ID. It does not need the secret.
func publicKeys(s *State, setting settingReader) (all [rollover.MaxKeys][]byte) {
	for _, k := range s.Roll.Keys {
		all[k.ID], _, _ = record.SplitZoneKey(setting(record.ZoneKey + record.ZoneSetting(k.ID)))
	}
	return all
}

// generate creates a key for a zone, adds it to s, and returns its bit and the op that stores it. The
// caller adds the bit to Roll.Want.
func (kr *keyring) generate(apex record.Name, s *State, k rollover.Key, setting settingReader) (rollover.Set, record.Op, error) {
	var tags []uint16 // with equal key tags, resolvers would have to try both keys
	for _, dnskey := range storedDNSKEYs(s, setting) {
		tags = append(tags, dnssec.KeyTag(dnskey))
	}

	flags := uint16(dnssec.FlagZone)
	if k.KSK {
		flags |= dnssec.FlagSEP
	}
	key, err := dnssec.GenerateKey(k.Algorithm, flags, slices.Clip(tags))
	if err != nil {
		return 0, record.Op{}, err
	}
	return kr.addKey(apex, s, k, &key)
}

// addKey adds an existing key to the state of a zone.
func (kr *keyring) addKey(apex record.Name, s *State, k rollover.Key, key *dnssec.Key) (rollover.Set, record.Op, error) {
	sealed, err := kr.encrypt(apex, key)
	if err != nil {
		return 0, record.Op{}, err
	}
	id, err := s.Roll.Add(k)
	if err != nil {
		return 0, record.Op{}, refusalf("%v", err)
	}
	return 1 << id, settingOp(apex, record.ZoneKey+record.ZoneSetting(id), sealed), nil
}

// storedDNSKEYs returns the result of publicKeys without the unused IDs.
func storedDNSKEYs(s *State, setting settingReader) [][]byte {
	all := publicKeys(s, setting)
	return slices.DeleteFunc(all[:], func(dnskey []byte) bool { return dnskey == nil })
}
