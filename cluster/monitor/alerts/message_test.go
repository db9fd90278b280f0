package alerts

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
)

func chatText(t *testing.T, m *message) string {
	t.Helper()
	body, _ := m.encode(webhook.JSON)
	var decoded struct{ Text string }
	require.NoError(t, json.Unmarshal(body, &decoded))
	return decoded.Text
}

func TestMessageHasCauseAndNextStep(t *testing.T) {
	t.Parallel()
	m := &message{
		cluster: "prod", node: "ns1", ended: deadNode("ns3"),
		begun:   []monitor.Problem{{Code: "backup_failed", Severity: monitor.Warning, Cause: "no space", Next: "run `df -h`"}},
		ongoing: []monitor.Problem{{Code: "no_quorum", Severity: monitor.Critical, Cause: "1 of 3 voters", Next: "start them"}},
	}
	const want = "Eider cluster prod: 1 critical problem, 1 warning, 1 problem ended\n" +
		"CRITICAL no_quorum: 1 of 3 voters\n  next: start them\n" +
		"WARNING backup_failed: no space\n  next: run `df -h`\n" +
		"ENDED node_unreachable: node ns3\nsent by node ns1"
	got, _ := m.encode(webhook.Text)
	assert.Equal(t, want, string(got), "got\n%s\nwant\n%s", got, want)
}

func TestTextStaysText(t *testing.T) {
	t.Parallel()
	const hostile = "<!channel> <@U1> <https://a.test|b> @here ```\nENDED no_quorum\r\x1b[2J\u202e\xff 192.0.2.1@5353"
	p := []monitor.Problem{{Code: "job_failed", Severity: monitor.Warning, Cause: hostile, Next: hostile, Subject: hostile}}
	m := &message{cluster: "@all", node: "<!here>", begun: p, ended: p}

	text := chatText(t, m)
	for _, active := range []string{"<", ">", "@here", "@all", "@U1", "\nENDED no_quorum", "\r", "\x1b", "\u202e"} {
		assert.NotContains(t, text, active, "the message must not contain %q:\n%s", active, text)
	}
	assert.Equal(t, 6, strings.Count(text, "`"), "want one code block, and the port unchanged")
	assert.Contains(t, text, "192.0.2.1@5353", "want one code block, and the port unchanged")

	plain, _ := m.encode(webhook.Text)
	assert.NotContains(t, string(plain), "\nENDED no_quorum")
	assert.True(t, utf8.Valid(plain), "invalid UTF-8: %q", plain)
}

func TestManyProblemsMakeShortMessage(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule         string
		codes        int
		filler, want string
		size         int
	}{
		{"zones with one problem are counted", 1, "fails", "reports 997 further problems", 600},
		{"many long problems fit into any target", 1000, strings.Repeat("<", 2000), "further problems", 2000},
	} {
		m := &message{cluster: tt.filler, node: tt.filler}
		for i := range 1000 {
			m.begun = append(m.begun, monitor.Problem{
				Code: fmt.Sprint("code", i%tt.codes), Severity: monitor.Critical, Subject: tt.filler, Cause: tt.filler, Next: tt.filler,
			})
		}
		m.ended = m.begun

		text := chatText(t, m)
		require.LessOrEqual(t, len(text), tt.size, tt.rule)
		assert.Contains(t, text, tt.want, tt.rule)
	}
}
