package migration_test

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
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

// The router has these addresses. Each is that of a client, and of a secondary.
const (
	insideAddress  = "10.0.0.254"
	outsideAddress = "100.64.0.254"
)

const (
	laptopAddress = "10.0.0.100"
	laptopRecord  = "laptop.corp.test.\t600\tIN\tA\t" + laptopAddress
)

// dhcpOffice is an imported office whose DHCP server updates the inside version of corp.test.
type dhcpOffice struct {
	t       *testing.T
	cluster *eidertest.Cluster
	node    *eidertest.Node
}

// Kea registers, renews and releases a host in an imported view. The secondary of the view follows, and
// nothing outside ever gets the host.
func TestLongKeaUpdatesAnImportedView(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "a signed zone refuses updates into a view")
	RequireServers(t, otherservers.BIND)
	RequireTools(t, "kea-dhcp4", "kea-dhcp-ddns", "dhclient", "dig", "ss")
	if !RunInNamespaces(t) {
		return
	}

	laptop := NewHosts(t, 1)[0]
	laptop.SetAddress(laptopAddress)
	OnRouter(t, "ip addr add "+outsideAddress+"/24 dev switch")

	dhclient := func(option string) {
		laptop.Shell(fmt.Sprintf(`echo 'send host-name "laptop"; initial-interval 1; backoff-cutoff 2;' > conf
			dhclient -cf conf -lf $PWD/leases -pf $PWD/pid -sf /bin/true %s eth0 > log 2>&1`, option))
	}

	o := importDHCPOffice(t)
	o.startSecondaries()
	o.startKea()
	withoutHost := fmt.Sprint(ServedSerial(o.node, "corp.test."))

	dhclient("")
	o.waitForHost("the registration", true)

	// Only a renewal can bring the address back.
	Run(t, o.cluster, "record", "remove", "laptop.corp.test@office", "A")
	o.waitForHost("the removal of its address", false)
	dhclient("")
	o.waitForHost("the renewal", true)

	withHost := fmt.Sprint(ServedSerial(o.node, "corp.test."))
	backup := filepath.Join(t.TempDir(), "backup")
	Run(t, o.cluster, "backup", backup)

	dhclient("-r")
	o.waitForName("the release", "NXDOMAIN")
	o.waitForHost("the release", false)

	// A rollback leaves the hosts as they are.
	Run(t, o.cluster, "zone", "rollback", "corp.test", withHost)
	o.waitForHost("a rollback", false)
	Run(t, o.cluster, "restore", backup)
	o.waitForHost("a restore", false)
	dhclient("")
	o.waitForHost("the next lease", true)
	Run(t, o.cluster, "zone", "rollback", "corp.test", withoutHost)
	o.waitForHost("a rollback to the import", true)

	dhclient("-r")
	o.waitForName("the second release", "NXDOMAIN")
	dhclient("")
	o.waitForHost("the second registration", true)
	Run(t, o.cluster, "undo", LastChange(t, o.cluster))
	o.waitForHost("its undo", false)
	Run(t, o.cluster, "undo", LastChange(t, o.cluster))
	o.waitForHost("the undo of that undo", true)
}

func importDHCPOffice(t *testing.T) dhcpOffice {
	const zone = "$TTL 300\n@ SOA ns1 hostmaster 7 3600 900 604800 300\n@ NS ns1\n@ NS ns2\nns1 A 192.0.2.254\nns2 A "
	dir := t.TempDir()
	WriteFile(t, filepath.Join(dir, "inside"), zone+insideAddress+"\n")
	WriteFile(t, filepath.Join(dir, "outside"), zone+outsideAddress+"\n")

	conf := bindKeyStatements("dhcp") + `options { directory "DIR"; recursion no; };
view office {
  match-clients { key dhcp; 10/8; };
  zone corp.test { type primary; file "inside"; allow-transfer { 10/8; }; update-policy { grant dhcp zonesub A AAAA DHCID; }; };
};
view world {
  zone corp.test { type primary; file "outside"; allow-transfer { any; }; };
};`
	conf = WriteFile(t, filepath.Join(dir, "named.conf"), strings.NewReplacer("DIR", dir, "SECRET", UpdateSecret).Replace(conf))

	c := startNodeWithSecret(t)
	runImport(t, c, false, "--yes", "--no-compare", conf)
	return dhcpOffice{t, c, c.Nodes[0]}
}

// startSecondaries starts BIND at both addresses. Only NOTIFY makes them follow in time.
func (o dhcpOffice) startSecondaries() {
	for _, address := range []string{insideAddress, outsideAddress} {
		otherservers.BIND.StartForTest(o.t, otherservers.Setup{
			Dir: o.t.TempDir(), Addr: address, Port: 53,
			Options: "transfer-source " + address + "; notify no; allow-notify { any; }; allow-transfer { any; };\n",
			Zones:   []otherservers.Zone{{Apex: "corp.test", File: "copy", Primaries: []string{o.node.Query}}},
		})
	}
}

func (o dhcpOffice) startKea() {
	dir := o.t.TempDir()
	host, port := HostPort(o.t, o.node)
	start := func(program, config string) {
		file := WriteFile(o.t, filepath.Join(dir, program+".json"), config)
		StartDaemon(o.t, []string{"KEA_PIDFILE_DIR=" + dir, "KEA_LOCKFILE_DIR=" + dir}, dir, program, "-c", file)
	}

	start("kea-dhcp-ddns", fmt.Sprintf(`{"DhcpDdns": {"dns-server-timeout": 10000,
 "tsig-keys": [{"name": "dhcp", "algorithm": "HMAC-SHA256", "secret": %q}],
 "forward-ddns": {"ddns-domains": [{"name": "corp.test.", "key-name": "dhcp", "dns-servers": [{"ip-address": %q, "port": %s}]}]}}}`,
		UpdateSecret, host, port))
	testenv.Until(o.t, "kea-dhcp-ddns listens", func() bool { return OnRouter(o.t, "ss -Hlun sport 53001") != "" })

	start("kea-dhcp4", fmt.Sprintf(`{"Dhcp4": {"interfaces-config": {"interfaces": ["switch/%s"]},
 "lease-database": {"type": "memfile", "persist": false}, "valid-lifetime": 1800,
 "dhcp-ddns": {"enable-updates": true}, "ddns-qualifying-suffix": "corp.test.", "ddns-update-on-renew": true,
 "subnet4": [{"id": 1, "interface": "switch", "subnet": "10.0.0.0/24", "pools": [{"pool": "%s/32"}]}]}}`, insideAddress, laptopAddress))
}

// waitForName waits for a response code for the name of the laptop in the view.
func (o dhcpOffice) waitForName(after, status string) {
	query := new(dns.Msg).SetQuestion("laptop.corp.test.", dns.TypeDHCID)
	testenv.Until(o.t, status+" after "+after, func() bool {
		return officeClient{from: insideAddress}.send(o.t, o.node.Query, query).status == status
	})
}

// waitForHost waits until the view has or lacks the address of the laptop, and both secondaries are current.
// It then checks that the outside has no trace of the laptop, not even in the differences since the import.
func (o dhcpOffice) waitForHost(after string, exists bool) {
	inside := officeClient{from: insideAddress}
	outside := officeClient{from: outsideAddress}
	query := new(dns.Msg).SetQuestion("laptop.corp.test.", dns.TypeA)

	testenv.Until(o.t, "the secondaries follow "+after, func() bool {
		agrees := func(server string) bool {
			return slices.Contains(inside.send(o.t, server, query).records, laptopRecord) == exists
		}
		soa := FirstAnswer(o.node.Query, "corp.test.", dns.TypeSOA)
		return agrees(o.node.Query) && agrees(insideAddress+":53") && FirstAnswer(outsideAddress+":53", "corp.test.", dns.TypeSOA) == soa
	})

	for _, server := range []string{o.node.Query, outsideAddress + ":53"} {
		assert.Equal(o.t, "NXDOMAIN", outside.send(o.t, server, query).status, "%s after %s", server, after)

		host, port, _ := net.SplitHostPort(server)
		for _, transfer := range []string{"AXFR", "IXFR=7"} {
			out, err := RunProgram(o.t, nil, "", "dig", "-b", outsideAddress, "@"+host, "-p", port, "corp.test", transfer)
			require.NoError(o.t, err, out)
			assert.Contains(o.t, out, "hostmaster")
			assert.NotContains(o.t, out, "laptop", "%s from %s after %s", transfer, server, after)
		}
	}
}
