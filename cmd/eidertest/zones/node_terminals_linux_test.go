package zones_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// terminalZones contains one zone in both formats.
var terminalZones = map[string]string{
	"master": "$ORIGIN zone.test.\n$TTL 300\n@ SOA ns7 admin 1 3600 900 604800 300\n@ NS ns7\nns7 A 192.0.2.7\nwww A 192.0.2.80\n",
	"legacy": `zone.test SOA ["ns7.zone.test", "admin.zone.test"]
zone.test NS ns7.zone.test.
ns7.zone.test A 192.0.2.7
www.zone.test A 192.0.2.80
`,
}

var (
	situationLine = regexp.MustCompile(`.*(\d of \d|majority).*\n`)
	responseLine  = regexp.MustCompile(`(OK|UNCHANGED|NOT-FOUND) index=|(UNAVAILABLE|REFUSED|ERROR): `)
)

// nodeTerminals is a cluster whose nodes each run on a terminal. Node 0 has the zone file.
type nodeTerminals struct {
	*eidertest.Cluster
	t       *testing.T
	running map[int]*typist
}

func newNodeTerminals(t *testing.T, size int, format string) *nodeTerminals {
	c := NewCluster(t, size, map[string]any{"auto_zone": true})
	WriteFile(t, ZoneFile(c), terminalZones[format])
	return &nodeTerminals{Cluster: c, t: t, running: map[int]*typist{}}
}

func (c *nodeTerminals) start(i int, flags ...string) *typist {
	args := append([]string{"node", "-n", c.Nodes[i].ID, "-c", c.Config}, flags...)
	if i == 0 {
		args = append(args, "-z", ZoneFile(c.Cluster))
	}

	u := newTypist(c.t, "xterm", Binary, args...)
	u.cmd.Dir = c.Dir
	u.cmd.Env = append(u.cmd.Env, c.Nodes[i].Env...)
	Must(c.t, eidertest.StartBound(u.cmd))
	c.t.Cleanup(func() {
		_ = u.cmd.Wait() // the end of the test has killed it
		if c.t.Failed() {
			c.t.Logf("terminal of node %d:\n%s", i, u.screen())
		}
	})
	c.running[i] = u
	return u
}

func (c *nodeTerminals) kill(i int) {
	Must(c.t, c.running[i].cmd.Process.Kill())
	c.running[i].wantExit(-1)
	delete(c.running, i)
}

// waitSituation waits until the last sentence about the cluster contains a text, on each terminal.
// A busy host may cause further sentences before it.
func (c *nodeTerminals) waitSituation(text string) {
	c.t.Helper()
	for i, u := range c.running {
		Must(c.t, eidertest.Until(fmt.Sprintf("node %d says %q", i, text), func() bool {
			lines := situationLine.FindAllString(u.screen(), -1)
			lines = slices.DeleteFunc(lines, func(line string) bool {
				return responseLine.MatchString(line) || strings.Contains(line, "warning: ") || strings.Contains(line, "not ready: ")
			})
			return len(lines) > 0 && strings.Contains(lines[len(lines)-1], text)
		}))
	}
}

func (c *nodeTerminals) waitAllRunningAreUp() {
	c.t.Helper()
	c.waitSituation(fmt.Sprintf("%d of %d", len(c.running), len(c.Nodes)))
}

// typeChange types a line. The returned function waits for its success, and repeats it while the
// cluster is unavailable.
func (c *nodeTerminals) typeChange(i int, line string) (wait func()) {
	u := c.running[i]
	answered := len(responseLine.FindAllString(u.screen(), -1))
	u.press(line + "\n")

	return func() {
		Must(c.t, eidertest.Until("success of "+line, func() bool {
			responses := responseLine.FindAllString(u.screen(), -1)[answered:]
			if slices.Contains(responses, "UNAVAILABLE: ") {
				answered++
				u.press(line + "\n")
			}
			return len(responses) > 0 && strings.HasSuffix(responses[0], "index=")
		}))
	}
}

func (c *nodeTerminals) waitAddresses(name string, want ...string) {
	c.t.Helper()
	for i := range c.running {
		WaitData(c.t, c.Nodes[i], name, dns.TypeA, want...)
	}
}

// useTerminals starts nodes, changes records, kills nodes until the majority is lost, and restores it.
// The last late nodes start after the others are ready.
func useTerminals(t *testing.T, size, late int, format string) {
	c := newNodeTerminals(t, size, format)
	majority := size/2 + 1
	first := c.start(0)
	first.press("", "node 0 answers at "+c.Nodes[0].Query, "waiting for ")
	for i := 1; i < size-late; i++ {
		c.start(i)
	}
	c.waitAllRunningAreUp()
	first.press("", "ready: ", "zone.test", "type ADD: www.zone.test A 192.0.2.1, or help")
	first.press("help\n", "\nREMOVE: NAME", "Ctrl-C stops the node")

	for i := size - late; i < size; i++ {
		c.start(i)
	}
	c.waitAllRunningAreUp()
	c.typeChange(size-1, "ADD: typed.zone.test A 192.0.2.1")()
	WantLine(t, c.Nodes[1], "ADD: socket.zone.test A 192.0.2.2", "OK")
	c.waitAddresses("typed.zone.test.", "192.0.2.1")
	c.waitAddresses("socket.zone.test.", "192.0.2.2")

	for i := range size - majority {
		c.kill(i)
	}
	c.waitAllRunningAreUp()
	c.typeChange(size-1, "REMOVE: www.zone.test A 192.0.2.80")()
	c.waitAddresses("www.zone.test.")

	c.kill(size - majority)
	c.waitSituation("no majority; queries still work, changes do not")
	c.waitAddresses("typed.zone.test.", "192.0.2.1")

	c.start(0).press("", "is not imported again", "zone replace", "--dry-run")
	c.waitAllRunningAreUp()
	c.typeChange(0, "ADD: back.zone.test A 192.0.2.3")()
	c.waitAddresses("back.zone.test.", "192.0.2.3")
	c.waitAddresses("www.zone.test.")

	if screens := first.screen() + c.running[size-1].screen(); strings.Contains(screens, "level=") {
		t.Error("a terminal shows lines of the log")
	}
}

func TestCoreTerminalsFollowTheMajority(t *testing.T) {
	t.Parallel()
	useTerminals(t, 3, 0, "master")
}

func TestTerminalsFollowTheMajority(t *testing.T) {
	t.Parallel()
	for format := range terminalZones {
		t.Run("3 "+format, func(t *testing.T) { useTerminals(t, 3, 1, format) })
		t.Run("5 "+format, func(t *testing.T) { useTerminals(t, 5, 2, format) })
	}
}

// recordsAfterStarts starts nodes in an order, and types an ADD into the last of the first addAfter
// nodes. It returns the resulting zone without its serial.
func recordsAfterStarts(t *testing.T, format string, order []int, addAfter int) (records []string) {
	c := newNodeTerminals(t, len(order), format)
	waitAdded := func() {}
	for _, i := range order {
		c.start(i).press("", "answers at")
		if len(c.running) == addAfter {
			waitAdded = c.typeChange(i, "ADD: early.zone.test A 192.0.2.1")
		}
		if len(c.running) > 1 {
			c.waitAllRunningAreUp()
			waitAdded()
		}
	}
	c.waitAddresses("early.zone.test.", "192.0.2.1")
	c.waitAddresses("www.zone.test.", "192.0.2.80")

	parser := dns.NewZoneParser(strings.NewReader(RunEider(t, c.Cluster, "zone", "dump", "zone.test")), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		if soa, isSOA := rr.(*dns.SOA); isSOA {
			soa.Serial = 0
		}
		records = append(records, rr.String())
	}
	Must(t, parser.Err())
	return records
}

func TestEveryOrderOfStartsGivesTheSameRecords(t *testing.T) {
	t.Parallel()
	orders := [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	for format := range terminalZones {
		var want []string
		t.Run(format+" late ADD", func(t *testing.T) { want = recordsAfterStarts(t, format, orders[0], 3) })

		for _, order := range orders {
			for _, addAfter := range []int{1, 2} {
				t.Run(fmt.Sprint(format, order, " ADD after ", addAfter), func(t *testing.T) {
					t.Parallel()
					if got := recordsAfterStarts(t, format, order, addAfter); len(got) != 5 || !slices.Equal(got, want) {
						t.Errorf("got %q, want the five records %q", got, want)
					}
				})
			}
		}
	}
}

func TestLogOptionsAndServicesKeepTheLogOnATerminal(t *testing.T) {
	t.Parallel()
	c := newNodeTerminals(t, 3, "master")
	c.Nodes[2].Env = []string{"EIDER_SERVICE=1"}
	c.start(0, "--log-level", "info").press("", "level=INFO msg=answering")
	c.start(1, "--log-format", "json").press("", `"msg":"answering"`)
	c.start(2).press("", "level=INFO msg=answering")
}

func TestSilentNodeShowsWhatNeedsAttention(t *testing.T) {
	t.Parallel()
	c := newNodeTerminals(t, 1, "master")
	c.start(0).press("", "loaded zone.test. (4 records)")
	c.kill(0)

	WriteFile(t, ZoneFile(c.Cluster), strings.Replace(terminalZones["master"], "admin 1 ", "admin 50 ", 1))
	u := c.start(0, "-s")
	u.press("", "warning: zone file not imported", "serial 50", "--dry-run")
	u.press("ADD: new.zone.test A 192.0.2.1\nREMOVE: none.zone.test A\nSTATUS\n", "NOT-FOUND", "OK node=0")
	if strings.Contains(u.screen(), "OK index=") || strings.Contains(u.screen(), "ready") {
		t.Error("the node is not silent")
	}
	c.kill(0)

	Must(t, c.Nodes[0].Start("-s", "-z", ZoneFile(c.Cluster)))
	WaitLog(t, c.Nodes[0], `level=WARN msg="zone file not imported"`)
}

func TestSocketRecipesGetEveryResponse(t *testing.T) {
	t.Parallel()
	for program, from := range map[string]string{"nc": "netcat-openbsd", "socat": "socat"} {
		t.Run(program, func(t *testing.T) {
			RequireProgram(t, program, from)
			c := StartCluster(t, 1, nil)

			const count = 2000
			var lines []byte
			for i := range count {
				lines = fmt.Appendf(lines, "ADD: host%d.zone.test A 192.0.2.1\n", i)
			}
			Must(t, os.WriteFile(filepath.Join(c.Dir, "changes.txt"), lines, 0o600))

			recipe := strings.Replace(ManualBlock(t, "lines with "+program+":"), "eider-data/0/admin.sock", c.Nodes[0].Socket, 1)
			if got := len(responseLine.FindAllString(RunShell(t, c, recipe), -1)); got != count {
				t.Errorf("%d responses, want %d", got, count)
			}
		})
	}
}
