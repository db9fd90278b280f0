package eidertest_test

import (
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestNodeAnswersFromReadOnlyDiskUntilItIsWritable(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	c, err := eidertest.New(eider, t.TempDir(), 3, nil)
	must(t, err)
	node, other := c.Nodes[2], c.Nodes[0]
	mountSmallDisk(t, node.DataDir)
	t.Cleanup(c.StopAll)
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	must(t, node.Own(map[string]any{
		"admin_loc": filepath.Join(node.DataDir, "admin.sock"), "audit_file": filepath.Join(node.DataDir, "audit.log"),
	}))
	must(t, c.StartAll("-z", zoneFile(c)))
	waitVoters(t, other, "0 1 2")
	waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	_, err = node.Stop()
	must(t, err)

	must(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
	must(t, node.Start())
	waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	wantLine(t, other, "ADD: new.zone.test A 192.0.2.7", "OK")
	must(t, eidertest.Until("another node reports the disk", func() bool {
		status, _ := other.Fetch("/eider/v1/cluster", eidertest.Patience)
		return strings.Contains(string(status), "node 2: "+node.DataDir+" is on a read-only file system")
	}))

	must(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT, ""))
	waitData(t, node, "new.zone.test.", dns.TypeA, "192.0.2.7")
}

func TestBackupOfReadOnlyDisk(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for rule, hasSocket := range map[string]bool{"with an admin socket": true, "without an admin socket": false} {
		t.Run(rule, func(t *testing.T) {
			t.Parallel()
			c, err := eidertest.New(eider, t.TempDir(), 1, nil)
			must(t, err)
			node := c.Nodes[0]
			mountSmallDisk(t, node.DataDir)
			t.Cleanup(c.StopAll)
			must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
			if hasSocket {
				node.Socket = node.DataDir + ".sock"
				must(t, node.Own(map[string]any{"admin_loc": node.Socket}))
			}
			must(t, c.StartAll("-z", zoneFile(c)))
			waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			_, err = node.Stop()
			must(t, err)
			must(t, syscall.Mount("", node.DataDir, "", syscall.MS_REMOUNT|syscall.MS_RDONLY, ""))
			must(t, node.Start())
			waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			var out string
			err = eidertest.Until("the node has started", func() bool {
				out, _ = c.Run("backup", "-c", c.Config, filepath.Join(t.TempDir(), "eider.backup"))
				return strings.Contains(out, " zones=1 ") && strings.Contains(out, "reading its checkpoint") != hasSocket
			})
			if err != nil || strings.Contains(out, "warning") {
				t.Errorf("%v\n%s", err, out)
			}
		})
	}
}
