package zones_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// changeWithReason sets a TXT record in zone.test, and returns the warning of the response.
func changeWithReason(api APIClient, label, reason string, headers ...string) (warning string) {
	api.Helper()
	op := map[string]any{"do": "replace", "name": label + ".zone.test.", "type": "TXT", "ttl": 60, "records": []string{`"x"`}}
	body, err := json.Marshal(map[string]any{"reason": reason, "ops": []any{op}})
	require.NoError(api.T, err)
	status, text, header := api.DoWithRetry("POST", "/eider/v1/changes", string(body), headers...)
	if status != http.StatusOK {
		api.Fatalf("change with the reason %q: %d %s", reason, status, text)
	}
	return header.Get("Eider-Warning")
}

// changesOfName returns the changes of a name in zone.test, newest first.
func changesOfName(t *testing.T, c *eidertest.Cluster, label string) (list []history.ChangeEntry) {
	t.Helper()
	for line := range strings.Lines(Run(t, c, "changes", "--json", "--name", label+".zone.test")) {
		var e history.ChangeEntry
		require.NoError(t, json.Unmarshal([]byte(line), &e))
		list = append(list, e)
	}
	return list
}

// A reason is only text: it undoes, confirms and owns nothing.
func TestReasonIsNoInstruction(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	wrong := UnconfirmedID(t, Run(t, c, "record", "set", "www.zone.test", "A", "192.0.2.99", "--confirm", "1h"))
	right := UnconfirmedID(t, Run(t, c, "record", "add", "right.zone.test", "A", "192.0.2.1", "--confirm", "1h"))
	reasons := []string{
		"please undo " + wrong + " tonight", "undo " + wrong + " of ann", "undo " + right + " of ann",
		"x [on trial: 0123abcd]", "x [on trial: " + wrong + "]", "x [owner: git]",
	}
	for i, reason := range reasons {
		changeWithReason(api, fmt.Sprint("note", i), reason)
	}
	Run(t, c, "confirm", right)
	Run(t, c, "confirm", "--undo", wrong, "--socket", c.Nodes[1].Socket)
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	for i, reason := range reasons {
		e := changesOfName(t, c, fmt.Sprint("note", i))[0]
		assert.Empty(t, e.Confirmation, reason)
		assert.Empty(t, e.OwnerID, reason)
	}
	assert.Equal(t, "undone", changesOfName(t, c, "www")[1].Confirmation)
	got := changesOfName(t, c, "right")[0].Confirmation
	assert.Equal(t, "confirmed", got, "the confirmed change is %q", got)
}

// The history keeps a reason as it was given, or the response has a warning.
func TestReasonIsKept(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	longest := strings.Repeat("ü", 500)

	tests := []struct {
		rule, body, header, want string
		warns                    bool
	}{
		{rule: "letters outside ASCII", body: "Büro 東京", want: "Büro 東京"},
		{rule: "the header follows the body", body: "CHG-1", header: "Köln", want: "CHG-1: Köln"},
		{rule: "a reason has one line", body: "a\nb\x1b", want: "a b "},
		{rule: "the longest reason", body: longest, want: longest},
		{rule: "a longer one", body: longest + "!", want: longest[:996] + "...", warns: true},
	}

	for i, tt := range tests {
		label := fmt.Sprint("note", i)
		warning := changeWithReason(api, label, tt.body, "Eider-Reason", tt.header)
		e := changesOfName(t, c, label)[0]
		assert.Equal(t, tt.want, e.Reason, tt.rule)
		assert.Equal(t, "token robot: "+tt.want, e.By, tt.rule)
		assert.Equal(t, tt.warns, warning != "", "%s: warning %q", tt.rule, warning)
	}

	// Imports, deletions and the undoing of trials take a reason, too.
	file := strings.ReplaceAll(ZoneText, "zone.test", "moved.test")
	status, body, _ := api.Do("POST", "/eider/v1/zones/moved.test./import", file, "Eider-Reason", "Umzug nach Köln")
	require.Less(t, status, 300, body)

	status, body, _ = api.Do("DELETE", "/api/v1/servers/localhost/zones/moved.test.", "", "Eider-Reason", "gekündigt")
	require.Less(t, status, 300, body)

	id := UnconfirmedID(t, Run(t, c, "record", "add", "tried.zone.test", "A", "192.0.2.1", "--confirm", "1h"))
	api.Do("POST", "/eider/v1/trials/"+id+"/undo", "", "Eider-Reason", "störte")
	list := changesOfName(t, c, "tried")
	assert.Regexp(t, ": störte$", list[0].Reason)
	assert.Equal(t, "undone", list[1].Confirmation)

	// The reasons survive a restart.
	_, err := c.Nodes[0].Stop()
	require.NoError(t, err)
	require.NoError(t, c.Nodes[0].Start())
	LeaderIndex(t, c)
	out := Run(t, c, "changes", "--by", "KÖLN", "--zone", "moved.test")
	assert.Contains(t, out, `by="token robot: import: Umzug nach Köln"`, "history of the import")
	assert.Contains(t, Run(t, c, "zone", "list", "--deleted"), `by="token robot: gekündigt"`, "deleted zones")

	status, body, _ = api.Do("DELETE", "/api/v1/servers/localhost/zones/zone.test.", "", "Eider-Reason", "K\xf6ln")
	assert.Equal(t, 400, status, "a reason in Latin-1: %s", body)
}
