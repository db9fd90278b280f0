package zoneconfig

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// versionedSettingChange returns a change that sets one of several related settings, or removes it
// if value is nil. The precondition and increment of their common version counter serialize changes
// (record.Edit).
func versionedSettingChange(view operator.Reader, counter, id record.Setting, value []byte) record.Change {
	increment := record.Op{Kind: record.OpSetting, Type: counter, Data: [][]byte{make([]byte, 8)}}
	pre := settingIs(counter, nil)
	if b := view.Setting(counter); len(b) == 8 {
		pre = settingIs(counter, b)
		binary.BigEndian.PutUint64(increment.Data[0], binary.BigEndian.Uint64(b)+1)
	}
	op := record.Op{Kind: record.OpSetting, Type: id}
	if value != nil {
		op.Data = [][]byte{value}
	}
	return record.Change{Pre: []record.Precondition{pre}, Ops: []record.Op{op, increment}}
}

// settingIs returns the precondition that a setting has a value, or none if value is empty.
func settingIs(id record.Setting, value []byte) record.Precondition {
	pre := record.Precondition{Kind: record.PreSettingIs, Type: id}
	if len(value) > 0 {
		pre.Data = [][]byte{bytes.Clone(value)}
	}
	return pre
}
