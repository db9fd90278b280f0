package store_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// The same for zones that the cluster signs at times. After each entry, a signed zone has valid
// signatures for its serial. If the signing changes of an entry are missing or invalid, none of its
// changes affects that zone, and all others are applied.
func TestSignedZonesAgainstModel(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) { keptAgainstModel(t, true, nil) })
}

// drawSigning returns ops that change the signing of a zone.
func drawSigning(t *rapid.T, zone string) []record.Op {
	on := record.SetZoneSettingOp(name(zone), record.ZoneDNSSEC, []byte("on"))
	switch rapid.IntRange(0, 5).Draw(t, "signing") {
	case 0:
		on.Data = nil
	case 1:
		return []record.Op{record.TouchOp(name(zone))}
	}
	return []record.Op{on}
}

// applySigned appends signing changes to an entry like a leader, and applies it. One time in five,
// it omits one or makes it invalid.
func (m *retainedModel) applySigned(e *store.Entry) []record.Result {
	p, err := m.calm.s.PreviewEntry(e.Changes, e.Time)
	require.NoError(m.t, err)
	require.Len(m.t, e.Changes, p.Changes)

	signing := storetest.Sign(p)
	var unsigned *store.PreviewedZone
	if len(signing) > 0 && m.ids%5 == 0 {
		i := m.ids % len(signing)
		unsigned = &p.Zones[i]
		signing[i].Pre[0].Serial++
		if m.ids%2 == 0 {
			signing = slices.Delete(signing, i, i+1)
		}
	}

	for i := range signing {
		b, err := signing[i].AppendBinary(nil)
		require.NoError(m.t, err)
		e.Changes = append(e.Changes, b)
	}

	before := m.calm.s.View()
	defer before.Close()
	results := m.calm.s.Apply([]store.Entry{*e})[0]
	v := m.calm.s.View()
	defer v.Close()

	if unsigned != nil {
		want, existed := before.FindZone(unsigned.Apex)
		got, exists := v.FindZone(unsigned.Apex)
		require.Equal(m.t, existed, exists, "a zone was created or deleted without valid signatures")
		require.Equal(m.t, want, got, "a zone was changed without valid signatures")
	} else {
		for i, r := range results {
			require.NotEqual(m.t, record.CauseSigning, r.Cause, "change %d", i)
		}
		for i, r := range results[p.Changes:] {
			require.NotEqual(m.t, record.Refused, r.Status, "signing change %d", i)
		}
	}

	for z := range v.Zones() {
		require.NoError(m.t, storetest.CheckSigned(v, z))
	}

	return results[:p.Changes]
}
