package server

import (
	"bufio"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

var update = flag.Bool("update", false, "write the answers into testdata; review them against RFCs and other servers")

// TestGolden checks the answers to the questions in testdata/*.txtar. README.md describes the
// format: files NAME.zone are zones, and the file "queries" contains blocks with a comment (the
// rule), a question and the expected answer.
func TestGolden(t *testing.T) {
	files, err := filepath.Glob("testdata/*.txtar")
	require.NoError(t, err)
	require.NotEmpty(t, files, "no golden files")

	for _, file := range files {
		name := strings.TrimSuffix(filepath.Base(file), ".txtar")
		archive := readArchive(t, file)

		t.Run(name+"/plain", func(t *testing.T) { golden(t, file, archive, plainView(t, archive)) })
		if *update {
			continue
		}

		memory, disk := storeViews(t, archive)
		t.Run(name+"/store", func(t *testing.T) { golden(t, file, archive, memory) })
		t.Run(name+"/file", func(t *testing.T) { golden(t, file, archive, disk) })
	}
}

// golden checks the questions of an archive against a view of its zones.
func golden(t *testing.T, file string, archive *archive, view func() View) {
	queries := slices.IndexFunc(archive.files, func(f archiveFile) bool { return f.name == "queries" })
	s := testServer(t, view)
	var out strings.Builder

	for i, block := range strings.Split(strings.TrimSpace(archive.files[queries].data), "\n\n") {
		rule, question, want := cutBlock(t, block)
		got := ask(t, s, question)
		if i > 0 {
			out.WriteString("\n")
		}
		fmt.Fprintf(&out, "# %s\n? %s\n%s", strings.ReplaceAll(rule, "\n", "\n# "), question, got)
		if *update {
			continue
		}

		t.Run(rule, func(t *testing.T) {
			assert.Equal(t, want, got)
		})
	}

	if *update {
		archive.files[queries].data = out.String()
		archive.write(t, file)
	}
}

// archive is a txtar file: a comment, and files after lines "-- NAME --".
type archive struct {
	comment string
	files   []archiveFile
}

type archiveFile struct{ name, data string }

func readArchive(t testing.TB, path string) *archive {
	text, err := os.ReadFile(path)
	require.NoError(t, err)

	a := new(archive)
	into := &a.comment
	for line := range strings.Lines(string(text)) {
		name, isMark := strings.CutPrefix(strings.TrimSpace(line), "-- ")
		if name, ok := strings.CutSuffix(name, " --"); ok && isMark {
			a.files = append(a.files, archiveFile{name: name})
			into = &a.files[len(a.files)-1].data
			continue
		}
		*into += line
	}

	return a
}

func (a *archive) write(t *testing.T, path string) {
	text := a.comment
	for _, f := range a.files {
		text += "-- " + f.name + " --\n" + f.data
	}
	require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
}

// cutBlock splits a block of queries into "# rule", "? question" and the answer.
func cutBlock(t *testing.T, block string) (rule, question, want string) {
	var rules []string
	for sc := bufio.NewScanner(strings.NewReader(block)); sc.Scan(); {
		line := strings.TrimSpace(sc.Text())
		if r, ok := strings.CutPrefix(line, "# "); ok && question == "" {
			rules = append(rules, r)
		} else if q, ok := strings.CutPrefix(line, "? "); ok && question == "" {
			question = q
		} else {
			want += strings.Join(strings.Fields(line), " ") + "\n"
		}
	}

	require.NotEmpty(t, question, "a block needs a line that starts with # and one with ?:\n%s", block)
	require.NotEmpty(t, rules, "a block needs a line that starts with # and one with ?:\n%s", block)

	return strings.Join(rules, "\n"), question, want
}

// ask sends a question "NAME TYPE [+do] [+tcp] [+size=N] [+cd] [+rd]" and renders the answer.
func ask(t *testing.T, s *Server, question string) string {
	m, transport := parseQuestion(t, question)

	a := unpacked(t, s.Handle(packed(t, m), nil, transport))
	assert.Equal(t, m.Id, a.Id, question)
	assert.True(t, a.Response, question)
	assert.Equal(t, m.Question, a.Question, question)

	return render(a)
}

func parseQuestion(t testing.TB, question string) (*dns.Msg, Transport) {
	fields := strings.Fields(question)
	require.GreaterOrEqual(t, len(fields), 2, "%q: must be NAME TYPE", question)

	qtype, ok := dns.StringToType[fields[1]]
	if n, err := strconv.ParseUint(strings.TrimPrefix(fields[1], "TYPE"), 10, 16); !ok && err == nil {
		qtype = uint16(n)
		ok = true
	}
	require.True(t, ok, "%q: unknown type", question)

	m := new(dns.Msg)
	m.SetQuestion(fields[0], qtype)
	m.RecursionDesired = false
	transport := UDP
	size := uint16(0)
	do := false

	for _, f := range fields[2:] {
		switch n, isSize := strings.CutPrefix(f, "+size="); {
		case isSize:
			v, err := strconv.ParseUint(n, 10, 16)
			require.NoError(t, err, "%q has an invalid size", question)
			size = uint16(v)

		case f == "+do":
			do = true
		case f == "+tcp":
			transport = TCP
		case f == "+cd":
			m.CheckingDisabled = true
		case f == "+rd":
			m.RecursionDesired = true
		case f == "+ch":
			m.Question[0].Qclass = dns.ClassCHAOS
		default:
			require.FailNow(t, "unknown option", "%q: %s", question, f)
		}
	}

	if do && size == 0 {
		size = 1232
	}
	if size > 0 {
		m.SetEdns0(size, do)
	}
	return m, transport
}

// render formats a reply like the golden files. Of an RRSIG it only shows the covered type, since
// the rest depends on the signer.
func render(a *dns.Msg) string {
	return renderHeader(a) + "\n" +
		renderSection("answer", a.Answer) +
		renderSection("authority", a.Ns) +
		renderSection("additional", a.Extra)
}

// renderHeader formats the rcode and the flags.
func renderHeader(a *dns.Msg) string {
	var b strings.Builder
	rcode := a.Rcode
	opt := a.IsEdns0()
	if opt != nil && opt.ExtendedRcode() != 0 {
		rcode = opt.ExtendedRcode()
	}

	if rcode == dns.RcodeBadVers { // the map contains the TSIG error with the same number
		b.WriteString("BADVERS")
	} else {
		b.WriteString(dns.RcodeToString[rcode])
	}

	for _, f := range []struct {
		set  bool
		name string
	}{
		{set: a.Authoritative, name: "aa"},
		{set: a.Truncated, name: "tc"},
		{set: a.RecursionDesired, name: "rd"},
		{set: a.RecursionAvailable, name: "ra"},
		{set: a.AuthenticatedData, name: "ad"},
		{set: a.CheckingDisabled, name: "cd"},
		{set: opt != nil && opt.Do(), name: "do"},
	} {
		if f.set {
			b.WriteString(" " + f.name)
		}
	}

	return b.String()
}

// renderSection formats the records of a section under its name. It omits OPT and empty sections.
func renderSection(name string, rrs []dns.RR) string {
	var b strings.Builder
	for _, rr := range rrs {
		if rr.Header().Rrtype == dns.TypeOPT {
			continue
		}
		if b.Len() == 0 {
			b.WriteString(name + ":\n")
		}

		line := strings.Join(strings.Fields(rr.String()), " ")
		if sig, ok := rr.(*dns.RRSIG); ok {
			line = fmt.Sprintf("%s %d IN RRSIG %s ...", sig.Hdr.Name, sig.Hdr.Ttl, dns.TypeToString[sig.TypeCovered])
		}
		b.WriteString(line + "\n")
	}

	return b.String()
}

func testServer(tb testing.TB, view func() View) *Server {
	tb.Helper()
	s, err := New(Options{View: view, Identity: "node-1", Version: "eider test"})
	require.NoError(tb, err)
	return s
}
