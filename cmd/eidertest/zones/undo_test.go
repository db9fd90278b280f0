package zones_test

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// undoScenario runs commands against a cluster under write load, and kills the leader during each.
type undoScenario struct {
	*testing.T
	c *eidertest.Cluster
}

// step kills the leader while it repeats a command on a follower until done is true. It then
// restarts the leader and waits for done on all nodes.
func (u *undoScenario) step(done func(n *eidertest.Node) bool, args ...string) {
	u.Helper()
	leader := LeaderIndex(u.T, u.c)
	follower := u.c.Nodes[(leader+1)%3]
	var last string
	result := make(chan error, 1)
	go func() {
		result <- eidertest.Until(strings.Join(args, " "), func() bool {
			if done(follower) {
				return true
			}
			last, _ = u.c.Run(append(args, "-n", follower.ID, "-c", u.c.Config)...)
			return done(follower)
		})
	}()
	u.c.Nodes[leader].Kill()
	if err := <-result; err != nil {
		u.Fatalf("%v: %s", err, last)
	}
	require.NoError(u.T, u.c.Nodes[leader].Start())
	for _, n := range u.c.Nodes {
		testenv.Until(u.T, "the change reaches node "+n.ID, func() bool { return done(n) })
	}
}

// startWriters adds records to zone.test through each node. stop verifies all acknowledged changes.
func (u *undoScenario) startWriters() (stop func()) {
	ctx, cancel := context.WithCancel(u.Context())
	var writers sync.WaitGroup
	written := make([][]string, len(u.c.Nodes))
	for i, n := range u.c.Nodes {
		writers.Go(func() {
			for k := 0; ctx.Err() == nil; k++ {
				owner := fmt.Sprintf("w%d-%d.zone.test.", i, k)
				if got, err := n.Line("ADD: " + owner + " A 192.0.2.9"); err == nil && strings.HasPrefix(got, "OK") {
					written[i] = append(written[i], owner)
				} else {
					Pause(ctx, 10*time.Millisecond)
				}
			}
		})
	}

	return func() {
		cancel()
		writers.Wait()
		RequireSameStores(u.T, u.c)
		dump := RunEider(u.T, u.c, "zone", "dump", "-c", u.c.Config, "zone.test")
		hasLine := func(prefix string) bool { return strings.Contains(dump, "\n"+prefix) }
		total := 0
		for _, owners := range written {
			for _, owner := range owners {
				label, _, _ := strings.Cut(owner, ".")
				isDumped := slices.ContainsFunc([]string{label + "\t", label + " ", owner}, hasLine)
				assert.True(u.T, isDumped, "%s was acknowledged but is missing", owner)
				total++
			}
		}

		u.Logf("%d concurrent changes", total)
	}
}

// writeUniformZone writes a zone file whose hosts all have the same address.
func writeUniformZone(t *testing.T, c *eidertest.Cluster, apex, address string, hosts int) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "$ORIGIN %s\n$TTL 300\n@ SOA ns1 hostmaster 10 3600 900 1209600 60\n@ NS ns1\nns1 A 192.0.2.1\n", apex)
	for i := range hosts {
		fmt.Fprintf(&b, "h%d A %s\n", i, address)
	}
	path := filepath.Join(c.Dir, apex+address+".zone")
	require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
	return path
}

// A delete, a load and a replace can each be undone with the history intact, under write load and
// with a leader failure at every step.
func TestUndo(t *testing.T) {
	t.Parallel()
	runUndoScenario(t, "small.test", 20)
}

// The zone is too large for a diff, so the previous content is retained instead.
func TestLongUndo(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	runUndoScenario(t, "big.test", 12_000)
}

func runUndoScenario(t *testing.T, apex string, hosts int) {
	c := StartCluster(t, 3, nil)
	u := &undoScenario{t, c}
	testenv.Until(t, "the feature level", func() bool {
		out, err := c.Run("zone", "undelete", "none.test", "-c", c.Config)
		return err != nil && strings.Contains(out, "cannot restore zone none.test.: no deleted version")
	})
	stop := u.startWriters()
	host := "h7." + apex + "."
	good := writeUniformZone(t, c, apex+".", "192.0.2.70", hosts)
	bad := writeUniformZone(t, c, apex+".", "192.0.2.66", hosts)
	RunEider(t, c, "zone", "load", "-q", "-c", c.Config, good)
	RunEider(t, c, "zone", "set", "-c", c.Config, apex, "notify=off")
	RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", apex, "--prefix", "192.0.2.0/24", "--allow", "transfer")
	RunEider(t, c, "record", "add", "-c", c.Config, "first."+apex, "A", "192.0.2.71")
	original := u.dump(apex)
	serial := u.serial(apex)

	u.step(HasAddress(host, ""), "zone", "delete", apex)
	out := RunEider(t, c, "zone", "list", "--deleted", "-c", c.Config)
	assert.Contains(t, out, apex+".\t"+strconv.Itoa(serial)+"\tdeleted=", "deleted")
	u.step(HasAddress(host, "192.0.2.70"), "zone", "undelete", apex)
	u.wantContent(apex, original, "undeleted")

	u.step(HasAddress(host, "192.0.2.66"), "zone", "load", "-q", "--force", bad)
	u.step(HasAddress(host, "192.0.2.70"), "zone", "rollback", apex, strconv.Itoa(serial))
	u.wantContent(apex, original, "after a load was rolled back")

	u.step(HasAddress(host, "192.0.2.66"), "zone", "replace", apex, bad)
	u.step(HasAddress(host, "192.0.2.70"), "zone", "rollback", apex, strconv.Itoa(serial))
	u.wantContent(apex, original, "after a replace was rolled back")

	history := RunEider(t, c, "zone", "history", "--limit", "0", "-c", c.Config, apex)
	for _, part := range []string{fmt.Sprintf("serial=%d->%d", serial-1, serial), " deleted\n", "created or loaded\n"} {
		assert.Contains(t, history, part, "the history of %s has no %q:\n%s", apex, part, history)
	}
	out = RunEider(t, c, "zone", "diff", "-c", c.Config, apex, strconv.Itoa(serial-1))
	assert.Contains(t, out, "+ first."+apex+". ", "diff against the first version")
	assert.NotContains(t, out, "192.0.2.66", "diff against the first version")
	out = RunEider(t, c, "zone", "show", "-c", c.Config, apex)
	assert.Contains(t, out, "notify     off", "zone settings")
	stop()
}

func (u *undoScenario) dump(apex string) string {
	u.Helper()
	var out strings.Builder
	for line := range strings.Lines(RunEider(u.T, u.c, "zone", "dump", "-c", u.c.Config, apex)) {
		if !strings.Contains(line, "SOA") && !strings.HasPrefix(line, ";") {
			out.WriteString(line)
		}
	}
	return out.String()
}

func (u *undoScenario) serial(apex string) int {
	u.Helper()
	soa := u.c.Nodes[0].Data(apex+".", dns.TypeSOA)
	if len(soa) != 1 {
		u.Fatalf("%s: SOA %q", apex, soa)
	}
	n, err := strconv.Atoi(strings.Fields(soa[0])[2])
	require.NoError(u.T, err)
	return n
}

func (u *undoScenario) wantContent(apex, original, when string) {
	u.Helper()
	if now := u.dump(apex); now != original {
		u.Fatalf("%s, %s: the dump has %d bytes, want %d:\n%.1000s", apex, when, len(now), len(original), now)
	}
}
