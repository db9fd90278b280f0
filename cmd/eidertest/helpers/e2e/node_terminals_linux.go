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

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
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

func (t *NodeTerminals) Start(i int, flags ...string) *Typist {
	args := append([]string{"node", "-n", t.Nodes[i].ID, "-c", t.Config}, flags...)
	if i == 0 {
		args = append(args, "-z", ZoneFile(t.Cluster))
	}

	typist := NewTypist(t.t, "xterm", Binary, args...)
	typist.Cmd.Dir = t.Dir
	typist.Cmd.Env = append(typist.Cmd.Env, t.Nodes[i].Env...)
	require.NoError(t.t, eidertest.StartBound(typist.Cmd))
	t.t.Cleanup(func() {
		_ = typist.Cmd.Wait() // the end of the test has killed it
		if t.t.Failed() {
			t.t.Logf("terminal of node %d:\n%s", i, typist.Screen())
		}
	})
	t.Running[i] = typist
	return typist
}

func (t *NodeTerminals) Kill(i int) {
	require.NoError(t.t, t.Running[i].Cmd.Process.Kill())
	t.Running[i].WantExit(-1)
	delete(t.Running, i)
}

// waitSituation waits until the last sentence about the cluster contains a text, on each terminal.
// A busy host may cause further sentences before it.
func (t *NodeTerminals) waitSituation(text string) {
	t.t.Helper()
	for i, typist := range t.Running {
		testenv.Until(t.t, fmt.Sprintf("node %d says %q", i, text), func() bool {
			lines := situationLine.FindAllString(typist.Screen(), -1)
			lines = slices.DeleteFunc(lines, func(line string) bool {
				return ResponseLine.MatchString(line) || strings.Contains(line, "warning: ") || strings.Contains(line, "not ready: ")
			})
			return len(lines) > 0 && strings.Contains(lines[len(lines)-1], text)
		})
	}
}

func (t *NodeTerminals) WaitAllRunningAreUp() {
	t.t.Helper()
	t.waitSituation(fmt.Sprintf("%d of %d", len(t.Running), len(t.Nodes)))
}

// TypeChange types a line. The returned function waits for its success, and repeats it while the
// cluster is unavailable.
func (t *NodeTerminals) TypeChange(i int, line string) (wait func()) {
	typist := t.Running[i]
	answered := len(ResponseLine.FindAllString(typist.Screen(), -1))
	typist.Press(line + "\n")

	return func() {
		testenv.Until(t.t, "success of "+line, func() bool {
			responses := ResponseLine.FindAllString(typist.Screen(), -1)[answered:]
			if slices.Contains(responses, "UNAVAILABLE: ") {
				answered++
				typist.Press(line + "\n")
			}
			return len(responses) > 0 && strings.HasSuffix(responses[0], "index=")
		})
	}
}

func (t *NodeTerminals) WaitAddresses(name string, want ...string) {
	t.t.Helper()
	for i := range t.Running {
		WaitData(t.t, t.Nodes[i], name, dns.TypeA, want...)
	}
}

// UseTerminals starts nodes, changes records, kills nodes until the majority is lost, and restores it.
// The last late nodes start after the others are ready.
func UseTerminals(t *testing.T, size, late int, format string) {
	terminals := NewNodeTerminals(t, size, format)
	majority := size/2 + 1
	first := terminals.Start(0)
	first.Press("", "node 0 answers at "+terminals.Nodes[0].Query, "waiting for ")
	for i := 1; i < size-late; i++ {
		terminals.Start(i)
	}
	terminals.WaitAllRunningAreUp()
	first.Press("", "ready: ", "zone.test", "type ADD: www.zone.test A 192.0.2.1, or help")
	first.Press("help\n", "\nREMOVE: NAME", "Ctrl-C stops the node")

	for i := size - late; i < size; i++ {
		terminals.Start(i)
	}
	terminals.WaitAllRunningAreUp()
	terminals.TypeChange(size-1, "ADD: typed.zone.test A 192.0.2.1")()
	WantLine(t, terminals.Nodes[1], "ADD: socket.zone.test A 192.0.2.2", "OK")
	terminals.WaitAddresses("typed.zone.test.", "192.0.2.1")
	terminals.WaitAddresses("socket.zone.test.", "192.0.2.2")

	for i := range size - majority {
		terminals.Kill(i)
	}
	terminals.WaitAllRunningAreUp()
	terminals.TypeChange(size-1, "REMOVE: www.zone.test A 192.0.2.80")()
	terminals.WaitAddresses("www.zone.test.")

	terminals.Kill(size - majority)
	terminals.waitSituation("no majority; queries still work, changes do not")
	terminals.WaitAddresses("typed.zone.test.", "192.0.2.1")

	terminals.Start(0).Press("", "is not imported again", "zone replace", "--dry-run")
	terminals.WaitAllRunningAreUp()
	terminals.TypeChange(0, "ADD: back.zone.test A 192.0.2.3")()
	terminals.WaitAddresses("back.zone.test.", "192.0.2.3")
	terminals.WaitAddresses("www.zone.test.")

	screens := first.Screen() + terminals.Running[size-1].Screen()
	assert.NotContains(t, screens, "level=", "a terminal shows lines of the log")
}
