package eidertest_test

import (
	"encoding/gob"
	"fmt"
	"net"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startOwnKeysCluster starts n nodes. The keys "one" and "two" may update and transfer their own
// records in zone.test, and "all" the whole zone. Leases can be as short as a second.
func startOwnKeysCluster(t *testing.T, n int) *eidertest.Cluster {
	t.Helper()
	c := startCluster(t, n, map[string]any{"secret_file": "secret.key", "limits": map[string]any{"update_lease_min": "1s"}})
	run(t, c, "key", "init-secret")
	for key, flag := range map[string]string{"one": "--own", "two": "--own", "all": ""} {
		run(t, c, "key", "add", key, "--secret", updateSecret)
		run(t, c, strings.Fields("acl add --zone zone.test --allow update,transfer --key "+key+" "+flag)...)
	}
	run(t, c, "cluster", "wait", "--all")
	return c
}

// keyClient sends messages for zone.test that are signed with a key.
type keyClient struct {
	t    *testing.T
	node *eidertest.Node
	key  string
}

// exchange repeats m until it gets a response, and verifies its signature.
func (k keyClient) exchange(m *dns.Msg) (r *dns.Msg) {
	k.t.Helper()
	client := dns.Client{Timeout: eidertest.Patience / 4, TsigSecret: map[string]string{k.key + ".": updateSecret}}
	var err error
	if eidertest.Until("a response", func() bool {
		r, _, err = client.Exchange(m.Copy().SetTsig(k.key+".", dns.HmacSHA256, 300, time.Now().Unix()), k.node.Query)
		return err == nil
	}) != nil || r.IsTsig() == nil {
		k.t.Fatalf("key %s: %v\n%v", k.key, err, r)
	}
	return r
}

// update sends lines such as "+a A 192.0.2.1", "-a A 192.0.2.1" or "-a" with an optional lease. It
// checks the response code and a part of the extended error, and returns the granted lease.
func (k keyClient) update(lease *dns.EDNS0_UL, rcode int, reason string, lines ...string) (granted *dns.EDNS0_UL) {
	k.t.Helper()
	m := new(dns.Msg).SetUpdate("zone.test.").SetEdns0(1232, false)
	if lease != nil {
		m.IsEdns0().Option = []dns.EDNS0{lease}
	}
	for _, line := range lines {
		if !strings.Contains(line, " ") {
			m.RemoveName([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: line[1:] + ".zone.test."}}})
			continue
		}
		rr, err := dns.NewRR("$ORIGIN zone.test.\n$TTL 300\n" + line[1:])
		must(k.t, err)
		if line[0] == '+' {
			m.Insert([]dns.RR{rr})
		} else {
			m.Remove([]dns.RR{rr})
		}
	}
	r, text := k.exchange(m), ""
	for _, option := range r.IsEdns0().Option {
		switch o := option.(type) {
		case *dns.EDNS0_EDE:
			text = o.ExtraText
		case *dns.EDNS0_UL:
			granted = o
		}
	}
	if r.Rcode != rcode || !strings.Contains(text, reason) || reason == "" && text != "" {
		k.t.Fatalf("key %s, %q: got %s %q, want %s %q", k.key, lines, dns.RcodeToString[r.Rcode], text, dns.RcodeToString[rcode], reason)
	}
	return granted
}

// transfer returns the records of a transfer as relative name, type and, for addresses, rdata.
func (k keyClient) transfer(m *dns.Msg) string {
	k.t.Helper()
	client := dns.Client{Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{k.key + ".": updateSecret}}
	r, _, err := client.Exchange(m.SetTsig(k.key+".", dns.HmacSHA256, 300, time.Now().Unix()), k.node.Query) // fits into one message
	must(k.t, err)
	var records []string
	for _, rr := range r.Answer {
		text := strings.TrimSuffix(rr.Header().Name, "zone.test.") + dns.TypeToString[rr.Header().Rrtype]
		if a, ok := rr.(*dns.A); ok {
			text += "=" + a.A.String()
		}
		records = append(records, text)
	}
	return strings.Join(records, " ")
}

func TestLimitedKeyChangesOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	c := startOwnKeysCluster(t, 3)
	node := followerOf(t, c)
	run(t, c, "key", "add", "dhcp", "--secret", updateSecret)
	run(t, c, "acl", "add", "--zone", "zone.test", "--key", "dhcp", "--allow", "update", "--own")
	one, two, all := keyClient{t, node, "one"}, keyClient{t, node, "dhcp"}, keyClient{t, node, "all"}
	one.update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.1")
	two.update(nil, dns.RcodeSuccess, "a.zone.test. has records of others", "+a A 192.0.2.2", "+b A 192.0.2.2")
	two.update(nil, dns.RcodeRefused, `"key:dhcp" is limited`, "-a")
	two.update(nil, dns.RcodeRefused, "www.zone.test.", "-www A 192.0.2.80")
	two.update(nil, dns.RcodeRefused, "zone.test.", "+@ NS ns.other.test.")
	one.update(nil, dns.RcodeSuccess, "b.zone.test.", "-b") // this key may transfer the zone
	all.update(nil, dns.RcodeRefused, `belongs to "key:one"`, "-a", "+c A 192.0.2.3")
	all.update(nil, dns.RcodeSuccess, "", "-gone")
	waitData(t, node, "a.zone.test.", dns.TypeA, "192.0.2.1")
	waitData(t, node, "b.zone.test.", dns.TypeA, "192.0.2.2")
	waitData(t, node, "c.zone.test.", dns.TypeA)
	waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	one.update(nil, dns.RcodeSuccess, "", "-a")
	two.update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.2")
	waitData(t, node, "a.zone.test.", dns.TypeA, "192.0.2.2")

	waitLog(t, node, "update partially applied")
	for outcome, want := range map[string]int{"partial": 1, "refused": 3, "protected": 1} {
		// More after a retry.
		if got := metricValue(t, node, fmt.Sprintf("eider_dns_update_conflicts_total{outcome=%q}", outcome)); got < want {
			t.Errorf("%s: counted %d messages, want %d", outcome, got, want)
		}
	}

	t.Run("nsupdate", func(t *testing.T) {
		nsupdate := requireProgram(t, "nsupdate", "Debian: bind9-dnsutils")
		host, port := hostPort(t, node)
		send := func(updates string) (string, error) {
			return runProgram(t, nil, fmt.Sprintf("server %s %s\nzone zone.test\n%s\nsend\n", host, port, updates),
				nsupdate, "-y", "hmac-sha256:dhcp:"+updateSecret)
		}
		if out, err := send("del www.zone.test\nadd n.zone.test 60 A 192.0.2.4"); err != nil {
			t.Fatalf("%v\n%s", err, out)
		}
		if out, err := send("del www.zone.test"); err == nil || !strings.Contains(out, "REFUSED") {
			t.Errorf("got %v, want REFUSED\n%s", err, out)
		}
		waitData(t, node, "n.zone.test.", dns.TypeA, "192.0.2.4")
		waitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	})
}

// In a signed zone, too, and regardless of other access rules and of the client's serial.
func TestLimitedKeyTransfersOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	c := startOwnKeysCluster(t, 1)
	node := c.Nodes[0]
	one, two, all := keyClient{t, node, "one"}, keyClient{t, node, "two"}, keyClient{t, node, "all"}
	run(t, c, "zone", "set", "zone.test", "dnssec=on")
	run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	out := run(t, c, "acl", "add", "--zone", "zone.test", "--key", "one", "--allow", "transfer", "--view", "office")
	if !strings.Contains(out, "also limits rule") {
		t.Errorf("no warning for a rule of a limited key: %s", out)
	}
	axfr := func() *dns.Msg { return new(dns.Msg).SetAxfr("zone.test.") }
	must(t, eidertest.Until("the zone is signed", func() bool { return strings.Contains(all.transfer(axfr()), "www.RRSIG") }))
	if got := one.transfer(axfr()); got != "SOA NS SOA" {
		t.Errorf("without records: %s", got)
	}
	before := zoneSerial(t, node, "zone.test.")
	one.update(nil, dns.RcodeSuccess, "", "+MiXed A 192.0.2.1", "+a A 192.0.2.1", `+a TXT "text"`)
	two.update(nil, dns.RcodeSuccess, "", "+b A 192.0.2.2")
	all.update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.3")
	now := zoneSerial(t, node, "zone.test.")
	const want = "SOA NS a.A=192.0.2.1 a.TXT MiXed.A=192.0.2.1 SOA"
	if got := one.transfer(axfr()); got != want {
		t.Errorf("AXFR: got %s, want %s", got, want)
	}
	for _, serial := range []uint32{before, now, now + 1} {
		ixfr := new(dns.Msg).SetIxfr("zone.test.", serial, "ns1.zone.test.", "hostmaster.zone.test.")
		if r := one.exchange(ixfr); !r.Truncated || len(r.Answer) > 0 {
			t.Errorf("IXFR from %d over UDP: want a truncated response\n%v", serial, r)
		}
		if got := one.transfer(ixfr); got != want {
			t.Errorf("IXFR from %d: got %s, want %s", serial, got, want)
		}
	}
	if got := all.transfer(axfr()); !strings.Contains(got, "b.A=192.0.2.2 b.RRSIG") {
		t.Errorf("unlimited key: %s", got)
	}
	run(t, c, "dnssec", "check", "zone.test")
}

func TestLimitedKeyGetsNoNotify(t *testing.T) {
	t.Parallel()
	c := startOwnKeysCluster(t, 1)
	secondary, err := net.ListenPacket("udp", "127.0.0.1:0")
	must(t, err)
	defer secondary.Close()
	out := run(t, c, "zone", "set", "zone.test", fmt.Sprintf("notify=only:%[1]s%%one,%[1]s%%all", secondary.LocalAddr()))
	if strings.Count(out, "gets no NOTIFY") != 1 {
		t.Errorf("want one warning: %s", out)
	}
	keyClient{t, c.Nodes[0], "one"}.update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.1")
	buf := make([]byte, dns.MaxMsgSize)
	for range 2 { // the second message is a repetition, which follows the first one to any target
		must(t, secondary.SetReadDeadline(time.Now().Add(eidertest.Patience)))
		n, _, err := secondary.ReadFrom(buf)
		must(t, err)
		var m dns.Msg
		must(t, m.Unpack(buf[:n]))
		if key := m.IsTsig().Hdr.Name; key != "all." {
			t.Fatalf("got a message with the key %s", key)
		}
	}
	out = run(t, c, "acl", "add", "--zone", "zone.test", "--key", "all", "--allow", "update", "--own")
	if strings.Count(out, "gets no NOTIFY") != 2 {
		t.Errorf("want two warnings: %s", out)
	}
}

func TestInvalidOwnRulesAreRejected(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	for flags, reason := range map[string]string{
		"--prefix 127.0.0.1 --allow update":      "an address cannot own records",
		"--key k --allow update,query":           "can only allow update and transfer",
		"--key k --allow transfer --view office": "without --view",
	} {
		mustFail(t, c, reason, append(strings.Fields("acl add --own --zone zone.test "+flags), "-c", c.Config)...)
	}
}

// RFC 9664: records of a signed zone are removed when their lease ends.
func TestUpdateLease(t *testing.T) {
	t.Parallel()
	c := startOwnKeysCluster(t, 3)
	run(t, c, "zone", "set", "zone.test", "dnssec=on")
	node := followerOf(t, c)
	one, all := keyClient{t, node, "one"}, keyClient{t, node, "all"}
	const hour, key = 3600, "+host KEY 512 3 13 AAAA"
	got := one.update(&dns.EDNS0_UL{Lease: 1 << 31}, dns.RcodeSuccess, "", "+long A 192.0.2.1")
	if got == nil || got.Lease != 24*hour || got.KeyLease != 0 {
		t.Errorf("granted %v, want the maximum", got)
	}
	got = one.update(&dns.EDNS0_UL{Lease: 1, KeyLease: hour}, dns.RcodeSuccess, "", "+host A 192.0.2.1", key)
	if got == nil || got.Lease != 1 || got.KeyLease != hour {
		t.Errorf("granted %v, want the requested leases", got)
	}
	all.update(&dns.EDNS0_UL{Lease: hour}, dns.RcodeSuccess, "", "+renewed A 192.0.2.1")
	all.update(&dns.EDNS0_UL{Lease: 1}, dns.RcodeSuccess, "", "+renewed A 192.0.2.1")
	if got := all.update(&dns.EDNS0_UL{Lease: 1}, dns.RcodeRefused, "are permanent", "+@ NS ns.other.test."); got != nil {
		t.Errorf("granted %v for a refused update", got)
	}
	all.update(&dns.EDNS0_UL{Lease: 1}, dns.RcodeRefused, `belongs to "key:one"`, "+long A 192.0.2.1")
	for _, n := range append([]*eidertest.Node{node}, c.Nodes...) {
		waitData(t, n, "long.zone.test.", dns.TypeA, "192.0.2.1")
		waitData(t, n, "host.zone.test.", dns.TypeKEY, "512 3 13 AAAA")
		waitData(t, n, "host.zone.test.", dns.TypeA)
		waitData(t, n, "renewed.zone.test.", dns.TypeA)
	}
	run(t, c, "dnssec", "check", "zone.test")
}

// Until the upgrade has finished, the option is ignored and no rule can have --own.
func TestUpdateLeaseNeedsFinishedUpgrade(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	old, err := eidertest.Released("f4d0e8bb")
	if err != nil {
		t.Skipf("release binary unavailable: %v", err)
	}
	c := newCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	run(t, c, "key", "init-secret")
	for _, node := range c.Nodes {
		node.Bin = old
		must(t, node.Start())
	}
	run(t, c, "cluster", "wait", "--all")
	upgrade := func(node *eidertest.Node) {
		_, err := node.Stop()
		must(t, err)
		node.Bin = eider
		must(t, node.Start())
		run(t, c, "cluster", "wait", "--all", "-n", node.ID)
	}
	upgrade(c.Nodes[0])
	run(t, c, "zone", "load", zoneFile(c))
	run(t, c, "key", "add", "all", "--secret", updateSecret)
	run(t, c, "acl", "add", "--zone", "zone.test", "--key", "all", "--allow", "update")
	client, lease := keyClient{t, c.Nodes[0], "all"}, &dns.EDNS0_UL{Lease: 3600}
	ownRule := []string{"acl", "add", "--zone", "other.test", "--key", "all", "--allow", "update", "--own", "-c", c.Config}
	for i, node := range c.Nodes[1:] {
		address := fmt.Sprint("192.0.2.", i)
		if got := client.update(lease, dns.RcodeSuccess, "", "+a"+node.ID+" A "+address); got != nil {
			t.Errorf("granted %v before node %s was upgraded", got, node.ID)
		}
		waitData(t, node, "a"+node.ID+".zone.test.", dns.TypeA, address)
		mustFail(t, c, "release", ownRule...)
		upgrade(node)
	}
	if got := client.update(lease, dns.RcodeSuccess, "", "+b A 192.0.2.1"); got != nil {
		t.Errorf("granted %v while a downgrade is possible", got)
	}
	must(t, eidertest.Until("the upgrade has finished", func() bool {
		_, err := c.Run("cluster", "upgrade", "finish", "-c", c.Config)
		return err == nil
	}))
	must(t, eidertest.Until("a lease is granted", func() bool {
		return client.update(lease, dns.RcodeSuccess, "", "+b A 192.0.2.1") != nil
	}))
	runEider(t, c, ownRule...)
}

// With the policy sync, external-dns removes all records of a transfer that it does not want: without
// a registry all of them, otherwise those with its owner ID, which both instances share here.
func TestExternalDNSInstancesShareAZone(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	externalDNS := requireProgram(t, "external-dns", "make clients")
	c := startOwnKeysCluster(t, 1)
	node := c.Nodes[0]
	host, port := hostPort(t, node)
	for _, registry := range []string{"noop", "txt"} {
		sync := func(key, address string, names ...string) {
			t.Helper()
			var endpoints []*externalDNSEndpoint
			for _, name := range names {
				endpoints = append(endpoints, &externalDNSEndpoint{name + ".zone.test", []string{address}, "A", 60})
			}
			source, err := net.Listen("tcp", "127.0.0.1:0")
			must(t, err)
			defer source.Close()
			go func() {
				for conn, err := source.Accept(); err == nil; conn, err = source.Accept() {
					_ = gob.NewEncoder(conn).Encode(endpoints)
					_ = conn.Close()
				}
			}()
			out, err := runProgram(t, nil, "", externalDNS, "--provider=rfc2136", "--source=connector",
				"--connector-source-server="+source.Addr().String(), "--once", "--policy=sync",
				"--registry="+registry, "--txt-owner-id=default", "--domain-filter=zone.test",
				"--metrics-address=127.0.0.1:0", "--rfc2136-host="+host, "--rfc2136-port="+port, "--rfc2136-zone=zone.test",
				"--rfc2136-tsig-keyname="+key, "--rfc2136-tsig-secret="+updateSecret,
				"--rfc2136-tsig-secret-alg=hmac-sha256", "--rfc2136-tsig-axfr")
			if err != nil || strings.Contains(out, "level=error") {
				t.Fatalf("external-dns with the registry %s: %v\n%s", registry, err, out)
			}
		}
		want := func(addresses map[string][]string) {
			t.Helper()
			for name, list := range addresses {
				waitData(t, node, name+".zone.test.", dns.TypeA, list...)
			}
		}
		sync("one", "192.0.2.1", "a", "shared")
		sync("two", "192.0.2.2", "b", "shared", "www")
		sync("two", "192.0.2.2", "b", "shared", "www") // only conflicts remain
		want(map[string][]string{"a": {"192.0.2.1"}, "shared": {"192.0.2.1"}, "b": {"192.0.2.2"}, "www": {"192.0.2.80"}})
		sync("one", "192.0.2.11", "a")
		sync("two", "192.0.2.2", "b", "shared")
		want(map[string][]string{"a": {"192.0.2.11"}, "shared": {"192.0.2.2"}, "b": {"192.0.2.2"}})
		sync("one", "")
		want(map[string][]string{"a": nil, "shared": {"192.0.2.2"}})
		sync("two", "")
		want(map[string][]string{"b": nil, "shared": nil, "www": {"192.0.2.80"}, "gone": {"192.0.2.99"}})
	}
}
