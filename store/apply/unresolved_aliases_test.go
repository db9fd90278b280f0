package apply_test

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestKeptAddressesGetTheTTLOfTheAlias(t *testing.T) {
	tests := []struct {
		name  string
		level uint16
		want  uint32
	}{
		{name: "level 12", level: record.Level12, want: 300},
		{name: "level 13", level: record.Level13, want: 60},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storeWithOffice(t, tt.level)
			require.True(t, loadInOrder(t, s, 0, "a.test. 300 A 192.0.2.1"))

			s.Must(storetest.Add(t, "a.test. 60 ALIAS b.test.")...)

			v := s.View()
			defer v.Close()
			zone, _ := v.FindZone(name("a.test."))
			assert.Equal(t, tt.want, v.Get(zone.ID, zone.Apex.Key(), record.TypeA).TTL())
		})
	}
}

func TestOnlyAnUndoGivesAViewTheFormerAddressesOfATarget(t *testing.T) {
	tests := []struct {
		name    string
		markers []record.Op
		want    int
	}{
		{name: "a new ALIAS"},
		{name: "an undo", markers: []record.Op{record.Restoring()}, want: 1},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storeWithOffice(t, record.Level13)
			require.True(t, loadInOrder(t, s, 0))
			former := record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.1")}}
			s.Must(record.Observe("b.test. view=office"+record.FormerSuffix, nil, &former))

			s.Must(append(storetest.Add(t, "a.test. 60 VIEW office ALIAS b.test."), tt.markers...)...)

			v := s.View()
			defer v.Close()
			zone, _ := v.FindZone(name("a.test."))
			sets, _ := v.InView(zone.ID, zone.Apex.Key(), "office", nil)
			require.Equal(t, record.TypeA, sets[0].Type)
			assert.Equal(t, tt.want, sets[0].Set.Count())
		})
	}
}

func TestGuardRefusesAnAliasOnlyIfItsTargetIsKnownToLackTheType(t *testing.T) {
	for rule, tt := range map[string]struct {
		atTarget string
		want     record.Status
	}{
		"a plain target":         {atTarget: "TXT x", want: record.Refused},
		"glue":                   {atTarget: "NS t.a.test.", want: record.OK},
		"a target with an ALIAS": {atTarget: "ALIAS b.test.", want: record.OK},
	} {
		t.Run(rule, func(t *testing.T) {
			s := storetest.NewAt(t, record.Level13)
			require.True(t, loadInOrder(t, s, 0, "www.a.test. 60 A 192.0.2.1", "t.a.test. 60 AAAA 2001:db8::1"))
			s.Must(guard("a.test.", 0, "www A"))

			results := s.Apply(record.Change{Ops: storetest.Add(t, "t.a.test. 60 "+tt.atTarget, "www.a.test. 60 ALIAS t.a.test.")})

			assert.Equal(t, tt.want, results[0].Status, results[0].Reason)
		})
	}
}
