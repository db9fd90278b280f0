package migration_test

import (
	"cmp"
	"fmt"
	"net"
	"os"
	"strconv"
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

// The node that replaces the old server uses the same port on another address, so clients change
// only the address.
const (
	oldServerAddr  = "127.0.0.1"
	newServerAddr  = "127.0.0.2"
	oldServerZones = 40
)

// oldServerKeys are the TSIG keys of the old server: one per secondary and two for updates.
var oldServerKeys = []string{"xfr-named", "xfr-nsd", "xfr-knotd", "ddns", "acme"}

// secondaryKinds are the secondaries of the old server, in the order of their ports and keys.
var secondaryKinds = []*otherservers.Make{otherservers.BIND, otherservers.NSD, otherservers.Knot}

// oldServer is a third-party name server to import.
type oldServer struct {
	*otherservers.Make
	supportsUpdate   bool
	wholeZoneUpdates bool   // update permissions cannot be limited to names
	notifyKey        string // key for all secondaries; empty if each has its own
	// write writes the configuration and zones to dir. It returns the path of the configuration and
	// the arguments for `eider import`.
	write func(t *testing.T, dir, port string, secondaryPorts []int) (conf string, importArgs []string)
}

// oldZone returns the content of zone i.
func oldZone(i int) string {
	return fmt.Sprintf("$TTL 300\n@ SOA ns1 hostmaster %d 3600 1 1209600 60\n  NS ns1\nns1 A 192.0.2.1\n"+
		"www A 10.0.0.%d\n*.wild TXT \"any thing\"\n",
		2024010100+i, i)
}

// secondaryStarter returns a function that starts or restarts BIND, NSD and Knot as secondaries of
// the primary at addr.
func secondaryStarter(t *testing.T, port string, ports []int, sharedKey string) (start func(addr string)) {
	t.Helper()
	RequireServers(t, secondaryKinds...)
	var running []*otherservers.Server
	dirs := [3]string{t.TempDir(), t.TempDir(), t.TempDir()}
	return func(addr string) {
		for _, s := range running {
			s.Stop()
		}
		running = nil
		for i, m := range secondaryKinds {
			key := cmp.Or(sharedKey, "xfr-"+m.Program)
			s := otherservers.Setup{Dir: dirs[i], Port: ports[i], Keys: []otherservers.Key{{Name: key, Secret: UpdateSecret}}}
			zones := 1
			if m == otherservers.BIND {
				zones = oldServerZones
				s.Options = "  notify no;\n  serial-query-rate 1000;\n  transfers-in 50;\n  transfers-per-ns 50;\n"
			}
			for z := range zones {
				s.Zones = append(s.Zones, otherservers.Zone{
					Apex:      fmt.Sprintf("z%d.test", z),
					File:      fmt.Sprintf("%s/z%d", s.Dir, z),
					Primaries: []string{net.JoinHostPort(addr, port)},
					Key:       key,
				})
			}
			running = append(running, m.StartForTest(t, s))
		}
	}
}

// nsupdateAt runs nsupdate against a server with the given key.
func nsupdateAt(t *testing.T, addr, port, key, line string) error {
	t.Helper()
	path := WriteFile(t, t.TempDir()+"/key", fmt.Sprintf("key %q { algorithm hmac-sha256; secret %q; };\n", key, UpdateSecret))
	out, err := RunProgram(t, nil, fmt.Sprintf("server %s %s\nzone z0.test\n%s\nsend\n", addr, port, line),
		RequireProgram(t, "nsupdate", "Debian: bind9-dnsutils"), "-k", path)
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// One command imports a server with 40 zones, keys, three secondaries and update clients. The
// secondaries and clients then need only the new address.
func TestImportServer(t *testing.T) {
	for name, old := range map[string]oldServer{
		"bind":         oldBIND,
		"nsd":          oldNSD,
		"knot":         oldKnot,
		"powerdns":     oldPowerDNS(false),
		"powerdns-api": oldPowerDNS(true),
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			importServer(t, old)
		})
	}
}

func importServer(t *testing.T, old oldServer) {
	RequireServers(t, old.Make)
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")

	ports, err := eidertest.FreePorts(4)
	require.NoError(t, err)
	oldPort := ports[0]
	port := strconv.Itoa(ports[0])
	ports = ports[1:]

	config, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	own := strconv.Quote(c.Nodes[0].Query)
	WriteFile(t, c.Config, strings.Replace(string(config), own, "["+own+", "+strconv.Quote(net.JoinHostPort(newServerAddr, port))+"]", 1))
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)

	dir := t.TempDir()
	own, conf := old.write(t, dir, port, ports)
	before := old.StartForTest(t, otherservers.Setup{Dir: dir, Addr: oldServerAddr, Port: oldPort, Own: own})
	oldAt := before.Addr
	testenv.Until(t, "the old server answers", func() bool { return FirstAnswer(oldAt, "www.z39.test", dns.TypeA) == "10.0.0.39" })

	start := secondaryStarter(t, port, ports, old.notifyKey)
	start(oldServerAddr)
	if old.supportsUpdate {
		testenv.Until(t, "the old server accepts an update", func() bool { // PowerDNS fails while its database is locked
			err := nsupdateAt(t, oldServerAddr, port, "ddns", "update add before.dyn.z0.test 60 A 192.0.2.7")
			if err != nil {
				t.Log(err)
			}
			return err == nil
		})
	}

	waitSecondaries := func(what, name, want string) {
		t.Helper()
		for i, p := range ports {
			at := fmt.Sprintf("127.0.0.1:%d", p)
			testenv.Until(t, fmt.Sprintf("secondary %d %s", i, what), func() bool {
				return FirstAnswer(at, name, dns.TypeA) == want
			})
		}
	}

	waitSecondaries("has the zone of the old server", "www.z0.test", "10.0.0.0")

	serial := FirstAnswer(oldAt, "z0.test", dns.TypeSOA)

	t.Run("the dry run loses nothing, and shows no secret", func(t *testing.T) {
		out := Run(t, c, append([]string{"import", "--dry-run"}, conf...)...)
		require.Contains(t, out, "Zones to create: 40")
		require.NotContains(t, out, UpdateSecret)
		require.NotContains(t, out, "NOT imported")
	})

	t.Run("the import compares both servers", func(t *testing.T) {
		out := Run(t, c, append([]string{"import", "--yes"}, conf...)...)
		require.Contains(t, out, "Imported 5 keys, ", "import output")
		require.Contains(t, out, " 40 zones with ")

		wantComparison := " queries, 0 differences"
		switch {
		case old.Make == otherservers.PowerDNS && !strings.HasPrefix(conf[0], "http"):
			// The database lacks empty non-terminals until `pdnsutil rectify-all-zones`.
			wantComparison = "40  rcode (OLD NXDOMAIN, NEW NOERROR)"
		case strings.HasPrefix(conf[0], "http"):
			wantComparison = "its address is unknown; to compare later: eider compare @ADDR @" + c.Nodes[0].Query
		}

		assert.Contains(t, out, wantComparison)
		if old.Make == otherservers.PowerDNS {
			assert.Contains(t, out, ", 2 RRsets with comments or disabled records", "comments and disabled records are not in the plan")
		}
	})

	t.Run("a repetition changes nothing", func(t *testing.T) {
		assert.Contains(t, Run(t, c, append([]string{"import", "--yes"}, conf...)...), "Nothing to import")
		WaitData(t, c.Nodes[0], "z0.test", dns.TypeSOA, serial)
		WaitData(t, c.Nodes[0], "www.z39.test", dns.TypeA, "10.0.0.39")
	})

	// The secondaries and update clients move to the node.
	before.Stop()
	start(newServerAddr)

	line := "update add after.dyn.z0.test 60 A 192.0.2.8"
	if old.supportsUpdate {
		WaitData(t, c.Nodes[0], "before.dyn.z0.test", dns.TypeA, "192.0.2.7")
		err := nsupdateAt(t, newServerAddr, port, "acme", line)
		if err == nil {
			assert.True(t, old.wholeZoneUpdates, "a key restricted to other names may update this one")
		}
		require.NoError(t, nsupdateAt(t, newServerAddr, port, "acme", "update add _acme-challenge.www.z0.test 60 TXT token"))
		require.NoError(t, nsupdateAt(t, newServerAddr, port, "ddns", line))
	} else {
		Run(t, c, "record", "add", "after.dyn.z0.test", "60", "A", "192.0.2.8")
	}

	waitSecondaries("has the cluster's change", "after.dyn.z0.test", "192.0.2.8")
}

// oldBIND has a typical configuration, with all comment styles, includes and an update-policy.
var oldBIND = oldServer{
	Make: otherservers.BIND, supportsUpdate: true,
	write: func(t *testing.T, dir, port string, secondaryPorts []int) (string, []string) {
		RequireProgram(t, "named-compilezone", "Debian: bind9-utils") // needed to read journals
		text := fmt.Sprintf(`/* The old
   primary */
options { // of all zones
  directory %q;
  pid-file none; session-keyfile none; lock-file none;
  listen-on port %s { %s; }; listen-on-v6 { none; };
  recursion no; dnssec-validation no; empty-zones-enable no;
  allow-transfer { secondaries; };
  also-notify { told; };
};
controls { };   # nobody
include "keys/*.key";
acl secondaries { key xfr-named; key xfr-nsd; key xfr-knotd; };
primaries told { 127.0.0.1 port %d key xfr-named; 127.0.0.1 port %d key xfr-nsd; 127.0.0.1 port %d key xfr-knotd; };
`, dir, port, oldServerAddr, secondaryPorts[0], secondaryPorts[1], secondaryPorts[2])
		for _, key := range oldServerKeys {
			WriteFile(t, dir+"/keys/"+key+".key", fmt.Sprintf("key %q { algorithm hmac-sha256; secret %q; };\n", key, UpdateSecret))
		}
		for i := range oldServerZones {
			policy := ""
			if i == 0 {
				policy = "update-policy { grant ddns subdomain dyn.z0.test A AAAA; grant acme wildcard *.z0.test TXT; };"
			}
			text += fmt.Sprintf("zone \"z%d.test\" IN { type master; file \"zones/z%d\"; %s };\n", i, i, policy)
			WriteFile(t, fmt.Sprintf("%s/zones/z%d", dir, i), oldZone(i))
		}
		conf := WriteFile(t, dir+"/named.conf", text)
		return conf, []string{conf}
	},
}

// oldNSD uses patterns, an included file and a zone that was added at run time.
var oldNSD = oldServer{
	Make: otherservers.NSD,
	write: func(t *testing.T, dir, port string, secondaryPorts []int) (string, []string) {
		text := strings.NewReplacer("DIR", dir, "OWN", port).Replace("server:\n  port: OWN\n  ip-address: " + oldServerAddr + `
  rrl-ratelimit: 0
  username: ""
  chroot: ""
  zonesdir: "DIR"
  database: ""
  pidfile: ""
  xfrdfile: "DIR/xfrd"
  xfrdir: "DIR"
  zonelistfile: "DIR/zonelist"
  server-count: 1
remote-control:
  control-enable: no
`)
		for _, key := range oldServerKeys {
			text += fmt.Sprintf("key: name: %s algorithm: hmac-sha256 secret: %q # on one line\n", key, UpdateSecret)
		}
		text += "pattern:\n  name: \"shared\"\n  zonefile: \"%s.zone\"\n"
		for i, key := range oldServerKeys[:3] {
			text += fmt.Sprintf("  notify: 127.0.0.1@%d %s\n  provide-xfr: 127.0.0.0/8 %s\n", secondaryPorts[i], key, key)
		}
		zones := ""
		for i := range oldServerZones {
			WriteFile(t, fmt.Sprintf("%s/z%d.test.zone", dir, i), oldZone(i))
			if i < oldServerZones-1 {
				zones += fmt.Sprintf("zone:\n  name: z%d.test\n  include-pattern: shared\n", i)
			}
		}
		WriteFile(t, dir+"/zones/all.conf", zones)
		WriteFile(t, dir+"/zonelist", fmt.Sprintf("# NSD zone list\n# name pattern\nadd z%d.test shared\n", oldServerZones-1))
		conf := WriteFile(t, dir+"/nsd.conf", text+fmt.Sprintf("include: \"%s/zones/*.conf\"\n", dir))
		return conf, []string{conf}
	},
}

// oldKnot uses a template and never writes zone files, so updates exist only in its journal.
var oldKnot = oldServer{
	Make: otherservers.Knot, supportsUpdate: true,
	write: func(t *testing.T, dir, port string, secondaryPorts []int) (string, []string) {
		text := strings.NewReplacer("DIR", dir, "OWN", port, "ADDR", oldServerAddr).Replace(`server:
  listen: ADDR@OWN
  rundir: "DIR"
  udp-workers: 1
  tcp-workers: 1
  background-workers: 2
database:
  storage: "DIR"
key:
`)
		remotes := "remote:\n"
		acls := "acl:\n  - id: secondaries\n    key: [xfr-named, xfr-nsd, xfr-knotd]\n    action: transfer\n"
		for i, key := range oldServerKeys {
			text += fmt.Sprintf("  - id: %s\n    algorithm: hmac-sha256\n    secret: %s\n", key, UpdateSecret)
			if i < len(secondaryPorts) {
				remotes += fmt.Sprintf("  - id: s%d\n    address: 127.0.0.1@%d\n    key: %s\n", i, secondaryPorts[i], key)
			}
		}
		acls += `  - id: hosts
    key: ddns
    action: [update]
    update-type: [A, AAAA]
    update-owner: name
    update-owner-name: dyn # below each zone
  - id: certificates
    key: acme
    action: update
    update-type: TXT
`
		text += remotes + acls +
			fmt.Sprintf("template:\n  - id: default\n    storage: %q\n    file: \"%%s.zone\"\n"+
				"    zonefile-sync: -1\n    acl: secondaries\n    notify: [s0, s1, s2]\n",
				dir)
		text += "zone:\n  - domain: z0.test\n    acl: [secondaries, hosts, certificates]\n"
		zones := "zone:\n"
		for i := range oldServerZones {
			WriteFile(t, fmt.Sprintf("%s/z%d.test.zone", dir, i), oldZone(i))
			if i > 0 {
				zones += fmt.Sprintf("- domain: z%d.test\n", i)
			}
		}
		WriteFile(t, dir+"/zones.conf", zones)
		conf := WriteFile(t, dir+"/knot.conf", text+"include: zones.conf\n")
		return conf, []string{conf}
	},
}

// oldPowerDNSRows returns the SQL statements that insert the keys and zones of the old server.
func oldPowerDNSRows() string {
	sql := "BEGIN;\n"

	for _, key := range oldServerKeys {
		sql += fmt.Sprintf("INSERT INTO tsigkeys (name, algorithm, secret) VALUES ('%s', 'hmac-sha256', '%s');\n",
			key, UpdateSecret)
	}

	for i := range oldServerZones {
		zone := fmt.Sprintf("z%d.test", i)
		sql += fmt.Sprintf("INSERT INTO domains (id, name, type) VALUES (%d, '%s', 'MASTER');\n"+
			"INSERT INTO domainmetadata (domain_id, kind, content) VALUES (%d, 'TSIG-ALLOW-AXFR', '%s');\n",
			i+1, zone, i+1, oldServerKeys[0])

		for _, r := range [][3]string{
			{zone, "SOA", fmt.Sprintf("ns1.%s hostmaster.%s %d 3600 1 1209600 60", zone, zone, 2024010100+i)},
			{zone, "NS", "ns1." + zone},
			{"ns1." + zone, "A", "192.0.2.1"},
			{"www." + zone, "A", fmt.Sprintf("10.0.0.%d", i)},
			{"*.wild." + zone, "TXT", `"any thing"`},
		} {
			sql += fmt.Sprintf("INSERT INTO records (domain_id, name, type, content, ttl, "+
				"auth) VALUES (%d, '%s', '%s', '%s', 300, 1);\n",
				i+1, r[0], r[1], r[2])
		}

		sql += fmt.Sprintf("INSERT INTO records (domain_id, name, type, content, ttl, prio, "+
			"auth) VALUES (%d, '%s', 'MX', 'mail.%s', 300, 10, 1);\n",
			i+1, zone, zone)
	}

	for _, key := range oldServerKeys[3:] {
		sql += fmt.Sprintf("INSERT INTO domainmetadata (domain_id, kind, content) VALUES (1, 'TSIG-ALLOW-DNSUPDATE', '%s');\n", key)
	}

	sql += `INSERT INTO records (domain_id, name, type, content, ttl, disabled, auth)
			VALUES (1, 'off.z0.test', 'CNAME', 'www.z0.test', 300, 1, 1);
INSERT INTO comments (domain_id, name, type, modified_at, account, comment) VALUES (1, 'www.z0.test', 'A', 1700000000, 'ann', 'CHG-7');
`
	return sql + "COMMIT;\n"
}

// oldPowerDNS uses a SQLite database. If api is set, the import reads the HTTP API instead.
func oldPowerDNS(api bool) oldServer {
	return oldServer{
		Make: otherservers.PowerDNS, supportsUpdate: true, wholeZoneUpdates: true, notifyKey: oldServerKeys[0],
		write: func(t *testing.T, dir, port string, secondaryPorts []int) (string, []string) {
			schema, err := os.ReadFile("/usr/share/doc/pdns-backend-sqlite3/schema.sqlite3.sql")
			if err != nil {
				t.Skipf("%v (Debian: pdns-backend-sqlite3)", err)
			}

			db := dir + "/pdns.sqlite3"
			out, err := RunProgram(t, nil, string(schema)+oldPowerDNSRows(), RequireProgram(t, "sqlite3", "Debian: sqlite3"), "-batch", db)
			require.NoError(t, err, out)
			web, err := eidertest.FreePorts(1)
			require.NoError(t, err)

			conf := WriteFile(t, dir+"/pdns.conf",
				strings.NewReplacer("DIR", dir, "OWN", port, "ADDR", oldServerAddr, "WEB", strconv.Itoa(web[0]), "TOLD",
					fmt.Sprintf("127.0.0.1:%d,127.0.0.1:%d,127.0.0.1:%d",
						secondaryPorts[0], secondaryPorts[1], secondaryPorts[2])).Replace(`launch=gsqlite3
gsqlite3-database=DIR/pdns.sqlite3
local-address=ADDR
local-port=OWN
socket-dir=DIR
master=yes
dnsupdate=yes
only-notify=
also-notify=TOLD
webserver=yes
webserver-address=127.0.0.1
webserver-port=WEB
api=yes
api-key=the-key-of-the-api
disable-syslog=yes
cache-ttl=0
query-cache-ttl=0
negquery-cache-ttl=0
`))

			if api {
				return conf, []string{
					fmt.Sprintf("http://127.0.0.1:%d", web[0]),
					"--api-key-file",
					WriteFile(t, dir+"/api-key", "the-key-of-the-api\n"),
				}
			}
			return conf, []string{conf}
		},
	}
}
