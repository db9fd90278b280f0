package accounts

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/nameserver/access"
)

func TestCutBearer(t *testing.T) {
	tests := []struct {
		name, header, want string
		found              bool
	}{
		{name: "the usual case", header: "Bearer abc", want: "abc", found: true},
		{name: "lower case", header: "bearer abc", want: "abc", found: true},
		{name: "several spaces", header: "BEARER  abc", want: "abc", found: true},
		{name: "another scheme", header: "Basic abc", want: "Basic abc"},
		{name: "no scheme", header: "abc", want: "abc"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			token, found := CutBearer(tt.header)

			assert.Equal(t, tt.want, token)
			assert.Equal(t, tt.found, found)
		})
	}
}

func TestRuleForExpiredTokenAdvisesRotation(t *testing.T) {
	m := newTestManager(t)
	_, err := m.AddToken(t.Context(), NewToken{Name: "ci", Role: callers.Rules, Life: "1h"})
	require.NoError(t, err)
	m.opts.Tokens.Now = func() time.Time { return time.Now().Add(2 * time.Hour) }

	err = m.CheckRuleSubject(t.Context(), access.Rule{Token: "ci"})

	assert.ErrorContains(t, err, "has expired")
	assert.ErrorContains(t, err, "eider token rotate ci")
}
