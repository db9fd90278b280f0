package main

import (
	"encoding/json"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eidertest"
)

// checkedInput is one input as a command and as a request below /eider/v1.
type checkedInput struct {
	command, request string
	refused          bool
	says             string // part of the error or of a warning; empty: there is none
	stored           string // part of the resulting zones, rules and keys
}

func checkedInputs() []checkedInput {
	step := func(do, name, more string) string {
		return fmt.Sprintf(`POST changes {"ops":[{"do":%q,"name":%q%s}]}`, do, name, more)
	}
	create := func(name string, refused bool, says, stored string) checkedInput {
		return checkedInput{
			"zone create " + name + " --ns a.invalid --ns b.invalid notify=off",
			step("create-zone", name, `,"servers":["a.invalid","b.invalid"],"settings":{"notify":"off"}`), refused, says, stored,
		}
	}
	set := func(zone, key, value, says string) checkedInput {
		return checkedInput{
			command: "zone set " + zone + " " + key + "=" + value, says: says,
			request: fmt.Sprintf(`PATCH zones/%s/settings {%q:%q}`, zone, key, value),
		}
	}
	rule := func(zone, allow, flags, members, says, stored string) checkedInput {
		return checkedInput{
			"acl add --zone " + zone + " --allow " + allow + " " + flags,
			fmt.Sprintf(`POST rules {"zone":%q,"allow":[%q],%s}`, zone, allow, members), false, says, stored,
		}
	}
	const key = `"key":"k"`
	return []checkedInput{
		create("bücher.example", false, "", "xn--bcher-kva.example."),
		create("198.51.100.0/23", false, "", "101.51.198.in-addr.arpa."),
		create("0/25.2.0.192.in-addr.arpa", false, "is classless", "0/25.2.0.192.in-addr.arpa."),
		create("192.168.2/24", true, "invalid network", ""),
		create("192.0.2.0/24.", true, "invalid network", ""),
		create("192.0.2.1", true, "is an address", ""),
		create("https://example.net/", true, "is a URL", ""),
		{"zone create n.example --ns 192.0.2.1", step("create-zone", "n.example", `,"servers":["192.0.2.1"]`), true, "is an address", ""},
		{"zone create n.example --ns ns1", step("create-zone", "n.example", `,"servers":["ns1"]`), true, "top-level name", ""},
		create("mail."+guardedZone, false, "hidden by the zone", ""),

		{"key add k", `POST keys {"name":"k","algorithm":"hmac-sha256"}`, false, "", "k."},
		{"key add schlüssel", `POST keys {"name":"schlüssel","algorithm":"hmac-sha256"}`, false, "", `schl\195\188ssel.`},
		{"key remove schlüssel", "DELETE keys/schlüssel", false, "", ""},

		{
			"acl add --zone bücher.example --allow query --prefix 203.0.113.0/2",
			`POST rules {"zone":"bücher.example","allow":["query"],"prefixes":["203.0.113.0/2"]}`, true, "the network 192.0.0.0/2", "",
		},
		{"view set v 203.0.113.0/2", `POST views {"name":"v","prefixes":["203.0.113.0/2"]}`, true, "the network 192.0.0.0/2", ""},
		{"view set v key=k@10.7.0.0/1", `POST views {"name":"v","keys":["k@10.7.0.0/1"]}`, true, "the network 0.0.0.0/1", ""},
		rule("bücher.example", "query", "--prefix 10.0.0.0/8,::1", `"prefixes":["10.0.0.0/8","::1"]`, "no longer query xn--", "10.0.0.0/8"),
		{"acl remove 3", "DELETE rules/3", true, "all clients can query xn--", ""},
		{"acl remove 3 --force", "DELETE rules/3?force=1", false, "all clients can query xn--", ""},
		rule("bücher.example", "update", "--key k --name subtree:büro.bücher.example --type EUI48",
			key+`,"owner":"subtree:büro.bücher.example","types":["EUI48"]`, "", "subtree:xn--bro-hoa.xn--"),
		rule("bücher.example", "transfer", "--key k --own", key+`,"own":true`, "also limits rule 3", ""),
		rule("bücher.example", "update", "--realm example", `"realm":"example"`, "no keytab has the realm", ""),
		rule(`b\195\188cher.example`, "notify", "--key k", key, "cannot match", ""),
		{
			`acl add --zone b\195\188cher.example --allow query --key k`,
			`POST rules {"zone":"b\\195\\188cher.example","allow":["query"],"key":"k"}`, true, "would protect no zone", "",
		},
		rule("later.example", "transfer", "--key k", key, "zone later.example. does not exist", ""),
		{"key remove k", "DELETE keys/k", true, "remove that rule first", ""},
		create("later.example", false, "already existed", ""),
		{"zone delete later.example", step("delete-zone", "later.example.", ""), false, "", ""},
		{"zone undelete later.example", "POST zones/later.example/undelete", false, "", ""},

		set("bücher.example", "notify", "only:PEER%k", "gets no NOTIFY"),
		set("bücher.example", "notify", "only:PEER%typo", "key typo. does not exist"),
		set("later.example", "notify", "only:PEER", ""),
		set("later.example", "notify", "only:OTHER", "no longer lists 127.0.0.1@"),
		set("later.example", "notify", "only:OTHER,PEER", ""),
		set("later.example", "notify", "off", ""),
		set("later.example", "primaries", "PEER", "replaces all its records"),
		set("later.example", "primaries", "PEER%k", ""),
		set("bücher.example", "catalog", "producer", ""),
		set("later.example", "member", "bücher.example", ""),
	}
}

// The CLI and the API, each on a node of its own, have the same result and warnings, also in a dry run.
func TestCLIAndAPIHaveTheSameChecks(t *testing.T) {
	if eidertest.Signed() {
		t.Skip("decides itself which zones are signed")
	}
	byCLI := newPreviewTest(t)
	byAPI := newPreviewTest(t)
	peer, err := net.ListenPacket("udp", "127.0.0.1:0") // a primary and secondary that never responds
	byCLI.must(err)
	defer peer.Close()

	otherPeer, err := net.ListenPacket("udp", "127.0.0.1:0")
	byCLI.must(err)
	defer otherPeer.Close()

	withPeer := strings.NewReplacer("PEER", peer.LocalAddr().String(), "OTHER", otherPeer.LocalAddr().String()).Replace
	for _, in := range checkedInputs() {
		before := byAPI.listConfiguration()
		var first string // the warnings of the first dry run
		for _, isDryRun := range []bool{true, false} {
			label := fmt.Sprintf("%s (dry run: %v)", in.command, isDryRun)
			command := byCLI.checkCommand(withPeer(in.command), isDryRun)
			request := byAPI.checkRequest(withPeer(in.request), isDryRun)
			if isDryRun {
				first = strings.Join(command.warnings, "\n")
			}

			for _, got := range []checked{command, request} {
				text := got.refusal + strings.Join(got.warnings, "\n")
				assert.Equal(t, in.refused, got.refusal != "", "%s: %s", label, text)
				assert.Equal(t, first, strings.Join(got.warnings, "\n"), label)
				if in.says == "" {
					assert.Empty(t, text, label)
				} else {
					assert.Contains(t, text, in.says, label)
				}
			}

			state := byAPI.listConfiguration()
			require.Equal(t, byCLI.listConfiguration(), state, label)
			if isDryRun {
				require.Equal(t, before, state, label)
			} else {
				require.Contains(t, state, in.stored, label)
			}
		}
	}

	checkCatalogNote(byCLI)
	checkRawNames(byAPI)
	checkHiddenRecords(byCLI, peer.LocalAddr().String())
}

// Each way to add a child zone names the records of the parent zone that it hides.
func checkHiddenRecords(p *previewTest, primary string) {
	const text = "@ 60 SOA a.invalid. b.invalid. 1 7200 900 1209600 60\n@ 60 NS a.invalid.\n"
	file := filepath.Join(p.t.TempDir(), "child")
	p.must(os.WriteFile(file, []byte(text), 0o600))
	p.mustRun("zone create parent.example")
	for i, tt := range []struct {
		send  func(string, bool) checked
		input string
	}{
		{p.checkCommand, "zone create CHILD primaries=" + primary},
		{p.checkCommand, "zone load CHILD=" + file},
		{p.checkRequest, "POST zones/CHILD/import " + text},
	} {
		child := fmt.Sprintf("c%d.parent.example", i)
		p.mustRun("record add a." + child + " A 192.0.2.1")
		p.mustRun("record add b." + child + " A 192.0.2.1")
		for _, isDryRun := range []bool{true, false} {
			got := tt.send(strings.Replace(tt.input, "CHILD", child, 1), isDryRun)
			want := "a." + child + " A, b." + child + " A in the parent"
			assert.Equal(p.t, 1, strings.Count(fmt.Sprint(got.warnings), want), "%s (dry run: %v): %q", tt.input, isDryRun, got)
		}
	}
}

// Records of a producer catalog are accepted with a note, and its NS records without one.
func checkCatalogNote(p *previewTest) {
	for added, want := range map[string]bool{"www.bücher.example A 192.0.2.1": true, "bücher.example NS c.invalid.": false} {
		stdout, stderr, status := p.run(p.t.Context(), "", strings.Fields("record add "+added)...)
		assert.Equal(p.t, exit.OK, status, added)
		assert.Equal(p.t, want, strings.Contains(stdout+stderr, "is a catalog"), added)
	}
}

// A rule with raw UTF-8 is a problem, unless such a zone exists. Odd names that can be meant stay valid.
func checkRawNames(p *previewTest) {
	for _, tt := range [][2]string{
		{`POST changes {"ops":[{"do":"create-zone","name":"10."}]}`, "check the name"},
		{`POST changes {"ops":[{"do":"create-zone","name":"k\\195\\182ln.example."}]}`, "xn--kln-sna"},
		{`POST rules {"zone":"köln.example","allow":["query"],"key":"k"}`, `no longer query k\195\182ln`},
	} {
		got := p.checkRequest(tt[0], false)
		assert.Contains(p.t, strings.Join(got.warnings, "\n"), tt[1])
	}

	status, err := p.node.Cluster(p.t.Context())
	require.NoError(p.t, err)
	unmatchable := status.Nodes[0].Conditions.UnmatchableRules
	require.Len(p.t, unmatchable, 2) // the first one names a realm without a keytab
	assert.Equal(p.t, 6, unmatchable[1].ID)
}

// checked is the response to a checkedInput.
type checked struct {
	refusal  string
	warnings []string
}

func (p *previewTest) listConfiguration() string {
	zones := regexp.MustCompile(`(?m)\t.*$`).ReplaceAllString(p.mustRun("zone list"), "")
	return zones + p.mustRun("acl list") + p.mustRun("key list")
}

func (p *previewTest) checkCommand(line string, isDryRun bool) (out checked) {
	if isDryRun {
		line += " --dry-run"
	}
	_, stderr, status := p.run(p.t.Context(), "", strings.Fields(line)...)
	if status != exit.OK {
		return checked{refusal: stderr}
	}
	for line := range strings.Lines(strings.ReplaceAll(stderr, " --socket "+p.node.Addr(), "")) {
		text := strings.TrimPrefix(strings.TrimPrefix(strings.TrimSpace(line), "eider: "), "warning: ")
		if !strings.HasPrefix(text, "dry run:") && !strings.HasPrefix(text, "to restore the zone") {
			out.warnings = append(out.warnings, text)
		}
	}
	return out
}

// checkRequest sends "METHOD PATH BODY".
func (p *previewTest) checkRequest(line string, isDryRun bool) (out checked) {
	words := strings.SplitN(line+" ", " ", 3)
	path, query, _ := strings.Cut(words[1], "?")
	url := fmt.Sprintf("http://%s/eider/v1/%s?dry_run=%v&%s", p.httpAddr, path, isDryRun, query)
	req, err := http.NewRequestWithContext(p.t.Context(), words[0], url, strings.NewReader(words[2]))
	p.must(err)
	req.Header.Set("X-Api-Key", p.tokens["admin"])
	resp, err := http.DefaultTransport.RoundTrip(req)
	p.must(err)
	defer resp.Body.Close()
	body, err := io.ReadAll(resp.Body)
	p.must(err)
	if resp.StatusCode >= http.StatusBadRequest {
		return checked{refusal: string(body)}
	}
	if header := resp.Header.Get(operator.WarningsHeader); header != "" {
		p.must(json.Unmarshal([]byte(header), &out.warnings))
		return out
	}
	var effect client.Effect
	p.must(json.Unmarshal(body, &effect))
	for _, w := range effect.Warnings {
		out.warnings = append(out.warnings, w.Text)
	}
	return out
}
