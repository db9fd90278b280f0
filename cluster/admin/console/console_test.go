package console

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// sendLines returns the response lines to input.
func sendLines(t testing.TB, c *Console, input string) []string {
	t.Helper()
	var out bytes.Buffer
	require.NoError(t, c.Serve(t.Context(), StdinAuthor, strings.NewReader(input), &out))
	return strings.Split(strings.TrimSuffix(out.String(), "\n"), "\n")
}

func TestServe(t *testing.T) {
	for _, tt := range []struct {
		rule, input string
		want        []string // prefix of each response
	}{
		{
			"one response line per line", "ADD: a.example.com A 192.0.2.1\nADD: b.example.com A 192.0.2.1\n",
			[]string{"OK index=3 zone=example.com. serial=2", "OK index=3 zone=example.com. serial=3"},
		},
		{"damaged text is refused", "ADD: a.example.com TXT Zo\ufffd\n", []string{"ERROR: "}},
		{"blank lines and comments get no response", "\n# x\n; y\n \t\nADD: a.example.com A 192.0.2.1\n\n", []string{"OK index=3"}},
		{
			"an existing record is UNCHANGED", "ADD: a.example.com A 192.0.2.1\nADD: a.example.com A 192.0.2.1\n",
			[]string{"OK", "UNCHANGED"},
		},
		{
			"a missing record is NOT-FOUND, and the next line is processed",
			"REMOVE: a.example.com A 192.0.2.1\nADD: a.example.com A 192.0.2.1\n",
			[]string{"NOT-FOUND", "OK"},
		},
		{
			"REMOVE ignores differences in spelling", "ADD: example.com NS Ns1.Fizz.com\nREMOVE: EXAMPLE.com. 300 IN NS ns1.fizz.COM.\n",
			[]string{"OK", "OK"},
		},
		{
			"a refusal by the state machine", "ADD: a.other.test A 192.0.2.1\n",
			[]string{"REFUSED: cannot change a.other.test.: no zone of the cluster contains the name"},
		},
		{
			"an invalid line is an ERROR, and the next line is processed",
			"bogus\nADD: a.example.com A x\nADD: a.example.com A 192.0.2.1\n",
			[]string{"ERROR: ", "ERROR: ", "OK"},
		},
		{"CR LF", "ADD: a.example.com A 192.0.2.1\r\n", []string{"OK"}},
		{"the last line needs no line end", "ADD: a.example.com A 192.0.2.1", []string{"OK"}},
		{
			"an overlong line is one error", "ADD: " + strings.Repeat("a", 3*lineBufferSize) + "\nADD: a.example.com A 192.0.2.1\n",
			[]string{"ERROR: the line is longer than", "OK"},
		},
		{"an overlong line at the end", strings.Repeat("a", MaxLine+1), []string{"ERROR: the line is longer than"}},
		{"QUIT stops reading", "QUIT\nADD: a.example.com A 192.0.2.1\n", []string{"OK bye"}},
		{"the response to HELP is one line", "help\n", []string{"HELP: ADD: owner"}},
		{
			"STATUS reflects the preceding lines", "ADD: a.example.com A 192.0.2.1\nSTATUS\n",
			[]string{"OK", "OK node=0 role=leader leader=0 term=3 applied=3"},
		},
		{
			"BEGIN and COMMIT make one change", "BEGIN\nADD: a.example.com A 192.0.2.1\nADD: b.example.com A 192.0.2.1\nCOMMIT\n",
			[]string{"OK begun", "QUEUED ops=1", "QUEUED ops=2", "OK index=3 zone=example.com. serial=2"},
		},
		{
			"a transaction with an invalid line does nothing",
			"BEGIN\nADD: a.example.com A 192.0.2.1\nbogus\nCOMMIT\nREMOVE: a.example.com\n",
			[]string{"OK begun", "QUEUED", "ERROR", "ERROR: invalid lines in the transaction: 1", "NOT-FOUND"},
		},
		{
			"a transaction is atomic", "BEGIN\nADD: a.example.com A 192.0.2.1\nADD: a.other.test A 192.0.2.1\nCOMMIT\n",
			[]string{"OK begun", "QUEUED", "QUEUED", "REFUSED"},
		},
		{
			"ABORT discards the lines", "BEGIN\nADD: a.example.com A 192.0.2.1\nABORT\nREMOVE: a.example.com\n",
			[]string{"OK begun", "QUEUED", "OK dropped=1", "NOT-FOUND"},
		},
		{"COMMIT without BEGIN", "COMMIT\nABORT\n", []string{"ERROR: no transaction", "ERROR: no transaction"}},
		{"BEGIN twice", "BEGIN\nBEGIN\nABORT\n", []string{"OK begun", "ERROR: a transaction is already open", "OK dropped=0"}},
		{"an empty transaction", "BEGIN\nCOMMIT\n", []string{"OK begun", "UNCHANGED"}},
		{"the end of the input discards an open transaction", "BEGIN\nADD: a.example.com A 192.0.2.1\n", []string{"OK begun", "QUEUED"}},
		{"control characters in the response are escaped", "ADD: a\x1b[2J A\n", []string{`ERROR: `}},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s, _ := newStoreConsole(t, "example.com")
			got := sendLines(t, s, tt.input)
			require.Len(t, got, len(tt.want), "%d responses, want %d: %q", len(got), len(tt.want), got)
			for i := range got {
				assert.True(t, strings.HasPrefix(got[i], tt.want[i]), "response %d: %q does not start with %q", i, got[i], tt.want[i])
				assert.NotRegexp(t, `[\x00-\x1f]`, got[i], "response %d contains a control character", i)
			}
		})
	}
}

func TestServeUnavailable(t *testing.T) {
	tests := []struct {
		rule string
		err  error
		want string
	}{
		{rule: "no leader: not applied", err: fmt.Errorf("%w: no quorum", operator.ErrNoLeader), want: "UNAVAILABLE: not done"},
		{
			rule: "leadership lost: outcome unknown",
			err:  fmt.Errorf("%w: leadership lost", operator.ErrUnknown),
			want: "UNAVAILABLE: outcome unknown",
		},
		{rule: "a timeout: outcome unknown", err: context.DeadlineExceeded, want: "UNAVAILABLE: outcome unknown"},
		{rule: "an error before the proposal", err: errors.New("cluster name differs"), want: "ERROR: cluster name differs"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s, p := newStoreConsole(t, "example.com")
			p.fail = tt.err

			got := sendLines(t, s, "ADD: a.example.com A 192.0.2.1\nREMOVE: a.example.com\n")

			require.Len(t, got, 2)
			assert.Regexp(t, "^"+tt.want, got[0])
			assert.Regexp(t, "^"+tt.want, got[1])
		})
	}
}

// 10,000 lines are proposed in large batches and in order.
func TestServeProposesBatches(t *testing.T) {
	s, p := newStoreConsole(t, "example.com")
	var in strings.Builder
	const lines = 10000
	for i := range lines {
		fmt.Fprintf(&in, "ADD: n%d.example.com A 192.0.2.1\n", i)
	}

	got := sendLines(t, s, in.String())
	require.Len(t, got, lines)

	previous := 2
	for i, response := range got {
		var index, serial int
		_, err := fmt.Sscanf(response, "OK index=%d zone=example.com. serial=%d", &index, &serial)
		require.NoError(t, err, "response %d is %q", i, response)
		require.GreaterOrEqual(t, serial, previous, "response %d is %q", i, response)
		previous = serial
	}

	assert.LessOrEqual(t, len(p.proposals), 2*lines/maxBatch)
	for _, changes := range p.proposals {
		assert.LessOrEqual(t, len(changes), maxBatch)
	}
}

// An incomplete line at the end of a broken connection is ignored, since it could have a wider
// effect: the first half of "REMOVE: NAME TYPE RDATA" removes all records of the name.
func TestIncompleteLineIsIgnored(t *testing.T) {
	for _, tt := range []struct {
		end   error
		calls int
	}{{io.EOF, 1}, {io.ErrUnexpectedEOF, 0}, {net.ErrClosed, 0}} {
		s, p := newStoreConsole(t, "example.com")
		in := io.MultiReader(strings.NewReader("ADD: www.example.com A 192.0.2.1"), iotest.ErrReader(tt.end))
		err := s.Serve(t.Context(), StdinAuthor, in, io.Discard)
		require.Len(t, p.proposals, tt.calls)
		assert.Equal(t, errors.Is(tt.end, io.EOF), err == nil)
	}
}

// A line is processed without waiting for the next one.
func TestServeRespondsImmediately(t *testing.T) {
	s, _ := newStoreConsole(t, "example.com")
	inR, inW := io.Pipe()
	defer inW.Close()
	outR, outW := io.Pipe()
	defer outR.Close()
	done := make(chan error, 1)
	go func() { done <- s.Serve(t.Context(), StdinAuthor, inR, outW) }()
	buf := make([]byte, 1000)
	for i := range 3 {
		fmt.Fprintf(inW, "ADD: n%d.example.com A 192.0.2.1\n", i)
		n, err := outR.Read(buf)
		require.NoError(t, err)
		require.Regexp(t, "^OK", string(buf[:n]))
	}
	inW.Close()
	assert.NoError(t, <-done)
}

// The lines of a transaction are discarded once they exceed the maximum size of a change.
func TestTransactionSizeLimit(t *testing.T) {
	line := "ADD: a.example.com TXT " + strings.Repeat(`"`+strings.Repeat("x", 200)+`" `, 250) + "\n" // 50,000 bytes
	s, _ := newStoreConsole(t, "example.com")
	got := sendLines(t, s, "BEGIN\n"+strings.Repeat(line, 20)+"COMMIT\n")
	require.Len(t, got, 22)
	for i, answer := range got {
		want := "ERROR: the maximum of 262144 bytes per transaction"
		switch {
		case i == 0:
			want = "OK begun"
		case i <= 5:
			want = "QUEUED"
		case i == 21:
			want = "ERROR: invalid lines in the transaction: 15"
		}
		assert.True(t, strings.HasPrefix(answer, want), "response %d is %.100q, want %q", i, answer, want)
	}
}

func TestServeIDs(t *testing.T) {
	ids := map[record.RequestID]bool{}
	s, p := newStoreConsole(t, "example.com")
	const lines = minBatchedLines - 1 // each is a change of its own
	sendLines(t, s, strings.Repeat("ADD: a.example.com A 192.0.2.1\n", lines))
	for _, c := range slices.Concat(p.proposals...) {
		assert.NotEqual(t, record.RequestID{}, c.ID, "a change has no ID")
		ids[c.ID] = true
	}
	assert.Len(t, ids, lines, "%d IDs for %d lines", len(ids), lines)
}

func TestAutoZone(t *testing.T) {
	for _, tt := range []struct {
		rule, line string
		zone       string // created zone; empty: none
		want       string
	}{
		{"a registrable domain becomes a zone", "ADD: newdomain.com A 1.3.3.7", "newdomain.com.", "OK"},
		{"a name below it belongs to the same zone", "ADD: www.newdomain.co.uk A 1.3.3.7", "newdomain.co.uk.", "OK"},
		{"a wildcard is not an apex", "ADD: *.com A 1.3.3.7", "com.", "OK"},
		{"a public suffix", "ADD: co.uk A 1.3.3.7", "co.uk.", "OK"},
		{"an existing zone is used", "ADD: a.b.example.com A 1.3.3.7", "", "OK"},
		{"REMOVE creates no zone", "REMOVE: newdomain.com A 1.3.3.7", "", "REFUSED"},
		{"the root zone is not created automatically", "ADD: . TXT x", "", "REFUSED"},
		{"a label with a dot", `ADD: a\.b.newdomain.com A 1.3.3.7`, `a\.b.newdomain.com.`, "OK"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s, p := newStoreConsole(t, "example.com")
			s.AutoZone.Store(true)
			got := sendLines(t, s, tt.line+"\n")
			assert.True(t, strings.HasPrefix(got[0], tt.want), "got %q, want %s", got[0], tt.want)
			var created string
			view := p.view()
			defer view.Close()
			for z := range view.Zones() {
				if z.Apex != record.MustName("example.com") {
					created = z.Apex.String()
				}
			}
			assert.Equal(t, tt.zone, created, "created zone")
		})
	}
	s, _ := newStoreConsole(t, "example.com")
	got := sendLines(t, s, "ADD: newdomain.com A 1.3.3.7\n")
	assert.Regexp(t, "^REFUSED", got[0], "without auto_zone: got %q, want REFUSED", got[0])
}

// countRequests returns the number of lines up to QUIT that are neither blank nor comments.
func countRequests(input string) (want int) {
	for line := range strings.SplitSeq(input, "\n") {
		line = strings.TrimSuffix(line, "\r")
		if len(line) > MaxLine || strings.Contains(line, "\x00") {
			want++
			continue
		}

		line = strings.TrimSpace(line)
		if line != "" && line[0] != '#' && line[0] != ';' {
			want++
		}

		if cmd, err := parseLine(line); err == nil && cmd.verb == verbQuit {
			break
		}
	}
	return want
}

// For any input, each line except blank lines and comments gets one response line.
func FuzzServeLines(f *testing.F) {
	for _, seed := range []string{
		"ADD: a.example.com A 192.0.2.1\nREMOVE: a.example.com\n", "BEGIN\nADD: x A\nCOMMIT\n", "\x00\xff\n\r\n",
		"ADD: a.example.com TXT \"x\\\n",
		`ADD: m.com MX ["a.com", 5]`, "STATUS\nHELP\n#\n;\n", "add a.example.com 5 IN TXT hello this is text",
		"ADD: example.com TYPE65280 \\# 1 ab",
		"REMOVE: example.com IN\nREMOVE: example.com 5\n", "ABORT\nQUIT\nADD\n",
	} {
		f.Add(seed)
	}

	_, p := newStoreConsole(f, "example.com")
	f.Fuzz(func(t *testing.T, input string) {
		view := p.View()
		defer view.Close()
		preview, err := view.Preview(1) // the store stays the same for all inputs
		require.NoError(t, err)
		s := newConsole(preview, p.view)
		s.AutoZone.Store(true)

		var out bytes.Buffer
		err = s.Serve(t.Context(), StdinAuthor, strings.NewReader(input), &out)

		require.NoError(t, err)
		var decoded strings.Builder
		reader := usertext.NewReader(strings.NewReader(input))
		for err = usertext.ErrNUL; errors.Is(err, usertext.ErrNUL); {
			_, err = io.Copy(&decoded, reader)
		}
		require.NoError(t, err)

		require.Equal(t, countRequests(decoded.String()), strings.Count(out.String(), "\n"), "%q", &decoded)

		for line := range strings.SplitSeq(strings.TrimSuffix(out.String(), "\n"), "\n") {
			require.False(t, strings.ContainsFunc(line, func(r rune) bool { return r < ' ' || r == 0x7f }), "a control character in %q",
				line)
		}
	})
}

// The line protocol with a real store.
func TestLinesAgainstStore(t *testing.T) {
	p := newRecordingProposer(t)
	s := newConsole(p, p.view)
	s.AutoZone.Store(true)
	for _, tt := range []struct{ rule, line, want string }{
		{"a line in the original format creates its zone", "ADD: newdomain.com A 1.3.3.7", "OK index=2 zone=newdomain.com. serial=1"},
		{"the next change increments the serial", `ADD: newdomain.com MX ["a.com", 5]`, "OK index=3 zone=newdomain.com. serial=2"},
		{"an existing record is UNCHANGED", "add newdomain.com MX 5 A.COM.", "UNCHANGED index=4 zone=newdomain.com. serial=2"},
		{"REMOVE of a record", "REMOVE: newdomain.com MX 5 a.com", "OK index=5 zone=newdomain.com. serial=3"},
		{"REMOVE of a removed record", "REMOVE: newdomain.com MX 5 a.com", "NOT-FOUND index=6"},
		{"RFC 1034 3.6.2: a CNAME beside other data", "ADD: newdomain.com CNAME x.com", "REFUSED: "},
		{"REMOVE of a name", "REMOVE: newdomain.com", "OK index=8 zone=newdomain.com. serial=4"},
	} {
		got := sendLines(t, s, tt.line+"\n")[0]
		assert.True(t, bytes.HasPrefix([]byte(got), []byte(tt.want)), "%s: got %q, want %q", tt.rule, got, tt.want)
	}
}
