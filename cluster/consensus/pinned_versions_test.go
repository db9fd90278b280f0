package consensus

import (
	"fmt"
	"os"
	"strings"
	"testing"
)

// The versions are pinned for the stated reasons. Before changing one, run the regression tests of
// this package and the fault tests.
func TestPinnedVersions(t *testing.T) {
	b, err := os.ReadFile("../../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	versions := map[string]string{}
	for line := range strings.Lines(string(b)) {
		if f := strings.Fields(strings.TrimPrefix(strings.TrimSpace(line), "require ")); len(f) >= 2 {
			versions[f[0]] = f[1]
		}
	}
	for _, pin := range []struct{ module, version, why string }{
		{"github.com/hashicorp/raft", "v1.7.3", "1.8.0 does not build with raft-boltdb 2.3.1, and RestoreCommittedLogs deadlocks"},
		{"github.com/hashicorp/raft-boltdb/v2", "v2.3.1", "log format on disk"},
		{"go.etcd.io/bbolt", "v1.5.1", "package boltfile reads its format; before 1.5.0, WriteTo and the meta page have races"},
	} {
		if got := versions[pin.module]; got != pin.version {
			t.Errorf("%s is %q, want %s: %s", pin.module, got, pin.version, pin.why)
		}
	}
	var minor int
	if _, err := fmt.Sscanf(versions["github.com/hashicorp/go-metrics"], "v0.%d.", &minor); err != nil || minor > 6 {
		t.Errorf("go-metrics is %q, want at most v0.6: later versions lack what raft-boltdb imports",
			versions["github.com/hashicorp/go-metrics"])
	}
}
