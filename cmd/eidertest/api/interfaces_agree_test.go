package api_test

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// zoneInterfaces tests that the CLI, admin lines and the HTTP API read and change zones in the same
// way.
type zoneInterfaces struct {
	c   *eidertest.Cluster
	api APIClient
}

func TestInterfacesAgree(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	zi := &zoneInterfaces{c, APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}}
	t.Run("the DS record of a local zone belongs to its parent", zi.testDS)
	t.Run("an RRset has the TTL of its first record", zi.testTTL)
	t.Run("a load stops at the first refused record", zi.testRefusedLoad)
	t.Run("a dry run predicts the change", zi.testDryRun)
	t.Run("a rollback preserves case", zi.testCase)
}

// nativeRequest sends a request to the native API, checks the status and returns the body.
func (zi *zoneInterfaces) nativeRequest(t *testing.T, status int, method, path, body string, headers ...string) string {
	t.Helper()
	zi.api.T = t
	got, response, _ := zi.api.DoWithRetry(method, "/eider/v1/"+path, body, headers...)
	require.Equal(t, status, got, "%s %s %s: %d %s", method, path, body, got, response)
	return response
}

// changeResponse is the API's response to a change.
type changeResponse struct {
	Zones []struct {
		Zone   string
		Serial uint32
	}
	Diff []struct {
		Removed, Added int
		Changes        []struct {
			Sign, Owner, Type, RData string
			TTL                      uint32
		}
	}
}

func (zi *zoneInterfaces) change(t *testing.T, path, body string, headers ...string) (result changeResponse) {
	t.Helper()
	require.NoError(t, json.Unmarshal([]byte(zi.nativeRequest(t, 200, "POST", path, body, headers...)), &result))
	return result
}

const childZoneDS = "12345 13 2 3F4A6D1A9A0E3A1B5C6D7E8F90123456789ABCDEF0123456789ABCDEF0123456"

// DS records belong to the parent zone (RFC 4035 section 2.4).
func (zi *zoneInterfaces) testDS(t *testing.T) {
	Run(t, zi.c, "zone", "create", "sub.zone.test", "--ns", "ns1.zone.test")
	Run(t, zi.c, "record", "add", "sub.zone.test", "300", "DS", childZoneDS)
	require.Len(t, zi.c.Nodes[0].Data("sub.zone.test.", dns.TypeDS), 1)
	for _, args := range []string{"record list sub.zone.test DS", "record list Sub.Zone.Test DS --zone zone.test"} {
		assert.Contains(t, Run(t, zi.c, strings.Fields(args)...), "12345 13 2", "eider %s", args)
	}
	WantLine(t, zi.c.Nodes[0], "TTL: sub.zone.test 301 DS", "OK")
	parent := zi.change(t, "changes?dry_run=1", `{"ops":[{"do":"delete","name":"sub.zone.test.","type":"DS"}]}`)
	require.Len(t, parent.Zones, 1)
	require.Equal(t, "zone.test.", parent.Zones[0].Zone)
	etag := fmt.Sprintf(`"%d"`, parent.Zones[0].Serial-1)
	zi.nativeRequest(t, 200, "POST", "changes?dry_run=1", `{"ops":[{"do":"delete","name":"sub.zone.test.","type":"DS"}]}`, "If-Match", etag)
	for _, dry := range []string{"", "?dry_run=1"} {
		refusal := zi.nativeRequest(t, 412, "POST", "changes"+dry,
			`{"ops":[{"do":"delete","name":"sub.zone.test.","type":"DS"}],"expect":[{"name":"sub.zone.test.","type":"DS","records":[]}]}`)
		assert.Contains(t, refusal, "12345 13 2", "response to the failed precondition")
		assert.Contains(t, refusal, `"by":"`, "response to the failed precondition")
	}
}

// An RRset has one TTL (RFC 2181 section 5.2). Its records are not adjacent and differ in case, and
// padding makes some files too large for one change.
func (zi *zoneInterfaces) testTTL(t *testing.T) {
	text := func(padding int) string {
		var b strings.Builder
		fmt.Fprint(&b, "set 700 A 192.0.2.1\n")
		for i := range padding {
			fmt.Fprintf(&b, "n%d 60 TXT \"%d\"\n", i, i)
		}
		return b.String() + "SET 900 A 192.0.2.2\nother 60 A 192.0.2.3\nset 60 A 192.0.2.4\n"
	}
	fullZone := func(padding, serial int) string {
		return fmt.Sprintf("$TTL 300\n@ SOA ns h %d 3600 600 86400 60\n@ NS ns\nns A 192.0.2.1\n%s", serial, text(padding))
	}
	file := filepath.Join(zi.c.Dir, "ttl.zone")
	load := func(verb string) func(zone, text string) {
		return func(zone, text string) {
			require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
			if verb == "load" {
				Run(t, zi.c, "zone", "load", zone+"="+file)
				return
			}
			Run(t, zi.c, "zone", "replace", zone, file)
		}
	}
	for i, tt := range []struct {
		name   string
		merges bool // adds records to an existing zone
		do     func(zone, text string)
	}{
		{"zone load", false, load("load")},
		{"zone replace", false, load("replace")},
		{"import?mode=replace", false, func(zone, text string) { zi.nativeRequest(t, 200, "POST", "zones/"+zone+"/import", text) }},
		{"import?mode=merge", true, func(zone, text string) { zi.nativeRequest(t, 200, "POST", "zones/"+zone+"/import?mode=merge", text) }},
		{"record add -f", true, func(zone, text string) {
			require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
			Run(t, zi.c, "record", "add", "-f", file, "--zone", zone)
		}},
	} {
		for _, padding := range []int{0, 1500} {
			zone := fmt.Sprintf("t%d-%d.test", i, padding)
			Run(t, zi.c, "zone", "create", zone, "--ns", "ns1.zone.test")
			if tt.merges {
				tt.do(zone, text(padding))
			} else {
				tt.do(zone, fullZone(padding, 5))
			}
			out := Run(t, zi.c, "record", "list", "set."+zone, "A")
			assert.Equal(t, 3, strings.Count(out, "\t700\t"), "%s with %d other records", tt.name, padding)
		}
	}
}

// If the first names of a zone are invalid, almost nothing of it is proposed.
func (zi *zoneInterfaces) testRefusedLoad(t *testing.T) {
	var b strings.Builder
	fmt.Fprint(&b, "@ 300 SOA ns h 1 3600 600 86400 60\n@ 300 NS ns\nns 300 A 192.0.2.1\na 300 CNAME ns\na 300 A 192.0.2.1\n")
	for i := range 30_000 {
		fmt.Fprintf(&b, "n%d 60 TXT \"%040d\"\n", i, i)
	}
	file := filepath.Join(zi.c.Dir, "refused.zone")
	require.NoError(t, os.WriteFile(file, []byte(b.String()), 0o644))
	Run(t, zi.c, "zone", "create", "refused.test", "--ns", "ns1.zone.test")
	index := func() int {
		out := Run(t, zi.c, "record", "list", "ns1.zone.test", "A", "--show-index")
		n, err := strconv.Atoi(regexp.MustCompile(`index[= ](\d+)`).FindStringSubmatch(out)[1])
		require.NoError(t, err)
		return n
	}
	for _, tt := range []struct {
		name string
		do   func()
	}{
		{"zone load", func() { _, _ = zi.c.Run("zone", "load", "refused.test="+file, "-c", zi.c.Config) }},
		{"zone replace", func() { _, _ = zi.c.Run("zone", "replace", "refused.test", file, "-c", zi.c.Config) }},
		{"import", func() { zi.nativeRequest(t, 422, "POST", "zones/refused.test/import", b.String()) }},
	} {
		before := index()
		tt.do()
		n := index() - before
		assert.LessOrEqual(t, n, 20, "%s: %d log entries for a zone whose first names are invalid", tt.name, n)
	}
}

// A dry run in a signed zone includes the signatures that would be removed and added.
func (zi *zoneInterfaces) testDryRun(t *testing.T) {
	const text = "@ 300 SOA ns h 1 3600 600 86400 60\n@ 300 NS ns\nns 300 A 192.0.2.1\nwww 300 A 192.0.2.2\ngone 300 A 192.0.2.3\n"
	Run(t, zi.c, "zone", "create", "signed.test", "--ns", "ns1.zone.test")
	zi.nativeRequest(t, 200, "POST", "zones/signed.test/import", text)
	Run(t, zi.c, "zone", "set", "signed.test", "dnssec=on")
	testenv.Until(t, "the zone is signed", func() bool {
		return strings.Contains(Run(t, zi.c, "record", "list", "www.signed.test"), "RRSIG")
	})

	tests := []struct{ path, body string }{
		{
			path: "changes",
			body: `{"ops":[{"do":"replace","name":"www.signed.test.","type":"A","ttl":77,"records":["192.0.2.2"]},{"do":"delete",` +
				`"name":"gone.signed.test.","type":"A"},{"do":"add","name":"new.signed.test.","type":"A","records":["192.0.2.9"]}]}`,
		},
		{path: "zones/signed.test/import", body: strings.ReplaceAll(text, "192.0.2.2", "192.0.2.22")},
		{path: "zones/signed.test/import?mode=merge", body: "www 500 A 192.0.2.33\n"},
		{path: "zones/signed.test/rollback?serial=1"},
	}

	for _, tt := range tests {
		separator := "?"
		if strings.Contains(tt.path, "?") {
			separator = "&"
		}
		predicted := zi.change(t, tt.path+separator+"dry_run=1", tt.body)
		applied := zi.change(t, tt.path, tt.body)

		assert.Equal(t, fmt.Sprintf("%+v", applied), fmt.Sprintf("%+v", predicted), tt.path)
		require.Len(t, applied.Diff, 1, tt.path)
		assert.GreaterOrEqual(t, len(applied.Diff[0].Changes), 3, tt.path)
	}
}

func (zi *zoneInterfaces) testCase(t *testing.T) {
	Run(t, zi.c, "zone", "create", "letters.test", "--ns", "ns1.zone.test")
	_, serial, _ := strings.Cut(WantLine(t, zi.c.Nodes[0], "ADD: MiXed.letters.test A 192.0.2.1", "OK"), "serial=")
	serial = strings.Fields(serial)[0]
	for _, tt := range []struct {
		name     string
		rollback func()
	}{
		{"zone rollback", func() { Run(t, zi.c, "zone", "rollback", "letters.test", serial) }},
		{"rollback over HTTP", func() { zi.change(t, fmt.Sprintf("zones/letters.test/rollback?serial=%s", serial), "") }},
	} {
		WantLine(t, zi.c.Nodes[0], "REMOVE: mixed.letters.test A", "OK")
		WantLine(t, zi.c.Nodes[0], "ADD: mixed.letters.test A 192.0.2.2", "OK")
		WantLine(t, zi.c.Nodes[0], "REMOVE: mixed.letters.test A", "OK")
		tt.rollback()
		out := Run(t, zi.c, "record", "list", "mixed.letters.test")
		assert.True(t, strings.HasPrefix(out, "MiXed."), "%s: listed %s, want the name MiXed in its original case", tt.name, out)
	}
	Run(t, zi.c, "zone", "delete", "letters.test")
	Run(t, zi.c, "zone", "undelete", "letters.test")
	out := Run(t, zi.c, "record", "list", "mixed.letters.test")
	assert.True(t, strings.HasPrefix(out, "MiXed."), "undelete: %s", out)
}
