package signer

import (
	"bytes"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// EachSealed passes the encrypted part of each signing key to yield, also those of deleted zones. It
// stops and returns false if yield does.
func EachSealed(view *store.View, yield func(settinglist.Sealed) bool) bool {
	for zone := range view.ZoneSettings(record.ZoneSigning) {
		if !EachSealedOfZone(view, zone.Apex, yield) {
			return false
		}
	}
	return EachSealedOfDeletedZones(view, yield)
}

// EachSealedOfZone is EachSealed for one existing zone.
func EachSealedOfZone(view *store.View, apex record.Name, yield func(settinglist.Sealed) bool) bool {
	setting := func(n record.ZoneSetting) []byte { return view.ZoneSetting(apex, n) }
	return eachSealedKey(apex, setting, false, yield)
}

// EachSealedOfDeletedZones is EachSealed without the existing zones.
func EachSealedOfDeletedZones(view *store.View, yield func(settinglist.Sealed) bool) bool {
	for version := range view.Retained() { // the retained versions, from which a deleted zone can be restored
		if version.Deleted && !eachSealedKey(version.Apex, version.Setting, true, yield) {
			return false
		}
	}
	return true
}

func eachSealedKey(apex record.Name, setting settingReader, isDeleted bool, yield func(settinglist.Sealed) bool) bool {
	noun := "zone"
	if isDeleted {
		noun = "the deleted zone"
	}

	for id := range record.ZoneSetting(record.MaxZoneKeys) {
		dnskey, sealed, _ := record.SplitZoneKey(setting(record.ZoneKey + id))
		if len(sealed) == 0 { // no key, or that of another signer
			continue
		}

		label := fmt.Sprintf("key %d of %s %v", dnssec.KeyTag(dnskey), noun, apex)
		s := settinglist.Sealed{
			Label:          label,
			AdditionalData: sealContext(apex, dnskey),
			Ciphertext:     sealed,
			IsDeleted:      isDeleted,
			Zone:           apex,
		}
		s.IsUnused = func() bool { return isUnusedKey(setting(record.ZoneSigning), uint8(id)) }
		if !yield(s) {
			return false
		}
	}
	return true
}

// isUnusedKey reports whether an encoded State says that resolvers no longer accept a key.
func isUnusedKey(state []byte, id uint8) bool {
	st, err := decodeState(state)
	return err == nil && slices.ContainsFunc(st.Roll.Keys, func(k rollover.Key) bool { return k.ID == id && k.Unused != 0 })
}

// replaceLostKeys returns a change that encrypts those keys of list again that a zone has, but that
// this node cannot decrypt. It has no ops if there are none.
func (kr *keyring) replaceLostKeys(view *store.View, apex record.Name, list []dnssec.Key) (c record.Change, err error) {
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		stored := bytes.Clone(view.ZoneSetting(apex, n))
		dnskey, sealed, _ := record.SplitZoneKey(stored)
		at := slices.IndexFunc(list, func(k dnssec.Key) bool { return bytes.Equal(k.DNSKEY, dnskey) })
		if at < 0 || len(sealed) == 0 {
			continue
		}
		if _, err := kr.decrypt(apex, stored); err == nil {
			continue
		}

		value, err := kr.encrypt(apex, &list[at])
		if err != nil {
			return c, err
		}
		c.Pre = append(c.Pre, record.ZoneSettingIs(apex, n, stored))
		c.Ops = append(c.Ops, settingOp(apex, n, value))
	}
	return c, nil
}

var errUndecryptable = errors.New("does not open")

// unusableKeysError refuses a change that contains keys which this node cannot use.
type unusableKeysError struct{ cause error }

func (e unusableKeysError) Error() string { return e.Unwrap().Error() }

func (e unusableKeysError) Unwrap() error {
	return refusalf("%v; the leader needs the `secret_file` with which they were encrypted", e.cause)
}

// UndecryptableKeyReason returns the reason if a preview was refused because a key cannot be
// decrypted, and otherwise "".
func UndecryptableKeyReason(res record.Result) string {
	if res.Cause != record.CauseKey {
		return ""
	}
	return res.Reason
}
