package audit

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	_ "github.com/eider-dns/eider/cluster/auth/tokens" // declares the names of its settings
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/store/record"
)

func TestAuditFile(t *testing.T) {
	path := filepath.Join(t.TempDir(), "audit.log")
	l, err := Open("0", path, slog.New(slog.DiscardHandler))
	require.NoError(t, err)
	defer l.Close()

	ctx := operator.WithCaller(t.Context(), operator.Caller{Who: "token ci", Role: callers.Admin, From: "192.0.2.1:5"})
	owner := record.MustName("a.test.")
	manyOps := make([]record.Op, MaxNamedOps+3)
	for i := range manyOps {
		manyOps[i] = record.Op{Kind: record.OpRemoveName, Name: owner}
	}

	l.LogChanges(ctx, []record.Change{
		{By: "operator alice", Ops: []record.Op{{Kind: record.OpAdd, Name: owner, Type: 16, Data: [][]byte{[]byte("\x06hidden")}}}},
		{Ops: []record.Op{{Kind: record.OpSetting, Type: record.SettingKeys, Data: [][]byte{[]byte("hidden")}}}},
		{By: "evil\nname", Ops: manyOps},
	}, []record.Result{{Status: record.OK, Index: 7}, {Status: record.Refused, Index: 8, Reason: "a rule"}},
		fmt.Errorf("%w: gone", operator.ErrUnknown))

	l.LogAction(context.Background(), "member remove 2", 9, nil)

	require.NoError(t, os.Rename(path, path+".1"))
	require.NoError(t, l.Reopen())
	l.LogAction(ctx, "leadership transfer", 0, errors.New("no other node"))

	rotated, err := os.ReadFile(path + ".1")
	require.NoError(t, err)
	current, err := os.ReadFile(path)
	require.NoError(t, err)
	lines := strings.Split(strings.TrimSpace(string(rotated)+string(current)), "\n")
	want := []string{
		`"who":"operator alice","from":"192.0.2.1:5","what":"ADD a.test. TXT","index":7,"outcome":"OK"`,
		`"who":"token ci","from":"192.0.2.1:5","what":"SETTING key 1","index":8,"outcome":"REFUSED","reason":"a rule"`,
		`and 3 more","outcome":"UNKNOWN"`,
		`"who":"node 0","what":"member remove 2","index":9,"outcome":"OK"`,
		`"what":"leadership transfer","outcome":"FAILED","reason":"no other node"`,
	}
	require.Len(t, lines, len(want))

	for i, line := range lines {
		assert.NoError(t, json.Unmarshal([]byte(line), new(map[string]any)))
		assert.Contains(t, line, want[i])
		assert.NotContains(t, line, "hidden")
	}

	info, err := os.Stat(path)
	require.NoError(t, err)
	assert.EqualValues(t, 0o600, info.Mode().Perm())
}

// Without a file, record changes are logged at the debug level, and changes of keys and members at
// the info level.
func TestAuditLogLevels(t *testing.T) {
	var out bytes.Buffer
	l, err := Open("0", "", slog.New(slog.NewTextHandler(&out, nil)))
	require.NoError(t, err)
	ok := []record.Result{{Status: record.OK, Index: 1}}
	l.LogChanges(t.Context(),
		[]record.Change{{Ops: []record.Op{{Kind: record.OpAdd, Name: record.MustName("a.test."), Type: 1}}}}, ok, nil)
	assert.Zero(t, out.Len(), "a record at the info level: %s", &out)
	l.LogChanges(t.Context(), []record.Change{{Ops: []record.Op{{Kind: record.OpSetting, Type: 3}}}}, ok, nil)
	assert.Contains(t, out.String(), `msg=audit who="node 0" what="SETTING tokens" index=1 outcome=OK`, "got %s", &out)
}

// Keys, access rules and tokens are named as in commands, without secrets.
func TestAuditNamesSettings(t *testing.T) {
	set := func(s record.Setting, value string) record.Op {
		op := record.Op{Kind: record.OpSetting, Type: s}
		if value != "" {
			op.Data = [][]byte{[]byte(value)}
		}
		return op
	}
	for _, tt := range []struct {
		ops  []record.Op
		want string
	}{
		{
			[]record.Op{set(record.SettingKeys+2, `{"name":"ddns.","sealed":"hidden"}`), set(record.SettingAccess, "x")},
			"SETTING key 3 ddns.",
		},
		{[]record.Op{set(record.SettingKeys+2, ""), set(record.SettingAccess, "x")}, "SETTING key 3 removed"},
		{
			[]record.Op{set(record.SettingRules, `{"zone":"a.test.","prefixes":["192.0.2.0/24"],"allow":["transfer"],"owner":"any"}`)},
			"SETTING rule 1 --zone a.test. --prefix 192.0.2.0/24 --allow transfer",
		},
		{[]record.Op{set(record.SettingToken, `{"name":"ci","hash":"aGlkZGVu"}`), set(record.SettingTokens, "x")}, "SETTING token 1 ci"},
		{[]record.Op{set(record.SettingCookies, "hidden")}, "SETTING cookie secrets"},
		{[]record.Op{set(record.SettingAccess, "x")}, "SETTING keys and access rules"},
	} {
		assert.Equal(t, tt.want, formatOps(tt.ops))
	}
}

// The audit log names zone settings, except those of a later release, which it shows as numbers.
func TestAuditNamesZoneSettings(t *testing.T) {
	zone := record.MustName("a.test.")
	for n, want := range map[record.ZoneSetting]string{
		record.ZoneDNSSEC:    "dnssec",
		record.ZoneSecondary: "primaries",
		record.ZoneNotify:    "notify",
		record.ZoneGuard:     "guard",
		record.ZoneKey + 2:   "signing key 3",
		0xff:                 "setting 255",
	} {
		got := formatOps([]record.Op{{Kind: record.OpZoneSetting, Name: zone, Type: n}})
		assert.Equal(t, "ZONE-SETTING a.test. "+want, got, "zone setting %d", n)
	}
}
