package zones_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func startTyping(t *testing.T, term, program string, args ...string) *Typist {
	t.Helper()
	typist := NewTypist(t, term, program, args...)
	require.NoError(t, typist.Cmd.Start())
	return typist
}

func TestConsoleOnATerminal(t *testing.T) {
	t.Parallel()
	const prompt = "eider> "
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	console := func(term string) *Typist {
		typist := startTyping(t, term, Binary, "console", "-c", c.Config)
		typist.Press("", prompt)
		return typist
	}

	typist := console("xterm")
	typist.Press("DD: a.zone.test TXT mx all\x1b[D\x1bOD\x1b[D-\x1bOP\x1b[1~A\r", "OK", prompt)
	WaitData(t, node, "a.zone.test.", dns.TypeTXT, `"mx -all"`)
	typist.Press("\x1b[A\r", "UNCHANGED", prompt)

	typist.Press("ad\t", "ADD: ")
	typist.Press("b.zo\t", "b.zone.test ")
	typist.Press("aa\t", "AAAA ")
	typist.Press("2001:db8::1\r", "OK", prompt)
	typist.Press("list b.zone.test\r", "IN AAAA 2001:db8::1", prompt)
	typist.Press("help\r", "\nLIST [NAME", prompt)

	// A deleted wide character leaves the screen, and the cursor skips both columns of another one.
	typist.Press("ADD: w.zone.test TXT 日本語", "日本語")
	typist.Press("\x7f\x1b[D", "\x1b[JADD: w.zone.test TXT 日本\r"+strings.Repeat("\x1b[C", len(prompt+"ADD: w.zone.test TXT ")+2))
	typist.Press("\x7f\r", "OK", prompt)
	WaitData(t, node, "w.zone.test.", dns.TypeTXT, `"\230\156\172"`)

	// A paste keeps its tabs, its length and bytes that are not UTF-8.
	typist.Press("ADD:\tc.zone.test\tTXT\t\"\xe9\"\rADD: d.zone.test TXT "+strings.Repeat("x", 5000)+"end\r", "OK", "OK", prompt)
	WaitData(t, node, "c.zone.test.", dns.TypeTXT, `"\233"`)
	typist.Press("list d.zone.test\r", `end"`, prompt)
	typist.Press("exit\r", "OK bye")
	typist.WantExit(0)

	typist = console("xterm")
	typist.Press("ADD: unfinished", "unfinished")
	typist.Press("\x03")
	typist.WantExit(1)

	// Without an editor, an arrow key fails its line and its transaction.
	typist = console("dumb")
	typist.Press("BEGIN\nADD: e.zone.test TXT a\nADD: e.zone.test TXT b\x1b[D\nCOMMIT\n", "QUEUED", "escape sequence", "ERROR", prompt)
	typist.Press("list e.zone.test\n", "no such record", prompt)
	typist.Press("\x04")
	typist.WantExit(1)

	// Ctrl-Z returns the terminal to the shell, and the line survives.
	typist = startTyping(t, "xterm", "sh", "-c", `set -m; "$@"; echo suspended; read line; fg`, "sh", Binary, "console", "-c", c.Config)
	typist.Press("", prompt)
	typist.Press("ADD: f.zone.test\x1a", "suspended")
	assert.Equal(t, typist.Initial, typist.Mode(), "the suspended console has not restored the terminal")
	typist.Press("\n", prompt+"ADD: f.zone.test")
	typist.Press(" A 192.0.2.6\r", "OK", prompt)

	node.Kill()
	typist.Press("", "the node closed the connection")
	typist.WantExit(3)
	require.NoError(t, node.Start())
	WaitData(t, node, "f.zone.test.", dns.TypeA, "192.0.2.6")
}
