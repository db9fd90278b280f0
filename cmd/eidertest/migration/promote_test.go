package migration_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// addAtOldServer adds the name new to a zone of the old server.
func addAtOldServer(t *testing.T, addr, zone string) {
	rr, _ := dns.NewRR("new." + zone + ". 60 A 192.0.2.7")
	update := new(dns.Msg).SetUpdate(zone + ".")
	update.Insert([]dns.RR{rr})
	r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(update, addr)
	if assert.NoError(t, err, "update of %s", zone) { // the caller may be an HTTP handler
		assert.Zero(t, r.Rcode, "update of %s", zone)
	}
}

// wantStatuses checks the output of `zone promote --json`. A wanted value is a status and a part of the reason.
func wantStatuses(t *testing.T, out string, want map[string]string) {
	t.Helper()
	got := map[string]struct{ Zone, Status, Reason string }{}
	for line := range strings.Lines(out) {
		var z struct{ Zone, Status, Reason string }
		if json.Unmarshal([]byte(line), &z) == nil {
			got[strings.TrimSuffix(z.Zone, ".")] = z
		}
	}
	for zone, text := range want {
		status, reason, _ := strings.Cut(text, " ")
		require.Equal(t, status, got[zone].Status, zone)
		require.Contains(t, got[zone].Reason, reason, zone)
	}
}

// A change at the old server is transferred or reported, whenever it arrives.
func TestPromotionLosesNoChange(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates secondary zones")
	RequireServers(t, otherservers.BIND)
	c := StartCluster(t, 1, nil)
	setup := otherservers.Setup{Dir: t.TempDir(), Options: "notify no;\n"}

	for _, name := range []string{"plain", "before", "during", "raced", "late", "edited", "foreign", "denied", "pool"} {
		text := oldZone(1)
		access := "allow-update { 127.0.0.1; }; allow-transfer { 127.0.0.1; }; "
		switch name {
		case "denied":
			access = "allow-transfer { none; }; "
		case "foreign":
			text += "@ DNSKEY 257 3 15 l02Woi0iS8Aa25FQkUd9RMzZHJpBoRQwAQEX1SxZJA4=\n"
			text += "version TXT 2\n" // so that it can become a catalog
		}

		setup.Zones = append(
			setup.Zones,
			otherservers.Zone{Apex: name + ".test", File: WriteFile(t, setup.Dir+"/"+name, text), More: access},
		)
	}

	old := otherservers.BIND.StartForTest(t, setup)
	waitServed := func() {
		for _, z := range setup.Zones {
			testenv.Until(t, "BIND serves "+z.Apex, func() bool { return FirstAnswer(old.Addr, "www."+z.Apex, dns.TypeA) != "" })
		}
	}

	waitServed()

	t.Run("after an interrupted import, only zones without changes in the cluster follow", func(t *testing.T) {
		Run(t, c, "import", old.Config, "--yes", "--no-compare")
		Run(t, c, "record", "set", "lb.pool.test", "POOL", "192.0.2.8")
		WantTexts(t, Run(t, c, "import", old.Config, "--yes", "--follow", old.Addr),
			"pool.test.: it has other records in the cluster", ": 8. What remains", "eider zone promote --from")

		for _, z := range setup.Zones[:7] {
			testenv.Until(t, "the transfer of "+z.Apex, func() bool {
				return ZoneDetails(t, c, c.Nodes[0], z.Apex).Secondary.Checked > 0
			})
		}
	})

	old.Stop()
	WriteFile(t, setup.Dir+"/edited", oldZone(1)+"new A 192.0.2.7\n") // with the same serial
	require.NoError(t, old.Restart())
	waitServed()
	addAtOldServer(t, old.Addr, "before.test")
	MustFail(t, c, "Stop changes at the old server", "zone", "promote", "--from", old.Addr, "-c", c.Config)

	// Zones are promoted in alphabetical order, so the first proposal is for before.test, and the fourth for plain.test.
	var proposals atomic.Int32
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		if r.URL.Path != "/v1/propose" {
			return true
		}

		switch proposals.Add(1) {
		case 1:
			addAtOldServer(t, old.Addr, "during.test")
		case 4:
			addAtOldServer(t, old.Addr, "late.test")

		case 5:
			addAtOldServer(t, old.Addr, "raced.test")
			_ = eidertest.Until("the transfer of raced.test", func() bool {
				_, _ = c.Run("zone", "refresh", "raced.test", "-c", c.Config)
				return FirstAnswer(c.Nodes[0].Query, "new.raced.test", dns.TypeA) != ""
			})
		}

		return true
	})
	defer stop()

	promote := func(t *testing.T, more ...string) string {
		out, err := c.Run(append([]string{"zone", "promote", "--from", old.Addr, "--json", "--socket", socket}, more...)...)
		assert.Error(t, err, out)
		return out
	}

	t.Run("a dry run transfers nothing", func(t *testing.T) {
		wantStatuses(t, promote(t, "--dry-run"), map[string]string{
			"before.test": "skipped later serial", "edited.test": "failed differs", "denied.test": "failed",
		})
	})

	t.Run("a change during the run is reported", func(t *testing.T) {
		wantStatuses(t, promote(t, "--yes"), map[string]string{
			"plain.test": "promoted", "before.test": "promoted", "edited.test": "promoted", "foreign.test": "skipped bogus",
			"during.test": "failed changed at the old server", "raced.test": "failed refused", "denied.test": "failed REFUSED",
			"late.test": "differs was promoted", "pool.test": "differs",
		})
	})

	t.Run("a repetition promotes the rest, and compares primary zones", func(t *testing.T) {
		Run(t, c, "record", "add", "here.edited.test", "A", "192.0.2.9")

		wantStatuses(t, promote(t, "--yes"), map[string]string{
			"edited.test": "differs", "plain.test": "primary", "during.test": "promoted", "raced.test": "promoted", "late.test": "differs",
		})

		for _, name := range []string{"before", "during", "raced", "edited"} {
			WaitData(t, c.Nodes[0], "new."+name+".test.", dns.TypeA, "192.0.2.7")
		}
	})

	t.Run("a zone that this host may not transfer is unverified", func(t *testing.T) {
		Run(t, c, "zone", "set", "denied.test", "primaries=")

		out, _ := c.Run("zone", "promote", "denied.test", "--from", old.Addr, "--json", "-c", c.Config)

		wantStatuses(t, out, map[string]string{"denied.test": "unverified may not transfer"})
	})

	t.Run("an unreadable key is named, unless the transfer succeeds without it", func(t *testing.T) {
		out, _ := c.Run("zone", "promote", "denied.test", "plain.test", "--from", old.Addr+"%absent", "--json", "-c", c.Config)

		wantStatuses(t, out, map[string]string{"denied.test": "unverified cannot read the TSIG key absent.", "plain.test": "primary"})
		WantTexts(t, out, "warning: cannot read the TSIG key absent.")
	})

	t.Run("a zone with views is unverified", func(t *testing.T) {
		Run(t, c, "view", "set", "office", "10.0.0.0/8")
		Run(t, c, "record", "add", "www.plain.test", "VIEW", "office", "A", "10.0.0.3")

		out, _ := c.Run("zone", "promote", "plain.test", "--from", old.Addr, "--json", "-c", c.Config)

		wantStatuses(t, out, map[string]string{"plain.test": "unverified only the view"})
	})

	t.Run("a node is no old server", func(t *testing.T) {
		MustFail(t, c, "the node itself", "zone", "promote", "plain.test", "--from", c.Nodes[0].Query, "-c", c.Config)
		MustFail(t, c, `"status":"failed"`, "zone", "promote", "plain.test", "--from", c.Nodes[0].Query, "--json", "-c", c.Config)
	})

	t.Run("a named catalog is promoted", func(t *testing.T) {
		Run(t, c, "zone", "set", "foreign.test", "catalog=consumer")

		WantTexts(t, Run(t, c, "zone", "promote", "foreign.test", "--yes"),
			"Promoted: 1;", "no later change", "eider connect bind --all-zones --address 127.0.0.1", "To go back")
		assert.NotContains(t, Run(t, c, "zone", "show", "foreign.test"), "* catalog", "a promoted catalog is still followed")
	})
}

// Under sudo, a command uses the caller's context if root has none.
func TestImportUnderSudo(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "signing does not affect contexts")
	m := startManualMigration(t)
	Run(t, m.cluster, "zone", "create", "z1.test")
	home := t.TempDir()
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(home+"/.config/eider", 0o700))
	require.NoError(t, os.Rename(filepath.Join(m.dir, "contexts.json"), home+"/.config/eider/contexts.json"))
	conf := WriteFile(t, dir+"/named.conf", fmt.Sprintf(`zone "z1.test" { type primary; file %q; };`, WriteFile(t, dir+"/z1", oldZone(1))))
	env := []string{"EIDER_CONTEXTS_FILE=", "XDG_CONFIG_HOME=", "HOME=" + t.TempDir(), "SUDO_USER=alice", "SUDO_HOME=" + home}
	flags := map[string]string{"--context=prod": "Existing zones", "--context=other": "valid contexts: prod"}
	_, noData := os.Stat("/var/lib/eider")
	if _, noConfig := os.Stat("/etc/eider"); noData != nil && noConfig != nil { // a local service precedes the caller's current context
		flags["--lenient"] = "Existing zones"
	}
	for flag, want := range flags {
		out, _ := RunProgram(t, env, "", Binary, "import", conf, "--dry-run", flag)
		WantTexts(t, out, want)
	}
}

func TestImportFindsNameServersElsewhere(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	require.NoError(t, c.Nodes[0].Own(map[string]any{"public_addrs": []string{"192.0.2.53"}}))
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	dir := t.TempDir()
	conf := ""
	for zone, server := range map[string]string{
		"a.test": "ns1.a.test.\nns1 A 192.0.2.1", "b.test": "ns1.a.test.", "here.test": "ns1\nns1 A 192.0.2.53",
	} {
		file := WriteFile(t, filepath.Join(dir, zone), "$TTL 60\n@ SOA ns1 h 1 3600 600 86400 60\n@ NS "+server+"\n")
		conf += fmt.Sprintf("zone %q { type primary; file %q; };\n", zone, file)
	}
	WantTexts(t, Run(t, c, "import", WriteFile(t, dir+"/named.conf", conf), "--dry-run"),
		"name_servers_elsewhere: no name server of a.test.", "this applies to 2 zones")
}
