package eidertest_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// syncLikeOctoDNS sends the requests of octoDNS and dnscontrol: it reads the zone, deletes the
// RRsets that are not wanted, and replaces those that differ. want has the content of each "name
// type". It returns the number of changed RRsets and the warning of the response.
func (a apiClient) syncLikeOctoDNS(want map[string]string) (changed int, warning string) {
	a.Helper()
	var zone struct {
		RRsets []struct {
			Name, Type string
			Records    []struct{ Content string }
		}
	}
	_, text, _ := a.do("GET", ownersZonePath, "")
	must(a.T, json.Unmarshal([]byte(text), &zone))
	var sets []string
	change := func(changeType, key, content string) {
		name, typ, _ := strings.Cut(key, " ")
		sets = append(sets,
			fmt.Sprintf(`{"name":%q,"type":%q,"ttl":300,"changetype":%q,"records":[{"content":%q,"disabled":false}]}`,
				name, typ, changeType, content))
	}
	missing := maps.Clone(want)
	for _, set := range zone.RRsets {
		switch key, content := set.Name+" "+set.Type, set.Records[0].Content; {
		case set.Type == "SOA", set.Type == "NS":
		case want[key] == "":
			change("DELETE", key, content)
		case want[key] == content && len(set.Records) == 1:
			delete(missing, key)
		}
	}
	for key, content := range missing {
		change("REPLACE", key, content)
	}
	if len(sets) == 0 {
		return 0, ""
	}
	status, text, header := a.do("PATCH", ownersZonePath, `{"rrsets":[`+strings.Join(sets, ",")+`]}`)
	if status != http.StatusNoContent {
		a.Fatalf("PATCH: %d %s", status, text)
	}
	return len(sets), header.Get("Eider-Warning")
}

// Limited clients that delete all unknown records converge, and leave the rest of the zone intact.
func TestLimitedPowerDNSClientsShareZone(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	var clients []apiClient
	for _, name := range []string{"one", "two"} {
		clients = append(clients, apiClient{t, c.Nodes[0], apiToken(t, c, name, "rules")})
		run(t, c, "acl", "add", "--zone", "zone.test", "--token", name, "--allow", "update", "--own", "-n", "0")
		run(t, c, "acl", "add", "--zone", "zone.test", "--token", name, "--allow", "update", "--own", "--type", "ALIAS", "-n", "0")
	}
	records := func() (text string) {
		for line := range strings.Lines(run(t, c, "record", "list", "--zone", "zone.test", "-n", "0")) {
			if !strings.Contains(line, "\tSOA\t") {
				text += line
			}
		}
		return text
	}
	before := records()
	for round, wants := range [][2]map[string]string{
		{
			{
				"app.zone.test. A": "192.0.2.1", "app.zone.test. TXT": `"v=DKIM1\; k=rsa"`,
				"app.zone.test. LOC": "31 58 52.100 S 115 49 11.700 E 20.00m 10.00m 10.00m 2.00m",
			},
			{"shop.zone.test. ALIAS": "app.zone.test.", "web.zone.test. HTTPS": "1 . alpn=h3,h2 ipv4hint=192.0.2.1"},
		},
		{{"app.zone.test. CNAME": "shop.zone.test."}, {"shop.zone.test. A": "192.0.2.2"}},
		{{}, {}},
	} {
		for i, client := range clients {
			if changed, warning := client.syncLikeOctoDNS(wants[i]); changed == 0 || strings.Contains(warning, "records of others") {
				t.Errorf("round %d, client %d: %d changes, warning %q", round, i, changed, warning)
			}
		}
		for i, client := range clients {
			if changed, _ := client.syncLikeOctoDNS(wants[i]); changed != 0 {
				t.Errorf("round %d, client %d: %d changes in the second run", round, i, changed)
			}
		}
	}
	if after := records(); after != before {
		t.Errorf("the zone has changed from\n%s\nto\n%s", before, after)
	}
}

// Unless it is told to ignore them, dnscontrol deletes the SOA and NS records in every run.
func TestLimitedClientsDeleteAtTheApex(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	client := apiClient{t, c.Nodes[0], apiToken(t, c, "control", "rules")}
	run(t, c, "acl", "add", "--zone", "zone.test", "--token", "control", "--allow", "update", "--own", "-n", "0")
	client.syncLikeOctoDNS(map[string]string{"zone.test. TXT": `"own"`})
	waitData(t, c.Nodes[0], "zone.test.", dns.TypeTXT, `"own"`)
	const deletion = `{"name":"zone.test.","changetype":"DELETE","type":%q}`
	body := fmt.Sprintf(`{"rrsets":[`+deletion+","+deletion+","+deletion+"]}", "SOA", "NS", "TXT")
	status, text, header := client.do("PATCH", ownersZonePath, body)
	if status != http.StatusNoContent || header.Get("Eider-Warning") != "" {
		t.Fatalf("%d %s %s", status, text, header.Get("Eider-Warning"))
	}
	waitData(t, c.Nodes[0], "zone.test.", dns.TypeTXT)
	waitData(t, c.Nodes[0], "zone.test.", dns.TypeNS, "ns1.zone.test.")
}

// dnscontrol lists the keys of a zone before it plans, and skips the zone if that is refused.
func TestLimitedClientListsPublicKeys(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	run(t, c, "key", "init-secret")
	run(t, c, "zone", "set", "zone.test", "dnssec=on")
	run(t, c, "zone", "create", "other.test")
	client := apiClient{t, c.Nodes[0], apiToken(t, c, "control", "rules")}
	run(t, c, "acl", "add", "--zone", "zone.test", "--token", "control", "--allow", "update", "--own", "-n", "0")
	must(t, eidertest.Until("an active key is listed", func() bool {
		status, text, _ := client.do("GET", ownersZonePath+"/cryptokeys", "")
		if status != http.StatusOK {
			t.Fatalf("%d %s", status, text)
		}
		return strings.Contains(text, `"active":true,"published":true`)
	}))
	if status, text, _ := client.do("GET", "/api/v1/servers/localhost/zones/other.test./cryptokeys", ""); status != http.StatusNotFound {
		t.Errorf("a zone without a rule: %d %s", status, text)
	}
}
