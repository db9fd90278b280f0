package view_test

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestZonesOfOwnersAreThoseWithTheirRecords(t *testing.T) {
	s := storetest.New(t)
	add := func(owner record.OwnerID, line string) {
		change := record.Change{Ops: storetest.Add(t, line)}
		change.SetWriter(record.Writer{ID: owner})
		res := s.Apply(change)[0]
		require.Equal(t, record.OK, res.Status, res.Reason)
	}
	for _, apex := range []string{"a.test.", "b.test.", "c.test.", "deleted.test."} {
		s.Must(newZone(t, record.OpZoneCreate, apex, 1))
	}
	add("key:dhcp", "www.a.test. 60 A 192.0.2.1")
	add("key:dhcp2", "www.b.test. 60 A 192.0.2.1")
	add("git", "mail.b.test. 60 A 192.0.2.1")
	add("git", `www.c.test. 60 TXT "key:dhcp"`)
	add("key:dhcp", "www.deleted.test. 60 A 192.0.2.1")
	s.Must(deleteZone("deleted.test."))
	view := s.View()
	defer view.Close()

	for _, tt := range []struct {
		rule   string
		owners []record.OwnerID
		want   []string
	}{
		{rule: "no owners"},
		{rule: "an owner without records", owners: []record.OwnerID{"key:d"}},
		{rule: "neither longer names nor data nor deleted zones count", owners: []record.OwnerID{"key:dhcp"}, want: []string{"a.test."}},
		{rule: "a common prefix", owners: []record.OwnerID{"key:dhcp2", "key:dhcp"}, want: []string{"a.test.", "b.test."}},
		{rule: "no common prefix", owners: []record.OwnerID{"key:dhcp2", "git"}, want: []string{"b.test.", "c.test."}},
	} {
		var found []string
		for _, zone := range view.ZonesOfOwners(tt.owners) {
			found = append(found, zone.Apex.String())
		}
		assert.Equal(t, tt.want, found, tt.rule)
	}
}
