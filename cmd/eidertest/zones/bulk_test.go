package zones_test

import (
	"bufio"
	"fmt"
	"net"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// pipelineLines sends lines to a node without waiting and returns the responses, fewer if the node
// exits. It calls midway after a third of the responses.
func pipelineLines(n *eidertest.Node, lines []string, midway func()) (responses []string, err error) {
	conn, err := net.DialTimeout("unix", n.Socket, eidertest.Patience)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	if err := conn.SetDeadline(time.Now().Add(2 * eidertest.Patience)); err != nil {
		return nil, err
	}
	go func() { _, _ = conn.Write([]byte(strings.Join(lines, "\n") + "\n")) }() // lines that are not sent get no response
	for in := bufio.NewScanner(conn); len(responses) < len(lines) && in.Scan(); {
		responses = append(responses, in.Text())
		if len(responses) == len(lines)/3 && midway != nil {
			midway()
		}
	}
	return responses, nil
}

// Pipelined lines are committed in batches. Each line gets its own result and none is applied
// twice, even if the leader dies in between.
func TestPipelinedLinesSurviveLeaderFailure(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it expects few changes")
	c := StartCluster(t, 3, map[string]any{"timeouts": map[string]any{"propose": "30s"}})
	leader := LeaderIndex(t, c)
	before := WantLine(t, c.Nodes[leader], "ADD: before.zone.test A 192.0.2.1", "OK")
	var lines []string

	for i := range 6000 {
		lines = append(lines, fmt.Sprintf("ADD: n%d.zone.test A 192.0.2.1", i))
		if i%3 == 0 {
			lines = append(lines, fmt.Sprintf("REMOVE: n%d.zone.test A 192.0.2.1", i))
		}
		if i%100 == 0 {
			lines = append(lines, fmt.Sprintf("ADD: before.zone.test CNAME n%d.zone.test", i))
		}
	}

	writer := c.Nodes[(leader+1)%3]
	responses, err := pipelineLines(writer, lines, c.Nodes[leader].Kill)
	require.NoError(t, err)
	require.Len(t, responses, len(lines))

	exists := map[string]bool{}
	unknown := map[string]bool{}
	for i, response := range responses {
		name := strings.Fields(lines[i])[1]
		switch {
		case strings.Contains(lines[i], "CNAME"):
			const refusal = "REFUSED: cannot add a CNAME record to before.zone.test.: the name has other records"
			require.Regexp(t, "^(UNAVAILABLE|"+regexp.QuoteMeta(refusal)+")", response, lines[i])

		case strings.HasPrefix(response, "UNAVAILABLE"):
			unknown[name] = true
		case !strings.HasPrefix(response, "OK") && !unknown[name]:
			t.Fatalf("%s: got %s, want OK", lines[i], response)
		default:
			exists[name] = strings.HasPrefix(lines[i], "ADD")
		}
	}

	require.NoError(t, c.Nodes[leader].Start())
	dump := Run(t, c, "zone", "dump", "zone.test", "--consistency", "linearizable", "-n", writer.ID)
	for name, want := range exists {
		got := strings.Contains(dump, "\n"+strings.TrimSuffix(name, ".zone.test")) && strings.Contains(dump, name+".")
		if !unknown[name] {
			assert.Equal(t, want, got, "%s exists", name)
		}
	}
	assert.LessOrEqual(t, strings.Count(Run(t, c, "zone", "history", "zone.test"), "\n"), len(lines)/20, "lines of history")

	_, serial, _ := strings.Cut(before, "serial=")
	Run(t, c, "zone", "rollback", "zone.test", strings.Fields(serial)[0])
	dump = Run(t, c, "zone", "dump", "zone.test")
	assert.NotContains(t, dump, "n1.zone.test", "after the rollback")
	assert.Contains(t, dump, "before")
}

// Pipelined lines also keep a signed zone valid.
func TestPipelinedLinesAreSigned(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 3, "on")
	var lines []string
	for i := range 500 {
		lines = append(lines, fmt.Sprintf("ADD: n%d.example.org A 192.0.2.1", i))
		if i%5 == 0 {
			lines = append(lines, fmt.Sprintf("REMOVE: n%d.example.org", i/2), "ADD: example.org CNAME x.example.org")
		}
	}
	responses, err := pipelineLines(FollowerOf(t, c), lines, nil)
	require.NoError(t, err)
	require.Len(t, responses, len(lines), "%d responses to %d lines", len(responses), len(lines))
	for i, a := range responses {
		want := "OK "
		if strings.Contains(lines[i], "CNAME") {
			want = "REFUSED: "
		}
		if !strings.HasPrefix(a, want) && !strings.HasPrefix(lines[i], "REMOVE") {
			t.Fatalf("%s: got %s, want the prefix %q", lines[i], a, want)
		}
	}
	VerifyZone(t, c, "after many lines")
}
