package migration_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

const (
	// The numbers of customers in the two tests. Each has two zones.
	fewCustomers  = 4
	manyCustomers = 1000

	// cancellationShare is the inverse of the share of customers who cancel a zone, which is then resold.
	cancellationShare = 10

	panelZones = "/api/v1/servers/localhost/zones"
)

func TestHosterMovesFromPowerDNS(t *testing.T) {
	t.Parallel()
	moveHoster(t, fewCustomers)
}

func TestLongHosterMovesFromPowerDNS(t *testing.T) {
	eidertest.Long(t)
	moveHoster(t, manyCustomers)
}

// customer has a token for all records of its zones, and a TSIG key of the same name for certificates.
type customer struct {
	name       string
	shop, blog string // zones, with their final dots
	api        APIClient
}

// author returns the text by which the history names the token of a customer.
func (c *customer) author() string { return `"token ` + c.name + `"` }

// hoster has a PowerDNS, a cluster, and a panel that uses the PowerDNS API.
type hoster struct {
	old       *otherservers.Server
	cluster   *eidertest.Cluster
	panel     APIClient
	customers []*customer
}

func moveHoster(t *testing.T, customers int) {
	SkipIfSigned(t, "it creates secondary zones")
	h := &hoster{}
	for i := range customers {
		h.customers = append(h.customers,
			&customer{name: fmt.Sprint("customer", i), shop: fmt.Sprintf("shop%d.test.", i), blog: fmt.Sprintf("blog%d.test.", i)})
	}
	h.startPowerDNS(t)
	h.cluster = startEmptyCluster(t)
	h.panel = APIClient{T: t, Node: h.cluster.Nodes[0], Token: APIToken(t, h.cluster, "panel", "admin")}

	for _, step := range []func(*testing.T){h.move, h.grantAccess, h.orderCertificates, h.checkIsolation, h.resellZones} {
		start := time.Now()
		step(t)
		t.Logf("a step has taken %v", time.Since(start).Round(time.Second))
	}
}

func (h *hoster) startPowerDNS(t *testing.T) {
	RequireServers(t, otherservers.PowerDNS)
	dir := t.TempDir()
	CreatePDNSDatabase()(t, dir)

	var sql strings.Builder
	sql.WriteString("BEGIN;\n" + insertZoneSQL("suspended.test") + "UPDATE records SET disabled = 1;\n")
	for _, c := range h.customers {
		for _, zone := range []string{c.shop, c.blog} {
			apex := strings.TrimSuffix(zone, ".")
			sql.WriteString(insertZoneSQL(apex) + insertRecordSQL(apex, "www."+apex, "A", "192.0.2.1"))
			fmt.Fprintf(&sql, "UPDATE domains SET type = 'MASTER', account = '%s' WHERE name = '%s';\n", c.name, apex)
		}
	}
	for _, name := range []string{"enabled", "deleted"} {
		sql.WriteString(insertRecordSQL("shop0.test", name+".shop0.test", "A", "192.0.2.9"))
	}
	sql.WriteString("UPDATE records SET disabled = 1 WHERE content = '192.0.2.9';\n")
	sql.WriteString("UPDATE domains SET account = 'former' WHERE name = 'shop0.test';\n")
	sql.WriteString(insertRecordSQL("shop0.test", "ftp.shop0.test", "A", "192.0.2.8") + "COMMIT;\n")
	runTool(t, sql.String(), "sqlite3", "-batch", dir+"/db")

	h.old = otherservers.PowerDNS.StartForTest(t, otherservers.Setup{
		Dir: dir,
		Options: "launch=gsqlite3\ngsqlite3-database=" + dir + "/db\nsecurity-poll-suffix=\nonly-notify=\n" +
			"default-soa-content=ns.test noc.hoster.test 0 10800 3600 2419200 600\n",
	})
}

func (h *hoster) changePowerDNS(t *testing.T, sql string) {
	runTool(t, ".timeout 10000\n"+sql, "sqlite3", "-batch", filepath.Dir(h.old.Config)+"/db")
}

// request sends a request, requires its status, and returns the response.
func request(api APIClient, status int, method, path, body string) string {
	api.Helper()
	got, response, _ := api.DoWithRetry(method, path, body)
	require.Equal(api.T, status, got, "%s %s: %s", method, path, response)
	return response
}

// move imports and promotes the zones, while the panel changes one of them at PowerDNS.
func (h *hoster) move(t *testing.T) {
	c := h.cluster
	WantTexts(t, Run(t, c, "import", h.old.Config, "--yes", "--no-compare", "--follow", h.old.Addr),
		"zone suspended.test.: its SOA record is disabled", "Defaults for new zones")
	backup := filepath.Join(t.TempDir(), "following")
	Run(t, c, "backup", backup)

	Run(t, c, "record", "comment", "www.shop0.test", "A", "from the cluster")
	h.changePowerDNS(t, "UPDATE domains SET account = 'customer0' WHERE name = 'shop0.test';\n"+
		"UPDATE records SET disabled = NOT disabled WHERE name IN ('ftp.shop0.test', 'enabled.shop0.test');\n"+
		"DELETE FROM records WHERE name = 'deleted.shop0.test';\n")
	promote := []string{"zone", "promote", "--from", h.old.Addr, "--old-config", h.old.Config, "--yes", "-c", c.Config}
	WantTexts(t, Run(t, c, promote...), fmt.Sprintf("Promoted: %d;", 2*len(h.customers)))

	zone := request(h.panel, http.StatusOK, "GET", panelZones+"/shop0.test.", "")
	WantTexts(t, zone, `"kind":"Master"`, `"account":"customer0"`, "from the cluster",
		`"records":[{"content":"192.0.2.8","disabled":true}]`, `"records":[{"content":"192.0.2.9","disabled":false}]`)
	assert.NotContains(t, zone, "deleted.shop0.test")
	WantTexts(t, Run(t, c, "zone", "show", "shop0.test"), `account="customer0"`)
	WantTexts(t, Run(t, c, "changes", "--all", "--zone", "shop0.test"), "account")
	assert.Regexp(t, `^blog0.test.\t.*\nshop0.test.\t.*\n$`, Run(t, c, "zone", "list", "--account", "customer0"))
	WantTexts(t, Run(t, c, "record", "replace", "192.0.2.8", "192.0.2.7", "--yes"), "192.0.2.8 stays in 1 disabled record")

	// A later change at PowerDNS is reported, but not copied.
	h.changePowerDNS(t, "UPDATE domains SET account = 'late' WHERE name = 'blog0.test';\n")
	MustFail(t, c, `its account is "customer0", but "late" at the old server`, append(promote, "blog0.test")...)
	h.old.Stop()

	h.checkRestore(t, backup)
}

// checkRestore restores a zone from a backup in which it follows PowerDNS, before and after its deletion.
func (h *hoster) checkRestore(t *testing.T, backup string) {
	c := h.cluster
	WantTexts(t, Run(t, c, "restore", backup, "--zone", "shop0.test", "--dry-run", "--force=replace"), `account="former"`)
	MustFail(t, c, "skipped zone shop0.test.: another zone or account has its name",
		"restore", backup, "--zone", "shop0.test", "--yes", "-c", c.Config)

	for _, isDeleted := range []bool{false, true} {
		Run(t, c, "record", "add", "later.shop1.test", "A", "192.0.2.2")
		before := ZoneSerial(t, c.Nodes[0], "shop1.test.")
		if isDeleted {
			Run(t, c, "zone", "delete", "shop1.test")
		}

		WantTexts(t, Run(t, c, "restore", backup, "--zone", "shop1.test", "--yes"), "a primary zone stays primary")
		assert.NotContains(t, Run(t, c, "zone", "show", "shop1.test"), "* primaries")
		assert.Greater(t, ZoneSerial(t, c.Nodes[0], "shop1.test."), before)
	}
}

// grantAccess gives each customer two rules.
func (h *hoster) grantAccess(t *testing.T) {
	for _, c := range h.customers {
		var created struct{ Token string }
		response := request(h.panel, http.StatusCreated, "POST", "/eider/v1/tokens", fmt.Sprintf(`{"name":%q,"role":"rules"}`, c.name))
		require.NoError(t, json.Unmarshal([]byte(response), &created))
		c.api = APIClient{T: t, Node: h.panel.Node, Token: created.Token}

		key := fmt.Sprintf(`{"name":%q,"algorithm":"hmac-sha256","secret":%q}`, c.name, UpdateSecret)
		request(h.panel, http.StatusCreated, "POST", "/eider/v1/keys", key)
		h.addRules(c, c.shop, c.blog)
	}
}

func (h *hoster) addRules(c *customer, zones ...string) {
	list, _ := json.Marshal(zones)
	for _, client := range []string{`"token":%q,"owner":"any"`, `"key":%q,"owner":"label:_acme-challenge","types":["TXT"]`} {
		rule := fmt.Sprintf(`{"zones":%s,"allow":["update"],`+client+`}`, list, c.name)
		request(h.panel, http.StatusCreated, "POST", "/eider/v1/rules", rule)
	}
}

// update adds or removes a TXT record with the key of a customer, and returns the response code.
func (h *hoster) update(t *testing.T, c *customer, zone, label string, adds bool) int {
	rr, err := dns.NewRR(label + "." + zone + " 60 TXT " + c.name)
	require.NoError(t, err)

	m := new(dns.Msg).SetUpdate(zone)
	if adds {
		m.Insert([]dns.RR{rr})
	} else {
		m.Remove([]dns.RR{rr})
	}
	return KeyClient{T: t, Node: h.panel.Node, Key: c.name}.Exchange(m).Rcode
}

func (h *hoster) orderCertificates(t *testing.T) {
	for _, c := range h.customers {
		for zone, label := range map[string]string{c.shop: "_acme-challenge", c.blog: "_acme-challenge.www"} {
			require.Equal(t, dns.RcodeSuccess, h.update(t, c, zone, label, true), zone)
			WaitData(t, h.panel.Node, label+"."+zone, dns.TypeTXT, `"`+c.name+`"`)
			require.Equal(t, dns.RcodeSuccess, h.update(t, c, zone, label, false), zone)
		}
		require.Equal(t, dns.RcodeRefused, h.update(t, c, c.shop, "www", true), c.shop)
	}
}

// noteOf returns a request that adds a record with the name of a customer.
func noteOf(c *customer, zone string) string {
	return fmt.Sprintf(`{"rrsets":[{"changetype":"REPLACE","name":"note.%s","type":"TXT","ttl":60,"records":[{"content":"\"%s\""}]}]}`,
		zone, c.name)
}

// checkIsolation lets each customer use its own zone, and try that of the next one.
func (h *hoster) checkIsolation(t *testing.T) {
	for i, c := range h.customers {
		request(c.api, http.StatusNoContent, "PATCH", panelZones+"/"+c.shop, noteOf(c, c.shop))
		WantTexts(t, request(c.api, http.StatusOK, "GET", "/eider/v1/zones/"+c.shop+"/history", ""), c.author())

		var zones []struct{ Name string }
		require.NoError(t, json.Unmarshal([]byte(request(c.api, http.StatusOK, "GET", panelZones, "")), &zones))
		require.Equal(t, []struct{ Name string }{{c.blog}, {c.shop}}, zones)

		h.requireNoAccess(t, c, h.customers[(i+len(h.customers)-1)%len(h.customers)].shop)
	}
	request(h.customers[0].api, http.StatusForbidden, "GET", "/eider/v1/zones?account=customer1", "")
}

func (h *hoster) requireNoAccess(t *testing.T, c *customer, zone string) {
	for _, path := range []string{panelZones + "/" + zone, "/eider/v1/zones/" + zone + "/rrsets", "/eider/v1/zones/" + zone + "/history"} {
		request(c.api, http.StatusNotFound, "GET", path, "")
	}
	request(c.api, http.StatusNotFound, "PATCH", panelZones+"/"+zone, noteOf(c, zone))
	require.NotContains(t, request(c.api, http.StatusOK, "GET", "/eider/v1/changes?all=1", ""), zone)
	require.Equal(t, dns.RcodeRefused, h.update(t, c, zone, "_acme-challenge", true), zone)
}

// resellZones lets some customers cancel a signed zone, whose name the next customer then orders.
func (h *hoster) resellZones(t *testing.T) {
	for i := 0; i < len(h.customers); i += cancellationShare {
		former := h.customers[i]
		next := h.customers[i+1]
		zone := former.shop

		request(h.panel, http.StatusNoContent, "PUT", panelZones+"/"+zone, `{"dnssec":true}`)
		formerKeys := h.awaitKeys(t, zone)
		request(h.panel, http.StatusNoContent, "DELETE", panelZones+"/"+zone, "")

		order := fmt.Sprintf(`{"name":%q,"kind":"Master","account":%q,"nameservers":["ns.test."],"dnssec":true}`, zone, next.name)
		WantTexts(t, request(h.panel, http.StatusCreated, "POST", panelZones, order), "ns.test. noc.hoster.test. ", " 2419200 600")
		require.NotContains(t, h.awaitKeys(t, zone), formerKeys[0])
		h.addRules(next, zone)

		request(next.api, http.StatusNoContent, "PATCH", panelZones+"/"+zone, noteOf(next, zone))
		require.Equal(t, dns.RcodeSuccess, h.update(t, next, zone, "_acme-challenge", true), zone)
		for _, path := range []string{"/eider/v1/zones/" + zone + "/history", "/eider/v1/changes"} {
			require.NotContains(t, request(next.api, http.StatusOK, "GET", path, ""), former.author(), path)
		}

		h.requireNoAccess(t, former, zone)
		require.Equal(t, dns.RcodeSuccess, h.update(t, former, former.blog, "_acme-challenge", true), former.blog)
	}
}

func (h *hoster) awaitKeys(t *testing.T, zone string) (keys []string) {
	testenv.Until(t, zone+" is signed", func() bool {
		keys = h.panel.Node.Data(zone, dns.TypeDNSKEY)
		return len(keys) > 0
	})
	return keys
}
