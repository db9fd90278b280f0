package config

import (
	"strings"
	"testing"
)

func TestHostFileInheritsOnlySharedSettings(t *testing.T) {
	base := []byte(`{"timeouts": {"propose": "9s"}, "limits": {"rrl": 7}, // a comment
		"backup": {"dir": "old", "keep": 3}, "nodes": {"ns1": {"raft_loc": "192.0.2.1:4321", "query_loc": ":53"}}}`)
	for _, tt := range []struct {
		rule                  string
		file                  HostFile
		hasTimeouts, hasLimit bool
	}{
		{"a first node", HostFile{}, false, false},
		{"the file of another host", HostFile{Base: base, OnlyCommon: true}, true, false},
		{"the file of all hosts", HostFile{Base: base}, true, true},
	} {
		tt.file.Node, _ = ParseInitialNode("ns2=192.0.2.2")
		tt.file.Cluster = "prod"
		tt.file.BackupDir = "backups"
		text, c, err := tt.file.Encode()
		if err != nil || !c.NoBootstrap || c.Backup.Dir != "backups" {
			t.Fatalf("%s: Encode: error %v, want a file without bootstrap and with the backup directory:\n%s", tt.rule, err, text)
		}
		for key, want := range map[string]bool{"propose": tt.hasTimeouts, "rrl": tt.hasLimit, "keep": tt.hasLimit, "every": false} {
			if strings.Contains(string(text), key) != want {
				t.Errorf("%s: key %s: want %t in\n%s", tt.rule, key, want, text)
			}
		}
	}
}
