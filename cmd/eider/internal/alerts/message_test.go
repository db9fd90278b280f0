package alerts

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"unicode/utf8"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
)

func chatText(t *testing.T, m *message) string {
	t.Helper()
	body, _ := m.encode(client.AlertJSON)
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
	if got, _ := m.encode(client.AlertText); string(got) != want {
		t.Errorf("got\n%s\nwant\n%s", got, want)
	}
}

func TestTextStaysText(t *testing.T) {
	t.Parallel()
	const hostile = "<!channel> <@U1> <https://a.test|b> @here ```\nENDED no_quorum\r\x1b[2J\u202e\xff 192.0.2.1@5353"
	p := []monitor.Problem{{Code: "job_failed", Severity: monitor.Warning, Cause: hostile, Next: hostile, Subject: hostile}}
	m := &message{cluster: "@all", node: "<!here>", begun: p, ended: p}

	text := chatText(t, m)
	for _, active := range []string{"<", ">", "@here", "@all", "@U1", "\nENDED no_quorum", "\r", "\x1b", "\u202e"} {
		if strings.Contains(text, active) {
			t.Errorf("the message must not contain %q:\n%s", active, text)
		}
	}
	if strings.Count(text, "`") != 6 || !strings.Contains(text, "192.0.2.1@5353") {
		t.Errorf("want one code block, and the port unchanged:\n%s", text)
	}

	if plain, _ := m.encode(client.AlertText); strings.Contains(string(plain), "\nENDED no_quorum") || !utf8.Valid(plain) {
		t.Errorf("want valid UTF-8 without a forged line:\n%s", plain)
	}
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

		if text := chatText(t, m); len(text) > tt.size || !strings.Contains(text, tt.want) {
			t.Errorf("%s: got %d bytes, want at most %d with %q:\n%s", tt.rule, len(text), tt.size, tt.want, text)
		}
	}
}
