package api_test

import (
	"cmp"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

const goodPassword = "correct horse battery"

// signInNewUser creates a user and returns a browser in which that user is signed in.
func signInNewUser(t *testing.T, c *eidertest.Cluster, name, role string) *browser {
	t.Helper()
	var created struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "user", "add", name, "--role", role, "-n", "0", "--json")), &created))
	_, invite, _ := strings.Cut(created.Link, "/ui/#invite=")
	b := &browser{t, map[string]string{}}
	status, text := b.do(c.Nodes[0], "POST", "/eider/v1/session", `{"invite":"`+invite+`","password":"`+goodPassword+`"}`)
	require.Equal(t, http.StatusOK, status, "%s cannot sign in: %d %s", name, status, text)
	return b
}

// secretWord appears in all data that restricted clients must not see.
const secretWord = "confidential"

// Each kind of client requests every route; testdata/who-may.txt has the expected statuses. For a
// client with the role "rules", a hidden zone looks like a missing one, and no response mentions
// it.
func TestRoutePermissions(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, refusingResolver(t))
	n := c.Nodes[0]
	for _, args := range [][]string{
		{"zone", "create", secretWord + ".test"},
		{"record", "add", "www." + secretWord + ".test", "TXT", secretWord},
		{"zone", "create", "gone-" + secretWord + ".test"},
		{"zone", "delete", "gone-" + secretWord + ".test"},
		{"record", "add", "www.zone.test", "A", "192.0.2.1"},
		{"zone", "set", "zone.test", "serial=unixtime", "--reason", secretWord},
	} {
		Run(t, c, append(args, "-n", "0")...)
	}

	reader := signInNewUser(t, c, "bob", "read")
	restricted := signInNewUser(t, c, "carol", "rules")
	anonymous := &browser{T: t, cookies: map[string]string{}}
	signInNewUser(t, c, "alice", "admin")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--user", "carol", "--allow", "update",
		"--name", "www.zone.test", "--type", "A", "-n", "0")
	out := Run(t, c, "token", "add", "robot", "--role", "rules", "-n", "0")
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "robot", "--allow", "update",
		"--name", "www.zone.test", "--type", "A", "--narrow=false", "-n", "0")

	// The role read sees settings, but nothing about access.
	for _, path := range []string{"/eider/v1/changes?all=1", "/eider/v1/zones/zone.test/history?all=1"} {
		_, text := reader.do(n, "GET", path, "")
		assert.Contains(t, text, `"kind":"setting"`, path)
		assert.NotContains(t, text, "robot", path)
		assert.NotContains(t, text, "carol", path)
	}

	query := map[string]string{ // required query parameters by route
		"/api/v1/servers/{server}/search-data": "?q=*&max=1000",
		"/eider/v1/zones/{zone}/diff":          "?from=1",
		"/eider/v1/zones/{zone}/rollback":      "?serial=1",
		"/eider/v1/lookup":                     "?name=www.{zone}.&type=TXT",
		"/eider/v1/replacements":               "?old=" + secretWord + "&new=other",
		"/eider/v1/may":                        "?name=www.{zone}.&type=A",
		"/eider/v1/changes":                    "?diff=1&all=1",
		"/eider/v1/zones/{zone}/history":       "?diff=1&all=1",
	}

	body := map[string]string{
		"POST /eider/v1/changes": `{"ops":[{"do":"replace","name":"www.{zone}.","type":"A",` +
			`"records":["192.0.2.1"]}],"expect":[{"name":"www.{zone}.","type":"A","records":["192.0.2.1"]}]}`,
		"PATCH /api/v1/servers/{server}/zones/{zone}": `{"rrsets":[{"changetype":"REPLACE","name":"www.{zone}.",` +
			`"type":"A","ttl":3600,"records":[{"content":"192.0.2.1"}]}]}`,
	}

	var lines []string
	routes := APIContractOf(t, n).Paths
	for _, pattern := range slices.Sorted(maps.Keys(routes)) {
		for _, method := range slices.Sorted(maps.Keys(routes[pattern])) {
			method = strings.ToUpper(method)
			if (pattern == "/eider/v1/session" && method != "GET") || pattern == "/eider/v1/watch" {
				continue // these change the session or never finish
			}
			q := query[pattern]
			if method != "GET" && pattern == "/eider/v1/changes" {
				q = ""
			}

			request := func(do func(method, path, body string) (int, string), zone string) (int, string) {
				replacer := strings.NewReplacer("{zone}", zone, "{server}", "localhost", "{act}", "leave", "{kind}",
					"X-A", "{id}", "1", "{name}", "none", "{view}", "none", "{ip}", "10.0.0.0", "{prefixlen}", "8")
				return do(method, replacer.Replace(pattern+q), strings.ReplaceAll(cmp.Or(body[method+" "+pattern], "{}"), "{zone}", zone))
			}

			asBrowser := func(b *browser) func(method, path, body string) (int, string) {
				return func(method, path, body string) (int, string) { return b.do(n, method, path, body) }
			}
			asToken := func(method, path, body string) (int, string) {
				status, text, _ := APIClient{T: t, Node: n, Token: token}.Do(method, path, body)
				return status, text
			}

			row := []string{method + " " + pattern}
			status, _ := request(asBrowser(reader), "zone.test")
			row = append(row, fmt.Sprint("read=", status))
			for _, client := range []struct {
				name string
				do   func(method, path, body string) (int, string)
			}{{name: "rules", do: asBrowser(restricted)}, {name: "token", do: asToken}} {
				status, text := request(client.do, "zone.test")
				assert.NotContains(t, text, secretWord, "%s %s, %s", method, pattern, client.name)
				if status == http.StatusForbidden && !strings.Contains(pattern, "/account/") {
					assert.Contains(t, text, "alice or the operator of the nodes can grant the permission", "%s %s, %s", method, pattern,
						client.name)
				}
				if !strings.Contains(pattern+q+body[method+" "+pattern], "{zone}") {
					row = append(row, fmt.Sprintf("%s=%d", client.name, status))
					continue
				}

				hidden, hiddenBody := request(client.do, secretWord+".test")
				absent, absentBody := request(client.do, "nowhere.test")
				normalized := strings.ReplaceAll(hiddenBody, secretWord+".test", "nowhere.test")
				assert.Equal(t, absent, hidden, "%s %s, %s: hidden zone: %s\nmissing zone: %s", method, pattern, client.name, hiddenBody,
					absentBody)
				if strings.Contains(pattern, "{zone}") {
					assert.Equal(t, absentBody, normalized, "%s %s, %s", method, pattern, client.name)
				}
				row = append(row, fmt.Sprintf("%s=%d,%d", client.name, status, hidden))
			}

			status, _ = request(asBrowser(anonymous), "zone.test")
			lines = append(lines, strings.Join(append(row, fmt.Sprint("nobody=", status)), " "))
		}
	}

	got := strings.Join(lines, "\n") + "\n"
	file := filepath.Join("testdata", "who-may.txt")
	if os.Getenv("UPDATE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(got), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, string(want), got, "permissions differ from %s; if that is intended, run this test with UPDATE=1", file)
}

// A restricted token gets watch events only for the zones in its rules, and no statistics about
// other zones.
func TestWatchWithRestrictedToken(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", secretWord+".test", "-n", "0")
	Run(t, c, "token", "add", "all", "-n", "0")
	out := Run(t, c, "token", "add", "robot", "--role", "rules", "-n", "0")
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "robot", "--allow", "update", "-n", "0")
	events, _ := (&NativeAPI{Token: token}).Watch(t, c.Nodes[0], "")
	last := ""
	e := NextEvent(t, events, "nodes", &last)
	assert.Contains(t, e.Data, `"zones":0`, "unexpected nodes event")
	assert.Contains(t, e.Data, `"leader":"0"`, "unexpected nodes event")
	Run(t, c, "record", "add", "www."+secretWord+".test", "A", "192.0.2.1", "-n", "0")
	Run(t, c, "record", "add", "www.zone.test", "A", "192.0.2.1", "-n", "0")
	e = NextEvent(t, events, "change", &last)
	assert.Contains(t, e.Data, `"zone":"zone.test."`, "unexpected change event")
}
