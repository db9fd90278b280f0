package api_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
)

// comparedRequest is a request from a table file, with Eider's intended deviation from PowerDNS, if
// any.
type comparedRequest struct {
	position     string // file and line
	rule         string // name of the test case
	zone         string // zone of the test case; empty before the first case
	method, path string
	accept, body string
	reason       string // why Eider responds differently
	status       int    // Eider's status; 0 if only the body differs
	want         string // substring of Eider's body
}

// readComparedRequests parses a table file with these kinds of lines:
//
//	== NAME                  starts a test case with its own zone, {z}
//	METHOD PATH BODY         a request; METHOD+json also accepts only JSON
//	~ STATUS [`TEXT`] WHY    Eider deviates on the previous request; STATUS = means the same
//	# COMMENT
//
// A line that starts with a tab continues the previous one.
func readComparedRequests(t *testing.T, path string) (list []comparedRequest) {
	t.Helper()
	text, err := os.ReadFile(path)
	require.NoError(t, err)
	rule := ""
	zone := ""
	cases := 0
	lines := strings.Split(string(text), "\n")

	for i := 0; i < len(lines); i++ {
		line := lines[i]
		position := fmt.Sprintf("%s:%d", path, i+1)
		for ; i+1 < len(lines) && strings.HasPrefix(lines[i+1], "\t"); i++ {
			line += lines[i+1][1:]
		}

		switch {
		case strings.TrimSpace(line) == "" || line[0] == '#':
		case strings.HasPrefix(line, "== "):
			cases++
			rule = line[3:]
			zone = fmt.Sprintf("c%d.test.", cases)
			list = append(list, comparedRequest{
				position: position, rule: rule, zone: zone, method: "POST", path: "/zones?rrsets=false",
				body: `{"name":"` + zone + `","kind":"Native","nameservers":["ns1.example.net."]}`,
			})

		case line[0] == '~':
			status, why, _ := strings.Cut(strings.TrimSpace(line[1:]), " ")
			last := &list[len(list)-1]
			if status != "=" {
				last.status, err = strconv.Atoi(status)
				require.NoError(t, err)
			}
			if strings.HasPrefix(why, "`") {
				last.want, why, _ = strings.Cut(why[1:], "`")
				last.want = strings.ReplaceAll(last.want, "{z}", zone)
			}
			last.reason = strings.TrimSpace(why)
			require.NotEmpty(t, last.reason, "%s: the deviation has no reason", position)

		default:
			line = strings.ReplaceAll(line, "{z}", zone)
			method, rest, _ := strings.Cut(line, " ")
			r := comparedRequest{position: position, rule: rule, zone: zone}
			r.path, r.body, _ = strings.Cut(rest, " ")
			var jsonWanted bool
			r.method, jsonWanted = strings.CutSuffix(method, "+json")
			if jsonWanted {
				r.accept = "application/json"
			}
			list = append(list, r)
		}
	}

	return list
}

// comparedResponse is the response of one server.
type comparedResponse struct {
	status      int
	contentType string
	body        string
}

// comparedServer is the API of PowerDNS or of Eider.
type comparedServer struct {
	url, key string
	id       *string // key ID from the latest response with one; replaces {key} in requests
}

func (s comparedServer) send(r *comparedRequest) (response comparedResponse, err error) {
	path := "/api/v1/servers/localhost" + r.path
	if strings.HasPrefix(r.path, "/api") {
		path = r.path
	}
	req, err := http.NewRequest(r.method, s.url+strings.ReplaceAll(path, "{key}", *s.id),
		strings.NewReader(strings.ReplaceAll(r.body, "{key}", *s.id)))
	if err != nil {
		return response, err
	}

	req.Header.Set("X-API-Key", s.key)
	if r.accept != "" {
		req.Header.Set("Accept", r.accept)
	}
	client := http.Client{Timeout: eidertest.Patience}
	res, err := client.Do(req)
	if err != nil {
		return response, err
	}
	defer res.Body.Close()

	b, err := io.ReadAll(res.Body)
	if m := pdnsKeyIDPattern.FindSubmatch(b); m != nil {
		*s.id = string(m[1])
	}
	return comparedResponse{status: res.StatusCode, contentType: res.Header.Get("Content-Type"), body: string(b)}, err
}

// serverSpecificMembers lists the JSON members whose values may differ between the servers.
var serverSpecificMembers = []string{
	"serial", "edited_serial", "notified_serial", "last_check", "dnskey", "ds", "privatekey", "modified_at", "url",
}

// soaSerialPattern captures the fields before and after the serial of an SOA record.
var soaSerialPattern = regexp.MustCompile(`^(\S+ \S+) \d+( \d+ \d+ \d+ \d+)$`)

// normalizeJSON masks server-specific values in a decoded body and sorts its arrays.
func normalizeJSON(v any) any {
	switch v := v.(type) {
	case map[string]any:
		for name, value := range v {
			v[name] = normalizeJSON(value)
		}
		if _, isZone := v["soa_edit_api"]; isZone {
			delete(v, "presigned") // only newer PowerDNS releases have these
			delete(v, "type")
		}
		if _, isRecord := v["disabled"]; isRecord {
			delete(v, "modified_at") // likewise
		}
		for _, name := range serverSpecificMembers {
			if _, exists := v[name]; exists {
				v[name] = "..."
			}
		}
		if _, isNumber := v["id"].(float64); isNumber {
			v["id"] = "..."
		}
		if content, ok := v["content"].(string); ok {
			v["content"] = soaSerialPattern.ReplaceAllString(content, "$1 ...$2")
		}
		return v
	case []any:
		for i := range v {
			v[i] = normalizeJSON(v[i])
		}
		slices.SortFunc(v, func(a, b any) int { return strings.Compare(asJSON(a), asJSON(b)) })
		return v
	}
	return v
}

func asJSON(v any) string {
	b, _ := json.Marshal(v) // v was decoded from JSON
	return string(b)
}

// diff describes how two responses differ, or returns "" if they are equivalent. Error texts
// are not compared.
func (r comparedResponse) diff(b comparedResponse) string {
	if r.status != b.status {
		return "different status"
	}
	if r.status >= 300 {
		return ""
	}
	if r.contentType != b.contentType && !(r.contentType == "" || b.contentType == "") &&
		strings.Split(r.contentType, ";")[0] != strings.Split(b.contentType, ";")[0] {
		return "different Content-Type"
	}

	if r.contentType != "application/json" {
		return ""
	}
	var x, y any
	if json.Unmarshal([]byte(r.body), &x) != nil || json.Unmarshal([]byte(b.body), &y) != nil {
		return "invalid JSON"
	}
	return diffJSON("", normalizeJSON(x), normalizeJSON(y))
}

// diffJSON describes the differences between a value from PowerDNS (a) and one from Eider (b).
func diffJSON(path string, a, b any) string {
	if x, ok := a.(map[string]any); ok {
		if y, ok := b.(map[string]any); ok {
			return diffJSONObjects(path, x, y)
		}
	}
	if x, ok := a.([]any); ok {
		if y, ok := b.([]any); ok {
			return strings.Join(append(itemsOnlyIn("PowerDNS", path, x, y), itemsOnlyIn("Eider", path, y, x)...), "; ")
		}
	}

	if asJSON(a) != asJSON(b) {
		return fmt.Sprintf("%s is %s, but %s in PowerDNS", path, asJSON(b), asJSON(a))
	}
	return ""
}

func diffJSONObjects(path string, theirs, ours map[string]any) string {
	var out []string
	for name := range theirs {
		if _, exists := ours[name]; !exists {
			out = append(out, path+"."+name+" is missing")
		} else if d := diffJSON(path+"."+name, theirs[name], ours[name]); d != "" {
			out = append(out, d)
		}
	}
	for name := range ours {
		if _, exists := theirs[name]; !exists {
			out = append(out, path+"."+name+" exists only in Eider")
		}
	}

	slices.Sort(out)
	return strings.Join(out, "; ")
}

// itemsOnlyIn describes the items of a server that the other one lacks.
func itemsOnlyIn(server, path string, items, otherItems []any) (out []string) {
	for _, item := range items {
		if !slices.ContainsFunc(otherItems, func(other any) bool { return asJSON(item) == asJSON(other) }) {
			out = append(out, fmt.Sprintf("%s contains %s only in %s", path, asJSON(item), server))
		}
	}
	return out
}

// PowerDNS and Eider return the same responses to the same requests, except where the table gives a
// reason.
func TestAPIMatchesPowerDNS(t *testing.T) {
	t.Parallel()
	compareWithPowerDNS(t, "gsqlite3", "gsqlite3-dnssec=yes\n", "testdata/powerdns/requests.txt")
}

// The same holds for requests about views, which PowerDNS supports since 5.0.
func TestAPIMatchesPowerDNSViews(t *testing.T) {
	t.Parallel()
	path, err := otherservers.PowerDNS.Path()
	if errors.Is(err, otherservers.ErrMissing) {
		t.Skip(err)
	}
	require.NoError(t, err)
	version, _ := exec.Command(path, "--version").CombinedOutput() // some releases exit with status 99
	if !regexp.MustCompile(`Server ([5-9]|\d\d)\.`).Match(version) {
		t.Skipf("this PowerDNS has no views: %s", version)
	}
	compareWithPowerDNS(t, "lmdb", "views=yes\nzone-cache-refresh-interval=300\n", "testdata/powerdns/views.txt")
}

// compareWithPowerDNS sends the requests of a table to both servers and compares the responses.
func compareWithPowerDNS(t *testing.T, backend, options, table string) {
	t.Helper()
	pdns, pdnsURL, err := otherservers.StartAPI(otherservers.Setup{Dir: t.TempDir(), Options: powerDNSZoneDefaults + options}, backend)
	if errors.Is(err, otherservers.ErrMissing) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(pdns.Stop)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	token := APIToken(t, c, "robot", "admin")
	theirs := comparedServer{pdnsURL, otherservers.APIKey, new(string)}
	ours := comparedServer{"http://" + c.Nodes[0].HTTP, token, new(string)}
	for _, r := range readComparedRequests(t, table) {
		want, err := theirs.send(&r)
		require.NoError(t, err)
		got, err := ours.send(&r)
		require.NoError(t, err)
		why := want.diff(got)
		switch {
		case r.reason == "" && why != "":
		case r.reason != "" && why == "":
			why = "the responses are equal, but the table lists a deviation: " + r.reason
		case r.reason != "" && r.status != 0 && got.status != r.status:
			why = fmt.Sprintf("want status %d", r.status)
		case !strings.Contains(got.body, r.want):
			why = "body lacks " + r.want
		default:
			continue
		}
		assert.Fail(t, why, "%s: %s\n%s %s %.600s\nPowerDNS %d %.700s\nEider    %d %.700s",
			r.position, r.rule, r.method, r.path, r.body, want.status, want.body, got.status, got.body)
	}
}

// powerDNSZoneDefaults give new zones in PowerDNS the same defaults as in Eider.
const powerDNSZoneDefaults = `default-soa-content=ns1.example.net hostmaster.@ 0 3600 900 1209600 300
default-ttl=3600
`
