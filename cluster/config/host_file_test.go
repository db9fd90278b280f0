package config

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHostFileInheritsOnlySharedSettings(t *testing.T) {
	base := []byte(`{"timeouts": {"propose": "9s"}, "limits": {"rrl": 7}, // a comment
		"backup": {"dir": "old", "keep": 3}, "nodes": {"ns1": {"raft_loc": "192.0.2.1:4321", "query_loc": ":53"}}}`)
	tests := []struct {
		rule                  string
		file                  HostFile
		hasTimeouts, hasLimit bool
	}{
		{rule: "a first node", file: HostFile{}},
		{rule: "the file of another host", file: HostFile{Base: base, OnlyCommon: true}, hasTimeouts: true},
		{rule: "the file of all hosts", file: HostFile{Base: base}, hasTimeouts: true, hasLimit: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			tt.file.Node, _ = ParseInitialNode("ns2=192.0.2.2")
			tt.file.Cluster = "prod"
			tt.file.BackupDir = "backups"

			text, c, err := tt.file.Encode()

			require.NoError(t, err)
			require.True(t, c.NoBootstrap)
			require.Equal(t, "backups", c.Backup.Dir)

			for key, want := range map[string]bool{"propose": tt.hasTimeouts, "rrl": tt.hasLimit, "keep": tt.hasLimit, "every": false} {
				assert.Equal(t, want, strings.Contains(string(text), key), "key %s", key)
			}
		})
	}
}
