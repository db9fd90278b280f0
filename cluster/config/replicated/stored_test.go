package replicated

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/store/record"
)

type state map[record.Setting][]byte

func (s state) Setting(id record.Setting) []byte { return s[id] }

func (s state) apply(c record.Change, err error) error {
	for _, op := range c.Ops {
		s[op.Type] = slices.Concat(op.Data...)
	}
	return err
}

func TestValuesAreStoredInCanonicalForm(t *testing.T) {
	tests := []struct{ key, text, stored string }{
		{"check_allow", `["10.0.0.0/8", ":80"]`, "10.0.0.0/8,:80"},
		{"resolvers", "[::1]:5353, ::2", "[::1]:5353,::2"},
		{"limits.rrl_exempt", "[]", ""},
		{"stale_limit", `"1h"`, "1h"},
		{"stale_limit", "7d", "168h"},
		{"backup.every", "1d12h", "36h0m0s"},
	}

	for _, tt := range tests {
		t.Run(tt.key+"="+tt.text, func(t *testing.T) {
			s := state{}

			err := s.apply(Change(s, map[string]string{tt.key: tt.text}, nil))

			require.NoError(t, err)
			assert.Contains(t, Read(s), tt.key)
			assert.Equal(t, tt.stored, Read(s)[tt.key])
		})
	}
}

func TestValuesHaveTheChecksOfTheFile(t *testing.T) {
	tests := []struct{ key, text, refusal string }{
		{key: "limits.rrl", text: "-1", refusal: "not an integer"},
		{key: "limits.rrl", text: "", refusal: "not an integer"},
		{key: "query_acl.allow", text: "10.0.0.1/8", refusal: "host bits"},
		{key: "query_acl.allow", text: `[""]`, refusal: "invalid prefix"},
		{key: "query_acl.allow", text: "null", refusal: "invalid prefix"},
		{key: "backup.every", text: "1ms", refusal: "too short"},
		{key: "stale_answer", text: "servfail", refusal: `: stale_answer: "servfail" requires stale_limit`},
		{key: "top_queries.sample", text: "1", refusal: "top_queries.keep: missing"},
		{key: "rrl", text: "1", refusal: "valid settings: limits.rrl"},
		{key: "limits.rll", text: "1", refusal: "unknown setting"},
		{key: "backup.dir", text: "b", refusal: "configuration file"},
		{key: "limits.udp_size", text: "1400", refusal: "configuration file"},
		{key: "timeouts.propose", text: "1s", refusal: "configuration file"},
		{key: "admin_loc", text: "a", refusal: "configuration file"},
		{key: "auto_join", text: "true", refusal: "configuration file"},
	}

	for _, tt := range tests {
		t.Run(tt.key+"="+tt.text, func(t *testing.T) {
			s := state{}

			err := s.apply(Change(s, map[string]string{tt.key: tt.text}, nil))

			assert.ErrorContains(t, err, tt.refusal)
			assert.Empty(t, Read(s))
		})
	}
}

func TestBackupWithDisabledHTTPSKeepsAnOpenListener(t *testing.T) {
	current := state{}
	saved := state{}
	current.apply(Change(current, map[string]string{"https.serve": "web", "https.allow": "10.0.0.0/8"}, nil))
	saved.apply(Change(saved, map[string]string{"https.allow": "::/0"}, nil))

	change, err := Restore(current, saved, false)

	require.NoError(t, err)
	assert.Empty(t, change.Ops)
	assert.Len(t, Read(current), 2)
}

func TestMaximalListIsStoredAndRestored(t *testing.T) {
	var prefixes []string
	for i := range config.MaxPrefixes {
		prefixes = append(prefixes, fmt.Sprintf("2001:db8:1111:2222:3333:4444:5555:%x/128", i))
	}
	s := state{}
	saved := state{}
	want := func(s state, err error, values map[string]string) {
		t.Helper()
		require.NoError(t, err)
		got := Read(s)
		require.True(t, maps.Equal(got, values), "stored %.80q, want %.80q", got, values)
	}
	long := map[string]string{"proxy_from": strings.Join(prefixes, ","), "limits.rrl": "1"}
	short := map[string]string{"proxy_from": "::1"}
	want(s, s.apply(Change(s, long, nil)), long)
	want(saved, saved.apply(Change(saved, short, nil)), short)
	want(s, s.apply(Restore(s, saved, false)), map[string]string{"proxy_from": "::1", "limits.rrl": "1"})
	want(s, s.apply(Restore(s, saved, true)), short)
}
