package zones_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestRestoreAndLoadGiveNoRightToSharedName(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 1)
	const rule = "acl add --zone zone.test --key dhcp --allow update --own"
	RunLines(t, c, "key add dhcp --secret "+UpdateSecret, rule, rule+" --shared --type TXT")
	dhcp := KeyClient{T: t, Node: c.Nodes[0], Key: "dhcp"}
	dhcp.Update(nil, dns.RcodeSuccess, "", "+www TXT own", "+free TXT own")
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "dump"), []byte(Run(t, c, "zone", "dump", "zone.test")), 0o600))
	RunLines(t, c, "backup saved")
	load := []string{"zone load --with-owners zone.test=dump", rule, rule + " --shared --type TXT"}
	for _, commands := range [][]string{{"restore saved"}, load} {
		RunLines(t, c, "zone delete zone.test")
		RunLines(t, c, commands...)
		dhcp.Update(nil, dns.RcodeRefused, "has records of others", "+www AAAA 2001:db8::1")
		RunLines(t, c, "record add free.zone.test A 192.0.2.1")
		dhcp.Update(nil, dns.RcodeSuccess, "", "+free AAAA 2001:db8::1", "+www TXT own")
	}
}

func TestRestoreKeepsDisabledRecordsWithTheirClaims(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "all", "admin")}
	patch := func(path, name, typ, content string, disabled bool) {
		t.Helper()
		body := fmt.Sprintf(`{"rrsets":[{"name":%q,"type":%q,"ttl":60,"changetype":"REPLACE","records":[{"content":%q,"disabled":%t}]}]}`,
			name, typ, content, disabled)
		admin.CheckOwnerRequests(OwnerRequest{Rule: name, Method: "PATCH", Path: path, Body: body, Status: 204, Want: ""})
	}

	reversePath := "/api/v1/servers/localhost/zones/" + AutoZone
	ptr := "1.100.51.198.in-addr.arpa."
	RunLines(t, c, "zone create "+AutoZone+" reverse=auto")
	patch(OwnersZonePath+"?owner=dhcp&expires=2h", "off.zone.test.", "A", "192.0.2.1", true)
	patch(reversePath, ptr, "PTR", "host.zone.test.", true)
	RunLines(t, c, "record add host.zone.test A 198.51.100.1", "backup saved")
	owners := Run(t, c, "owner", "list")

	restoreAndCheck := func(after string) {
		t.Helper()
		RunLines(t, c, "restore saved")
		_, zone, _ := admin.Do("GET", reversePath, "")
		assert.Equal(t, owners, Run(t, c, "owner", "list"), "after %s", after)
		assert.Contains(t, zone, `"disabled":true`, "after %s", after)
	}

	restoreAndCheck("no change")

	patch(OwnersZonePath+"?owner=dhcp&expires=9h", "off.zone.test.", "A", "192.0.2.1", false)
	renewed := Run(t, c, "record", "list", "off.zone.test")
	RunLines(t, c, "restore saved")
	assert.Equal(t, renewed, Run(t, c, "record", "list", "off.zone.test"), "the enabled record with its renewed lease")

	patch(OwnersZonePath+"?owner=dhcp&expires=2h", "off.zone.test.", "A", "192.0.2.1", true)
	admin.CheckOwnerRequests(OwnerRequest{
		Rule:   "a removal",
		Method: "PATCH",
		Path:   reversePath,
		Body:   `{"rrsets":[{"name":"` + ptr + `","type":"PTR","changetype":"DELETE"}]}`,
		Status: 204,
		Want:   "",
	})
	WaitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	restoreAndCheck("changes")

	RunLines(t, c, "zone delete zone.test", "zone delete "+AutoZone)
	restoreAndCheck("a deletion")
}

// A record that was permanent and disabled before a load is not new, so an old dump gives it no lease.
func TestLoadWithOwnersLeasesNoDisabledRecord(t *testing.T) {
	t.Parallel()
	for _, otherRecords := range []int{0, 30_000} { // the history has no diff of a large load
		c := StartCluster(t, 1, nil)
		RunLines(t, c, "record add --expires 2h lab.zone.test A 192.0.2.1")
		dump := Run(t, c, "zone", "dump", "zone.test")
		if otherRecords > 0 {
			dump += fmt.Sprintf("$GENERATE 1-%d host$.zone.test. 60 TXT %s\n", otherRecords, strings.Repeat("x", 120))
		}
		require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "dump"), []byte(dump), 0o600))
		RunLines(t, c, "record add lab.zone.test A 192.0.2.1")
		body := `{"rrsets":[{"name":"lab.zone.test.","type":"A","ttl":60,"changetype":"REPLACE",
			"records":[{"content":"192.0.2.1","disabled":true}]}]}`
		admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "all", "admin")}
		admin.CheckOwnerRequests(OwnerRequest{"disable", "PATCH", OwnersZonePath, body, 204, ""})
		RunLines(t, c, "zone load --with-owners --force zone.test=dump")
		out := Run(t, c, "record", "list", "lab.zone.test")
		assert.Contains(t, out, "192.0.2.1")
		assert.NotContains(t, out, "expires=")
	}
}
