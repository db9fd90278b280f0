package zones_test

import (
	"fmt"
	"net/http"
	"net/netip"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/checkpoint/backup"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// restoreInSteps runs a restore at the first node, and interrupts it after one write, then after
// two, and so on until it succeeds. It calls check after each run.
func restoreInSteps(t *testing.T, c *eidertest.Cluster, check func(), args ...string) {
	t.Helper()
	var writesLeft atomic.Int64
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool { return r.Method == http.MethodGet || writesLeft.Add(-1) >= 0 })
	defer stop()
	for writes := int64(1); ; writes++ {
		writesLeft.Store(writes)
		out, err := c.Run(append([]string{"restore", "--socket", socket}, args...)...)
		check()
		require.False(t, t.Failed(), "after %d writes: %s", writes, out)
		if err == nil {
			return
		}
		require.Negative(t, writesLeft.Load(), "the restore failed without an interruption: %v\n%s", err, out)
	}
}

// wantNoAnswer fails if an unsigned query gets an answer.
func wantNoAnswer(t *testing.T, node *eidertest.Node, name string, qtype uint16) {
	t.Helper()
	r, err := node.Ask("tcp", name, qtype)
	require.NoError(t, err, "%s is not restricted", name)
	assert.Empty(t, r.Answer, "%s is not restricted", name)
}

// withoutClosingRules removes the rules that admit no client from the output of `acl list`.
func withoutClosingRules(list string) string {
	return regexp.MustCompile(`(?m)^.* 0\.0\.0\.0/32 .*\n`).ReplaceAllString(list, "")
}

// An interrupted restore loses no key and opens no zone, and another run completes it.
func TestInterruptedRestoreKeepsAccess(t *testing.T) {
	t.Parallel()
	for _, mode := range []string{"--exact=false", "--exact"} {
		t.Run(mode, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
			node := c.Nodes[0]
			RunLines(t, c, "key init-secret", "key add both", "acl add --zone zone.test --key both --allow update", "backup saved")
			saved := Run(t, c, "acl", "list") + Run(t, c, "key", "list")
			RunLines(t, c, "acl remove 1", "key add newer", "key add newest", "zone create extra.test",
				"acl add --zone extra.test --key newer --allow query", "acl add --zone zone.test --key newest --allow query,transfer",
				"acl add --zone zone.test --key both --allow update", "record add private.zone.test A 192.0.2.9")

			keys := []string{"both", "newer", "newest"}
			if mode == "--exact" {
				keys = keys[:1]
			}

			secrets := func() (text string) {
				for _, name := range keys {
					text += Run(t, c, "key", "export", name)
				}
				return text
			}

			before := secrets()
			restoreInSteps(t, c, func() {
				assert.Equal(t, before, secrets(), "a key has changed")
				assert.Contains(t, Run(t, c, "acl", "list"), "--key both. --allow update", "a rule is missing")
				wantNoAnswer(t, node, "private.zone.test.", dns.TypeA)
				wantNoAnswer(t, node, "extra.test.", dns.TypeSOA)
			}, mode, "saved")

			if mode == "--exact" {
				WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
				assert.Equal(t, saved, withoutClosingRules(Run(t, c, "acl", "list"))+Run(t, c, "key", "list"), "rules and keys")
				RunLines(t, c, "zone undelete extra.test")
				wantNoAnswer(t, node, "extra.test.", dns.TypeSOA)
			} else {
				wantNoAnswer(t, node, "www.zone.test.", dns.TypeA)
			}
		})
	}
}

// Keys that are newer than the backup remain even if the backup has another secret.
func TestRestoreKeepsKeysOfAnotherSecret(t *testing.T) {
	t.Parallel()
	source := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, source, "key init-secret", "key add theirs", "backup saved")
	c := StartEmptyCluster(t, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "key add ours")
	before := Run(t, c, "key", "export", "ours")
	out := Run(t, c, "restore", filepath.Join(source.Dir, "saved"))
	assert.Contains(t, out, "different secret files", "no warning")
	assert.Equal(t, before, Run(t, c, "key", "export", "ours"), "the key has changed")
}

// A key that the cluster cannot decrypt replaces a working one only after the secret is replaced.
func TestRestoreKeepsWorkingKeyOfSameName(t *testing.T) {
	t.Parallel()
	source := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, source, "key init-secret", "key add theirs", "key add both", "backup saved")
	saved := filepath.Join(source.Dir, "saved")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "key add both")
	before := Run(t, c, "key", "export", "both")

	for _, mode := range []string{"--with-credentials", "--exact"} {
		assert.Contains(t, Run(t, c, "restore", mode, saved), "key both. is not restored", mode)
		assert.Equal(t, before, Run(t, c, "key", "export", "both"), "%s: the key has changed", mode)
		RunLines(t, c, "key add newer", "key remove newer")
	}

	// With the secret of the backup, its keys are restored.
	secret, err := os.ReadFile(filepath.Join(source.Dir, "secret.key"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "secret.key"), secret, 0o600))
	Run(t, c, "restore", "--with-credentials", saved)
	for _, name := range []string{"both", "theirs"} {
		restored := Run(t, c, "key", "export", name)
		assert.Equal(t, Run(t, source, "key", "export", name), restored, "key %s differs from the backup", name)
	}
	RunLines(t, c, "key add newer")
}

// With --exact, views are restored in one change, wherever their clients have moved.
func TestRestoreOfMovedClients(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "view set a 10.1.0.0/16 country=DE", "view set b 10.2.0.0/16", "view set c 10.3.0.0/16 10.4.0.0/16",
		"record add www.zone.test@c A 10.0.0.1", "backup saved", "record remove www.zone.test@c A",
		"view remove c", "view set a 10.9.0.0/16", "view set b 10.1.0.0/16", "view set a 10.2.0.0/16",
		"view set newer 10.3.0.0/16 10.5.0.0/16 country=DE")
	wantViews := func(want ...string) {
		t.Helper()
		assert.Equal(t, strings.Join(want, "\n")+"\n", Run(t, c, "view", "list"), "views")
	}
	assert.Contains(t, Run(t, c, "restore", "--with-credentials", "saved"), "view c loses", "no warning")
	wantViews("a\t10.2.0.0/16", "b\t10.1.0.0/16", "c\t10.4.0.0/16", "newer\t10.3.0.0/16 10.5.0.0/16 country=DE")
	restoreInSteps(t, c, func() {
		wantViews("a\t10.1.0.0/16 country=DE", "b\t10.2.0.0/16", "c\t10.3.0.0/16 10.4.0.0/16", "newer\t10.5.0.0/16")
	}, "--exact", "saved")

	RunLines(t, c, "record remove www.zone.test@c A", "view remove c", "record add later.zone.test A 192.0.2.9")
	for i := range record.MaxViews - 3 {
		Run(t, c, "view", "set", fmt.Sprint("v", i), fmt.Sprintf("172.16.%d.0/24", i))
	}
	out, err := c.Run("restore", "--with-credentials", "-c", c.Config, "saved")
	require.Error(t, err, "a restore that exceeds the number of views")
	assert.Contains(t, out, "nothing was changed", "a restore that exceeds the number of views")
}

// Comments and disabled records that need several changes are never removed to be added again.
func TestInterruptedRestoreKeepsComments(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := client.New(c.Nodes[0].Socket)
	defer node.Close()

	_, err := node.FeatureLevel(t.Context())
	require.NoError(t, err)
	apex := record.MustName("zone.test.")
	annotate := func(label, comment string, disabled ...[]byte) {
		op, err := record.AnnotateOp(apex, apex.Below(label), record.TypeA, 60, []record.Comment{{Text: comment}}, disabled)
		require.NoError(t, err)
		results, err := node.Propose(t.Context(), []record.Change{{Ops: []record.Op{op}}})
		require.NoError(t, err)
		require.Equal(t, record.OK, results[0].Status, "%+v", results)
	}

	const names = 100
	for i := range names {
		WantLine(t, c.Nodes[0], fmt.Sprintf("ADD: h%d.zone.test A 192.0.2.1", i), "OK")
		annotate(fmt.Sprint("h", i), "saved "+strings.Repeat("x", 1500), []byte{192, 0, 2, 2})
	}

	Run(t, c, "backup", "saved")
	rrsets := func() (text string) {
		Run(t, c, "backup", "now")
		f, err := backup.Open(filepath.Join(c.Dir, "now"), t.TempDir())
		require.NoError(t, err)
		defer f.Close()

		view := f.Store.View()
		defer view.Close()
		for set := range view.Annotations(apex, "") {
			text += fmt.Sprintln(set.Name, set.Annotation)
		}
		return text + fmt.Sprint(c.Nodes[0].Data("h1.zone.test.", dns.TypeA))
	}

	saved := rrsets()
	WantLine(t, c.Nodes[0], "REMOVE: h1.zone.test A", "OK")
	annotate("h1", "newer", []byte{192, 0, 2, 1}, []byte{192, 0, 2, 3})
	annotate("www", "newer", []byte{192, 0, 2, 4})

	comments := func(zone string) int { return strings.Count(Run(t, c, "zone", "dump", zone), "saved x") }
	restoreInSteps(t, c, func() {
		assert.GreaterOrEqual(t, comments("zone.test"), names-1)
	}, "saved")
	assert.Equal(t, saved, rrsets(), "the RRsets differ from the backup")

	RunLines(t, c, "restore --zone zone.test --as copy.test saved")
	assert.Equal(t, names, comments("copy.test"))
}

// --as refuses an existing zone even if it has the records of the backup.
func TestRestoreAsRefusesZoneWithSameRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone create a.test --ns ns.example.net", "zone create live.test --ns ns.example.net",
		"zone set a.test notify=off", "backup saved")
	settings := func() string {
		_, text, _ := strings.Cut(Run(t, c, "zone", "show", "live.test"), "\n") // the first line has the log index
		return text
	}
	before := settings()
	out, err := c.Run("restore", "-c", c.Config, "--zone", "a.test", "--as", "live.test", "saved")
	require.Error(t, err, "the restore was not refused")
	assert.Contains(t, out, "eider zone delete live.test.", "the restore was not refused")
	assert.Equal(t, before, settings(), "the zone has changed")
	RunLines(t, c, "zone delete live.test", "restore --zone a.test --as live.test saved")
}

// A zone is never served without its guard or the restrictions of a catalog, and a secondary zone
// keeps the serial of its primary however often it is restored.
func TestInterruptedRestoreOfZoneSettings(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the test compares serials")
	primary := StartCluster(t, 1, nil)
	RunLines(t, primary, "zone create catalog.test --ns invalid catalog=producer", "zone set zone.test member=catalog.test",
		"acl add --zone * --prefix 127.0.0.1 --allow transfer")
	from := "primaries=" + strings.Replace(primary.Nodes[0].Query, ":", "@", 1)
	source := NewCluster(t, 1, nil)
	c := NewCluster(t, 1, nil)

	for _, cluster := range []*eidertest.Cluster{source, c} {
		require.NoError(t, cluster.StartAll())
		LeaderIndex(t, cluster)
	}

	RunLines(t, source, "zone create catalog.test catalog=consumer "+from, "zone create guarded.test", "zone create converted.test")
	Run(t, source, "zone", "set", "guarded.test", "guard=@ NS")
	WaitData(t, source.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	Run(t, source, "backup", "saved")
	primary.StopAll()
	RunLines(t, c, "zone create converted.test catalog=consumer "+from)

	restoreInSteps(t, c, func() {
		wantNoAnswer(t, c.Nodes[0], "version.catalog.test.", dns.TypeTXT)
		out, err := c.Run("zone", "show", "-c", c.Config, "guarded.test")
		if err == nil {
			assert.Contains(t, out, "@ NS", "the zone has no guard")
		}
	}, "--with-credentials", filepath.Join(source.Dir, "saved"))
	restoredSerial := ZoneSerial(t, c.Nodes[0], "zone.test.")
	assert.Equal(t, ZoneSerial(t, source.Nodes[0], "zone.test."), restoredSerial)
	WantLine(t, c.Nodes[0], "ADD: new.converted.test A 192.0.2.9", "OK")
}

// An exact restore succeeds if its result fits the limit of access rules, and opens no zone on the way.
func TestRestoreNearTheLimitOfRules(t *testing.T) {
	t.Parallel()
	for _, restricted := range []string{"extra.test", "zone.test"} {
		t.Run(restricted, func(t *testing.T) {
			t.Parallel()
			c := StartCluster(t, 1, nil)
			node := client.New(c.Nodes[0].Socket)
			defer node.Close()

			// restrictOnly replaces all rules with query rules for a zone.
			restrictOnly := func(zone string) {
				apex := record.MustName(zone + ".")
				var rules []access.Rule
				for i := range record.MaxCredentials/2 + 10 {
					prefix := netip.PrefixFrom(netip.AddrFrom4([4]byte{10, byte(i >> 8), byte(i), 0}), 24)
					rules = append(rules, access.Rule{Zone: apex, Prefixes: []netip.Prefix{prefix}, Allow: access.Query})
				}

				Run(t, c, "backup", "now")
				f, err := backup.Open(filepath.Join(c.Dir, "now"), t.TempDir())
				require.NoError(t, err)
				defer f.Close()

				view := f.Store.View()
				defer view.Close()
				change, err := access.Replace(view, func(*access.Rule) bool { return true }, rules)
				require.NoError(t, err)
				results, err := node.Propose(operator.WithConsent(t.Context(), operator.Exposure), []record.Change{change})
				require.NoError(t, err)
				require.Equal(t, record.OK, results[0].Status, "%+v", results)
			}

			_, err := node.FeatureLevel(t.Context())
			require.NoError(t, err)
			RunLines(t, c, "zone create saved.test", "record add private.saved.test A 192.0.2.9")
			restrictOnly("saved.test")
			saved := Run(t, c, "acl", "list")
			RunLines(t, c, "backup saved", "zone delete saved.test", "zone create extra.test",
				"record add private."+restricted+" A 192.0.2.9")
			restrictOnly(restricted)

			restoreInSteps(t, c, func() {
				wantNoAnswer(t, c.Nodes[0], "private.saved.test.", dns.TypeA)
				wantNoAnswer(t, c.Nodes[0], "private."+restricted+".", dns.TypeA)
			}, "--exact", "saved")

			WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
			assert.Equal(t, saved, withoutClosingRules(Run(t, c, "acl", "list")), "the rules differ from the backup")
		})
	}
}
