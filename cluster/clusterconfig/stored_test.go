package clusterconfig

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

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

func TestValuesHaveTheChecksOfTheFile(t *testing.T) {
	for _, tt := range []struct{ key, text, stored, refusal string }{
		{"check_allow", `["10.0.0.0/8", ":80"]`, "10.0.0.0/8,:80", ""},
		{"resolvers", "[::1]:5353, ::2", "[::1]:5353,::2", ""},
		{"limits.rrl_exempt", "[]", "", ""},
		{"stale_limit", `"1h"`, "1h", ""},
		{"stale_limit", "7d", "168h", ""},
		{"backup.every", "1d12h", "36h0m0s", ""},
		{"limits.rrl", "-1", "", "not an integer"},
		{"limits.rrl", "", "", "not an integer"},
		{"query_acl.allow", "10.0.0.1/8", "", "host bits"},
		{"query_acl.allow", `[""]`, "", "invalid prefix"},
		{"query_acl.allow", "null", "", "invalid prefix"},
		{"backup.every", "1ms", "", "too short"},
		{"stale_answer", "servfail", "", `: stale_answer: "servfail" requires stale_limit`},
		{"top_queries.sample", "1", "", "top_queries.keep: missing"},
		{"rrl", "1", "", "valid settings: limits.rrl"},
		{"limits.rll", "1", "", "unknown setting"},
		{"backup.dir", "b", "", "configuration file"},
		{"limits.udp_size", "1400", "", "configuration file"},
		{"timeouts.propose", "1s", "", "configuration file"},
		{"admin_loc", "a", "", "configuration file"},
		{"auto_join", "true", "", "configuration file"},
	} {
		s := state{}
		err := s.apply(Change(s, map[string]string{tt.key: tt.text}, nil))
		got, isStored := Read(s)[tt.key]
		if got != tt.stored || isStored != (tt.refusal == "") || !strings.Contains(fmt.Sprint(err), tt.refusal) {
			t.Errorf("%+v: stored %q, error %v; want %q and the refusal %q", tt, got, err, tt.stored, tt.refusal)
		}
	}
}

func TestBackupWithDisabledHTTPSKeepsAnOpenListener(t *testing.T) {
	current := state{}
	saved := state{}
	current.apply(Change(current, map[string]string{"https.serve": "web", "https.allow": "10.0.0.0/8"}, nil))
	saved.apply(Change(saved, map[string]string{"https.allow": "::/0"}, nil))
	if change, err := Restore(current, saved, false); err != nil || len(change.Ops) > 0 || len(Read(current)) != 2 {
		t.Errorf("Restore = %+v, %v; want no ops, and both settings kept", change, err)
	}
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
		if got := Read(s); err != nil || !maps.Equal(got, values) {
			t.Fatalf("stored %.80q, error %v; want %.80q", got, err, values)
		}
	}
	long := map[string]string{"proxy_from": strings.Join(prefixes, ","), "limits.rrl": "1"}
	short := map[string]string{"proxy_from": "::1"}
	want(s, s.apply(Change(s, long, nil)), long)
	want(saved, saved.apply(Change(saved, short, nil)), short)
	want(s, s.apply(Restore(s, saved, false)), map[string]string{"proxy_from": "::1", "limits.rrl": "1"})
	want(s, s.apply(Restore(s, saved, true)), short)
}
