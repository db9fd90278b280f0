package apply

import (
	"bytes"
	"encoding/base64"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// ciphertextOps replaces encrypted values. It compares only the ciphertext, so that it neither
// reverts nor fails a concurrent change of the surrounding value. All sizes stay the same.
type ciphertextOps struct {
	*transaction
	ch       *changeState
	retained *retainedVersions
}

// reencrypt applies OpReencrypt.
func (co *ciphertextOps) reencrypt(op *record.Op) error {
	if co.level < record.ReencryptLevel {
		return refuse(record.ReasonUnknownOp, op.Kind)
	}
	hasCiphertexts := len(op.Data) == 2 && len(op.Data[0]) > 0 && len(op.Data[0]) == len(op.Data[1])
	if op.Zone != "" || op.Flags != 0 || !hasCiphertexts {
		return refuse(record.ReasonBadMarker, op.Kind)
	}

	old := op.Data[0]
	next := op.Data[1]
	swap := func(ciphertext []byte) {
		if bytes.Equal(ciphertext, old) {
			copy(ciphertext, next)
		}
	}

	switch op.SealedPlace() {
	case record.SealedInSetting:
		co.modify(codec.AppendSettingKey(nil, op.Type), func(value []byte) {
			copy(value, bytes.ReplaceAll(value, sealedMember(old), sealedMember(next)))
		})
	case record.SealedInZone:
		co.modifyPrivateKeys(op.Name.Key(), swap)
	case record.SealedInContext:
		co.modify(keyformat.ContextKey(op.Name), func(value []byte) {
			context, _ := record.DecodeSecurityContext(value)
			swap(context.Sealed)
		})
	default:
		return refuse(record.ReasonBadMarker, op.Kind)
	}
	return nil
}

func sealedMember(ciphertext []byte) []byte {
	return []byte(`"sealed":"` + base64.StdEncoding.EncodeToString(ciphertext) + `"`)
}

// modify lets edit overwrite a copy of the value of a key, and stores it. It skips a missing key.
func (co *ciphertextOps) modify(key []byte, edit func(value []byte)) {
	if value, ok := co.tree.Get(key); ok {
		value = bytes.Clone(value)
		edit(value)
		co.ch.setOrDelete(key, value)
	}
}

// modifyPrivateKeys covers a zone and its retained versions at once, since a deletion or its undo may
// have moved a key after the proposer read it.
func (co *ciphertextOps) modifyPrivateKeys(apexKey []byte, edit func(private []byte)) {
	editSetting := func(n record.ZoneSetting, value []byte) {
		if _, private, ok := record.SplitZoneKey(value); ok && n >= record.ZoneKey && n < record.ZoneKey+record.MaxZoneKeys {
			edit(private)
		}
	}

	for _, s := range settingsOf(co.tree.Root, apexKey) {
		co.modify(codec.AppendZoneSettingKey(nil, apexKey, s.n), func(value []byte) { editSetting(s.n, value) })
	}

	for _, version := range co.retained.versionsOf(apexKey) {
		co.modify(codec.AppendRetainedKey(nil, apexKey, version.ID), func(value []byte) {
			decoded, _ := codec.DecodeRetained(value)
			codec.EachRetainedSetting(decoded.Settings, editSetting)
		})
	}
}
