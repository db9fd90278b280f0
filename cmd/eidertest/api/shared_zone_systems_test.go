package api_test

import (
	"crypto/sha256"
	"encoding/gob"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// optionalProgram returns the path of a program on the PATH or in bin/, or "" if the test has to
// imitate it.
func optionalProgram(t *testing.T, name string) string {
	for _, path := range []string{name, "../../../bin/" + name} {
		if _, err := exec.LookPath(path); err == nil {
			t.Logf("using the real %s", name)
			return RequireProgram(t, name, "")
		}
	}
	t.Logf("imitating %s", name)
	return ""
}

func parseRecords(lines ...string) (records []dns.RR) {
	for _, line := range lines {
		rr, err := dns.NewRR(line)
		if err != nil {
			panic(err)
		}
		records = append(records, rr)
	}
	return records
}

// sendWithKey sends a signed UPDATE, unless it is empty.
func sendWithKey(node *eidertest.Node, key string, m *dns.Msg) error {
	if len(m.Ns) == 0 {
		return nil
	}
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{key + ".": UpdateSecret}}
	r, _, err := client.Exchange(m.SetTsig(key+".", dns.HmacSHA256, 300, time.Now().Unix()), node.Query)
	if err == nil && r.Rcode != dns.RcodeSuccess {
		err = errors.New(dns.RcodeToString[r.Rcode])
	}
	return err
}

func withOutput(out string, err error) error {
	if err != nil {
		return fmt.Errorf("%w: %s", err, out)
	}
	return nil
}

// externalDNS returns one of two instances with the same owner ID. They compete for the names
// shared0 to shared3, and both want www, which belongs to the zone file.
func (s *sharedZone) externalDNS(n int) *zoneSystem {
	key := fmt.Sprintf("k8s%d", n)
	z := &zoneSystem{owner: "key:" + key, network: n}
	apply := func(node *eidertest.Node, want map[string]string) error { return imitateExternalDNS(node, key, want) }
	if program := optionalProgram(s.t, "external-dns"); program != "" {
		apply = s.realExternalDNS(program, key)
	}

	z.step = func(node *eidertest.Node) error {
		want := map[string]string{"www.zone.test.": z.address(0)}
		for i := range 4 {
			for j, prefix := range []string{key + "-", "shared"} {
				if rand.N(3) > 0 {
					want[fmt.Sprintf("%s%d.zone.test.", prefix, i)] = z.address(100*j + 10*i + rand.N(2) + 1)
				}
			}
		}

		return apply(node, want)
	}

	final := map[string]string{key + "-0.zone.test.": z.address(1), fmt.Sprintf("shared%d.zone.test.", n): z.address(2)}
	for name, address := range final {
		z.final = append(z.final, recordKey(name, "A", address), recordKey("a-"+name, "TXT", ""))
	}

	z.finish = func(node *eidertest.Node) error {
		if err := apply(node, final); err != nil && !strings.Contains(err.Error(), "REFUSED") {
			return err
		}
		return nil // the other instance may still have the name
	}
	return z
}

func (s *sharedZone) realExternalDNS(program, key string) func(*eidertest.Node, map[string]string) error {
	apply := externalDNSRunner(s.t, program)
	return func(node *eidertest.Node, want map[string]string) error {
		var list []*ExternalDNSEndpoint
		for name, address := range want {
			list = append(list, &ExternalDNSEndpoint{
				DNSName: strings.TrimSuffix(name, "."), Targets: []string{address}, RecordType: "A", RecordTTL: 60,
			})
		}
		return apply(list, append(rfc2136Options(s.t, node, key), "--registry=txt")...)
	}
}

// externalDNSRunner returns a function that runs external-dns once, with a list of desired records.
func externalDNSRunner(t *testing.T, program string) func(list []*ExternalDNSEndpoint, options ...string) error {
	source, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	t.Cleanup(func() { source.Close() })
	var endpoints atomic.Pointer[[]*ExternalDNSEndpoint]
	go func() {
		for {
			conn, err := source.Accept()
			if err != nil {
				return
			}
			_ = gob.NewEncoder(conn).Encode(*endpoints.Load())
			_ = conn.Close()
		}
	}()
	return func(list []*ExternalDNSEndpoint, options ...string) error {
		endpoints.Store(&list)
		options = append(options, "--source=connector", "--connector-source-server="+source.Addr().String(), "--once", "--policy=sync",
			"--txt-owner-id=default", "--domain-filter=zone.test", "--metrics-address=127.0.0.1:0", "--log-level=warning")
		return withOutput(RunProgram(t, nil, "", program, options...))
	}
}

// rfc2136Options returns the options with which external-dns sends updates to a node.
func rfc2136Options(t *testing.T, node *eidertest.Node, key string) []string {
	host, port := HostPort(t, node)
	return []string{
		"--provider=rfc2136", "--rfc2136-host=" + host, "--rfc2136-port=" + port, "--rfc2136-zone=zone.test", "--rfc2136-tsig-axfr",
		"--rfc2136-tsig-keyname=" + key, "--rfc2136-tsig-secret=" + UpdateSecret, "--rfc2136-tsig-secret-alg=hmac-sha256",
	}
}

// imitateExternalDNS transfers the zone, and sends one UPDATE each for new, changed and unwanted
// addresses. It treats every address with a marker as its own.
func imitateExternalDNS(node *eidertest.Node, key string, want map[string]string) error {
	records, err := transferWithKey(node, "zone.test.", key)
	if err != nil {
		return err
	}
	withMarker := func(name, address string) []dns.RR {
		return parseRecords(name+" 60 A "+address, "a-"+name+` 0 TXT "heritage=external-dns,external-dns/owner=default"`)
	}
	has := func(name string, rrtype uint16) bool {
		return slices.ContainsFunc(records, func(rr dns.RR) bool { return rr.Header().Name == name && rr.Header().Rrtype == rrtype })
	}
	create := new(dns.Msg).SetUpdate("zone.test.")
	change := new(dns.Msg).SetUpdate("zone.test.")
	remove := new(dns.Msg).SetUpdate("zone.test.")
	for name, address := range want {
		if !has(name, dns.TypeA) {
			create.Insert(withMarker(name, address))
		}
	}
	for _, rr := range records {
		switch name := rr.Header().Name; {
		case rr.Header().Rrtype != dns.TypeA || !has("a-"+name, dns.TypeTXT):
		case want[name] == "":
			remove.Remove(withMarker(name, rdataOf(rr)))
		case want[name] != rdataOf(rr):
			change.Remove(withMarker(name, rdataOf(rr)))
			change.Insert(withMarker(name, want[name]))
		}
	}
	return errors.Join(sendWithKey(node, key, create), sendWithKey(node, key, change), sendWithKey(node, key, remove))
}

// kea returns a DHCP server with eight hosts. One of them calls itself www, and conflict resolution
// is off for it, so Kea tries to replace that address.
func (s *sharedZone) kea(network int) *zoneSystem {
	z := &zoneSystem{owner: "key:kea", network: network}
	names := []string{"www", "host1", "host2", "host3", "host4", "host5", "host6", "host7"}
	send := startKea(s.t, s.cluster)
	event := func(node *eidertest.Node, host int, add bool) error {
		return send(node, names[host]+".zone.test.", z.address(host), add, host > 0)
	}
	z.step = func(node *eidertest.Node) (err error) {
		for _, host := range rand.Perm(len(names))[:3] {
			err = errors.Join(err, event(node, host, rand.N(2) == 0))
		}
		return err
	}
	z.final = []string{recordKey("host1.zone.test.", "A", z.address(1)), recordKey("host1.zone.test.", "DHCID", "")}
	z.finish = func(node *eidertest.Node) error {
		for host := range names {
			_ = event(node, host, host == 1) // fails for www, and for hosts that are already in that state
		}
		return nil
	}
	return z
}

// startKea returns a function that has Kea add or remove the address of a host, and waits for the
// outcome.
func startKea(t *testing.T, c *eidertest.Cluster) func(node *eidertest.Node, name, address string, add, checkConflicts bool) error {
	program := optionalProgram(t, "kea-dhcp-ddns")
	if program == "" {
		return imitateKea
	}

	dir := t.TempDir()
	logFile := filepath.Join(dir, "kea.log")
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	var servers []string

	for _, node := range c.Nodes {
		host, port := HostPort(t, node)
		servers = append(servers, fmt.Sprintf(`{"ip-address": %q, "port": %s}`, host, port))
	}

	config := fmt.Sprintf(`{"DhcpDdns": {"ip-address": "127.0.0.1", "port": %d, "dns-server-timeout": 500,
 "tsig-keys": [{"name": "kea.", "algorithm": "HMAC-SHA256", "secret": %q}],
 "forward-ddns": {"ddns-domains": [{"name": "zone.test.", "key-name": "kea.", "dns-servers": [%s]}]},
 "loggers": [{"name": "kea-dhcp-ddns", "output_options": [{"output": %q}], "severity": "DEBUG"}]}}`,
		ports[0], UpdateSecret, strings.Join(servers, ","), logFile)

	require.NoError(t, os.WriteFile(filepath.Join(dir, "d2.json"), []byte(config), 0o644))
	env := []string{"KEA_PIDFILE_DIR=" + dir, "KEA_LOCKFILE_DIR=" + dir, "KEA_LOG_FILE_DIR=" + dir}
	StartDaemon(t, env, dir, program, "-c", filepath.Join(dir, "d2.json"))

	logged := func(pattern *regexp.Regexp) []string {
		text, _ := os.ReadFile(logFile) // it does not exist at first
		return pattern.FindAllString(string(text), -1)
	}

	started := regexp.MustCompile(`DHCP_DDNS_QUEUE_MGR_STARTED`)
	outcome := regexp.MustCompile(`DHCP_DDNS_(ADD|REMOVE)_(SUCCEEDED|FAILED).*`)
	testenv.Until(t, "Kea is listening", func() bool { return len(logged(started)) > 0 })
	conn, err := net.Dial("udp", fmt.Sprintf("127.0.0.1:%d", ports[0]))
	require.NoError(t, err)
	t.Cleanup(func() { conn.Close() })

	return func(_ *eidertest.Node, name, address string, add, checkConflicts bool) error {
		kind := 1
		if add {
			kind = 0
		}
		body := fmt.Sprintf(`{"change-type": %d, "forward-change": true, "reverse-change": false, "fqdn": %q, "ip-address": %q, `+
			`"dhcid": "000001%x", "lease-expires-on": "20401231235959", "lease-length": 600, "use-conflict-resolution": %t}`,
			kind, name, address, sha256.Sum256([]byte(name)), checkConflicts)
		earlier := len(logged(outcome))
		if _, err := conn.Write(append([]byte{byte(len(body) >> 8), byte(len(body))}, body...)); err != nil {
			return err
		}

		if err := eidertest.Until("Kea has finished", func() bool { return len(logged(outcome)) > earlier }); err != nil {
			return err
		}
		if line := logged(outcome)[earlier]; !strings.Contains(line, "_SUCCEEDED") {
			return errors.New(line)
		}
		return nil
	}
}

// imitateKea sends the updates of RFC 4703.
func imitateKea(node *eidertest.Node, name, address string, add, checkConflicts bool) error {
	records := func() []dns.RR {
		return parseRecords(name+" 600 A "+address, name+" 600 DHCID AAABxLmlskllE0MVjd57zHcWmEH3pCQ6VytcKD//7es/deY=")
	}
	m := new(dns.Msg).SetUpdate("zone.test.")
	switch {
	case !checkConflicts:
		m.RemoveRRset(records())
	case add && len(node.Data(name, dns.TypeDHCID)) > 0:
		m.Used(records()[1:])
		m.RemoveRRset(records()[:1])
		m.Insert(records()[:1])
		return sendWithKey(node, "kea", m)
	case add:
		m.NameNotUsed(records()[:1])
	default:
		m.Used(records()[1:])
		m.RemoveName(records()[:1])
	}
	if add {
		m.Insert(records())
	}
	return sendWithKey(node, "kea", m)
}

// lego returns an ACME client. If it loses its node, the challenge stays until its next run.
func (s *sharedZone) lego(network int) *zoneSystem {
	obtain := func(node *eidertest.Node) error {
		challenge := fmt.Sprintf("_acme-challenge.www.zone.test. 120 TXT %d", rand.Uint64())
		present := new(dns.Msg).SetUpdate("zone.test.")
		cleanUp := new(dns.Msg).SetUpdate("zone.test.")
		present.RemoveRRset(parseRecords(challenge))
		present.Insert(parseRecords(challenge))
		cleanUp.Remove(parseRecords(challenge))
		return errors.Join(sendWithKey(node, "lego", present), sendWithKey(node, "lego", cleanUp))
	}

	if program := optionalProgram(s.t, "lego"); program != "" && optionalProgram(s.t, "pebble") != "" {
		runs := map[*eidertest.Node]func() error{} // each CA queries one node
		for _, node := range s.cluster.Nodes {
			directory, ca := StartPebble(s.t, node)
			env := []string{
				"LEGO_CA_CERTIFICATES=" + ca, "RFC2136_NAMESERVER=" + node.Query, "RFC2136_TSIG_KEY=lego.",
				"RFC2136_TSIG_SECRET=" + UpdateSecret,
				"RFC2136_TSIG_ALGORITHM=hmac-sha256.", "RFC2136_PROPAGATION_TIMEOUT=30", "RFC2136_POLLING_INTERVAL=1",
			}

			path := s.t.TempDir()
			runs[node] = func() error {
				return withOutput(RunProgram(s.t, env, "", program, "--server", directory, "--accept-tos",
					"--email", "hostmaster@zone.test", "--dns", "rfc2136",
					"--dns.resolvers", node.Query, "--dns.disable-cp", "--domains", "www.zone.test", "--path", path, "run"))
			}
		}

		obtain = func(node *eidertest.Node) error { return runs[node]() }
	}

	obtained := false
	return &zoneSystem{owner: "key:lego", network: network, step: obtain, finish: func(node *eidertest.Node) error {
		if obtained && len(node.Data("_acme-challenge.www.zone.test.", dns.TypeTXT)) == 0 {
			return nil
		}
		err := obtain(node)
		obtained = err == nil
		return err
	}}
}

// gitJob returns a job that synchronizes a directory with the initial zone file and further names.
func (s *sharedZone) gitJob(network int) *zoneSystem {
	z := &zoneSystem{owner: "git", network: network}
	dir := s.t.TempDir()
	apply := func(node *eidertest.Node, lines string) error {
		if err := os.WriteFile(filepath.Join(dir, "zone.test.zone"), []byte(ZoneText+lines), 0o644); err != nil {
			return err
		}
		return withOutput(s.cluster.Run("zone", "sync", dir, "--owner", "git", "--yes", SocketOption(node)))
	}
	z.step = func(node *eidertest.Node) error {
		lines := ""
		for _, i := range rand.Perm(6)[:3] {
			lines += fmt.Sprintf("git%d A %s\n", i, z.address(10*i+rand.N(2)))
		}
		return apply(node, lines)
	}
	z.final = []string{recordKey("git0.zone.test.", "A", z.address(0))}
	z.finish = func(node *eidertest.Node) error { return apply(node, "git0 A "+z.address(0)+"\n") }
	return z
}

// user returns a user of the CLI, who also tries to remove records of others without --force.
func (s *sharedZone) user(network int) *zoneSystem {
	z := &zoneSystem{owner: "alice", network: network}
	record := func(node *eidertest.Node, args ...string) error {
		return withOutput(s.cluster.Run(slices.Concat([]string{"record"}, args, []string{"--owner", "alice", SocketOption(node)})...))
	}
	z.step = func(node *eidertest.Node) error {
		foreign := []string{"shared0", "k8s1-1", "k8s2-1", "host2", "git1"}
		_ = record(node, "remove", foreign[rand.N(len(foreign))]+".zone.test.", "A") // the history shows any effect
		name := fmt.Sprintf("temporary%d.zone.test.", z.steps)
		_, err := s.requestLease(name, func() error {
			return record(node, "add", name, "60", "A", z.address(256+z.steps), "--expires", fmt.Sprintf("%ds", s.pace.lease))
		})
		return errors.Join(err, record(node, "set", "alice.zone.test.", "60", "A", z.address(rand.N(256))))
	}
	z.final = []string{recordKey("alice.zone.test.", "A", z.address(0))}
	z.finish = func(node *eidertest.Node) error {
		return record(node, "set", "alice.zone.test.", "60", "A", z.address(0))
	}
	return z
}
