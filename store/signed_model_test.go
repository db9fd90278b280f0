package store_test

import (
	"testing"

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
	on := record.Op{Kind: record.OpZoneSetting, Owner: name(zone), Type: record.ZoneDNSSEC, Data: [][]byte{[]byte("on")}}
	switch rapid.IntRange(0, 5).Draw(t, "signing") {
	case 0:
		on.Data = nil
	case 1:
		return []record.Op{{Kind: record.OpTouch, Owner: name(zone)}}
	}
	return []record.Op{on}
}

// applySigned appends signing changes to an entry like a leader, and applies it. One time in five,
// it omits one or makes it invalid.
func (m *retainedModel) applySigned(e *store.Entry) []record.Result {
	p, err := m.calm.s.PreviewEntry(e.Changes, e.Time)
	if err != nil {
		m.t.Fatal(err)
	}
	if p.Changes != len(e.Changes) {
		m.t.Fatalf("%d of %d changes previewed", p.Changes, len(e.Changes))
	}
	more := storetest.Sign(p)
	var bad *store.PreviewedZone
	if len(more) > 0 && m.ids%5 == 0 {
		i := m.ids % len(more)
		bad = &p.Zones[i]
		more[i].Pre[0].Serial++
		if m.ids%2 == 0 {
			more = append(more[:i], more[i+1:]...)
		}
	}
	for i := range more {
		b, err := more[i].AppendBinary(nil)
		if err != nil {
			m.t.Fatal(err)
		}
		e.Changes = append(e.Changes, b)
	}
	before := m.calm.s.View()
	defer before.Close()
	results := m.calm.s.Apply([]store.Entry{*e})[0]
	v := m.calm.s.View()
	defer v.Close()
	for i, r := range results {
		if bad == nil && (r.Cause == record.CauseSigning || (i >= p.Changes && r.Status == record.Refused)) {
			m.t.Fatalf("change %d of %d: %v: %s", i, p.Changes, r.Status, r.Reason)
		}
	}
	if bad != nil {
		was, had := before.FindZone(bad.Apex)
		if now, is := v.FindZone(bad.Apex); had != is || was != now {
			m.t.Fatalf("%v could not be signed and moved from %v to %v", bad.Apex, was, now)
		}
	}
	for z := range v.Zones() {
		if err := storetest.CheckSigned(v, z); err != nil {
			m.t.Fatal(err)
		}
	}
	return results[:p.Changes]
}
