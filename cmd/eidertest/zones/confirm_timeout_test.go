package zones_test

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// trialDuration returns a confirmation timeout that leaves time for the given number of commands on
// this host.
func trialDuration(t *testing.T, c *eidertest.Cluster, commands int) string {
	t.Helper()
	start := time.Now()
	Run(t, c, "record", "add", "first.zone.test", "A", "192.0.2.1")
	return (time.Duration(commands) * max(time.Second/2, 2*time.Since(start))).Round(time.Second).String()
}

// Unconfirmed changes are undone, even across leader changes and restarts. Later changes by others
// are preserved, even on the same RRset.
func TestUnconfirmedChangesAreUndone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	timeout := trialDuration(t, c, 20)
	Run(t, c, "record", "add", "shared.zone.test", "A", "192.0.2.1")

	id := UnconfirmedID(t, Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.9", "--confirm", timeout))
	Run(t, c, "record", "set", "shared.zone.test", "A", "192.0.2.2", "--confirm", timeout)
	Run(t, c, "zone", "set", "zone.test", "serial=unixtime", "--confirm", timeout)
	Run(t, c, "zone", "create", "other.test")
	Run(t, c, "zone", "delete", "other.test", "--confirm", timeout)
	Run(t, c, "zone", "create", "made.test", "--confirm", timeout)
	out := Run(t, c, "zone", "list", "--deleted")
	assert.Contains(t, out, "other.test.", "deleted zones with their authors")
	assert.NotContains(t, out, "is not waiting for confirmation")

	confirmed := UnconfirmedID(t, Run(t, c, "record", "add", "kept.zone.test", "A", "192.0.2.3", "--confirm", timeout))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.9")
	pending := Run(t, c, "confirm", "--list")
	assert.Equal(t, 6, strings.Count(pending, "(yours)"), pending)

	Run(t, c, "confirm", confirmed)
	WantLine(t, c.Nodes[1], "SET: shared.zone.test A 192.0.2.4", "OK") // another client
	WantLine(t, c.Nodes[1], "ADD: more.zone.test A 192.0.2.5", "OK")

	// The leader changes, and then all nodes restart.
	c.Nodes[LeaderIndex(t, c)].Kill()
	LeaderIndex(t, c)
	for _, n := range c.Nodes {
		if n.Running() {
			n.Kill()
		}
	}

	for _, n := range c.Nodes {
		require.NoError(t, n.Start())
	}

	for _, n := range c.Nodes {
		WaitData(t, n, "www.zone.test.", dns.TypeA, "192.0.2.80")
		WaitData(t, n, "shared.zone.test.", dns.TypeA, "192.0.2.4")
		WaitData(t, n, "kept.zone.test.", dns.TypeA, "192.0.2.3")
		WaitData(t, n, "more.zone.test.", dns.TypeA, "192.0.2.5")
	}

	WaitRcode(t, c, "other.test", dns.RcodeSuccess)
	WaitRcode(t, c, "made.test", dns.RcodeRefused)
	testenv.Until(t, "the setting is restored", func() bool {
		return strings.Contains(Run(t, c, "zone", "show", "zone.test"), "  serial     increment")
	})

	history := Run(t, c, "changes", "--zone", "zone.test")
	for _, want := range []string{
		"not confirmed: undo " + id, "but for shared.zone.test A", "www.zone.test. A (undone)", "kept.zone.test. A (confirmed)",
	} {
		assert.Contains(t, history, want)
	}

	out, err := c.Run("confirm", id, "-c", c.Config)
	require.Error(t, err, out)
	assert.Contains(t, out, "is not waiting for confirmation")
}

// Every interface can start a trial, and a trial can be undone explicitly.
func TestUnconfirmedChangesThroughEveryInterface(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it compares zone contents")
	c, token := APICluster(t)
	api := APIClient{T: t, Node: c.Nodes[1], Token: token}
	before := Run(t, c, "zone", "dump", "zone.test")

	withoutSOA := func(text string) string {
		lines := strings.Split(text, "\n")
		for i, l := range lines {
			if strings.Contains(l, "SOA") || strings.HasPrefix(l, ";") {
				lines[i] = ""
			}
		}
		return strings.Join(lines, "\n")
	}

	tests := []struct {
		name string
		do   func() string // returns the trial ID
	}{
		{
			name: "zone load",
			do: func() string {
				return UnconfirmedID(t, Run(t, c, "zone", "load", writeHostsZone(t, c, "zone.test", 1, 0, 5), "--confirm", "1h"))
			},
		},
		{
			name: "zone replace",
			do: func() string {
				return UnconfirmedID(t, Run(t, c, "zone", "replace", "zone.test", writeHostsZone(t, c, "zone.test", 1, 0, 5), "--confirm",
					"1h"))
			},
		},
		{
			name: "lines",
			do: func() string {
				got, err := c.Nodes[2].Lines("BEGIN confirm=1h", "REMOVE: www.zone.test", "ADD: x.zone.test A 192.0.2.7", "COMMIT")
				require.NoError(t, err)
				return UnconfirmedID(t, got[3])
			},
		},
		{
			name: "HTTP",
			do: func() string {
				status, response, _ := api.DoWithRetry("POST", "/eider/v1/changes?confirm=1h",
					`{"ops":[{"do":"delete","name":"www.zone.test.","type":"A"}]}`)
				require.Equal(t, 200, status, response)
				return UnconfirmedID(t, response)
			},
		},
	}

	for _, tt := range tests {
		id := tt.do()
		assert.NotEqual(t, withoutSOA(before), withoutSOA(Run(t, c, "zone", "dump", "zone.test")), "%s: the zone did not change", tt.name)

		testenv.Until(t, "node 1 knows the change", func() bool {
			_, response, _ := api.DoWithRetry("GET", "/eider/v1/trials", "")
			var list []struct{ ID string }
			require.NoError(t, json.Unmarshal([]byte(response), &list))
			return len(list) == 1 && list[0].ID == id
		})

		status, response, _ := api.DoWithRetry("POST", "/eider/v1/trials/"+id+"/undo", "")
		assert.Equal(t, 200, status, "%s: undo: %s", tt.name, response)
		assert.Equal(t, withoutSOA(before), withoutSOA(Run(t, c, "zone", "dump", "zone.test")), tt.name)

		status, _, _ = api.DoWithRetry("POST", "/eider/v1/trials/"+id+"/confirm", "")
		assert.Equal(t, 404, status, tt.name)
	}
}

// Of two pending changes to one RRset, the later one must end first. Otherwise undoing it would
// restore unconfirmed data.
func TestUnconfirmedChangesAreUndoneInReverseOrder(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	first := UnconfirmedID(t, Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.8", "--confirm", trialDuration(t, c, 5)))
	last := UnconfirmedID(t, Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.9", "--confirm", "1h"))
	MustFail(t, c, last, "confirm", "--undo", first, "-c", c.Config)
	Run(t, c, "confirm", "--undo", last)
	Run(t, c, "zone", "create", "gone.test")
	Run(t, c, "zone", "delete", "gone.test")
	Run(t, c, "confirm", "--undo", UnconfirmedID(t, Run(t, c, "zone", "undelete", "gone.test", "--confirm", "1h")))
	WaitRcode(t, c, "gone.test", dns.RcodeRefused)
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	out, err := c.Run("record", "set", "www.zone.test", "A", "192.0.2.9", "--confirm", "0s", "-c", c.Config)
	require.Error(t, err, "zero confirmation timeout")
	assert.Contains(t, out, "it must be from 1s to 24h", "zero confirmation timeout")
}

// Changes that exceed the signature limit succeed with --split, as the manual says. An
// unconfirmed removal of all those names is undone one zone at a time.
func TestUnconfirmedChangeWithManySignatures(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zones")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "timeouts": map[string]any{"propose": "30s"}})
	Run(t, c, "key", "init-secret")
	var lines, removals []string
	for _, apex := range []string{"a.test", "b.test"} {
		RunShell(t, c, "eider zone create "+apex+" dnssec=on")
		for i := range 2060 {
			name := fmt.Sprintf("h%d.%s", i, apex)
			lines = append(lines, name+". 60 A 192.0.2.1\n")
			removals = append(removals, "REMOVE: "+name)
		}
	}
	WriteFile(t, filepath.Join(c.Dir, "FILE"), strings.Join(lines, ""))
	split := CommandsIn(ManualRow(t, "dnssec", "a change is refused because it needs too many signatures"))[0]
	testenv.Until(t, "the single change is refused", func() bool { // a busy host may time out first
		out, err := TryShell(t, c, strings.Replace(split, "--split", "", 1))
		require.Error(t, err, "the single change succeeded: %s", out)
		return strings.Contains(out, "too many signatures")
	})
	RunShell(t, c, split)

	got, err := c.Nodes[0].Lines(append(append([]string{"BEGIN confirm=3s"}, removals...), "COMMIT")...)
	require.NoError(t, err)
	id := UnconfirmedID(t, got[len(got)-1])
	testenv.Until(t, "the trial expires", func() bool { return !strings.Contains(Run(t, c, "confirm", "--list"), id) })
	for _, apex := range []string{"a.test", "b.test"} {
		WaitData(t, c.Nodes[0], "h2059."+apex+".", dns.TypeA, "192.0.2.1")
	}
	out := Run(t, c, "changes")
	assert.Equal(t, 2, strings.Count(out, "undo "+id), "want two undo entries in the history")
}
