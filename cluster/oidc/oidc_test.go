package oidc

import (
	"encoding/json"
	"errors"
	"slices"
	"testing"
)

// Providers use different claims for the user name and groups.
func TestIdentity(t *testing.T) {
	for _, tt := range []struct {
		rule, name, groups, claims string
		want                       string
		in                         []string
	}{
		{
			"list of groups", "preferred_username", "groups", `{"preferred_username": "alice", "groups": ["a", "b", 7]}`, "alice",
			[]string{"a", "b"},
		},
		{
			"single group as a string", "preferred_username", "groups", `{"preferred_username": "alice", "groups": "a"}`, "alice",
			[]string{"a"},
		},
		{
			"groups in a nested object", "preferred_username", "realm_access.roles",
			`{"preferred_username": "alice", "realm_access": {"roles": ["a"]}}`, "alice",
			[]string{"a"},
		},
		{
			"claim name with dots", "preferred_username", "https://example.org/groups",
			`{"preferred_username": "alice", "https://example.org/groups": ["a"]}`, "alice",
			[]string{"a"},
		},
		{"no groups", "email", "groups", `{"email": "alice@example.org"}`, "alice@example.org", nil},
		{"verified email address", "email", "groups", `{"email": "alice@example.org", "email_verified": true}`, "alice@example.org", nil},
		{"unverified email address", "email", "groups", `{"email": "alice@example.org", "email_verified": false}`, "", nil},
		{
			"verified email address as a string", "email", "groups",
			`{"email": "alice@example.org", "email_verified": "true"}`, "alice@example.org", nil,
		},
		{"unverified email address as a string", "email", "groups", `{"email": "alice@example.org", "email_verified": "false"}`, "", nil},
		{
			"unverified email address as the group", "preferred_username", "email",
			`{"preferred_username": "alice", "email": "bob@example.org", "email_verified": false}`, "", nil,
		},
		{
			"roles as an object", "preferred_username", "urn:roles",
			`{"preferred_username": "alice", "urn:roles": {"b": {"1": "x"}, "a": {}}}`, "alice",
			[]string{"a", "b"},
		},
		{"no name", "email", "groups", `{"sub": "1"}`, "", nil},
		{"user name that is not a string", "email", "groups", `{"email": ["alice"]}`, "", nil},
		{"user name with a colon", "email", "groups", `{"email": "alice: CHG-1"}`, "", nil},
		{"user name with a line break", "email", "groups", `{"email": "alice\nbob"}`, "", nil},
	} {
		claims := map[string]any{}
		if err := json.Unmarshal([]byte(tt.claims), &claims); err != nil {
			t.Fatal(err)
		}
		got, err := New(Options{Name: tt.name, Groups: tt.groups}).identity(claims)
		if got.Name != tt.want || !slices.Equal(got.Groups, tt.in) || (err != nil) != (tt.want == "") ||
			(err != nil && !errors.Is(err, ErrInvalidResponse)) {
			t.Errorf("%s: identity = %+v, %v; want the name %q (empty: ErrInvalidResponse) and the groups %q",
				tt.rule, got, err, tt.want, tt.in)
		}
	}
}
