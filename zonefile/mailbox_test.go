package zonefile

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestLocalPartOfMailboxIsOneLabel(t *testing.T) {
	tests := []struct{ name, text, want string }{
		{name: "an address", text: `admin@a.test`, want: `admin.a.test`},
		{name: "dots", text: `first.m.last@a.test`, want: `first\.m\.last.a.test`},
		{name: "an escaped dot", text: `first\.last@a.test`, want: `first\.last.a.test`},
		{name: "a decimal escape", text: `first\046last@a.test`, want: `first\046last.a.test`},
		{name: "a name", text: `first\.last.a.test`, want: `first\.last.a.test`},
		{name: "an escaped backslash", text: `a\\.b@a.test`, want: `a\\\.b.a.test`},
		{name: "an escaped at sign", text: `a\@b@a.test`, want: `a\@b.a.test`},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			assert.Equal(t, tt.want, MailboxName(tt.text))
		})
	}
}

func TestFormAcceptsEmailAddressAsMailbox(t *testing.T) {
	zone, err := ParseName("a.test")
	require.NoError(t, err)

	tests := []struct{ name, rrType, data, want string }{
		{name: "SOA", rrType: "SOA", data: "ns1 j.doe@b.test 1 2 3 4 5", want: `ns1.a.test. j\.doe.b.test. 1 2 3 4 5`},
		{name: "RP", rrType: "RP", data: "ops@b.test .", want: "ops.b.test. ."},
		{name: "angle brackets", rrType: "RP", data: "<ops@b.test> .", want: "ops.b.test. ."},
		{name: "a display name", rrType: "RP", data: "Night Shift <ops@b.test> .", want: "ops.b.test. ."},
		{name: "the apex is no address", rrType: "RP", data: "@ .", want: "a.test. ."},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			parser := TypedParser{Zone: zone}

			rr := parser.ParseFields(Fields{Type: tt.rrType, Data: tt.data})

			require.Empty(t, parser.Errors)
			assert.Empty(t, parser.Warnings)
			assert.Equal(t, tt.want, FormatRData(rr.Type, rr.Data))
		})
	}
}
