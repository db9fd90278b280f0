package api_test

import (
	"encoding/json"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// identityStep is one input for the CLI and for the API. % stands for a name.
type identityStep struct {
	command            string
	method, path, body string // empty: the command only prepares the next step
	warning, refusal   string
}

var identitySteps = []identityStep{
	{"token add % --role rules --expires 2d", "POST", "tokens", `{"name":"%","role":"rules","life":"2d"}`, "", ""},
	{"token add %", "POST", "tokens", `{"name":"%","role":"admin","life":"never"}`, "", "already exists"},
	{"token add a/%", "POST", "tokens", `{"name":"a/%","role":"admin"}`, "", "invalid token name"},
	{command: "acl add --zone a.test --token % --allow update"},
	{command: "record add %.a.test A 192.0.2.1 --owner token:%"},
	{"token rotate %", "POST", "tokens/%/rotate", `{}`, "", ""},
	{"token rotate % --keep 7d", "POST", "tokens/%/rotate", `{"keep":"7d"}`, "sooner than requested", ""},
	{"token rotate % --keep never", "POST", "tokens/%/rotate", `{"keep":"never"}`, "", "invalid duration"},
	{"token remove %", "DELETE", "tokens/%", "", "token:% still owns 1 record", ""},
	{"token rotate %", "POST", "tokens/%/rotate", `{}`, "", "does not exist"},
	{"token add %", "POST", "tokens", `{"name":"%","role":"admin"}`, "", ""},
	{"user add % --role read", "POST", "people", `{"name":"%","role":"read"}`, "", ""},
	{"user set-role % metrics", "POST", "people/%/role", `{"role":"metrics"}`, "", "valid roles: admin, read, rules"},
	{"user set-role % rules", "POST", "people/%/role", `{"role":"rules"}`, "sees no zones", ""},
	{command: "acl add --zone a.test --user % --allow update"},
	{"user reset %", "POST", "people/%/reset", "", "", ""},
	{"user set-role % read", "POST", "people/%/role", `{"role":"read"}`, "no effect with the role read", ""},
	{"user remove %", "DELETE", "people/%", "", "", ""},
	{"user remove-2fa %", "DELETE", "people/%/factor", "", "", "does not exist"},
	{"user add % --role rules", "POST", "people", `{"name":"%","role":"rules"}`, "", ""},
	{command: "key add %"},
	{command: "record add key.%.a.test A 192.0.2.1 --owner key:%"},
	{"key remove %", "DELETE", "keys/%", "", "key:% still owns 1 record", ""},
}

func TestIdentityChecksAgreeInAllInterfaces(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunEider(t, c, "key", "init-secret", "-c", c.Config)
	require.NoError(t, c.StartAll())
	RunEider(t, c, "cluster", "wait", "-c", c.Config)
	Run(t, c, "zone", "create", "a.test")
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}

	command := func(line, name string) (ok bool, out string, warnings []string) {
		out, err := c.Run(append(strings.Fields(strings.ReplaceAll(line, "%", name)), "-c", c.Config)...)
		for line := range strings.SplitSeq(WithoutTarget(out), "\n") {
			if _, text, ok := strings.Cut(line, "warning: "); ok && !strings.HasPrefix(text, "browsers block") {
				warnings = append(warnings, text)
			}
		}
		return err == nil, out, warnings
	}

	request := func(s identityStep, query string) (ok bool, out string, warnings []string) {
		named := strings.NewReplacer("%", "bob").Replace
		status, out, header := api.DoWithRetry(s.method, "/eider/v1/"+named(s.path)+query, named(s.body))
		var preview struct{ Warnings []struct{ Text string } }
		_ = json.Unmarshal([]byte(out), &preview) // a response has one of the two
		_ = json.Unmarshal([]byte(header.Get("Eider-Warnings")), &warnings)
		for _, w := range preview.Warnings {
			warnings = append(warnings, w.Text)
		}

		return status < 300, out, warnings
	}

	differing := regexp.MustCompile(`(?m)alice|bob|\d+$`) // the names, and the numbers of their rules
	for _, s := range identitySteps {
		var seen []string
		check := func(ok bool, out string, warnings []string) {
			got := differing.ReplaceAllString(strings.Join(warnings, "\n"), "%")
			seen = append(seen, got)

			require.Equal(t, s.refusal == "", ok, "%s, run %d: want the refusal %q:\n%s", s.command, len(seen), s.refusal, out)
			require.Contains(t, out, s.refusal, s.command)
			assert.Equal(t, seen[0], got, s.command)
			assert.Equal(t, s.warning == "", got == "", "%s: warnings %q, want %q", s.command, seen, s.warning)
			assert.Regexp(t, s.warning, got, s.command)
			if len(seen) <= 2 {
				assert.NotContains(t, out, "eider_", "%s: a dry run shows a secret", s.command)
			}
		}

		if s.method == "" {
			check(command(s.command, "alice"))
			check(command(s.command, "bob"))
			continue
		}

		check(command(s.command+" --dry-run", "alice"))
		check(request(s, "?dry_run=1"))
		check(command(s.command, "alice"))
		check(request(s, ""))
	}
}
