package detect

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

const (
	prompt        = "root@ns1:~# cat file\n"
	secondaryZone = `zone "z.test" { type secondary; masters { 192.0.2.1; }; };` + "\n"
)

// readWithPart reads a configuration that may include the file "part", and returns its plan as text.
func readWithPart(t *testing.T, file, text, part string, ignore ...string) string {
	t.Helper()
	dir := plantest.Write(t, map[string]string{file: text, "part": part})
	p, err := Read(filepath.Join(dir, file), "", plan.Options{Ignore: ignore})
	return plantest.Text(p, err, dir)
}

func TestStrayTextHidesNoStatement(t *testing.T) {
	const strayPrompt = `stray word "root@ns1:~" before the `
	for name, tt := range map[string]struct{ file, text, part, want string }{
		"at the top level":  {file: "named.conf", text: prompt + "options { };", want: strayPrompt + `"options" statement in line 2`},
		"several words":     {file: "named.conf", text: "$ cat file\n" + secondaryZone, want: `stray word "$"`},
		"before an include": {file: "named.conf", text: prompt + `include "part";`, want: strayPrompt + `"include"`},
		"at the end":        {file: "named.conf", text: secondaryZone + prompt, want: `unknown top-level statement "root@ns1:~"`},
		"in an included file": {
			file: "named.conf", text: `include "part";`, part: prompt + secondaryZone, want: "part:1:1: " + strayPrompt,
		},
		"in a view":             {file: "named.conf", text: `view v { include "part"; };`, part: prompt + secondaryZone, want: strayPrompt},
		"in the options":        {file: "named.conf", text: "options { " + prompt + "allow-query { none; }; };", want: strayPrompt},
		"an option out of line": {file: "named.conf", text: "allow-query { none; };", want: `unknown top-level statement "allow-query"`},
		"zones of PowerDNS": {
			file: "pdns.conf", text: "launch=bind\nbind-config=DIR/part", part: prompt + secondaryZone, want: strayPrompt,
		},
		"Knot DNS": {file: "knot.conf", text: "zone:\n" + prompt + "  - domain: z.test\n", want: `unexpected "~"`},
		"NSD":      {file: "nsd.conf", text: "zone:\n name: a.test\nzone:\n" + prompt + " name: z.test\n", want: "stray text"},
	} {
		t.Run(name, func(t *testing.T) {
			got := readWithPart(t, tt.file, tt.text, tt.part)

			assert.Contains(t, got, "ERROR ")
			assert.Contains(t, got, tt.want)
		})
	}
}

func TestOnlyAWholeStatementCanBeIgnored(t *testing.T) {
	const unknown = "lwres { view v; };\n" + secondaryZone
	assert.Contains(t, readWithPart(t, "named.conf", unknown, ""), "`--ignore lwres`")
	assert.Contains(t, readWithPart(t, "named.conf", unknown, "", "lwres"), "`lwres` in the configuration is ignored because of --ignore")

	assert.Contains(t, readWithPart(t, "named.conf", "lwres "+secondaryZone, "", "lwres"), "delete the text up to that statement")
}

func TestFileInABlockHasNoTopLevelStatements(t *testing.T) {
	got := readWithPart(t, "named.conf", `acl a { include "part"; };`+secondaryZone, "10.0.0.0/8; ! key k;")

	assert.NotContains(t, got, "ERROR")
}

func TestIncludeOfNSDMayListAlternatives(t *testing.T) {
	got := readWithPart(t, "nsd.conf", `include: "{none,part}*"`, "zone:\n name: z.test\n request-xfr: 192.0.2.1 NOKEY\n")

	assert.Contains(t, got, "z.test.")
}

func TestSynthesizedRecordsCloseNoZone(t *testing.T) {
	const zone = `zone "z.test" { type primary; file "z"; plugin query "/usr/lib/bind/synthrecord.so" { prefix "a-"; }; };`
	dir := plantest.Write(t, map[string]string{"named.conf": zone})

	p, err := Read(filepath.Join(dir, "named.conf"), "", plan.Options{})

	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	assert.Zero(t, p.Zones[0].Closed)
	assert.Contains(t, plantest.Text(p, nil, dir), "the records that the plugin synthrecord synthesizes")
}

func TestKnownNameCanBeAStrayWord(t *testing.T) {
	const restriction = "allow-query { 10.0.0.0/8; };"
	for _, text := range []string{
		"server\noptions { " + restriction + " };",
		"logging options { " + restriction + " };",
		"view\n" + secondaryZone,
		"key " + secondaryZone,
		"options { tls\n" + restriction + " };",
		"options { notify " + restriction + " };",
		"zone \"a.test\" { type primary; file \"z\"; notify\n" + restriction + " };",
	} {
		assert.Contains(t, readWithPart(t, "named.conf", text, ""), "stray word", text)
	}
}

func TestKnownNameCanBeAnArgument(t *testing.T) {
	for _, text := range []string{
		"options { session-keyname key; };",
		"options { dnstap-output\nfile \"log\"; listen-on\nport 53 { any; }; disable-algorithms zone { RSASHA1; }; };",
		`key zone { algorithm hmac-sha256; secret "c2VjcmV0"; };`,
		"acl options { any; };",
		"view zone IN { " + secondaryZone + " };",
		"zone \"a.test\" { type\nforward; };",
		`primaries notify { 192.0.2.1; }; options { also-notify { notify key "k"; }; };`,
	} {
		assert.NotContains(t, readWithPart(t, "named.conf", text, ""), "ERROR", text)
	}
}

func TestNameWithStrayCharactersIsRefused(t *testing.T) {
	for _, stray := range []string{"\u00a0+", "+", "\ufeff", "\u200b"} {
		for file, text := range map[string]string{
			"named.conf": "options {\n " + stray + "allow-query { none; }; };",
			"knot.conf":  "zone:\n  - domain: z.test\n    " + stray + "module: mod-queryacl/q\n",
			"nsd.conf":   "server:\n moon-phase: full\n " + stray + "zone:\n name: z.test\n",
			"pdns.conf":  "launch=bind\n " + stray + "disable-axfr=yes\n",
		} {
			assert.Contains(t, readWithPart(t, file, text, ""), "invalid option name", text)
		}
	}

	assert.Contains(t, readWithPart(t, "named.conf", "options { \u00a0allow-query { none; }; };", ""), `"\u00a0allow-query"`)
	assert.Contains(t, readWithPart(t, "named.conf", "+options { };", "", "+options"), "invalid option name")
	assert.Contains(t, readWithPart(t, "pdns.conf", "launch=bind\n$ disable-axfr=yes\n", ""), "invalid option name")
}

func TestStrayLineEndsNoSectionOfKnot(t *testing.T) {
	for stray, want := range map[string]string{
		"comment: x": "outside any section",
		"Output:":    `unknown section "Output"`,
		"zones:":     `unknown section "zones"`,
		"root@ns1:":  "invalid option name",
		"log:":       `does not belong in the section "log"`,
		"zone:":      "belongs to no item",
	} {
		text := "zone:\n  - domain: z.test\n" + stray + "\n    module: mod-queryacl/q\n"
		assert.Contains(t, readWithPart(t, "knot.conf", text, ""), want, stray)
	}

	assert.NotContains(t, readWithPart(t, "knot.conf", "moon:\n  phase: full\n", "", "moon"), "ERROR")
}
