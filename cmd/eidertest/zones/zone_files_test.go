package zones_test

import (
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"unicode/utf16"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// zoneFileHeader starts the zone files in these tests. The origin comes from the file name.
const zoneFileHeader = "$TTL 300\n@ SOA ns.elsewhere.example. h.elsewhere.example. 1 7200 900 1209600 300\n@ NS ns.elsewhere.example.\n"

// matchesPattern reports whether text contains a match of a regular expression.
func matchesPattern(pattern, text string) bool { return regexp.MustCompile(pattern).MatchString(text) }

// Real-world zone files are loaded into the right zone or refused with a reason. A refused file
// leaves existing data intact.
func TestZoneFiles(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	write := func(name, text string) string {
		path := filepath.Join(c.Dir, name)
		require.NoError(t, os.MkdirAll(filepath.Dir(path), 0o755))
		require.NoError(t, os.WriteFile(path, []byte(text), 0o644))
		return path
	}

	var utf16File []byte
	for _, u := range utf16.Encode([]rune("\ufeff" + zoneFileHeader + "www A 192.0.2.16\r\n")) {
		utf16File = append(utf16File, byte(u), byte(u>>8))
	}
	var many strings.Builder
	for i := range 101 {
		fmt.Fprintf(&many, "dc A 192.0.2.%d\n", i)
	}

	outside := filepath.Join(t.TempDir(), "hosts.inc")
	require.NoError(t, os.WriteFile(outside, []byte("host A 192.0.2.7\n"), 0o644))
	dir := filepath.Join(c.Dir, "folder")
	for _, name := range []string{
		"192.168.1.db", "db.two.example", "four.example", "one.example.zone", "three.example.hosts", "notes.txt",
	} {
		write("folder/"+name, zoneFileHeader)
	}

	tests := []struct {
		rule string
		args []string
		want []string // patterns in the output
		ok   bool
	}{
		{
			rule: "a directory with a file that is skipped",
			args: []string{dir},
			want: []string{
				"zone=1.168.192.in-addr.arpa.", "zone=one.example.", "zone=two.example.", "zone=three.example.",
				"zone=four.example.", "skipped, .*notes.txt",
			},
			ok: true,
		},
		{
			rule: "UTF-16, as saved by Notepad",
			args: []string{write("wide.example.zone", string(utf16File))},
			want: []string{"OK .*zone=wide.example. .*records=3"},
			ok:   true,
		},
		{
			rule: "more records of one type than BIND accepts",
			args: []string{write("many.example.zone", zoneFileHeader+many.String())},
			want: []string{"warning: .*more than 100 A records", "records=103"},
			ok:   true,
		},
		{
			rule: "$INCLUDE of a file in another directory",
			args: []string{write("inc.example.zone", zoneFileHeader+"$INCLUDE "+outside+"\n")},
			want: []string{"records=3"},
			ok:   true,
		},
		{
			rule: "the warnings of zone check",
			args: []string{write("mx.example.zone", zoneFileHeader+"@ MX 5 mail\n")},
			want: []string{"warning: .*mail.mx.example., which has no A or AAAA"},
			ok:   true,
		},
		{
			rule: "records without an SOA, in the legacy format",
			args: []string{write("fragment.txt", "new.zone.test A 192.0.2.50\n")},
			want: []string{"no SOA record.*eider record add -f "},
			ok:   false,
		},
		{
			rule: "the same with --force",
			args: []string{"--force", filepath.Join(c.Dir, "fragment.txt")},
			want: []string{"no SOA record.*eider record add -f "},
			ok:   false,
		},
		{
			rule: "records without an SOA, in a master file",
			args: []string{write("fragment.zone", "$ORIGIN zone.test.\nnew 60 IN A 192.0.2.50\n")},
			want: []string{"expected an SOA record.*eider record add -f "},
			ok:   false,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			out, err := c.Run(append([]string{"zone", "load", "-c", c.Config}, tt.args...)...)
			assert.Equal(t, tt.ok, err == nil, "zone load returned %v:\n%s", err, out)
			for _, want := range tt.want {
				assert.True(t, matchesPattern(want, out), "no %q in\n%s", want, out)
			}
		})
	}

	out, err := c.Run("zone", "replace", "-c", c.Config, "zone.test", filepath.Join(c.Dir, "fragment.txt"))
	require.Error(t, err, out)
	assert.Contains(t, out, "record add -f")

	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80") // the fragments replaced nothing
	WaitData(t, c.Nodes[0], "www.wide.example.", dns.TypeA, "192.0.2.16")
	WaitData(t, c.Nodes[0], "host.inc.example.", dns.TypeA, "192.0.2.7")

	// A node only includes files from the configured directories. Zones that already exist are
	// logged in one line.
	d := NewCluster(t, 1, nil)
	node := d.Nodes[0]
	require.NoError(t, node.Start("-z", filepath.Join(c.Dir, "inc.example.zone"), "-z", dir))
	testenv.Until(t, "the file is skipped", func() bool { return matchesPattern("zone file skipped.*--include-dir", node.Log()) })
	WaitData(t, node, "four.example.", dns.TypeNS, "ns.elsewhere.example.")

	node.Stop() //nolint:errcheck // the result is irrelevant
	require.NoError(t, node.Start("-z", filepath.Join(c.Dir, "inc.example.zone"), "-z", dir, "--include-dir", filepath.Dir(outside)))
	WaitData(t, node, "host.inc.example.", dns.TypeA, "192.0.2.7")
	testenv.Until(t, "the existing zones are logged", func() bool { return strings.Contains(node.Log(), "zones already exist") })
	log := node.Log()
	assert.Equal(t, 1, strings.Count(log, "already exist"), "want one log line for all existing zones:\n%s", log)
	assert.True(t, matchesPattern("already exist.*zones=5", log), log)
}
