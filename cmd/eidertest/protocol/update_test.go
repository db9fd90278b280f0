package protocol_test

import (
	"context"
	"encoding/binary"
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Malformed records and unsupported messages are rejected with the correct rcode.
func TestMalformedUpdateAndNotify(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "update")
	loc := func(rdata string) *dns.Msg {
		m := new(dns.Msg)
		m.SetUpdate("zone.test.")
		m.Ns = []dns.RR{
			&dns.RFC3597{Hdr: dns.RR_Header{Name: "loc.zone.test.", Rrtype: dns.TypeLOC, Class: dns.ClassINET, Ttl: 60}, Rdata: rdata},
		}
		return m
	}
	const fullLOC = "00121613" + "80000000" + "80000000" + "00989680"
	withEDNS1 := func(m *dns.Msg) *dns.Msg {
		m.SetEdns0(1232, false)
		m.IsEdns0().SetVersion(1)
		return m
	}
	for _, tt := range []struct {
		name  string
		m     *dns.Msg
		rcode int
	}{
		{"RFC 1876: complete LOC", loc(fullLOC), dns.RcodeSuccess},
		{"RFC 1876: truncated LOC", loc(fullLOC[:8]), dns.RcodeFormatError},
		{"RFC 6891 6.1.3: an UPDATE with another version of EDNS", withEDNS1(loc(fullLOC)), dns.RcodeBadVers},
		{"RFC 6891 6.1.3: a NOTIFY with another version of EDNS", withEDNS1(new(dns.Msg).SetNotify("zone.test.")), dns.RcodeBadVers},
		{"RFC 8490 5.4: DSO has no question", &dns.Msg{MsgHdr: dns.MsgHdr{Opcode: dns.OpcodeStateful}}, dns.RcodeNotImplemented},
	} {
		for _, network := range []string{"udp", "tcp"} {
			r, _, err := (&dns.Client{Net: network, Timeout: eidertest.Patience}).Exchange(tt.m, node.Query)
			require.NoError(t, err)
			assert.Equal(t, tt.rcode, r.Rcode, "%s, over %s: %s", tt.name, network, dns.RcodeToString[r.Rcode])
		}
	}
}

// BIND's nsupdate works against a follower.
func TestRacedNsupdate(t *testing.T) {
	t.Parallel()
	nsupdate, err := exec.LookPath("nsupdate")
	if err != nil {
		t.Skip("nsupdate is not installed (Debian: bind9-dnsutils)")
	}
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	node := FollowerOf(t, c)

	keys := map[string]string{"": ""}
	for _, name := range []string{"ddns", "acme"} {
		keys[name] = filepath.Join(c.Dir, name+".key")
		require.NoError(t, os.WriteFile(keys[name], []byte(Run(t, c, "key", "export", name)), 0o600))
	}
	keys["wrong"] = filepath.Join(c.Dir, "wrong.key")
	require.NoError(t, os.WriteFile(keys["wrong"],
		[]byte(`key "ddns" { algorithm hmac-sha256; secret "d3Jvbmd3cm9uZ3dyb25nd3Jvbmd3cm9uZ3dyb25nd3I="; };`), 0o600))
	keys["unknown"] = filepath.Join(c.Dir, "unknown.key")
	require.NoError(t, os.WriteFile(keys["unknown"], []byte(`key "nobody" { algorithm hmac-sha256; secret "`+UpdateSecret+`"; };`), 0o600))

	var many strings.Builder
	for i := range 500 {
		fmt.Fprintf(&many, "update add n%d.many.zone.test 60 A 10.0.%d.%d\n", i, i/256, i%256)
	}
	host, port, err := net.SplitHostPort(node.Query)
	require.NoError(t, err)

	tests := []struct {
		name, key, script string
		wantError         string // in the output of nsupdate; empty on success
		owner             string
		qtype             uint16
		data              []string
	}{
		{
			name:   "add",
			key:    "ddns",
			script: "update add a.zone.test 60 A 192.0.2.1\nupdate add a.zone.test 60 A 192.0.2.2",
			owner:  "a.zone.test.",
			qtype:  dns.TypeA,
			data:   []string{"192.0.2.1", "192.0.2.2"},
		},
		{
			name:   "delete one record",
			key:    "ddns",
			script: "update delete a.zone.test A 192.0.2.1",
			owner:  "a.zone.test.",
			qtype:  dns.TypeA,
			data:   []string{"192.0.2.2"},
		},
		{
			name:   "delete an RRset",
			key:    "ddns",
			script: "update delete a.zone.test A",
			owner:  "a.zone.test.",
			qtype:  dns.TypeA,
		},
		{
			name:   "delete a name",
			key:    "ddns",
			script: "update delete gone.zone.test",
			owner:  "gone.zone.test.",
			qtype:  dns.TypeA,
		},
		{
			name:   "delete and add in one message",
			key:    "ddns",
			script: "update delete www.zone.test A\nupdate add www.zone.test 60 A 192.0.2.81",
			owner:  "www.zone.test.",
			qtype:  dns.TypeA,
			data:   []string{"192.0.2.81"},
		},
		{
			name:   "replace data with a CNAME",
			key:    "ddns",
			script: "update delete www.zone.test\nupdate add www.zone.test 60 CNAME ns1.zone.test.",
			owner:  "www.zone.test.",
			qtype:  dns.TypeCNAME,
			data:   []string{"ns1.zone.test."},
		},
		{
			name:   "yxdomain holds",
			key:    "ddns",
			script: "prereq yxdomain ns1.zone.test\nupdate add b.zone.test 60 A 192.0.2.3",
			owner:  "b.zone.test.",
			qtype:  dns.TypeA,
			data:   []string{"192.0.2.3"},
		},
		{
			name:      "yxdomain fails",
			key:       "ddns",
			script:    "prereq yxdomain none.zone.test\nupdate add c.zone.test 60 A 192.0.2.3",
			wantError: "NXDOMAIN",
			owner:     "c.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:      "nxdomain fails",
			key:       "ddns",
			script:    "prereq nxdomain ns1.zone.test\nupdate add c.zone.test 60 A 192.0.2.3",
			wantError: "YXDOMAIN",
			owner:     "c.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:      "yxrrset fails",
			key:       "ddns",
			script:    "prereq yxrrset ns1.zone.test TXT\nupdate add c.zone.test 60 A 192.0.2.3",
			wantError: "NXRRSET",
			owner:     "c.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:      "yxrrset with data fails",
			key:       "ddns",
			script:    "prereq yxrrset ns1.zone.test A 192.0.2.9\nupdate add c.zone.test 60 A 192.0.2.3",
			wantError: "NXRRSET",
			owner:     "c.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:   "yxrrset with data holds",
			key:    "ddns",
			script: "prereq yxrrset ns1.zone.test A 192.0.2.1\nupdate add c.zone.test 60 A 192.0.2.3",
			owner:  "c.zone.test.",
			qtype:  dns.TypeA,
			data:   []string{"192.0.2.3"},
		},
		{
			name:      "nxrrset fails",
			key:       "ddns",
			script:    "prereq nxrrset ns1.zone.test A\nupdate add d.zone.test 60 A 192.0.2.3",
			wantError: "YXRRSET",
			owner:     "d.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:   "500 records in one message",
			key:    "ddns",
			script: many.String(),
			owner:  "n499.many.zone.test.",
			qtype:  dns.TypeA,
			data:   []string{"10.0.1.243"},
		},
		{
			name:      "wrong secret",
			key:       "wrong",
			script:    "update add e.zone.test 60 A 192.0.2.3",
			wantError: "BADSIG",
			owner:     "e.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:      "unknown key",
			key:       "unknown",
			script:    "update add e.zone.test 60 A 192.0.2.3",
			wantError: "BADKEY",
			owner:     "e.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:      "no key",
			key:       "",
			script:    "update add e.zone.test 60 A 192.0.2.3",
			wantError: "REFUSED",
			owner:     "e.zone.test.",
			qtype:     dns.TypeA,
		},
		{
			name:   "a key for TXT adds a TXT",
			key:    "acme",
			script: `update add _acme-challenge.zone.test 60 TXT "x"`,
			owner:  "_acme-challenge.zone.test.",
			qtype:  dns.TypeTXT,
			data:   []string{`"x"`},
		},
		{
			name:      "a key for TXT adds an SRV",
			key:       "acme",
			script:    "update add _acme-challenge.zone.test 60 SRV 0 0 1 ns1.zone.test.",
			wantError: "REFUSED",
			owner:     "_acme-challenge.zone.test.",
			qtype:     dns.TypeSRV,
		},
		{
			name:      "a key for another name",
			key:       "acme",
			script:    `update add e.zone.test 60 TXT "x"`,
			wantError: "REFUSED",
			owner:     "e.zone.test.",
			qtype:     dns.TypeTXT,
		},
		{
			name:      "another zone",
			key:       "ddns",
			script:    "zone other.test\nupdate add e.other.test 60 A 192.0.2.3",
			wantError: "NOTAUTH",
			owner:     "e.zone.test.",
			qtype:     dns.TypeA,
		},
	}

	for _, tt := range tests {
		for _, transport := range []string{"", "-v"} { // UDP; failing cases also run over TCP
			if transport == "-v" && tt.wantError == "" {
				continue
			}
			t.Run(tt.name+transport, func(t *testing.T) {
				args := []string{"-t", "20"}
				if transport != "" {
					args = append(args, transport)
				}
				if keys[tt.key] != "" {
					args = append(args, "-k", keys[tt.key])
				}
				script := fmt.Sprintf("server %s %s\nzone zone.test\n%s\nsend\n", host, port, tt.script)
				ctx, cancel := context.WithTimeout(t.Context(), eidertest.Patience)
				defer cancel()
				cmd := exec.CommandContext(ctx, nsupdate, args...)
				cmd.Stdin = strings.NewReader(script)
				out, err := cmd.CombinedOutput()

				assert.Equal(t, tt.wantError != "", err != nil, "nsupdate printed %q (%v)", out, err)
				assert.Contains(t, string(out), tt.wantError)

				got := node.Data(tt.owner, tt.qtype) // visible immediately on the responding node
				assert.Equal(t, strings.Join(tt.data, " "), strings.Join(got, " "))
			})
		}
	}

	for _, n := range c.Nodes { // secrets never appear in logs or on disk
		assert.NotContains(t, n.Log(), UpdateSecret, "the log of node %s contains a secret", n.ID)
		require.NoError(t, filepath.WalkDir(n.DataDir, func(path string, d os.DirEntry, err error) error {
			if err != nil || !d.Type().IsRegular() {
				return err
			}
			b, err := os.ReadFile(path)
			assert.NotContains(t, string(b), UpdateSecret, "%s contains a secret", path)
			assert.NotContains(t, string(b), "0123456789abcdef0123456789abcdef", "%s contains a secret", path)
			return err
		}))
	}
	assert.NotZero(t, MetricValue(t, node, `eider_dns_updates_total{event="taken"}`), "no UPDATE is counted")
}

// signedUpdate returns an UPDATE of zone.test, signed with the key ddns at the given time, and its
// MAC.
func signedUpdate(t *testing.T, at time.Time, fill func(m *dns.Msg)) ([]byte, string) {
	t.Helper()
	m := new(dns.Msg)
	m.SetUpdate("zone.test.")
	fill(m)
	m.SetTsig("ddns.", dns.HmacSHA256, 300, at.Unix())
	b, mac, err := dns.TsigGenerate(m, UpdateSecret, "", false)
	require.NoError(t, err)
	return b, mac
}

// sendUDP sends a message and returns the response, or nil after a timeout or error.
func sendUDP(to string, msg []byte, wait time.Duration) (*dns.Msg, []byte) {
	conn, err := net.Dial("udp", to)
	if err != nil {
		return nil, nil
	}
	defer conn.Close()
	_ = conn.SetDeadline(time.Now().Add(wait))
	if _, err = conn.Write(msg); err != nil {
		return nil, nil
	}
	buf := make([]byte, 4096)
	n, err := conn.Read(buf)
	m := new(dns.Msg)
	if err != nil || m.Unpack(buf[:n]) != nil {
		return nil, nil
	}
	return m, buf[:n]
}

// exchangeOnSocket sends a message on an existing socket and returns the matching response, or nil
// after a timeout or error.
func exchangeOnSocket(socket net.PacketConn, to string, msg []byte, wait time.Duration) *dns.Msg {
	at, err := net.ResolveUDPAddr("udp", to)
	if err != nil {
		return nil
	}
	_ = socket.SetDeadline(time.Now().Add(wait))
	if _, err := socket.WriteTo(msg, at); err != nil {
		return nil
	}
	buf := make([]byte, 4096)
	for {
		n, from, err := socket.ReadFrom(buf)
		if err != nil {
			return nil
		}
		m := new(dns.Msg)
		if from.String() == at.String() && m.Unpack(buf[:n]) == nil && m.Id == binary.BigEndian.Uint16(msg) {
			return m
		}
	}
}

// A message signed outside the time window gets a signed BADTIME response with the server's time.
func TestUpdateWithClockSkew(t *testing.T) {
	t.Parallel()
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	node := FollowerOf(t, c)
	for _, ago := range []time.Duration{time.Hour, -time.Hour} {
		msg, _ := signedUpdate(t, time.Now().Add(-ago), func(m *dns.Msg) {
			m.Insert([]dns.RR{
				&dns.A{Hdr: dns.RR_Header{Name: "late.zone.test.", Rrtype: dns.TypeA, Class: 1, Ttl: 60}, A: net.IPv4(192, 0, 2, 1)},
			})
		})
		reply, _ := sendUDP(node.Query, msg, eidertest.Patience)

		response := fmt.Sprintf("signed %v ago: got\n%v", ago, reply)
		require.NotNil(t, reply, response)
		assert.Equal(t, dns.RcodeNotAuth, reply.Rcode, response)
		signature := reply.IsTsig()
		require.NotNil(t, signature, response)
		assert.Equal(t, uint16(dns.RcodeBadTime), signature.Error, response)
		assert.Equal(t, uint16(6), signature.OtherLen, response)
		assert.Equal(t, uint16(32), signature.MACSize, response)
	}
	WaitData(t, node, "late.zone.test.", dns.TypeA)
}

// While leaders are killed, each UPDATE is applied exactly once, however often and to whichever
// node it is resent. Clients never receive an error.
func TestUpdateIsExactlyOnceAcrossFailovers(t *testing.T) {
	t.Parallel()
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	first := ZoneSerial(t, c.Nodes[0], "zone.test.")

	const clients, perClient, kills = 4, 25, 4
	var done atomic.Int64
	var sent, unanswered atomic.Int64
	stop := make(chan struct{})
	var killer, senders sync.WaitGroup
	killer.Go(func() {
		for k := range kills {
			for done.Load() < int64((k+1)*clients*perClient/(kills+1)) {
				select {
				case <-stop:
					return
				case <-time.After(2 * time.Millisecond):
				}
			}

			leader := c.Nodes[LeaderIndex(t, c)]
			leader.Kill()
			select {
			case <-stop:
			case <-time.After(time.Duration(rand.IntN(1500)) * time.Millisecond):
			}

			if !assert.NoError(t, leader.Start()) {
				return
			}
		}
	})

	for client := range clients {
		socket, err := net.ListenPacket("udp", "127.0.0.1:0")
		require.NoError(t, err)
		defer socket.Close()
		senders.Go(func() {
			for i := range perClient {
				name := fmt.Sprintf("c%d-%d.zone.test.", client, i)
				msg, _ := signedUpdate(t, time.Now(), func(m *dns.Msg) {
					a := &dns.A{
						Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeA, Class: 1, Ttl: 60},
						A:   net.IPv4(10, 0, byte(client), byte(i)),
					}
					m.NameNotUsed([]dns.RR{&dns.ANY{Hdr: dns.RR_Header{Name: name}}})
					m.Insert([]dns.RR{a})
				})

				deadline := time.Now().Add(eidertest.Patience)
				for {
					sent.Add(1)
					reply := exchangeOnSocket(socket, c.Nodes[rand.IntN(len(c.Nodes))].Query, msg, 500*time.Millisecond) // Kea's timeout
					if reply == nil {
						unanswered.Add(1)
						if !assert.False(t, time.Now().After(deadline), "%s: no response", name) {
							return
						}
						continue
					}
					assert.Equal(t, dns.RcodeSuccess, reply.Rcode, name)

					break
				}
				done.Add(1)
			}
		})
	}

	senders.Wait()
	close(stop)
	killer.Wait()

	node := c.Nodes[LeaderIndex(t, c)]
	for client := range clients {
		for i := range perClient {
			WaitData(t, node, fmt.Sprintf("c%d-%d.zone.test.", client, i), dns.TypeA, fmt.Sprintf("10.0.%d.%d", client, i))
		}
	}

	// Each message increments the serial once.
	assert.Equal(t, first+uint32(clients*perClient), ZoneSerial(t, node, "zone.test."))
	t.Logf("%d messages in %d packets, %d unanswered after 500 ms, %d kills", clients*perClient, sent.Load(), unanswered.Load(), kills)
}

var counterIncrements = flag.Int("increments", 500, "number of counter increments in TestUpdatePrerequisitesAreSerializable")

// Clients on different nodes increment a counter with compare-and-swap (RFC 2136 section 2.4.2). No
// increment is lost or applied twice.
func TestUpdatePrerequisitesAreSerializable(t *testing.T) {
	t.Parallel()
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	const name = "counter.zone.test."
	txt := func(n int) dns.RR {
		return &dns.TXT{Hdr: dns.RR_Header{Name: name, Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 60}, Txt: []string{fmt.Sprint(n)}}
	}
	msg, _ := signedUpdate(t, time.Now(), func(m *dns.Msg) { m.Insert([]dns.RR{txt(0)}) })
	reply, _ := sendUDP(c.Nodes[0].Query, msg, eidertest.Patience)
	require.NotNil(t, reply, "the first value")
	require.Equal(t, dns.RcodeSuccess, reply.Rcode)

	for _, n := range c.Nodes {
		WaitData(t, n, name, dns.TypeTXT, `"0"`)
	}

	const clients = 6
	var done, conflicts atomic.Int64
	var wg sync.WaitGroup
	for w := range clients {
		wg.Go(func() {
			node := c.Nodes[w%len(c.Nodes)]
			conn, err := dns.DialTimeout("tcp", node.Query, eidertest.Patience)
			if !assert.NoError(t, err) {
				return
			}
			defer func() { _ = conn.Close() }()

			for done.Load() < int64(*counterIncrements) {
				data := node.Data(name, dns.TypeTXT)
				n := 0
				if !assert.Len(t, data, 1) {
					return
				}
				_, err := fmt.Sscanf(strings.Trim(data[0], `"`), "%d", &n)
				if !assert.NoError(t, err) {
					return
				}
				if n >= *counterIncrements {
					return
				}

				msg, _ := signedUpdate(t, time.Now(), func(m *dns.Msg) {
					m.Used([]dns.RR{txt(n)})
					m.Remove([]dns.RR{txt(n)})
					m.Insert([]dns.RR{txt(n + 1)})
				})
				_ = conn.SetDeadline(time.Now().Add(eidertest.Patience))
				_, err = conn.Write(msg)
				if !assert.NoError(t, err) {
					return
				}
				reply, err := conn.ReadMsg()
				if !assert.NotNil(t, reply, "%v", err) {
					return
				}

				switch reply.Rcode {
				case dns.RcodeSuccess:
					done.Add(1)
				case dns.RcodeNXRrset: // another client won
					conflicts.Add(1)
				default:
					assert.Fail(t, "unexpected response", dns.RcodeToString[reply.Rcode])
					return
				}
			}
		})
	}
	wg.Wait()

	for _, n := range c.Nodes {
		WaitData(t, n, name, dns.TypeTXT, fmt.Sprintf("%q", fmt.Sprint(*counterIncrements)))
	}
	assert.Equal(t, int64(*counterIncrements), done.Load())

	t.Logf("%d increments by %d clients, %d conflicts", done.Load(), clients, conflicts.Load())
}

// If the cluster has encrypted keys but the secret is missing, init-secret refuses to create a new
// one. A wrong secret can be replaced with the right one. A backup reports its number of keys.
func TestMissingOrWrongSecret(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", "k1", "--secret", UpdateSecret)
	path := filepath.Join(filepath.Dir(c.Config), "secret.key")
	original, err := os.ReadFile(path)
	require.NoError(t, err)

	// The node restarts without its secret.
	require.NoError(t, os.Remove(path))
	_, err = c.Nodes[0].Stop()
	require.NoError(t, err)
	require.NoError(t, c.Nodes[0].Start())
	LeaderIndex(t, c)
	out, err := c.Run("key", "init-secret", "-c", c.Config)
	require.Error(t, err, "init-secret with existing encrypted keys")
	assert.Contains(t, out, "the cluster already has 1 TSIG key encrypted with another secret; copy")

	file := filepath.Join(t.TempDir(), "eider.backup")
	assert.Contains(t, Run(t, c, "backup", file), " zones=1 tsig_keys=1 entries=", "a backup of one zone and one key")

	out = RunEider(t, c, "backup", "verify", "--json", file)
	assert.Contains(t, out, `"tsig_keys":1`, "backup verify --json")
	assert.Contains(t, out, `"keys":`)

	// A wrong secret is replaced with the right one.
	require.NoError(t, os.WriteFile(path, []byte(strings.Repeat("0f", 32)), 0o600))
	out, err = c.Run("key", "export", "k1", "-c", c.Config)
	require.Error(t, err, "export with the wrong secret")
	assert.Contains(t, out, "copy the secret_file of the cluster that made its keys to ")

	require.NoError(t, os.WriteFile(path, original, 0o600))
	assert.Contains(t, Run(t, c, "key", "export", "k1"), UpdateSecret, "with the right secret")
}

// The key and ACL commands print the expected output and errors.
func TestRacedKeyAndACLCommands(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	for _, tt := range []struct {
		args string
		ok   bool
		want string
	}{
		{"key list", true, ""},
		{"key add k1", false, "eider key init-secret"},
		{"key init-secret", true, "created secret.key"},
		{"key init-secret", false, "already exists"},
		{"key add k1 --secret " + UpdateSecret, true, "OK index="},
		{"key add K1", false, "already"},
		{"key add k2 --algorithm hmac-md5 --json", true, `{"index":`},
		{"key add k3 --algorithm md5", false, "unknown algorithm"},
		{"key add k3 --secret ***", false, "not base64"},
		{"key list", true, "k1.\thmac-sha256\nk2.\thmac-md5\n"},
		{"key list --json", true, `{"name":"k1.","algorithm":"hmac-sha256","usable":true}`},
		{"key export k1", true, "secret \"" + UpdateSecret + "\";"},
		{"key export k1 --format knot", true, "  - id: k1\n    algorithm: hmac-sha256\n    secret: " + UpdateSecret},
		{"key export k1 --format knsupdate", true, "hmac-sha256:k1:" + UpdateSecret},
		{"key export k9", false, "not found: key k9."},
		{"acl add --zone zone.test --key k1 --allow update", true, "rule=1"},
		{
			"acl add --zone zone.test --prefix 192.0.2.0/24 --allow update --name subtree:dyn.zone.test --type A,CAA --json",
			true, `"rule":2`,
		},
		{"acl add --zone zone.test --key k1 --allow cook", false, "valid operations: update"},
		{"acl add --zone zone.test --allow update", false, "a key, a prefix, a token"},
		{"acl add --key k1 --allow update", false, "--zone"},
		{"acl add --zone zone.test --key k9 --allow update", false, "eider key add k9"},
		{"acl add --zone zone.test --prefix 192.0.2.0/33 --allow update", false, "192.0.2.0/33"},
		{"acl add --zone zone.test --prefix 192.0.2.300 --allow update", false, `invalid prefix "192.0.2.300"; for example`},
		{"acl add --zone zome.test --key k1 --allow transfer", true, "warning: zone zome.test. does not exist"},
		{"acl remove 3", true, "OK"},
		{"acl add --zone old.test --key k1 --allow update,transfer", true, "rule=3"},
		{
			"zone create old.test", true,
			"warning: 1 access rule for old.test. already existed and will apply to it; " +
				"`eider acl list` shows them, `eider acl remove NUMBER` removes an unwanted one: 3\n",
		},
		{"record explain old.test --from 192.0.2.1", true, "NS"},
		{"zone delete old.test", true, "OK"},
		{"acl list", true, "3\t--zone old.test. --key k1. --allow update,transfer # dormant in old.test.\n"},
		{"acl remove 3", true, "OK"},
		{
			"acl list", true,
			"1\t--zone zone.test. --key k1. --allow update\n" +
				"2\t--zone zone.test. --prefix 192.0.2.0/24 --allow update --name subtree:dyn.zone.test. --type A --type CAA\n",
		},
		{"key remove k1", false, "acl remove 1"},
		{"acl remove 1", true, "OK index="},
		{"acl remove 1", false, "not found: rule 1"},
		{"acl remove x", false, `invalid rule number "x"`},
		{"zone create pulled.test primaries=127.0.0.1@1,127.0.0.1@9%K1", true, "OK index="},
		{"zone set zone.test notify=127.0.0.1@9%k1 template=192.0.2.1%k1", true, "OK index="},
		{
			"key remove k1", false,
			"pulled.test. primaries, zone.test. template, zone.test. notify; `eider zone show pulled.test.` shows the value; " +
				"set it without the key first: eider zone set pulled.test. primaries=VALUE",
		},
		{"zone delete pulled.test", true, "OK index="},
		{"zone set zone.test notify= template=192.0.2.1%k2", true, "OK index="},
		{"key remove k1", true, "OK index="},
		{"key list", true, "k2."},
		{"token add robot --role rules", true, "eider_"},
		{"acl add --zone zone.test --token robot --allow update", true, "rule=1"},
		{"token remove robot", true, "OK index="},
		{"acl remove 1", false, "not found: rule 1"},
	} {
		out, err := c.Run(append(strings.Fields(tt.args), "-c", c.Config)...)
		assert.Equal(t, tt.ok, err == nil, "eider %s", tt.args)
		assert.Contains(t, WithoutTarget(out), tt.want, "eider %s", tt.args)
	}
	assert.NotContains(t, c.Nodes[0].Log(), UpdateSecret, "the log contains a secret")
}

// A rule may refer to a key that was just added on another node, even if this node has not applied
// it yet.
func TestRuleRightAfterKeyCreation(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key", "timeouts": map[string]any{"propose": "20s"}})
	Run(t, c, "key", "init-secret")
	leader := LeaderIndex(t, c)
	at := c.Nodes[leader]
	lagging := c.Nodes[(leader+1)%3]
	for i := range 8 {
		key := fmt.Sprintf("k%d", i)
		lagging.Signal(syscall.SIGSTOP)
		Run(t, c, "key", "add", key, "-n", at.ID)
		result := make(chan string, 1)
		go func() {
			out, err := c.Run("acl", "add", "--zone", "zone.test", "--key", key, "--allow", "update", "-n", lagging.ID, "-c", c.Config)
			result <- fmt.Sprint(err, " ", out)
		}()
		lagging.Signal(syscall.SIGCONT)
		got := <-result
		require.True(t, strings.HasPrefix(got, "<nil> OK index="), "rule %d: %s", i, got)
	}
}

// Knot's knsupdate works against a follower.
func TestKnsupdate(t *testing.T) {
	t.Parallel()
	knsupdate, err := exec.LookPath("knsupdate")
	if err != nil {
		t.Skip("knsupdate is not installed (Debian: knot-dnsutils)")
	}
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	node := FollowerOf(t, c)
	host, port, err := net.SplitHostPort(node.Query)
	require.NoError(t, err)
	key := strings.TrimSpace(Run(t, c, "key", "export", "ddns", "--format", "knsupdate"))
	for _, args := range [][]string{{"-y", key}, {"-v", "-y", key}} {
		cmd := exec.Command(knsupdate, args...)
		cmd.Stdin = strings.NewReader(fmt.Sprintf("server %s %s\nzone zone.test.\n"+
			"prereq nxdomain k%d.zone.test.\nupdate add k%d.zone.test. 60 A 192.0.2.5\nsend\n",
			host, port, len(args), len(args)))
		out, err := cmd.CombinedOutput()
		got := node.Data(fmt.Sprintf("k%d.zone.test.", len(args)), dns.TypeA)
		require.NoError(t, err, string(out))
		assert.Len(t, got, 1)
	}
}

// A TSIG-signed SOA query waits until the node is current. Without a quorum, it must not wait a
// second each time, because a secondary may send thousands on one connection.
func TestSignedQueriesWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	leader := LeaderIndex(t, c)
	c.Nodes[leader].Kill()
	c.Nodes[(leader+1)%3].Kill()
	node := c.Nodes[(leader+2)%3]

	shared, err := net.Dial("tcp", node.Query)
	require.NoError(t, err)
	defer shared.Close()
	const queries = 30
	start := time.Now()
	require.NoError(t, shared.SetDeadline(start.Add(3*queries*time.Second)))
	for i := range queries {
		m := new(dns.Msg)
		m.SetQuestion("zone.test.", dns.TypeSOA)
		m.SetTsig("ddns.", dns.HmacSHA256, 300, time.Now().Unix())
		conn := dns.Conn{Conn: shared, TsigSecret: map[string]string{"ddns.": UpdateSecret}}
		require.NoError(t, conn.WriteMsg(m))
		r, err := conn.ReadMsg()
		require.NoError(t, err)
		require.Equal(t, dns.RcodeSuccess, r.Rcode, "query %d", i)
		require.Len(t, r.Answer, 1, "query %d", i)
	}

	assert.LessOrEqual(t, time.Since(start), queries*time.Second/2)
	require.NoError(t, c.Nodes[leader].Start())
	require.NoError(t, c.Nodes[(leader+1)%3].Start())
}
