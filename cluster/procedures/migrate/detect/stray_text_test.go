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
