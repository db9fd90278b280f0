package main

import (
	"bytes"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/text/encoding"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
)

// textReader is a command that reads a text file.
type textReader struct {
	command string            // may contain DIR and &&; standard input has the text, too
	file    string            // gets the damaged text
	text    string            // its last line matters
	others  map[string]string // further files
	want    string            // is in the output only if the whole text was read
}

const (
	hostLines  = "; hosts\nfirst 60 A 192.0.2.1\nlast 60 A 192.0.2.2\n"
	readImport = "import --dry-run --no-compare DIR/"

	bindZone = "# zones\nzone \"last.test\" { type primary; file \"DIR/zone\"; };\n"
	knotZone = "zone:\n  - domain: last.test\n    file: DIR/zone\n"
	nsdZone  = "zone:\n  name: last.test\n  zonefile: DIR/zone\n"

	importedZone = "last.test. serial 7, 5 records"
)

// textReaders has every way in which a user passes text in a file. Each also gets the file "zone".
var textReaders = map[string]textReader{
	"zone file": {command: "zone check DIR/a.test.zone", file: "a.test.zone", text: zoneStart + hostLines, want: "records=5"},
	"legacy": {
		command: "zone check DIR/legacy", file: "legacy", text: "# hosts\nns1.b.test A 192.0.2.1\nb.test TXT x\n", want: "records=4",
	},
	"replace": {command: "zone replace --dry-run a.test DIR/text", file: "text", text: zoneStart + hostLines, want: "last.a.test."},
	"records": {command: "record add --dry-run --zone a.test -f DIR/text", file: "text", text: hostLines, want: "last.a.test."},
	"piped":   {command: "record add --dry-run --zone a.test -f -", file: "text", text: hostLines, want: "last.a.test."},
	"template": {
		command: "template set t DIR/text && template list t && template remove t", file: "text", text: hostLines, want: "last 60",
	},
	"lines": {
		command: "console --dry-run", file: "text", text: "# hosts\nSTATUS\nADD: last.a.test A 192.0.2.2\n", want: "last.a.test.",
	},
	"zone names": {command: "zone set --dry-run - notify=off", file: "text", text: "# zones\n\na.test\n", want: "a.test."},
	"included zone file": {
		command: "zone check DIR/a.test.zone", file: "part", text: hostLines, want: "records=5",
		others: map[string]string{"a.test.zone": zoneStart + "$INCLUDE part\n"},
	},
	"directory": {
		command: "zone sync --dry-run DIR/zones", file: "zones/db.last.test", text: zoneStart + hostLines, want: "last.last.test.",
		others: map[string]string{"zones/a.test.zone": zoneStart, "zones/db.last.test.jnl": ";BIND LOG V9.2\n\x00\x00"},
	},
	"configuration": {
		command: "config check DIR/config.json", file: "config.json", want: "OK",
		text: "{\n\"nodes\": {\n\"last\": {\"raft_loc\": \"127.0.0.1:4321\", \"query_loc\": \"127.0.0.1:10053\"}}}\n",
	},

	"BIND":     {command: readImport + "named.conf", file: "named.conf", text: "options { };\n" + bindZone, want: importedZone},
	"Knot DNS": {command: readImport + "knot.conf", file: "knot.conf", text: "server:\n" + knotZone, want: importedZone},
	"NSD": {
		command: readImport + "nsd.conf", file: "nsd.conf", text: "server:\n  zonelistfile: DIR/list\n" + nsdZone, want: importedZone,
	},
	"PowerDNS": {
		command: readImport + "pdns.conf", file: "pdns.conf", text: "launch=bind\nbind-config=DIR/named.conf\n", want: importedZone,
		others: map[string]string{"named.conf": bindZone},
	},
	"include of BIND": {
		command: readImport + "named.conf", file: "conf.d/a.conf", text: bindZone, want: importedZone,
		others: map[string]string{"named.conf": `include "DIR/conf.d/*.conf";`},
	},
	"zones of rndc": {
		command: readImport + "named.conf", file: "_default.nzf", text: bindZone, want: importedZone,
		others: map[string]string{"named.conf": `options { directory "DIR"; allow-new-zones yes; };`},
	},
	"zone list of NSD": {
		command: readImport + "nsd.conf", file: "list", text: "# NSD zone list\nadd last.test p\n", want: importedZone,
		others: map[string]string{"nsd.conf": "server:\n  zonelistfile: DIR/list\npattern:\n  name: p\n  zonefile: DIR/zone\n"},
	},
	"zone file of an import": {
		command: readImport + "knot.conf", file: "zone", text: zoneStart + hostLines, want: importedZone,
		others: map[string]string{"knot.conf": knotZone},
	},
}

// textDamage is a way in which programs save or spoil text.
type textDamage struct {
	apply     func(string) string
	isRefused bool
}

func encodedAs(e encoding.Encoding) func(string) string {
	return func(text string) string {
		encoded, _ := e.NewEncoder().String(text) // the texts are valid
		return encoded
	}
}

// asJoinedFiles saves each line as a file of its own, and joins these.
func asJoinedFiles(save func(string) string) func(string) string {
	return func(text string) (joined string) {
		for line := range strings.Lines(text) {
			joined += save(strings.ReplaceAll(line, "\n", "\r\n"))
		}
		return joined
	}
}

var textDamages = map[string]textDamage{
	"none":              {apply: strings.Clone},
	"byte order mark":   {apply: encodedAs(unicode.UTF8BOM)},
	"CR":                {apply: strings.NewReplacer("\n", "\r").Replace},
	"no final line end": {apply: strings.TrimSpace},
	"UTF-16":            {apply: encodedAs(unicode.UTF16(unicode.BigEndian, unicode.UseBOM))},
	"joined UTF-8":      {apply: asJoinedFiles(encodedAs(unicode.UTF8BOM))},
	"joined UTF-16":     {apply: asJoinedFiles(encodedAs(unicode.UTF16(unicode.LittleEndian, unicode.UseBOM)))},

	"UTF-16LE without a mark": {isRefused: true, apply: encodedAs(unicode.UTF16(unicode.LittleEndian, unicode.IgnoreBOM))},
	"UTF-16BE without a mark": {isRefused: true, apply: encodedAs(unicode.UTF16(unicode.BigEndian, unicode.IgnoreBOM))},
	"UTF-32":                  {isRefused: true, apply: encodedAs(utf32.UTF32(utf32.LittleEndian, utf32.UseBOM))},
	"appended UTF-16":         {isRefused: true, apply: func(text string) string { return text + "\xff\xfe#\x00\n\x00" }},
	"zeros after a crash":     {isRefused: true, apply: func(text string) string { return strings.Repeat("\x00", len(text)) }},
	"padding":                 {isRefused: true, apply: func(text string) string { return text + "\x00\x00\x00" }},
}

func TestEveryReaderReadsAWholeTextOrNamesItsEncoding(t *testing.T) {
	t.Parallel()
	n := startAdviceNode(t)
	n.must("eider zone load a.test=" + n.file(zoneStart))

	for _, readerName := range slices.Sorted(maps.Keys(textReaders)) {
		for damageName, damage := range textDamages {
			t.Run(readerName+"/"+damageName, func(t *testing.T) {
				reader := textReaders[readerName]

				out, status := reader.run(t, n.config, damage)

				if damage.isRefused {
					assert.NotEqual(t, exit.OK, status, out)
					assert.Equal(t, 1, strings.Count(out, "save it as UTF-8"), out)
					return
				}
				assert.Equal(t, exit.OK, status, out)
				assert.Contains(t, out, reader.want)
			})
		}
	}
}

// run writes the files of a reader, and returns the output and the exit status of its command.
func (r textReader) run(t *testing.T, config string, damage textDamage) (string, int) {
	t.Helper()
	dir := t.TempDir()
	write := func(name, text string) {
		path := filepath.Join(dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o700))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
	}

	text := damage.apply(strings.ReplaceAll(r.text, "DIR", dir))
	write("zone", zoneStart+hostLines)
	write(r.file, text)
	for name, other := range r.others {
		write(name, strings.ReplaceAll(other, "DIR", dir))
	}

	var out bytes.Buffer
	for command := range strings.SplitSeq(r.command, " && ") {
		var args []string
		if !strings.Contains(command, " check ") { // these commands need no node
			args = []string{"-c", config}
		}
		for word := range strings.FieldsSeq(command) {
			args = append(args, strings.ReplaceAll(word, "DIR", dir))
		}

		var stderr bytes.Buffer
		status := runConcurrentlyWith(t.Context(), strings.NewReader(text), &out, &stderr, args)
		out.Write(stderr.Bytes())
		if status != exit.OK {
			return out.String(), status
		}
	}
	return out.String(), exit.OK
}
