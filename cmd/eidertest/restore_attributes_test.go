package eidertest_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

func TestRestoreAndLoadGiveNoRightToSharedName(t *testing.T) {
	t.Parallel()
	c := startOwnKeysCluster(t, 1)
	const rule = "acl add --zone zone.test --key dhcp --allow update --own"
	runLines(t, c, "key add dhcp --secret "+updateSecret, rule, rule+" --shared --type TXT")
	dhcp := keyClient{t, c.Nodes[0], "dhcp"}
	dhcp.update(nil, dns.RcodeSuccess, "", "+www TXT own", "+free TXT own")
	must(t, os.WriteFile(filepath.Join(c.Dir, "dump"), []byte(run(t, c, "zone", "dump", "zone.test")), 0o600))
	runLines(t, c, "backup saved")
	for _, command := range []string{"restore saved", "zone load --with-owners zone.test=dump"} {
		runLines(t, c, "zone delete zone.test", command)
		dhcp.update(nil, dns.RcodeRefused, "has records of others", "+www AAAA 2001:db8::1")
		runLines(t, c, "record add free.zone.test A 192.0.2.1")
		dhcp.update(nil, dns.RcodeSuccess, "", "+free AAAA 2001:db8::1", "+www TXT own")
	}
}

func TestRestoreKeepsDisabledRecordsWithTheirClaims(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	admin := apiClient{t, c.Nodes[0], apiToken(t, c, "all", "admin")}
	patch := func(path, name, typ, content string, disabled bool) {
		t.Helper()
		body := fmt.Sprintf(`{"rrsets":[{"name":%q,"type":%q,"ttl":60,"changetype":"REPLACE","records":[{"content":%q,"disabled":%t}]}]}`,
			name, typ, content, disabled)
		admin.checkOwnerRequests(ownerRequest{name, "PATCH", path, body, 204, ""})
	}
	reversePath, ptr := "/api/v1/servers/localhost/zones/"+autoZone, "1.100.51.198.in-addr.arpa."
	runLines(t, c, "zone create "+autoZone+" reverse=auto")
	patch(ownersZonePath+"?owner=dhcp&expires=2h", "off.zone.test.", "A", "192.0.2.1", true)
	patch(reversePath, ptr, "PTR", "host.zone.test.", true)
	runLines(t, c, "record add host.zone.test A 198.51.100.1", "backup saved")
	owners := run(t, c, "owner", "list")
	check := func(after string) {
		t.Helper()
		runLines(t, c, "restore saved")
		_, zone, _ := admin.do("GET", reversePath, "")
		if got := run(t, c, "owner", "list"); got != owners || !strings.Contains(zone, `"disabled":true`) {
			t.Errorf("after %s, the owners are\n%swant\n%sreverse zone: %s", after, got, owners, zone)
		}
	}
	patch(ownersZonePath+"?owner=dhcp&expires=9h", "off.zone.test.", "A", "192.0.2.1", false)
	renewed := run(t, c, "record", "list", "off.zone.test")
	check("a renewal")
	patch(ownersZonePath+"?owner=dhcp", "off.zone.test.", "A", "192.0.2.1", false)
	if got := run(t, c, "record", "list", "off.zone.test"); got != renewed {
		t.Errorf("the renewed lease is lost: %s", got)
	}
	runLines(t, c, "owner release --from dhcp")
	admin.checkOwnerRequests(ownerRequest{
		"a removal", "PATCH", reversePath, `{"rrsets":[{"name":"` + ptr + `","type":"PTR","changetype":"DELETE"}]}`, 204, "",
	})
	waitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	check("changes")
	runLines(t, c, "zone delete zone.test", "zone delete "+autoZone)
	check("a deletion")
}

// A record that was permanent and disabled before a load is not new, so an old dump gives it no lease.
func TestLoadWithOwnersLeasesNoDisabledRecord(t *testing.T) {
	t.Parallel()
	for _, otherRecords := range []int{0, 30_000} { // the history has no diff of a large load
		c := startCluster(t, 1, nil)
		runLines(t, c, "record add --expires 2h lab.zone.test A 192.0.2.1")
		dump := run(t, c, "zone", "dump", "zone.test")
		if otherRecords > 0 {
			dump += fmt.Sprintf("$GENERATE 1-%d host$.zone.test. 60 TXT %s\n", otherRecords, strings.Repeat("x", 120))
		}
		must(t, os.WriteFile(filepath.Join(c.Dir, "dump"), []byte(dump), 0o600))
		runLines(t, c, "record add lab.zone.test A 192.0.2.1")
		body := `{"rrsets":[{"name":"lab.zone.test.","type":"A","ttl":60,"changetype":"REPLACE",
			"records":[{"content":"192.0.2.1","disabled":true}]}]}`
		admin := apiClient{t, c.Nodes[0], apiToken(t, c, "all", "admin")}
		admin.checkOwnerRequests(ownerRequest{"disable", "PATCH", ownersZonePath, body, 204, ""})
		runLines(t, c, "zone load --with-owners --force zone.test=dump")
		if out := run(t, c, "record", "list", "lab.zone.test"); !strings.Contains(out, "192.0.2.1") || strings.Contains(out, "expires=") {
			t.Errorf("with %d other records, the record is not permanent: %s", otherRecords, out)
		}
	}
}
