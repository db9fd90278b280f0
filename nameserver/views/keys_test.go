package views_test

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
)

func TestLongestPrefixOfAKeySelectsTheView(t *testing.T) {
	table := views.New([]record.ClientView{
		{Name: "office", Keys: []string{"inner.", "lab.@10.0.0.0/8"}},
		{Name: "guest", Keys: []string{"inner.@10.7.0.0/16"}},
	}, nil)
	tests := []struct{ name, key, from, want string }{
		{name: "any address", key: "inner", from: "2001:db8::1", want: "office"},
		{name: "a prefix", key: "inner", from: "10.7.0.1", want: "guest"},
		{name: "a mapped address", key: "inner", from: "::ffff:10.7.0.1", want: "guest"},
		{name: "outside of the prefix", key: "lab", from: "192.0.2.1"},
		{name: "another key", key: "other", from: "10.7.0.1"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			view, ok := table.OfKey(record.MustName(tt.key), netip.MustParseAddr(tt.from))

			assert.Equal(t, tt.want, view)
			assert.Equal(t, tt.want != "", ok)
		})
	}
}
