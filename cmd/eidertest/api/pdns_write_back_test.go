package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// startWithEveryOption returns a cluster whose zones have the options that PowerDNS cannot express.
func startWithEveryOption(t *testing.T) (*eidertest.Cluster, APIClient) {
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c,
		"key init-secret", "key add one", "key add two", "view set office 10.0.0.0/8",
		"zone create cat.test --ns invalid catalog=producer feed=notify",
		"zone create a.test --ns ns.example.net member=cat.test,group=blue zonemd=sha384 notify=only:127.0.0.1@9%one,127.0.0.1@9%two",
		"zone create signed.test --ns ns.example.net serial=unixtime parent=off dnssec=on,ksk+zsk,nsec3",
		"zone create copy.test primaries=127.0.0.1@9%one,127.0.0.1@10%two,127.0.0.1@11",
		"zone create "+AutoZone+" reverse=auto",
		"record add www.a.test A 198.51.100.1 --owner dhcp --expires 1h", "record comment www.a.test A why",
		"record add in.a.test@office A 10.0.0.1", "record add pool.a.test 60 POOL 192.0.2.1*2 192.0.2.2",
		"acl add --zone a.test --key one --allow transfer --view office",
		"acl add --zone a.test --prefix 10.0.0.1 --prefix 10.0.0.2 --allow transfer --view office",
		"acl add --zone a.test --zone signed.test --key two --allow transfer",
		"acl add --zone cat.test --key two --allow transfer --members")
	WaitPTR(t, c.Nodes, "198.51.100.1", "www.a.test.")
	return c, APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
}

func TestWritingBackWhatWasReadChangesNothing(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	c, api := startWithEveryOption(t)
	saved := filepath.Join(t.TempDir(), "backup")
	Run(t, c, "backup", saved)
	dumps := func() string { return Run(t, c, "zone", "dump", "a.test") + Run(t, c, "zone", "dump", AutoZone) }
	before := dumps()

	var keys []struct{ ID int }
	_, body, _ := api.Do("GET", powerDNSZones+"signed.test./cryptokeys", "")
	require.NoError(t, json.Unmarshal([]byte(body), &keys))
	require.Len(t, keys, 2)
	paths := []string{
		"tsigkeys/one.", "networks/10.0.0.0/8", "zones/a.test..office", fmt.Sprint("zones/signed.test./cryptokeys/", keys[0].ID),
	}
	for _, zone := range []string{"a.test.", "signed.test.", "cat.test.", "copy.test.", AutoZone} {
		for _, resource := range []string{"", "/metadata/ALLOW-AXFR-FROM", "/metadata/TSIG-ALLOW-AXFR", "/metadata/ALSO-NOTIFY"} {
			paths = append(paths, "zones/"+zone+resource)
		}
	}

	for _, path := range paths {
		status, read, _ := api.Do("GET", "/api/v1/servers/localhost/"+path, "")
		require.Equal(t, http.StatusOK, status, path)
		status, response, _ := api.Do("PUT", "/api/v1/servers/localhost/"+path, read)
		assert.Less(t, status, http.StatusMultipleChoices, "%s: %s", path, response)
	}

	assert.Equal(t, before, dumps())
	assert.Contains(t, Run(t, c, "restore", "--dry-run", "--exact", "--json", saved), `"changes":[]`)
}

func TestRemainingTransferEntriesKeepTheirView(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	c, api := startWithEveryOption(t)

	status, response, _ := api.Do("PUT", powerDNSZones+"a.test./metadata/ALLOW-AXFR-FROM", `{"metadata": ["10.0.0.2", "10.0.0.3"]}`)

	require.Equal(t, http.StatusOK, status, response)
	rules := Run(t, c, "acl", "list")
	assert.NotContains(t, rules, "10.0.0.1")
	assert.Regexp(t, `(?m)^ *2\b.*10\.0\.0\.2.*--view office`, rules)
	assert.Contains(t, rules, "10.0.0.3")
	assert.NotRegexp(t, `10\.0\.0\.3.*--view`, rules)
}

func TestAlsoNotifyAddsNoNameServersToASilentZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone set zone.test notify=off")
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}

	status, response, _ := api.Do("PUT", powerDNSZones+"zone.test./metadata/ALSO-NOTIFY", `{"metadata": ["127.0.0.1:9"]}`)

	require.Equal(t, http.StatusOK, status, response)
	assert.Contains(t, Run(t, c, "zone", "show", "zone.test"), "only:127.0.0.1@9")
}
