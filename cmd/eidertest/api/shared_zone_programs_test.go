package api_test

import (
	"errors"
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// zoneProgram is a program that is set up as in docs/owners.md, and keeps a list of records in
// zone.test.
type zoneProgram struct {
	name, owner string
	network     int    // its addresses are in 10.network.0.0/16
	apexType    string // of the record that it adds next to those of others at the apex, if any
	isDHCP      bool   // it has only addresses, with leases
	hasMarkers  bool   // it adds a DHCID or TXT record for each of its records
	apply       programRun

	grants []string // the commands that add its access rules
}

// programRun runs a program once against a node.
type programRun func(node *eidertest.Node, want []listedRecord) error

// listedRecord is a record in the output of `eider record list --json`.
type listedRecord struct {
	Name    string `json:"owner"`
	TTL     int64  `json:"ttl"`
	Type    string `json:"type"`
	RData   string `json:"rdata"`
	Owner   string `json:"owned_by"`
	Expires string `json:"expires"`
}

func (r listedRecord) label() string {
	return strings.TrimSuffix(strings.TrimSuffix(r.Name, "zone.test."), ".")
}

const programHosts = 3

func (p *zoneProgram) host(i int) string {
	return fmt.Sprintf("%s%d.zone.test.", p.name, i%programHosts)
}

// records returns the records of a version. Each version removes one host, changes one and adds one.
func (p *zoneProgram) records(version int) (list []listedRecord) {
	add := func(name, rrtype, rdata string) {
		list = append(list, listedRecord{Name: name, TTL: 300, Type: rrtype, RData: rdata, Owner: p.owner})
	}
	address := func(host int) string { return fmt.Sprintf("10.%d.%d.%d", p.network, version, host) }
	for i := version; i < version+programHosts-1; i++ {
		add(p.host(i), "A", address(i))
		if !p.isDHCP {
			add("to-"+p.host(i), "CNAME", fmt.Sprintf("v%d.elsewhere.test.", version))
		}
	}
	switch p.apexType {
	case "A":
		add("zone.test.", "A", address(255))
	case "TXT":
		add("zone.test.", "TXT", fmt.Sprintf(`"%s=%d"`, p.name, version))
	}
	return list
}

// startZonePrograms creates the credentials and access rules of all programs. Programs that are not
// installed are imitated.
func startZonePrograms(t *testing.T, c *eidertest.Cluster) (programs []*zoneProgram) {
	add := func(p zoneProgram, rules ...string) {
		kind, name, _ := strings.Cut(p.owner, ":")
		if kind == "key" {
			Run(t, c, "key", "add", name, "--secret", UpdateSecret)
		}
		for _, rule := range rules {
			p.grants = append(p.grants, fmt.Sprintf("acl add --zone zone.test --%s %s %s", kind, name, rule))
		}
		RunLines(t, c, p.grants...)
		p.name = name
		p.network = len(programs) + 1
		programs = append(programs, &p)
	}

	const own = "--allow update --own"
	add(zoneProgram{owner: "key:kea", isDHCP: true, hasMarkers: true, apply: keaProgram(t, c)}, own+" --expires 8d")
	control := APIToken(t, c, "control", "rules")
	octo := APIToken(t, c, "octo", "rules")
	add(zoneProgram{owner: "token:control", apexType: "TXT", apply: dnscontrolProgram(t, control)}, own+" --shared")
	add(zoneProgram{owner: "token:octo", apexType: "TXT", apply: octoDNSProgram(t, octo)}, own+" --shared")

	program := optionalProgram(t, "external-dns")
	for _, registry := range []string{"noop", "txt"} {
		p := zoneProgram{hasMarkers: registry == "txt"}
		var apexRule []string
		if registry == "noop" { // the marker of the apex would be outside the zone
			p.apexType = "A"
			apexRule = []string{own + " --shared --name zone.test --type A,AAAA"}
		}
		token := APIToken(t, c, "api-"+registry, "rules")
		key := "update-" + registry
		p.owner = "token:api-" + registry
		p.apply = externalDNSProgram(t, program, registry, func(node *eidertest.Node) []string {
			return []string{"--provider=pdns", "--pdns-server=http://" + node.HTTP, "--pdns-api-key=" + token}
		})

		if program == "" {
			p.apply = imitatedAPIProgram(t, token)
			add(p, append(apexRule, own)...)
			break
		}
		add(p, append(apexRule, own)...)
		p.owner = "key:" + key
		p.apply = externalDNSProgram(t, program, registry, func(node *eidertest.Node) []string {
			return rfc2136Options(t, node, key)
		})

		add(p, append(apexRule, "--allow update,transfer --own")...)
	}

	return programs
}

func externalDNSProgram(t *testing.T, program, registry string, provider func(*eidertest.Node) []string) programRun {
	apply := externalDNSRunner(t, program)
	return func(node *eidertest.Node, want []listedRecord) error {
		var list []*ExternalDNSEndpoint
		for _, r := range want {
			name := strings.TrimSuffix(r.Name, ".")
			target := strings.TrimSuffix(r.RData, ".")
			list = append(list, &ExternalDNSEndpoint{DNSName: name, Targets: []string{target}, RecordType: r.Type, RecordTTL: r.TTL})
		}
		return apply(list, append(provider(node), "--registry="+registry)...)
	}
}

// keaProgram reports a lease for each wanted address, and the end of all other leases.
func keaProgram(t *testing.T, c *eidertest.Cluster) programRun {
	send := startKea(t, c)
	leased := map[string]string{} // the last address of each host
	return func(node *eidertest.Node, want []listedRecord) (err error) {
		for name, address := range leased {
			if slices.ContainsFunc(want, func(r listedRecord) bool { return r.Name == name }) {
				continue
			}
			for _, served := range node.Data(name, dns.TypeA) {
				if served != address { // an undo may have restored an earlier lease, which would take days to end
					_ = send(node, name, served, false, true) // fails while the name has other addresses
				}
			}
			if len(node.Data(name, dns.TypeDHCID)) > 0 {
				err = errors.Join(err, send(node, name, address, false, true))
			}
		}
		for _, r := range want {
			leased[r.Name] = r.RData
			err = errors.Join(err, send(node, r.Name, r.RData, true, true))
		}
		return err
	}
}

func dnscontrolProgram(t *testing.T, token string) programRun {
	program := optionalProgram(t, "dnscontrol")
	dir := t.TempDir()
	if program == "" {
		return imitatedAPIProgram(t, token)
	}
	return func(node *eidertest.Node, want []listedRecord) error {
		creds := fmt.Sprintf(`{"eider": {"TYPE": "POWERDNS", "apiUrl": "http://%s", "apiKey": %q, "serverName": "localhost"}}`,
			node.HTTP, token)
		script := `D("zone.test", NewRegistrar("none"), DnsProvider(NewDnsProvider("eider"))`
		for _, r := range want {
			script += fmt.Sprintf(",\n%s(%q, %q)", r.Type, r.Name, strings.Trim(r.RData, `"`))
		}
		if err := writeFiles(dir, map[string]string{"creds.json": creds, "dnsconfig.js": script + ");\n"}); err != nil {
			return err
		}
		return withOutput(RunProgram(t, nil, "", program, "push",
			"--config", filepath.Join(dir, "dnsconfig.js"), "--creds", filepath.Join(dir, "creds.json")))
	}
}

func octoDNSProgram(t *testing.T, token string) programRun {
	program := optionalProgram(t, "octodns-sync")
	dir := t.TempDir()
	if program == "" {
		return imitatedAPIProgram(t, token)
	}
	return func(node *eidertest.Node, want []listedRecord) error {
		host, port, err := net.SplitHostPort(node.HTTP)
		if err != nil {
			return err
		}
		config := fmt.Sprintf(`providers:
  git: {class: octodns.provider.yaml.YamlProvider, directory: %q, enforce_order: false}
  eider: {class: octodns_powerdns.PowerDnsProvider, host: %q, port: %s, api_key: %q}
zones:
  zone.test.: {sources: [git], targets: [eider]}
`, dir, host, port, token)
		records := ""
		for _, r := range want {
			records += fmt.Sprintf("%q: {type: %s, ttl: %d, value: %s}\n", r.label(), r.Type, r.TTL, r.RData)
		}
		if err := writeFiles(dir, map[string]string{"config.yml": config, "zone.test.yaml": records}); err != nil {
			return err
		}
		return withOutput(RunProgram(t, nil, "", program, "--config-file", filepath.Join(dir, "config.yml"), "--doit"))
	}
}

func imitatedAPIProgram(t *testing.T, token string) programRun {
	return func(node *eidertest.Node, want []listedRecord) error {
		client := APIClient{T: t, Node: node, Token: token}
		contents := map[string]string{}
		if status, text, _ := client.Do("GET", OwnersZonePath, ""); status != http.StatusOK {
			return errors.New(text)
		}
		for _, r := range want {
			contents[r.Name+" "+r.Type] = r.RData
		}
		client.SyncLikeOctoDNS(contents)
		return nil
	}
}

func writeFiles(dir string, files map[string]string) (err error) {
	for name, text := range files {
		err = errors.Join(err, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
	return err
}
