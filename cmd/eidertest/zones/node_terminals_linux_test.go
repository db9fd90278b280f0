package zones_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestTerminalsFollowTheMajority(t *testing.T) {
	t.Parallel()
	for format := range TerminalZones {
		t.Run("3 "+format, func(t *testing.T) { UseTerminals(t, 3, 1, format) })
		t.Run("5 "+format, func(t *testing.T) { UseTerminals(t, 5, 2, format) })
	}
}

// recordsAfterStarts starts nodes in an order, and types an ADD into the last of the first addAfter
// nodes. It returns the resulting zone without its serial.
func recordsAfterStarts(t *testing.T, format string, order []int, addAfter int) (records []string) {
	terminals := NewNodeTerminals(t, len(order), format)
	waitAdded := func() {}
	for _, i := range order {
		terminals.Start(i).Press("", "answers at")
		if len(terminals.Running) == addAfter {
			waitAdded = terminals.TypeChange(i, "ADD: early.zone.test A 192.0.2.1")
		}
		if len(terminals.Running) > 1 {
			terminals.WaitAllRunningAreUp()
			waitAdded()
		}
	}
	terminals.WaitAddresses("early.zone.test.", "192.0.2.1")
	terminals.WaitAddresses("www.zone.test.", "192.0.2.80")

	parser := dns.NewZoneParser(strings.NewReader(RunEider(t, terminals.Cluster, "zone", "dump", "zone.test")), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		if soa, isSOA := rr.(*dns.SOA); isSOA {
			soa.Serial = 0
		}
		records = append(records, rr.String())
	}
	require.NoError(t, parser.Err())
	return records
}

func TestEveryOrderOfStartsGivesTheSameRecords(t *testing.T) {
	t.Parallel()
	orders := [][]int{{0, 1, 2}, {0, 2, 1}, {1, 0, 2}, {1, 2, 0}, {2, 0, 1}, {2, 1, 0}}
	for format := range TerminalZones {
		var want []string
		t.Run(format+" late ADD", func(t *testing.T) { want = recordsAfterStarts(t, format, orders[0], 3) })

		for _, order := range orders {
			for _, addAfter := range []int{1, 2} {
				t.Run(fmt.Sprint(format, order, " ADD after ", addAfter), func(t *testing.T) {
					t.Parallel()
					got := recordsAfterStarts(t, format, order, addAfter)
					assert.Len(t, got, 5)
					assert.Equal(t, want, got)
				})
			}
		}
	}
}

func TestLogOptionsAndServicesKeepTheLogOnATerminal(t *testing.T) {
	t.Parallel()
	terminals := NewNodeTerminals(t, 3, "master")
	terminals.Nodes[2].Env = []string{"EIDER_SERVICE=1"}
	terminals.Start(0, "--log-level", "info").Press("", "level=INFO msg=answering")
	terminals.Start(1, "--log-format", "json").Press("", `"msg":"answering"`)
	terminals.Start(2).Press("", "level=INFO msg=answering")
}

func TestSilentNodeShowsWhatNeedsAttention(t *testing.T) {
	t.Parallel()
	terminals := NewNodeTerminals(t, 1, "master")
	terminals.Start(0).Press("", "loaded zone.test. (4 records)")
	terminals.Kill(0)

	WriteFile(t, ZoneFile(terminals.Cluster), strings.Replace(TerminalZones["master"], "admin 1 ", "admin 50 ", 1))
	typist := terminals.Start(0, "-s")
	typist.Press("", "warning: zone file not imported", "serial 50", "--dry-run")
	typist.Press("ADD: new.zone.test A 192.0.2.1\nREMOVE: none.zone.test A\nSTATUS\n", "NOT-FOUND", "OK node=0")
	assert.NotContains(t, typist.Screen(), "OK index=", "the node is not silent")
	assert.NotContains(t, typist.Screen(), "ready", "the node is not silent")
	terminals.Kill(0)

	require.NoError(t, terminals.Nodes[0].Start("-s", "-z", ZoneFile(terminals.Cluster)))
	WaitLog(t, terminals.Nodes[0], `level=WARN msg="zone file not imported"`)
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
			require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "changes.txt"), lines, 0o600))

			recipe := strings.Replace(ManualBlock(t, "lines with "+program+":"), "eider-data/0/admin.sock", c.Nodes[0].Socket, 1)
			assert.Len(t, ResponseLine.FindAllString(RunShell(t, c, recipe), -1), count)
		})
	}
}
