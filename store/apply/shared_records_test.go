package apply_test

import (
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestRepeatingARecordOfOthersConflictsBelowItsLevel(t *testing.T) {
	s := storetest.NewAt(t, record.Level13)
	s.LoadText(exampleZone)
	applyAs(s, record.Writer{}, ownerOps(t, "add dc 60 A 192.0.2.11"))

	res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{Shared: true}, ownerOps(t, "add dc 60 A 192.0.2.11"))

	assert.True(t, res.HasConflict())
}

func TestConflictsOfADomainControllerWithImportedRecords(t *testing.T) {
	tests := []struct {
		name, steps string
		wantStatus  record.Status
		want        []record.ConflictDetail
	}{
		{name: "it repeats its address", steps: "add dc 60 A 192.0.2.11", wantStatus: record.Unchanged},
		{name: "it adds an address", steps: "add dc 60 A 192.0.2.12", wantStatus: record.OK},
		{
			name: "it keeps the address and adds one", steps: "clear dc A; add dc 60 A 192.0.2.11; add dc 60 A 192.0.2.12",
			wantStatus: record.OK,
		},
		{
			name: "it replaces the RRset", steps: "clear dc A; add dc 60 A 192.0.2.12",
			wantStatus: record.OK, want: []record.ConflictDetail{record.DetailOutdated},
		},
		{
			name: "it replaces the record", steps: "remove dc A 192.0.2.11; add dc 60 A 192.0.2.12",
			wantStatus: record.Refused, want: []record.ConflictDetail{record.DetailShared},
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			applyAs(s, record.Writer{}, ownerOps(t, "add dc 60 A 192.0.2.11"))
			ops := ownerOps(t, tt.steps)
			for i := range ops {
				ops[i].Flags |= record.OpUpdate
			}

			res := applyGranted(s, record.Writer{ID: limitedID}, record.Grant{Shared: true}, ops)

			view := s.View()
			defer view.Close()
			var details []record.ConflictDetail
			for c := range view.Conflicts(time.Unix(0, 0)) {
				details = append(details, c.Detail)
			}
			assert.Equal(t, tt.wantStatus, res.Status)
			assert.Equal(t, tt.want, details)
			assert.NotContains(t, res.Reason, "owner set")
		})
	}
}

func TestOutdatedAddressIsReportedWhileItIsServed(t *testing.T) {
	const add = "add dc 60 A 192.0.2.12"
	const replace = "clear dc A; " + add
	tests := []struct {
		name     string
		messages []string
		want     int
	}{
		{name: "it deletes the name", messages: []string{"clear dc; " + add}, want: 1},
		{name: "it deletes the name and repeats the address", messages: []string{"clear dc; add dc 60 A 192.0.2.11; " + add}},
		{name: "it deletes another type", messages: []string{"clear dc AAAA; " + add}},
		{name: "it adds the new address again", messages: []string{replace, add}, want: 1},
		{name: "it adds the old address again", messages: []string{replace, "add dc 60 A 192.0.2.11"}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			applyAs(s, record.Writer{}, ownerOps(t, "add dc 60 A 192.0.2.11"))

			for _, message := range tt.messages {
				ops := ownerOps(t, message)
				for i := range ops {
					ops[i].Flags |= record.OpUpdate
				}
				applyGranted(s, record.Writer{ID: limitedID}, record.Grant{Shared: true}, ops)
			}

			view := s.View()
			defer view.Close()
			assert.Len(t, slices.Collect(view.Conflicts(time.Unix(0, 0))), tt.want)
		})
	}
}
