package main

import (
	"io"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// readiness returns the response to /ready, or zero values if there is none.
func (n *node) readiness() (code int, text string) {
	client := http.Client{Timeout: 2 * time.Second}
	r, err := client.Get("http://" + n.HTTP + "/ready")
	if err != nil {
		return 0, ""
	}
	defer r.Body.Close()
	b, _ := io.ReadAll(r.Body)
	return r.StatusCode, strings.TrimSpace(string(b))
}

// Writes to each file in turn fail with EIO. No process exits and no query is lost. The node names
// the file in /ready and in the cluster status, the cluster keeps accepting changes, and the node
// recovers automatically once writes succeed.
func TestLongWriteErrors(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	bin, err := buildInstrumented(t.TempDir())
	require.NoError(t, err)
	for _, kind := range []string{logBolt, logWAL} {
		t.Run("log_store="+kind, func(t *testing.T) { writeErrors(t, bin, kind) })
	}
}

func writeErrors(t *testing.T, bin, logStore string) {
	c, err := eidertest.New(bin, t.TempDir(), 3, map[string]any{"log_store": logStore})
	require.NoError(t, err)
	t.Cleanup(c.StopAll)
	u := &upgrade{T: t, c: c}
	nodes := make([]*node, len(c.Nodes))

	for i, n := range c.Nodes {
		nodes[i] = &node{Node: n, controlFile: filepath.Join(c.Dir, n.ID+".orders")}
		n.Env = []string{"EIDER_CHAOS=" + nodes[i].controlFile}
		u.must(n.Start())
	}

	u.run("cluster", "wait", "--all", "-c", c.Config)
	u.run("zone", "create", "-c", c.Config, "up.test")
	u.line(c.Nodes[0], "ADD: fixed.up.test A 192.0.2.1")
	u.waitFixedRecord()

	for _, tt := range []struct {
		file   string
		leader bool
		wal    bool                        // only with segments
		write  func(other *eidertest.Node) // triggers a write that changes do not trigger
	}{
		{file: "raft.db"},
		{file: "raft.db", leader: true},
		{file: "raft.wal", wal: true},
		{file: "raft.wal", wal: true, leader: true},
		{file: "store.db"},
		{file: "store.db", leader: true},
		{file: "commit-hint"},
		{file: "commit-hint", leader: true},
		{
			file:   "identity.json",
			leader: true,
			write: func(other *eidertest.Node) { // the leader stores the new incarnation of a wiped peer
				other.Kill()
				u.must(os.RemoveAll(other.DataDir))
				u.must(other.Start())
			},
		},
	} {
		if tt.wal != (logStore == logWAL) {
			continue // covered with the other log store
		}
		rule := tt.file + " of a follower"
		if tt.leader {
			rule = tt.file + " of the leader"
		}

		t.Run(rule, func(t *testing.T) {
			u := &upgrade{T: t, c: c}
			var st struct {
				Leader string `json:"leader"`
			}
			u.must(eidertest.Until("a leader", func() bool { return c.Nodes[0].Get("/v1/status", &st) == nil && st.Leader != "" }))

			at := 0
			for nodes[at].ID != st.Leader {
				at++
			}
			if !tt.leader {
				at = (at + 1) % 3
			}
			n := nodes[at]
			other := c.Nodes[(at+1)%3]
			third := c.Nodes[(at+2)%3]
			if third.ID == st.Leader { // do not wipe the leader
				other, third = third, other
			}

			pid := n.Pid()
			probe, err := n.Probe(50, "fixed.up.test.", dns.TypeA, func(m *dns.Msg) bool {
				return m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1
			})
			u.must(err)

			u.must(n.setFaults("fail " + tt.file))
			if tt.write != nil {
				tt.write(third)
			}

			reportsError := func(out string) bool {
				return strings.Contains(out, "failed to write "+tt.file) || strings.Contains(out, "input/output error")
			}
			u.must(eidertest.Until("/ready reports the error", func() bool {
				u.change(other)
				code, text := n.readiness()
				return code == http.StatusOK && reportsError(text)
			}))

			u.must(eidertest.Until("the status reports the error", func() bool {
				u.change(other)
				out, err := c.Run("cluster", "status", "--socket", other.Socket)
				return err == nil && strings.Contains(out, "node "+n.ID+": ") && reportsError(out)
			}))

			u.line(other, "ADD: meanwhile.up.test A 192.0.2.2") // the other nodes still accept changes
			u.must(n.setFaults())
			u.must(eidertest.Until("the node is ready", func() bool {
				code, text := n.readiness()
				return code == http.StatusOK && text == "ready"
			}))

			u.line(n.Node, "REMOVE: meanwhile.up.test A")
			u.must(probe.Stop())
			require.Equal(t, pid, n.Pid(), "the process exited")

			u.checkConverged(c.Nodes...)
			if t.Failed() {
				t.Logf("end of the log:\n%s", tail(n.Log()))
			}
		})
	}
}

// change adds and removes a record and ignores the results.
func (u *upgrade) change(n *eidertest.Node) {
	_, _ = n.Lines("ADD: moves.up.test A 192.0.2.3", "REMOVE: moves.up.test A")
}
