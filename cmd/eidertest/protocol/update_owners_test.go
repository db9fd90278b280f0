package protocol_test

import (
	"encoding/gob"
	"fmt"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestLimitedKeyChangesOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 3)
	node := FollowerOf(t, c)
	Run(t, c, "key", "add", "dhcp", "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", "dhcp", "--allow", "update", "--own")
	one := KeyClient{T: t, Node: node, Key: "one"}
	two := KeyClient{T: t, Node: node, Key: "dhcp"}
	all := KeyClient{T: t, Node: node, Key: "all"}
	one.Update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.1")
	two.Update(nil, dns.RcodeSuccess, "a.zone.test. has records of others", "+a A 192.0.2.2", "+b A 192.0.2.2")
	two.Update(nil, dns.RcodeRefused, `"key:dhcp" is limited`, "-a")
	two.Update(nil, dns.RcodeRefused, "www.zone.test.", "-www A 192.0.2.80")
	two.Update(nil, dns.RcodeRefused, "zone.test.", "+@ NS ns.other.test.")
	one.Update(nil, dns.RcodeSuccess, "b.zone.test.", "-b") // this key may transfer the zone
	all.Update(nil, dns.RcodeRefused, `belongs to "key:one"`, "-a", "+c A 192.0.2.3")
	all.Update(nil, dns.RcodeSuccess, "", "-gone")
	WaitData(t, node, "a.zone.test.", dns.TypeA, "192.0.2.1")
	WaitData(t, node, "b.zone.test.", dns.TypeA, "192.0.2.2")
	WaitData(t, node, "c.zone.test.", dns.TypeA)
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	one.Update(nil, dns.RcodeSuccess, "", "-a")
	two.Update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.2")
	WaitData(t, node, "a.zone.test.", dns.TypeA, "192.0.2.2")

	WaitLog(t, node, "update partially applied")
	for outcome, want := range map[string]int{"partial": 1, "refused": 3, "protected": 1} {
		// More after a retry.
		got := MetricValue(t, node, fmt.Sprintf("eider_dns_update_conflicts_total{outcome=%q}", outcome))
		assert.GreaterOrEqual(t, got, want, "%s: counted %d messages, want %d", outcome, got, want)
	}

	t.Run("nsupdate", func(t *testing.T) {
		nsupdate := RequireProgram(t, "nsupdate", "Debian: bind9-dnsutils")
		host, port := HostPort(t, node)
		send := func(updates string) (string, error) {
			return RunProgram(t, nil, fmt.Sprintf("server %s %s\nzone zone.test\n%s\nsend\n", host, port, updates),
				nsupdate, "-y", "hmac-sha256:dhcp:"+UpdateSecret)
		}
		out, err := send("del www.zone.test\nadd n.zone.test 60 A 192.0.2.4")
		require.NoError(t, err, "nsupdate failed: %v\n%s", err, out)
		out, err = send("del www.zone.test")
		require.Error(t, err)
		assert.Contains(t, out, "REFUSED")
		WaitData(t, node, "n.zone.test.", dns.TypeA, "192.0.2.4")
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	})
}

// In a signed zone, too, and regardless of other access rules and of the client's serial.
func TestLimitedKeyTransfersOnlyItsOwnRecords(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 1)
	node := c.Nodes[0]
	one := KeyClient{T: t, Node: node, Key: "one"}
	two := KeyClient{T: t, Node: node, Key: "two"}
	all := KeyClient{T: t, Node: node, Key: "all"}
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	Run(t, c, "view", "set", "office", "10.0.0.0/8")
	out := Run(t, c, "acl", "add", "--zone", "zone.test", "--key", "one", "--allow", "transfer", "--view", "office")
	assert.Contains(t, out, "also limits rule", "no warning for a rule of a limited key")

	axfr := func() *dns.Msg { return new(dns.Msg).SetAxfr("zone.test.") }
	testenv.Until(t, "the zone is signed", func() bool { return strings.Contains(all.Transfer(axfr()), "www.RRSIG") })
	assert.Equal(t, "SOA NS SOA", one.Transfer(axfr()), "without records")

	// Three keys add records. A limited key gets only its own, by AXFR and IXFR.
	before := ZoneSerial(t, node, "zone.test.")
	one.Update(nil, dns.RcodeSuccess, "", "+MiXed A 192.0.2.1", "+a A 192.0.2.1", `+a TXT "text"`)
	two.Update(nil, dns.RcodeSuccess, "", "+b A 192.0.2.2")
	all.Update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.3")
	now := ZoneSerial(t, node, "zone.test.")
	const want = "SOA NS a.A=192.0.2.1 a.TXT MiXed.A=192.0.2.1 SOA"
	assert.Equal(t, want, one.Transfer(axfr()))

	for _, serial := range []uint32{before, now, now + 1} {
		ixfr := new(dns.Msg).SetIxfr("zone.test.", serial, "ns1.zone.test.", "hostmaster.zone.test.")
		r := one.Exchange(ixfr)
		assert.True(t, r.Truncated, "IXFR from %d over UDP", serial)
		assert.Empty(t, r.Answer, "IXFR from %d over UDP", serial)
		assert.Equal(t, want, one.Transfer(ixfr), "IXFR from %d", serial)
	}

	assert.Contains(t, all.Transfer(axfr()), "b.A=192.0.2.2 b.RRSIG", "unlimited key")
	Run(t, c, "dnssec", "check", "zone.test")
}

func TestLimitedKeyGetsNoNotify(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 1)
	secondary, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	defer secondary.Close()
	out := Run(t, c, "zone", "set", "zone.test", fmt.Sprintf("notify=only:%[1]s%%one,%[1]s%%all", secondary.LocalAddr()))
	assert.Equal(t, 1, strings.Count(out, "gets no NOTIFY"), "want one warning")
	KeyClient{T: t, Node: c.Nodes[0], Key: "one"}.Update(nil, dns.RcodeSuccess, "", "+a A 192.0.2.1")
	buf := make([]byte, dns.MaxMsgSize)
	for range 2 { // the second message is a repetition, which follows the first one to any target
		require.NoError(t, secondary.SetReadDeadline(time.Now().Add(eidertest.Patience)))
		n, _, err := secondary.ReadFrom(buf)
		require.NoError(t, err)
		var m dns.Msg
		require.NoError(t, m.Unpack(buf[:n]))
		key := m.IsTsig().Hdr.Name
		require.Equal(t, "all.", key, "got a message with the key %s", key)
	}
	out = Run(t, c, "acl", "add", "--zone", "zone.test", "--key", "all", "--allow", "update", "--own", "--force=secondary")
	assert.Contains(t, out, "gets only the records of its key all.")
}

func TestInvalidOwnRulesAreRejected(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	for flags, reason := range map[string]string{
		"--prefix 127.0.0.1 --allow update":      "an address cannot own records",
		"--key k --allow update,query":           "can only allow update and transfer",
		"--key k --allow transfer --view office": "without --view",
	} {
		MustFail(t, c, reason, append(strings.Fields("acl add --own --zone zone.test "+flags), "-c", c.Config)...)
	}
}

// RFC 9664: records of a signed zone are removed when their lease ends.
func TestUpdateLease(t *testing.T) {
	t.Parallel()
	c := StartOwnKeysCluster(t, 3)
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	node := FollowerOf(t, c)
	one := KeyClient{T: t, Node: node, Key: "one"}
	all := KeyClient{T: t, Node: node, Key: "all"}

	const hour, key = 3600, "+host KEY 512 3 13 AAAA"
	got := one.Update(&dns.EDNS0_UL{Lease: 1 << 31}, dns.RcodeSuccess, "", "+long A 192.0.2.1")
	require.NotNil(t, got)
	assert.Equal(t, uint32(24*hour), got.Lease, "the maximum")
	assert.Zero(t, got.KeyLease)

	got = one.Update(&dns.EDNS0_UL{Lease: 1, KeyLease: hour}, dns.RcodeSuccess, "", "+host A 192.0.2.1", key)
	require.NotNil(t, got)
	assert.Equal(t, uint32(1), got.Lease)
	assert.Equal(t, uint32(hour), got.KeyLease)

	// A renewal can shorten a lease. Permanent records and those of others get none.
	all.Update(&dns.EDNS0_UL{Lease: hour}, dns.RcodeSuccess, "", "+renewed A 192.0.2.1")
	all.Update(&dns.EDNS0_UL{Lease: 1}, dns.RcodeSuccess, "", "+renewed A 192.0.2.1")
	got = all.Update(&dns.EDNS0_UL{Lease: 1}, dns.RcodeRefused, "are permanent", "+@ NS ns.other.test.")
	assert.Nil(t, got, "for a refused update")

	all.Update(&dns.EDNS0_UL{Lease: 1}, dns.RcodeRefused, `belongs to "key:one"`, "+long A 192.0.2.1")

	for _, n := range append([]*eidertest.Node{node}, c.Nodes...) {
		WaitData(t, n, "long.zone.test.", dns.TypeA, "192.0.2.1")
		WaitData(t, n, "host.zone.test.", dns.TypeKEY, "512 3 13 AAAA")
		WaitData(t, n, "host.zone.test.", dns.TypeA)
		WaitData(t, n, "renewed.zone.test.", dns.TypeA)
	}
	Run(t, c, "dnssec", "check", "zone.test")
}

// With the policy sync, external-dns removes all records of a transfer that it does not want: without
// a registry all of them, otherwise those with its owner ID, which both instances share here.
func TestExternalDNSInstancesShareAZone(t *testing.T) {
	t.Parallel()
	externalDNS := RequireProgram(t, "external-dns", "make clients")
	c := StartOwnKeysCluster(t, 1)
	node := c.Nodes[0]
	host, port := HostPort(t, node)

	for _, registry := range []string{"noop", "txt"} {
		sync := func(key, address string, names ...string) {
			t.Helper()
			var endpoints []*ExternalDNSEndpoint
			for _, name := range names {
				endpoints = append(endpoints, &ExternalDNSEndpoint{
					DNSName: name + ".zone.test", Targets: []string{address}, RecordType: "A", RecordTTL: 60,
				})
			}

			source, err := net.Listen("tcp", "127.0.0.1:0")
			require.NoError(t, err)
			defer source.Close()
			go func() {
				for conn, err := source.Accept(); err == nil; conn, err = source.Accept() {
					_ = gob.NewEncoder(conn).Encode(endpoints)
					_ = conn.Close()
				}
			}()

			out, err := RunProgram(t, nil, "", externalDNS, "--provider=rfc2136", "--source=connector",
				"--connector-source-server="+source.Addr().String(), "--once", "--policy=sync",
				"--registry="+registry, "--txt-owner-id=default", "--domain-filter=zone.test",
				"--metrics-address=127.0.0.1:0", "--rfc2136-host="+host, "--rfc2136-port="+port, "--rfc2136-zone=zone.test",
				"--rfc2136-tsig-keyname="+key, "--rfc2136-tsig-secret="+UpdateSecret,
				"--rfc2136-tsig-secret-alg=hmac-sha256", "--rfc2136-tsig-axfr")
			require.NoError(t, err, "external-dns with the registry %s:\n%s", registry, out)
			require.NotContains(t, out, "level=error", "external-dns with the registry %s", registry)
		}

		waitAddresses := func(addresses map[string][]string) {
			t.Helper()
			for name, list := range addresses {
				WaitData(t, node, name+".zone.test.", dns.TypeA, list...)
			}
		}

		// The first instance to claim a name keeps it.
		sync("one", "192.0.2.1", "a", "shared")
		sync("two", "192.0.2.2", "b", "shared", "www")
		sync("two", "192.0.2.2", "b", "shared", "www") // only conflicts remain
		waitAddresses(map[string][]string{"a": {"192.0.2.1"}, "shared": {"192.0.2.1"}, "b": {"192.0.2.2"}, "www": {"192.0.2.80"}})

		// The other gets the name once it is released.
		sync("one", "192.0.2.11", "a")
		sync("two", "192.0.2.2", "b", "shared")
		waitAddresses(map[string][]string{"a": {"192.0.2.11"}, "shared": {"192.0.2.2"}, "b": {"192.0.2.2"}})

		// Each removes only its own records.
		sync("one", "")
		waitAddresses(map[string][]string{"a": nil, "shared": {"192.0.2.2"}})
		sync("two", "")
		waitAddresses(map[string][]string{"b": nil, "shared": nil, "www": {"192.0.2.80"}, "gone": {"192.0.2.99"}})
	}
}
