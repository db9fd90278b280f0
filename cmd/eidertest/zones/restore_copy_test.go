package zones_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// A copy has the query restrictions of its original, in the cluster or else in the backup.
func TestRestoredCopyStaysRestricted(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	restoreFor := func(name, allowed string) {
		t.Helper()
		RunLines(t, c, "restore --zone zone.test --as "+name+" saved")
		for _, from := range []string{"127.0.0.1", "127.0.0.2", "127.0.0.3"} {
			if _, got := QueryFromClient(t, c.Nodes[0], from, "www."+name+".", dns.TypeA); (len(got) > 0) != (from == allowed) {
				t.Errorf("%s returns %q to %s", name, got, from)
			}
		}
	}
	RunLines(t, c, "acl add --zone zone.test --prefix 127.0.0.2 --allow query,update", "backup saved", "acl remove 1 --force")
	restoreFor("first.test", "127.0.0.2")
	if rules := Run(t, c, "acl", "list"); strings.Contains(rules, "update") {
		t.Errorf("the copy accepts updates:\n%s", rules)
	}
	RunLines(t, c, "acl add --zone zone.test --prefix 127.0.0.3 --allow query")
	restoreFor("second.test", "127.0.0.3")

	// The rules of a deleted copy remain. Only those that the original has may apply to the next one.
	RunLines(t, c, "zone delete first.test", "zone delete second.test")
	restoreFor("second.test", "127.0.0.3")

	RunLines(t, c, "acl add --zone prepared.test --prefix 127.0.0.2 --allow query")
	for _, name := range []string{"first.test", "prepared.test"} {
		MustFail(t, c, "would let its clients query the copy "+name,
			"restore", "-c", c.Config, "--zone", "zone.test", "--as", name, "saved")
		RunLines(t, c, "restore --force=exposure --zone zone.test --as "+name+" saved")
	}
}

func TestRestoredCopyGetsNoPTRRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "record add gone.zone.test A 198.51.100.1", "backup saved", "record remove gone.zone.test A",
		"zone create "+AutoZone+" reverse=auto", "restore --zone zone.test --as copy.test saved", "record add new.zone.test A 198.51.100.1")
	WaitPTR(t, c.Nodes, "198.51.100.1", "new.zone.test.")
	RunLines(t, c, "record remove new.zone.test A")
	WaitPTR(t, c.Nodes, "198.51.100.1")
	RunLines(t, c, "zone set copy.test reverse=off")
	WaitPTR(t, c.Nodes, "198.51.100.1", "gone.copy.test.")
}

func TestRestoredCopyRefersToItsOwnNames(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "view set office 10.0.0.0/8", "record add alias.zone.test ALIAS www.zone.test",
		"record add intra.zone.test@office CNAME www.zone.test", "backup saved", "restore --zone zone.test --as copy.test saved")
	if dump := Run(t, c, "zone", "dump", "copy.test"); strings.Contains(dump, "www.zone.test") {
		t.Errorf("the copy refers to the original:\n%s", dump)
	}
}
