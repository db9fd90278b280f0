package main

import (
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// deadlineClocks tracks things in a skewedCluster whose deadlines outlast the test.
type deadlineClocks struct {
	*skewedCluster
	count   int      // of names
	records []string // names with an unconfirmed or a leased record
	deleted []string // zones
	tokens  []string // secrets
}

// One node's clock is 40 days ahead or behind while that node leads or follows: after a jump, an
// election, its correction, and a restart of all nodes, of which the third returns late. Nothing is
// removed or undone early, and deadlines still end.
func TestLongWrongClockDestroysNothing(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin, err := buildInstrumented(t.TempDir())
	require.NoError(t, err)
	const days = 24 * 3600
	for direction, offset := range map[string]int{"ahead": 40 * days, "behind": -40 * days} {
		for role, leaders := range map[string][2]string{"leader": {"0", "1"}, "follower": {"1", "0"}} {
			t.Run(role+" is "+direction, func(t *testing.T) { checkDeadlines(t, bin, offset, leaders[0], leaders[1]) })
		}
	}
}

func checkDeadlines(t *testing.T, bin string, offset int, leader, otherLeader string) {
	t.Parallel()
	d := &deadlineClocks{skewedCluster: startSkewedCluster(t, bin)}
	nodes := d.c.Nodes
	d.retry(nodes[1], "zone", "set", "up.test", "journal=age:1d")
	d.line(nodes[1], "ADD: first.up.test A 192.0.2.1")
	d.elect(leader)
	d.startAndCheck()

	t.Log("the clock jumps")
	d.setClock(offset)
	d.startAndCheck()

	t.Log("the other node is elected")
	d.elect(otherLeader)
	d.startAndCheck()

	t.Log("the clock is corrected")
	d.elect(leader)
	d.setClock(0)
	d.startAndCheck()

	t.Log("all nodes stop, and two of them start")
	d.setClock(offset)
	d.c.StopAll()
	d.must(nodes[0].Start())
	d.must(nodes[1].Start())
	d.elect(leader)
	d.startAndCheck()

	t.Log("the third node returns and is elected")
	d.must(nodes[2].Start())
	d.elect("2")
	d.startAndCheck()

	t.Log("all nodes restart, and keep deleted zones for a second")
	d.c.StopAll()
	d.must(nodes[0].Top(map[string]any{"limits": map[string]any{"deleted_for": "1s"}}))
	d.must(d.c.StartAll())
	d.elect(leader)
	d.must(eidertest.Until("the deleted zones are removed", func() bool {
		return d.retry(nodes[1], "zone", "list", "--deleted", "--json") == ""
	}))
	d.deleted = nil
	d.startAndCheckRecords()
}

// retry runs a command at a node until it succeeds, and returns its output.
func (d *deadlineClocks) retry(n *eidertest.Node, args ...string) (out string) {
	d.Helper()
	var err error
	if eidertest.Until("the command succeeds", func() bool {
		out, err = d.c.Run(slices.Concat(args, []string{"--socket", n.Socket})...)
		return err == nil
	}) != nil {
		d.Fatalf("%v at node %s: %v\n%s", args, n.ID, err, out)
	}
	return out
}

func (d *deadlineClocks) newName(suffix string) string {
	d.count++
	return fmt.Sprintf("n%d%s", d.count, suffix)
}

// startAndCheck starts a deadline of each kind, and requires that none has ended so far.
func (d *deadlineClocks) startAndCheck() {
	d.Helper()
	zone := d.newName(".test.")
	d.retry(d.skewed.Node, "zone", "create", "--if-absent", zone)
	d.retry(d.skewed.Node, "zone", "delete", patiently, zone)
	d.deleted = append(d.deleted, zone)

	d.startAndCheckRecords()
	deleted := d.retry(d.c.Nodes[1], "zone", "list", "--deleted", "--consistency", "linearizable", "--json")
	for _, zone := range d.deleted {
		if !strings.Contains(deleted, `"`+zone+`"`) {
			d.Errorf("the deleted zone %s was removed early", zone)
		}
	}
	if !strings.Contains(d.retry(d.c.Nodes[1], "changes", "--zone", "up.test", "--limit", "1000"), "first.up.test") {
		d.Error("the history was trimmed early")
	}
	d.startAndCheckTokens()
	if d.Failed() {
		d.FailNow()
	}
}

// startAndCheckRecords adds records for 50 minutes. It then waits for the undo of a short change,
// which shows that the leader has looked for deadlines, and requires that the others stay.
func (d *deadlineClocks) startAndCheckRecords() {
	d.Helper()
	for _, option := range []string{"--confirm", "--expires"} {
		name := d.newName(".up.test.")
		d.retry(d.skewed.Node, "record", "add", name, "A", "192.0.2.1", option, "50m")
		d.records = append(d.records, name)
	}

	const within = 2 * time.Second
	observer := d.c.Nodes[1]
	name := d.newName(".up.test.")
	start := time.Now()

	isRemoved := func(name string) bool {
		data := observer.Data(name, dns.TypeA)
		return data != nil && len(data) == 0
	}

	d.retry(observer, "record", "add", name, "A", "192.0.2.1", "--confirm", within.String())
	d.must(eidertest.Until("the change of "+name+" is undone", func() bool { return isRemoved(name) }))
	assert.GreaterOrEqual(d, time.Since(start), within/2) // a comparison of the clocks takes up to a second

	for _, name := range d.records {
		assert.False(d, isRemoved(name), "whether %s was removed early", name)
	}
}

// startAndCheckTokens adds a token for an hour, and requires that the nodes accept all tokens.
func (d *deadlineClocks) startAndCheckTokens() {
	d.Helper()
	var token struct{ Token string }
	out := d.retry(d.skewed.Node, "token", "add", patiently, d.newName(""), "--expires", "1h", "--json")
	d.must(json.Unmarshal([]byte(out), &token))
	d.tokens = append(d.tokens, token.Token)
	for _, n := range d.c.Nodes[:2] {
		for i, secret := range d.tokens {
			d.must(eidertest.Until(fmt.Sprintf("node %s accepts token %d", n.ID, i), func() bool { return d.acceptsToken(n, secret) }))
		}
	}
}

func (d *deadlineClocks) acceptsToken(n *eidertest.Node, secret string) bool {
	request, err := http.NewRequestWithContext(d.Context(), http.MethodGet, "http://"+n.HTTP+"/eider/v1/zones", nil)
	d.must(err)
	request.Header.Set("Authorization", "Bearer "+secret)
	response, err := http.DefaultClient.Do(request)
	if err != nil {
		return false
	}
	defer response.Body.Close()
	return response.StatusCode == http.StatusOK
}
