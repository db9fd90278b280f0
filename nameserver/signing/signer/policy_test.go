package signer

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestPolicyText(t *testing.T) {
	tests := []struct{ text, want string }{
		{text: "on", want: "on"},
		{text: " ON , Ed25519", want: "on,ed25519"},
		{text: "ksk+zsk", want: "on,ksk+zsk"},
		{text: "ecdsa,validity=14d,propagation=10m,ksk+zsk", want: "on,ecdsa,ksk+zsk,validity=14d,propagation=10m"},
		{text: "nsec3-optout", want: "on,nsec3-optout"},
		{text: "ksk+zsk,zsk=90d", want: "on,ksk+zsk,zsk=90d"},
		{text: "validity=36h", want: "on,validity=36h"},
		{text: "multi-signer=192.0.2.1,multi-signer=192.0.2.2@5353", want: "on,multi-signer=192.0.2.1,multi-signer=192.0.2.2@5353"},
		{text: "off", want: "off"},
		{text: "off,force", want: "off,force"},
		{text: "off,ed25519", want: "off,ed25519"},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			p, err := ParsePolicy(tt.text)
			require.NoError(t, err)
			assert.Equal(t, tt.want, p.String())

			b, err := p.Encode()
			require.NoError(t, err)
			again, err := DecodePolicy(b)
			require.NoError(t, err)
			assert.Equal(t, p, again)
		})
	}
}

func TestInvalidPolicyText(t *testing.T) {
	tests := []struct{ text, wantErr string }{
		{text: "nsec,nsec3", wantErr: "mutually exclusive"},
		{text: "zsk=90d", wantErr: "requires ksk+zsk"},
		{text: "multi-signer=auto", wantErr: "invalid name server"},
		{text: "off,multi-signer=192.0.2.1", wantErr: "off cannot be combined"},
		{text: "on,off", wantErr: "off cannot be combined"},
		{text: "on,force", wantErr: "force requires off"},
		{text: "ecdsa,ed25519", wantErr: "one algorithm"},
		{text: "validity=30s", wantErr: "invalid validity"},
		{text: "validity=400d", wantErr: "invalid validity"},
		{text: "propagation=0s", wantErr: "invalid propagation time"},
		{text: "rsa", wantErr: `unknown option "rsa"; valid options, separated by commas: on, off`},
		{text: "on=1", wantErr: "unknown option"},
		{text: "", wantErr: "unknown option"},
	}

	for _, tt := range tests {
		t.Run(tt.text, func(t *testing.T) {
			_, err := ParsePolicy(tt.text)
			assert.ErrorContains(t, err, tt.wantErr)
		})
	}
}

// A policy of a newer release is accepted unless it requires features that this one lacks.
func TestPolicyOfNewerRelease(t *testing.T) {
	p, err := DecodePolicy([]byte(`{"needs":1,"algorithm":15,"new":true}`))
	require.NoError(t, err)
	assert.EqualValues(t, 15, p.Algorithm, "with an unknown field that can be ignored")

	_, err = DecodePolicy([]byte(`{"needs":2}`))
	assert.Error(t, err, "accepted a policy that requires a newer release")
}

func TestParentText(t *testing.T) {
	for text, want := range map[string]string{
		"auto":                          "[]",
		"192.0.2.53":                    "[192.0.2.53:53]",
		"192.0.2.53@5353, 2001:db8::53": "[192.0.2.53:5353 [2001:db8::53]:53]",
	} {
		servers, err := ParseParent(text)
		require.NoError(t, err, text)
		assert.Equal(t, want, fmt.Sprint(servers))
	}
}

func TestInvalidParentText(t *testing.T) {
	for _, text := range []string{"", "ns.example", "192.0.2.1@0", "0.0.0.0", "224.0.0.1", "192.0.2.1,"} {
		_, err := ParseParent(text)
		assert.Error(t, err, "%q", text)
	}
}
