package nodes_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// 0.1.0 does not retain deleted zones. Until the upgrade from it is finished, `zone delete` warns
// that the zone cannot be restored. No message suggests that finishing the upgrade restores it.
func TestDeleteDuringUpgrade(t *testing.T) {
	SkipIfShort(t)
	t.Parallel()
	old := ReleasedBinary(t, "28f9352")
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	c.Bin, node.Bin = old, old
	Must(t, node.Start())
	RunEider(t, c, "cluster", "wait", "-c", c.Config)
	RunEider(t, c, "zone", "create", "-c", c.Config, "gone.test")
	_, err := node.Stop()
	Must(t, err)
	c.Bin, node.Bin = Binary, Binary
	Must(t, node.Start())
	RunEider(t, c, "cluster", "wait", "-c", c.Config)
	if out := RunEider(t, c, "cluster", "upgrade", "-c", c.Config); !strings.Contains(out, "go back to release 0.1.0") {
		t.Errorf("after the last node was upgraded, `cluster upgrade` prints: %s", out)
	}
	for _, args := range [][]string{{"--dry-run"}, nil} {
		out := RunEider(t, c, append([]string{"zone", "delete", "-c", c.Config, "gone.test"}, args...)...)
		if !strings.Contains(out, "gone.test cannot be restored") {
			t.Errorf("zone delete %v prints: %s", args, out)
		}
	}
	out, err := c.Run("zone", "undelete", "-c", c.Config, "gone.test")
	if err == nil || strings.Contains(out, "upgrade finish") || !strings.Contains(out, "eider restore --zone gone.test") {
		t.Errorf("zone undelete: %v %s", err, out)
	}
}
