package main

import (
	"encoding/json"
	"io"
	"math/rand/v2"
	"net/http"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/util/testenv"
	"github.com/eider-dns/eider/zonefile"
)

// bystanders is a zone in which requests for the TXT records of host.a.test, or the address of dyn.a.test,
// could hit other records.
const bystanders = `
host MX 10 other
host A 192.0.2.1
host TXT "old"
dyn TXT "old"
other A 192.0.2.2
other TXT "old"
`

// arbitraryText returns a mixture of random bytes and of text that has a meaning in lines, files or requests.
func arbitraryText(random *rand.Rand) string {
	pieces := []string{
		"\r", "\n", "\r\n", " ", "\t", ";", " #", `"`, `\`, "(", ")", "@", ",", "&", "\x00", "\u2028", "old", " ANY ;", " A ;",
		"\rREMOVE: other.a.test A\r", "\nother.a.test.\t60 A 192.0.2.66\n", "\nCOMMIT\n", "&hostname=other.a.test&",
	}

	var text []byte
	for range random.IntN(4) {
		if random.IntN(4) == 0 {
			text = append(text, byte(random.Uint32()))
		} else {
			text = append(text, pieces[random.IntN(len(pieces))]...)
		}
	}
	return string(text)
}

// textWay is an interface that changes one RRset. send appends texts to a valid name and to valid data.
type textWay struct {
	named func(afterName string) (pattern string) // matches the named records in a zoneListing
	send  func(t *testing.T, n *recordsNode, afterName, afterData string) (isRefused bool)
}

func hostTexts(string) string { return `^host\.ZONE(@\S+)? \d+ TXT ` }

// listedAddresses follows DynDNS2, whose parameter hostname is a list: each of its words names a host.
func listedAddresses(afterName string) string {
	var hosts []string
	for _, word := range regexp.MustCompile("[ ,]+").Split("dyn.a.test"+afterName, -1) {
		if name, err := zonefile.ParseName(word); err == nil {
			hosts = append(hosts, regexp.QuoteMeta(strings.ReplaceAll(name.String(), "a.test.", "ZONE")))
		}
	}
	return `(?i)^(dyn\.ZONE|` + strings.Join(hosts, "|") + `) \d+ A `
}

func viaArguments(verb string, hasData bool) textWay {
	return textWay{hostTexts, func(t *testing.T, n *recordsNode, afterName, afterData string) bool {
		args := []string{"record", verb, "host.a.test" + afterName, "TXT"}
		if hasData {
			args = append(args, "old"+afterData)
		}
		return n.run(t, "", args...).isRefused
	}}
}

func viaJSON(method, path string, body func(name, data string) object) textWay {
	return textWay{hostTexts, func(t *testing.T, n *recordsNode, afterName, afterData string) bool {
		text, err := json.Marshal(body("host.a.test."+afterName, `"new`+afterData+`"`))
		require.NoError(t, err)
		return n.request(t, method, path, string(text)).isRefused
	}}
}

func sendDynDNS(t *testing.T, n *recordsNode, afterName, afterData string) bool {
	query := url.Values{"hostname": {"dyn.a.test" + afterName}, "myip": {"192.0.2.9" + afterData}}
	req, err := http.NewRequestWithContext(t.Context(), http.MethodGet, "http://"+n.HTTP+"/nic/update?"+query.Encode(), nil)
	require.NoError(t, err)
	req.SetBasicAuth("router", n.token)
	req.Close = true

	resp, err := http.DefaultTransport.RoundTrip(req)
	require.NoError(t, err)
	defer resp.Body.Close()
	text, err := io.ReadAll(resp.Body)
	require.NoError(t, err)
	return !regexp.MustCompile("good|nochg").Match(text)
}

var textWays = map[string]textWay{
	"record add":             viaArguments("add", true),
	"record set":             viaArguments("set", true),
	"record remove":          viaArguments("remove", true),
	"record remove of RRset": viaArguments("remove", false),
	"Eider API": viaJSON(http.MethodPost, "/eider/v1/changes", func(name, data string) object {
		return object{"ops": []object{{"do": "replace", "name": name, "type": "TXT", "records": []string{data}}}}
	}),
	"PowerDNS API": viaJSON(http.MethodPatch, powerDNSZones+"/a.test.", func(name, data string) object {
		set := object{"changetype": "REPLACE", "name": name, "type": "TXT", "ttl": 60, "records": []object{{"content": data}}}
		return object{"rrsets": []object{set}}
	}),
	"DynDNS2": {listedAddresses, sendDynDNS},
}

func TestArbitraryTextChangesOnlyTheNamedRRset(t *testing.T) {
	n := startRecordsNode(t, filepath.Join(t.TempDir(), "secret.key"))
	n.mustRun(t, "", "zone", "create", "a.test", "notify=off")

	for name, way := range textWays {
		t.Run(name, func(t *testing.T) {
			addBystanders := func() { n.mustRun(t, bystanders, "record", "add", "--zone=a.test", "--file=-") }
			addBystanders()
			require.False(t, way.send(t, n, "", ""), "a plain request is refused")
			addBystanders()

			random := rand.New(rand.NewPCG(testenv.Seed(1), 0))
			for range 30 {
				text := arbitraryText(random)
				assertOnlyNamedRRsetChanges(t, n, way, text, "")
				assertOnlyNamedRRsetChanges(t, n, way, "", text)
			}
		})
	}
}

func assertOnlyNamedRRsetChanges(t *testing.T, n *recordsNode, way textWay, afterName, afterData string) {
	t.Helper()
	before := n.listZone(t, "a.test.").records

	isRefused := way.send(t, n, afterName, afterData)

	after := n.listZone(t, "a.test.").records
	if !isRefused {
		isNamed := regexp.MustCompile(way.named(afterName)).MatchString
		before = slices.DeleteFunc(before, isNamed)
		after = slices.DeleteFunc(after, isNamed)
	}
	assert.Equal(t, before, after, "with %q after the name and %q after the data", afterName, afterData)
}
