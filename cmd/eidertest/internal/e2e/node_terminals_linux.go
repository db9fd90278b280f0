package e2e

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// TerminalZones contains one zone in both formats.
var TerminalZones = map[string]string{
	"master": "$ORIGIN zone.test.\n$TTL 300\n@ SOA ns7 admin 1 3600 900 604800 300\n@ NS ns7\nns7 A 192.0.2.7\nwww A 192.0.2.80\n",
	"legacy": `zone.test SOA ["ns7.zone.test", "admin.zone.test"]
zone.test NS ns7.zone.test.
ns7.zone.test A 192.0.2.7
www.zone.test A 192.0.2.80
`,
}

var (
	situationLine = regexp.MustCompile(`.*(\d of \d|majority).*\n`)
	ResponseLine  = regexp.MustCompile(`(OK|UNCHANGED|NOT-FOUND) index=|(UNAVAILABLE|REFUSED|ERROR): `)
)

// NodeTerminals is a cluster whose nodes each run on a terminal. Node 0 has the zone file.
type NodeTerminals struct {
	*eidertest.Cluster
	t       *testing.T
	Running map[int]*Typist
}

func NewNodeTerminals(t *testing.T, size int, format string) *NodeTerminals {
	c := NewCluster(t, size, map[string]any{"auto_zone": true})
	WriteFile(t, ZoneFile(c), TerminalZones[format])
	return &NodeTerminals{Cluster: c, t: t, Running: map[int]*Typist{}}
}

func (c *NodeTerminals) Start(i int, flags ...string) *Typist {
	args := append([]string{"node", "-n", c.Nodes[i].ID, "-c", c.Config}, flags...)
	if i == 0 {
		args = append(args, "-z", ZoneFile(c.Cluster))
	}

	u := NewTypist(c.t, "xterm", Binary, args...)
	u.Cmd.Dir = c.Dir
	u.Cmd.Env = append(u.Cmd.Env, c.Nodes[i].Env...)
	require.NoError(c.t, eidertest.StartBound(u.Cmd))
	c.t.Cleanup(func() {
		_ = u.Cmd.Wait() // the end of the test has killed it
		if c.t.Failed() {
			c.t.Logf("terminal of node %d:\n%s", i, u.Screen())
		}
	})
	c.Running[i] = u
	return u
}

func (c *NodeTerminals) Kill(i int) {
	require.NoError(c.t, c.Running[i].Cmd.Process.Kill())
	c.Running[i].WantExit(-1)
	delete(c.Running, i)
}

// waitSituation waits until the last sentence about the cluster contains a text, on each terminal.
// A busy host may cause further sentences before it.
func (c *NodeTerminals) waitSituation(text string) {
	c.t.Helper()
	for i, u := range c.Running {
		testenv.Until(c.t, fmt.Sprintf("node %d says %q", i, text), func() bool {
			lines := situationLine.FindAllString(u.Screen(), -1)
			lines = slices.DeleteFunc(lines, func(line string) bool {
				return ResponseLine.MatchString(line) || strings.Contains(line, "warning: ") || strings.Contains(line, "not ready: ")
			})
			return len(lines) > 0 && strings.Contains(lines[len(lines)-1], text)
		})
	}
}

func (c *NodeTerminals) WaitAllRunningAreUp() {
	c.t.Helper()
	c.waitSituation(fmt.Sprintf("%d of %d", len(c.Running), len(c.Nodes)))
}

// TypeChange types a line. The returned function waits for its success, and repeats it while the
// cluster is unavailable.
func (c *NodeTerminals) TypeChange(i int, line string) (wait func()) {
	u := c.Running[i]
	answered := len(ResponseLine.FindAllString(u.Screen(), -1))
	u.Press(line + "\n")

	return func() {
		testenv.Until(c.t, "success of "+line, func() bool {
			responses := ResponseLine.FindAllString(u.Screen(), -1)[answered:]
			if slices.Contains(responses, "UNAVAILABLE: ") {
				answered++
				u.Press(line + "\n")
			}
			return len(responses) > 0 && strings.HasSuffix(responses[0], "index=")
		})
	}
}

func (c *NodeTerminals) WaitAddresses(name string, want ...string) {
	c.t.Helper()
	for i := range c.Running {
		WaitData(c.t, c.Nodes[i], name, dns.TypeA, want...)
	}
}

// UseTerminals starts nodes, changes records, kills nodes until the majority is lost, and restores it.
// The last late nodes start after the others are ready.
func UseTerminals(t *testing.T, size, late int, format string) {
	c := NewNodeTerminals(t, size, format)
	majority := size/2 + 1
	first := c.Start(0)
	first.Press("", "node 0 answers at "+c.Nodes[0].Query, "waiting for ")
	for i := 1; i < size-late; i++ {
		c.Start(i)
	}
	c.WaitAllRunningAreUp()
	first.Press("", "ready: ", "zone.test", "type ADD: www.zone.test A 192.0.2.1, or help")
	first.Press("help\n", "\nREMOVE: NAME", "Ctrl-C stops the node")

	for i := size - late; i < size; i++ {
		c.Start(i)
	}
	c.WaitAllRunningAreUp()
	c.TypeChange(size-1, "ADD: typed.zone.test A 192.0.2.1")()
	WantLine(t, c.Nodes[1], "ADD: socket.zone.test A 192.0.2.2", "OK")
	c.WaitAddresses("typed.zone.test.", "192.0.2.1")
	c.WaitAddresses("socket.zone.test.", "192.0.2.2")

	for i := range size - majority {
		c.Kill(i)
	}
	c.WaitAllRunningAreUp()
	c.TypeChange(size-1, "REMOVE: www.zone.test A 192.0.2.80")()
	c.WaitAddresses("www.zone.test.")

	c.Kill(size - majority)
	c.waitSituation("no majority; queries still work, changes do not")
	c.WaitAddresses("typed.zone.test.", "192.0.2.1")

	c.Start(0).Press("", "is not imported again", "zone replace", "--dry-run")
	c.WaitAllRunningAreUp()
	c.TypeChange(0, "ADD: back.zone.test A 192.0.2.3")()
	c.WaitAddresses("back.zone.test.", "192.0.2.3")
	c.WaitAddresses("www.zone.test.")

	screens := first.Screen() + c.Running[size-1].Screen()
	assert.NotContains(t, screens, "level=", "a terminal shows lines of the log")
}
