package apply_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const testSetting record.Setting = 7

func set(value ...[]byte) record.Op {
	return record.Op{Kind: record.OpSetting, Type: testSetting, Data: value}
}

func settingIs(value ...[]byte) []record.Precondition {
	return []record.Precondition{{Kind: record.PreSettingIs, Type: testSetting, Data: value}}
}

func TestSettings(t *testing.T) {
	a := []byte("a")
	b := []byte("b")

	runOps(t, []opsRow{
		{rule: "a first value", ops: []record.Op{set(a)}, status: record.OK},
		{rule: "another value", before: []record.Op{set(a)}, ops: []record.Op{set(b)}, status: record.OK},
		{rule: "the same value", before: []record.Op{set(a)}, ops: []record.Op{set(a)}, status: record.Unchanged},
		{rule: "taken away", before: []record.Op{set(a)}, ops: []record.Op{set()}, status: record.OK},
		{rule: "no value to remove", ops: []record.Op{set()}, status: record.NotFound},
		{rule: "no value yet, as expected", pre: settingIs(), ops: []record.Op{set(a)}, status: record.OK},
		{
			rule:   "a value already",
			before: []record.Op{set(a)},
			pre:    settingIs(),
			ops:    []record.Op{set(b)},
			status: record.Refused,
			cause:  record.CauseSetting,
		},
		{rule: "the expected value", before: []record.Op{set(a)}, pre: settingIs(a), ops: []record.Op{set(b)}, status: record.OK},
		{
			rule:   "another value than expected",
			before: []record.Op{set(b)},
			pre:    settingIs(a),
			ops:    []record.Op{set(a)},
			status: record.Refused,
			cause:  record.CauseSetting,
		},
		{
			rule:   "no value, but one was expected",
			pre:    settingIs(a),
			ops:    []record.Op{set(b)},
			status: record.Refused,
			cause:  record.CauseSetting,
		},
		{rule: "two values", ops: []record.Op{set(a, b)}, status: record.Refused, cause: record.CauseFormat},
		{rule: "an empty value", ops: []record.Op{set([]byte{})}, status: record.Refused, cause: record.CauseFormat},
		{rule: "the longest value", ops: []record.Op{set(make([]byte, record.MaxSetting))}, status: record.OK},
		{
			rule:   "too long a value",
			ops:    []record.Op{set(make([]byte, record.MaxSetting+1))},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{
			rule:   "a precondition with two values",
			pre:    settingIs(a, b),
			ops:    []record.Op{set(a)},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{
			rule:   "an owner",
			ops:    []record.Op{{Kind: record.OpSetting, Name: record.Root, Type: testSetting, Data: [][]byte{a}}},
			status: record.Refused,
			cause:  record.CauseFormat,
		},
		{
			rule:   "reverted with a refused change",
			ops:    []record.Op{set(a), record.RemoveNameOp("", name("else.where."))},
			status: record.Refused,
			cause:  record.CauseNoZone,
		},
	})
}

// Settings are in the file, after a restart, and in a copy of the file.
func TestSettingsAreDurable(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	s.Must(set([]byte("kept")))

	assertSettings := func(v *store.View, where string) {
		t.Helper()
		defer v.Close()
		assert.Equal(t, []byte("kept"), v.Setting(testSetting), where)
		assert.Nil(t, v.Setting(testSetting+1), where)
		_, ok := v.ZoneOf(name("a.test."))
		assert.False(t, ok, "%s: found a zone that does not exist", where)
	}

	assertSettings(s.View(), "memory")

	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	path := t.TempDir() + "/copy"
	snapshotTo(t, s.Store, path)
	reopened, err := store.Open(path, store.Options{NoSync: true})
	require.NoError(t, err)
	defer reopened.Close()
	assertSettings(reopened.View(), "the file")

	require.NoError(t, reopened.Load(t.Context()))
	assertSettings(reopened.View(), "memory after a start")
	assert.Equal(t, digest(s.Store), digest(reopened))
}
