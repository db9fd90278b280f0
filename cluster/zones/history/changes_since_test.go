package history_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const apexData = " 300 SOA ns h 1 3600 600 86400 60\n@ 300 NS ns\n"

// A zone with an empty journal is not reported as changed.
func TestAfterWithoutJournal(t *testing.T) {
	s := storetest.New(t)
	withoutJournal := record.MustName("silent.test")
	other := record.MustName("other.test")
	for _, apex := range []record.Name{withoutJournal, other} {
		s.LoadText("$ORIGIN " + apex.String() + "\n@" + apexData)
	}

	before := s.Must(record.SetZoneSettingOp(withoutJournal, record.ZoneJournal, record.JournalBounds{Bytes: 1}.Append(nil)))
	s.Must(storetest.Add(t, "www.other.test. 60 A 192.0.2.1")...)
	v := s.View()
	defer v.Close()
	zone, exists := v.FindZone(withoutJournal)
	require.True(t, exists)
	_, hasDiff := v.LastDiff(zone)
	require.False(t, hasDiff)

	list, complete := history.After(v, before.Index)

	assert.True(t, complete)
	require.Len(t, list, 1)
	assert.Equal(t, other.String(), list[0].Zone)
	assert.Equal(t, 1, list[0].Added)

	_, at := history.LastChange(v, other.Below("www"), record.TypeA)
	assert.False(t, at.IsZero(), "last change of the RRset")
}

// A rollback restores the letter case of a removed name and changes nothing else.
func TestRollbackKeepsLetterCase(t *testing.T) {
	s := storetest.New(t)
	apex := record.MustName("letters.test")
	s.LoadText("$ORIGIN letters.test.\n@" + apexData + "MiXed 60 A 192.0.2.1\nMiXed 60 A 192.0.2.2\nother 60 A 192.0.2.3\n")
	mixed := record.MustName("mixed.letters.test")
	v := s.View()
	before, _ := v.FindZone(apex)
	v.Close()
	s.Must(record.Op{Kind: record.OpRemoveRRset, Name: mixed, Type: record.TypeA})
	s.Must(record.Op{Kind: record.OpAdd, Name: apex.Below("new"), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 2}}})
	v = s.View()
	after, _ := v.FindZone(apex)
	rollback, err := (&history.Restorer{View: v, Now: time.Now()}).Rollback(after, before.Serial, "", true)
	v.Close()
	require.NoError(t, err)
	require.Len(t, rollback.Change.Ops, 3)
	s.Must(rollback.Change.Ops...)
	v = s.View()
	defer v.Close()
	for set := range v.RRsets(after.ID, mixed) {
		assert.Equal(t, record.MustName("MiXed.letters.test"), set.Name)
		assert.Len(t, set.Data, 2)
		break
	}
}
