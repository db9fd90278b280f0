package zones_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func startTyping(t *testing.T, term, program string, args ...string) *Typist {
	t.Helper()
	u := NewTypist(t, term, program, args...)
	require.NoError(t, u.Cmd.Start())
	return u
}

func TestConsoleOnATerminal(t *testing.T) {
	t.Parallel()
	const prompt = "eider> "
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	console := func(term string) *Typist {
		u := startTyping(t, term, Binary, "console", "-c", c.Config)
		u.Press("", prompt)
		return u
	}

	u := console("xterm")
	u.Press("DD: a.zone.test TXT mx all\x1b[D\x1bOD\x1b[D-\x1bOP\x1b[1~A\r", "OK", prompt)
	WaitData(t, node, "a.zone.test.", dns.TypeTXT, `"mx -all"`)
	u.Press("\x1b[A\r", "UNCHANGED", prompt)

	u.Press("ad\t", "ADD: ")
	u.Press("b.zo\t", "b.zone.test ")
	u.Press("aa\t", "AAAA ")
	u.Press("2001:db8::1\r", "OK", prompt)
	u.Press("list b.zone.test\r", "IN AAAA 2001:db8::1", prompt)
	u.Press("help\r", "\nLIST [NAME", prompt)

	// A deleted wide character leaves the screen, and the cursor skips both columns of another one.
	u.Press("ADD: w.zone.test TXT 日本語", "日本語")
	u.Press("\x7f\x1b[D", "\x1b[JADD: w.zone.test TXT 日本\r"+strings.Repeat("\x1b[C", len(prompt+"ADD: w.zone.test TXT ")+2))
	u.Press("\x7f\r", "OK", prompt)
	WaitData(t, node, "w.zone.test.", dns.TypeTXT, `"\230\156\172"`)

	// A paste keeps its tabs, its length and bytes that are not UTF-8.
	u.Press("ADD:\tc.zone.test\tTXT\t\"\xe9\"\rADD: d.zone.test TXT "+strings.Repeat("x", 5000)+"end\r", "OK", "OK", prompt)
	WaitData(t, node, "c.zone.test.", dns.TypeTXT, `"\233"`)
	u.Press("list d.zone.test\r", `end"`, prompt)
	u.Press("exit\r", "OK bye")
	u.WantExit(0)

	u = console("xterm")
	u.Press("ADD: unfinished", "unfinished")
	u.Press("\x03")
	u.WantExit(1)

	// Without an editor, an arrow key fails its line and its transaction.
	u = console("dumb")
	u.Press("BEGIN\nADD: e.zone.test TXT a\nADD: e.zone.test TXT b\x1b[D\nCOMMIT\n", "QUEUED", "escape sequence", "ERROR", prompt)
	u.Press("list e.zone.test\n", "no such record", prompt)
	u.Press("\x04")
	u.WantExit(1)

	// Ctrl-Z returns the terminal to the shell, and the line survives.
	u = startTyping(t, "xterm", "sh", "-c", `set -m; "$@"; echo suspended; read line; fg`, "sh", Binary, "console", "-c", c.Config)
	u.Press("", prompt)
	u.Press("ADD: f.zone.test\x1a", "suspended")
	assert.Equal(t, u.Initial, u.Mode(), "the suspended console has not restored the terminal")
	u.Press("\n", prompt+"ADD: f.zone.test")
	u.Press(" A 192.0.2.6\r", "OK", prompt)

	node.Kill()
	u.Press("", "the node closed the connection")
	u.WantExit(3)
	require.NoError(t, node.Start())
	WaitData(t, node, "f.zone.test.", dns.TypeA, "192.0.2.6")
}
