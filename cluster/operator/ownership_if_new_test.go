package operator

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

func TestNewRecordKeepsItsLeaseIfTheCallerMayNotSetItsOwner(t *testing.T) {
	token := Caller{Token: "ci", Role: callers.Admin}
	for _, tt := range []struct {
		name                 string
		caller               Caller
		writer, marked, want record.OwnerID
	}{
		{name: "an administrator acts as a key", caller: Caller{User: "bob", Role: callers.Admin}, marked: "key:dhcp", want: "key:dhcp"},
		{name: "a token does not", caller: token, marked: "key:dhcp"},
		{name: "nor does a user with rules", caller: Caller{User: "eve", Role: callers.Rules}, marked: "key:dhcp"},
		{name: "a token acts as itself", caller: token, marked: "token:ci", want: "token:ci"},
		{name: "a token uses a plain name", caller: token, marked: "git", want: "git"},
		{name: "the writer gets the rest", caller: token, writer: OwnerSelf, marked: "key:dhcp", want: "token:ci"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			ownership := record.Ownership{RData: []byte{192, 0, 2, 1}, Owner: tt.marked, Expires: 100}
			change := record.Change{Ops: []record.Op{record.OwnershipIfNew(record.Root, record.Root, record.TypeA, ownership)}}
			change.SetWriter(record.Writer{ID: tt.writer})

			authorized, err := Authorize(WithCaller(t.Context(), tt.caller), []record.Change{change})

			require.NoError(t, err)
			got, err := authorized[0].Ops[0].Attributes()
			require.NoError(t, err)
			assert.Equal(t, record.Ownerships{{RData: ownership.RData, Owner: tt.want, Expires: 100}}, got.Ownerships)
		})
	}
}
