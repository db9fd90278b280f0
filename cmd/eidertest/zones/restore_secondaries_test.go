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

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// serialPolicyZones are unsigned zones with different serial policies.
var serialPolicyZones = []struct{ apex, serial, setting string }{
	{"one.test", "7", "serial=increment"},
	{"wrap.test", "4294967290", "serial=increment"}, // RFC 1982
	{"date.test", "2026010100", "serial=dateserial"},
	{"unix.test", "7", "serial=unixtime"},
}

// A cluster is lost twice while NSD and Knot hold copies that are newer than the backup. After each
// restore, the serials are high enough for both to transfer the zones. Their responses validate
// throughout.
func TestSecondariesFollowRestore(t *testing.T) {
	t.Parallel()
	RequireServers(t, otherservers.NSD, otherservers.Knot)
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	c := StartSigningCluster(t, 1, "on")
	node := c.Nodes[0]
	zones := []string{"example.org"}

	for _, z := range serialPolicyZones {
		file := WriteFile(t, filepath.Join(t.TempDir(), z.apex),
			"$TTL 60\n@ SOA ns h "+z.serial+" 3600 1 1209600 60\n@ NS ns\nns A 192.0.2.1\nkept A 192.0.2.2\n")
		Run(t, c, "zone", "load", z.apex+"="+file)
		Run(t, c, "zone", "set", z.apex, z.setting)
		zones = append(zones, z.apex)
	}

	WantLine(t, node, "ADD: kept.example.org 60 A 192.0.2.2", "OK")
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.1", "--allow", "transfer")

	var addrs []string
	var stops []func() int
	_, dnskey := TrustAnchor(t, c, "example.org")
	for _, m := range []*otherservers.Make{otherservers.NSD, otherservers.Knot} {
		s := otherservers.Setup{Dir: t.TempDir()}
		for _, apex := range zones {
			s.Zones = append(s.Zones, otherservers.Zone{Apex: apex, File: filepath.Join(s.Dir, apex), Primaries: []string{node.Query}})
		}
		addrs = append(addrs, m.StartForTest(t, s).Addr)
	}

	for _, apex := range zones {
		Run(t, c, "zone", "set", apex, "notify="+strings.ReplaceAll(strings.Join(addrs, ","), ":", "@"))
	}

	// waitSecondaries waits for the current serials, and checks that one name exists and another
	// does not.
	waitSecondaries := func(when, with, without string) {
		t.Helper()
		for _, apex := range zones {
			serial := ZoneSerial(t, node, apex+".")
			for _, addr := range addrs {
				testenv.Until(t, fmt.Sprintf("%s, %s at %s has serial %d", when, apex, addr, serial), func() bool {
					return strings.Contains(FirstAnswer(addr, apex, dns.TypeSOA), fmt.Sprintf(" %d ", serial)) &&
						FirstAnswer(addr, with+"."+apex, dns.TypeA) != ""
				})
				assert.Empty(t, FirstAnswer(addr, without+"."+apex, dns.TypeA), "%s, %s at %s has %s", when, apex, addr, without)
			}
		}
	}

	waitSecondaries("at first", "kept", "none")
	for _, addr := range addrs {
		stops = append(stops, MonitorValidation(t, StartResolver(t, unbound, dnskey, [2]string{"example.org", addr})))
	}
	backup := filepath.Join(t.TempDir(), "eider.backup")
	secret := filepath.Join(c.Dir, "secret.key")
	Run(t, c, "backup", backup)

	for round := range 2 {
		for _, apex := range zones {
			WantLine(t, node, "REMOVE: kept."+apex, "OK")
			WantLine(t, node, fmt.Sprintf("ADD: new%d.%s A 192.0.2.3", round, apex), "OK")
			WantLine(t, node, "ADD: later."+apex+" A 192.0.2.3", "OK")
		}

		waitSecondaries("before the loss", "later", "kept")

		// The cluster loses its data and its secret.
		node.Kill()
		require.NoError(t, os.RemoveAll(node.DataDir))
		require.NoError(t, os.Rename(secret, secret+".old"))
		require.NoError(t, node.Start())
		LeaderIndex(t, c)

		wantRefused := func(when string) {
			t.Helper()
			out, err := c.Run("restore", backup, "-c", c.Config)
			require.Error(t, err, "%s: %s", when, out)
			assert.Contains(t, out, "nothing was changed", when)
			assert.Contains(t, out, "copy the secret_file", when)
			assert.Contains(t, out, "secret.key", when)

			out = Run(t, c, "zone", "list") + Run(t, c, "acl", "list")
			assert.NotContains(t, out, "test", when)
			assert.NotContains(t, out, "transfer", when)
		}

		wantRefused("without the secret")
		Run(t, c, "key", "init-secret")
		wantRefused("with another secret")

		require.NoError(t, os.Rename(secret+".old", secret))
		Run(t, c, "restore", "--overwrite-newer", backup)
		waitSecondaries("restored", "kept", "later")
		VerifyZone(t, c, "restored")
	}

	for _, stop := range stops {
		t.Logf("%d responses validated", stop())
	}

	for _, addr := range addrs { // validation also succeeds with an empty cache
		resolver := StartResolver(t, unbound, dnskey, [2]string{"example.org", addr})
		testenv.Until(t, "a response validates", func() bool {
			m := new(dns.Msg).SetQuestion("kept.example.org.", dns.TypeA)
			m.AuthenticatedData = true
			r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, resolver)
			return err == nil && r.AuthenticatedData && len(r.Answer) > 0
		})
	}
}
