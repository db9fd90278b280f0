package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func loadWithKeys(t *testing.T, top, node string) *Config {
	t.Helper()
	path := filepath.Join(t.TempDir(), FileName)
	text := `{"nodes": {"a.b": {"raft_loc": "127.0.0.1:1", "query_loc": "127.0.0.1:2", ` + node + `}}, ` + top + `}`
	require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	c, err := Load(path)
	require.NoError(t, err)
	return c
}

func TestEverySettingTakesEffect(t *testing.T) {
	stored := map[string]string{}
	for word := range strings.FieldsSeq(`auto_zone=false backup.every=1h backup.keep=3 check_allow=[2001:db8::/48]:8443,:8080
		external_url=https://dns.example.org limits.pull_memory=20000000 limits.rrl=5 limits.rrl_exempt= limits.rrl_slip=0
		limits.notify_rate=9 http_proxy_from=127.0.0.1/32
		limits.tcp_connections=9 limits.tcp_per_client=8 limits.transfer_rate=7 limits.transfers=6 limits.update_key_lease_max=5s
		limits.update_lease_max=4s limits.update_lease_min=3s proxy_from=192.0.2.1/32 query_acl.allow=10.0.0.0/8 query_acl.deny=::/0
		resolvers=192.0.2.2:53 second_factor=admins stale_limit=expire stale_answer=ede top_queries.keep=1h30m top_queries.sample=1`) {
		key, value, _ := strings.Cut(word, "=")
		stored[key] = value
	}
	file := loadWithKeys(t, `"backup": {"dir": "b"}`, "")
	c, ignored := file.withStored("a.b", stored)
	for key, got := range c.settingTexts("a.b") {
		assert.Equal(t, stored[key], got, "%s: %s", key, ignored[key])
		assert.NotEqual(t, file.settingTexts("a.b")[key], got, key)
	}
	assert.Len(t, Differences(file, c, "a.b"), len(settings), "other keys have changed")
}

func TestFileWinsOverStoredSetting(t *testing.T) {
	tests := []struct{ top, node, key, stored, want, ignored string }{
		{top: `"limits": {"rrl": 200}`, node: "", key: "limits.rrl", stored: "5", want: "200"},
		{top: `"limits": {"rrl_slip": 1}`, node: "", key: "limits.rrl", stored: "5", want: "5"},
		{top: `"check_allow": []`, node: "", key: "check_allow", stored: ":1", want: ""},
		{top: `"second_factor": "optional"`, node: "", key: "second_factor", stored: "admins", want: "optional"},
		{top: `"proxy_from": ["::1"]`, node: "", key: "proxy_from", stored: "::2", want: "::1/128"},
		{top: "", node: `"proxy_from": []`, key: "proxy_from", stored: "::2", want: ""},
		{top: "", node: `"stale_answer": "answer"`, key: "stale_limit", stored: "1h", want: "1h"},
		{
			top:     `"limits": {"update_lease_min": "2h"}`,
			node:    "",
			key:     "limits.update_lease_max",
			stored:  "1h",
			want:    "24h",
			ignored: "exceeds",
		},
		{top: "", node: "", key: "backup.every", stored: "1h", want: "1h"},
		{top: `"backup": {"keep": 3}`, node: "", key: "backup.keep", stored: "5", want: "3"},
		{top: `"backup": {"dir": "off"}`, node: "", key: "backup.every", stored: "1h", want: "24h", ignored: "backup.dir"},
		{top: "", node: "", key: "limits.rrl", stored: "many", want: "200", ignored: "not an integer"},
	}

	for _, tt := range tests {
		t.Run(tt.key+"="+tt.stored, func(t *testing.T) {
			stored := map[string]string{tt.key: tt.stored, "limits.transfers": "3"}

			c, ignored := loadWithKeys(t, tt.top, tt.node).withStored("a.b", stored)

			assert.Equal(t, tt.want, c.settingTexts("a.b")[tt.key])
			assert.Equal(t, 3, c.Limits.Transfers, "an unrelated stored setting")
			if tt.ignored == "" {
				assert.Empty(t, ignored[tt.key])
			} else {
				assert.Contains(t, ignored[tt.key], tt.ignored)
			}
		})
	}
}

func TestReportPredictsIgnoredValues(t *testing.T) {
	var prefixes []string
	for i := range 100 {
		prefixes = append(prefixes, fmt.Sprintf("10.0.%d.0/24", i))
	}
	report := SettingsReport{HasBackupDir: true, File: map[string]FileSetting{
		"limits.update_lease_max": {Value: "1m"}, "proxy_from": {Value: summarizeSetting("proxy_from", strings.Join(prefixes, ","))},
	}}
	got := report.With(map[string]string{"limits.update_lease_min": "1h", "limits.rrl": "1", "backup.keep": "1"}).Ignored
	require.Len(t, got, 1, "ignored")
	assert.NotEmpty(t, got["limits.update_lease_min"], "ignored")
}
