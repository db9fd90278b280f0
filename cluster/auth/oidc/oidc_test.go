package oidc

import (
	"encoding/json"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// Providers use different claims for the user name and groups.
func TestIdentity(t *testing.T) {
	tests := []struct {
		rule, name, groups, claims string
		wantName                   string
		wantGroups                 []string
	}{
		{
			rule:       "list of groups",
			name:       "preferred_username",
			groups:     "groups",
			claims:     `{"preferred_username": "alice", "groups": ["a", "b", 7]}`,
			wantName:   "alice",
			wantGroups: []string{"a", "b"},
		},
		{
			rule:       "single group as a string",
			name:       "preferred_username",
			groups:     "groups",
			claims:     `{"preferred_username": "alice", "groups": "a"}`,
			wantName:   "alice",
			wantGroups: []string{"a"},
		},
		{
			rule:       "groups in a nested object",
			name:       "preferred_username",
			groups:     "realm_access.roles",
			claims:     `{"preferred_username": "alice", "realm_access": {"roles": ["a"]}}`,
			wantName:   "alice",
			wantGroups: []string{"a"},
		},
		{
			rule:       "claim name with dots",
			name:       "preferred_username",
			groups:     "https://example.org/groups",
			claims:     `{"preferred_username": "alice", "https://example.org/groups": ["a"]}`,
			wantName:   "alice",
			wantGroups: []string{"a"},
		},
		{
			rule:       "no groups",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice@example.org"}`,
			wantName:   "alice@example.org",
			wantGroups: nil,
		},
		{
			rule:       "verified email address",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice@example.org", "email_verified": true}`,
			wantName:   "alice@example.org",
			wantGroups: nil,
		},
		{
			rule:       "unverified email address",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice@example.org", "email_verified": false}`,
			wantName:   "",
			wantGroups: nil,
		},
		{
			rule:       "verified email address as a string",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice@example.org", "email_verified": "true"}`,
			wantName:   "alice@example.org",
			wantGroups: nil,
		},
		{
			rule:       "unverified email address as a string",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice@example.org", "email_verified": "false"}`,
			wantName:   "",
			wantGroups: nil,
		},
		{
			rule:       "unverified email address as the group",
			name:       "preferred_username",
			groups:     "email",
			claims:     `{"preferred_username": "alice", "email": "bob@example.org", "email_verified": false}`,
			wantName:   "",
			wantGroups: nil,
		},
		{
			rule:       "roles as an object",
			name:       "preferred_username",
			groups:     "urn:roles",
			claims:     `{"preferred_username": "alice", "urn:roles": {"b": {"1": "x"}, "a": {}}}`,
			wantName:   "alice",
			wantGroups: []string{"a", "b"},
		},
		{rule: "no name", name: "email", groups: "groups", claims: `{"sub": "1"}`, wantName: "", wantGroups: nil},
		{
			rule:       "user name that is not a string",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": ["alice"]}`,
			wantName:   "",
			wantGroups: nil,
		},
		{
			rule:       "user name with a colon",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice: CHG-1"}`,
			wantName:   "",
			wantGroups: nil,
		},
		{
			rule:       "user name with a line break",
			name:       "email",
			groups:     "groups",
			claims:     `{"email": "alice\nbob"}`,
			wantName:   "",
			wantGroups: nil,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			claims := map[string]any{}
			require.NoError(t, json.Unmarshal([]byte(tt.claims), &claims))

			got, err := New(Options{Name: tt.name, Groups: tt.groups}).identity(claims)

			assert.Equal(t, tt.wantName, got.Name)
			assert.Equal(t, tt.wantGroups, got.Groups)
			if tt.wantName == "" {
				assert.ErrorIs(t, err, ErrInvalidResponse)
			} else {
				assert.NoError(t, err)
			}
		})
	}
}
