package protocol_test

import (
	"encoding/base64"
	"errors"
	"fmt"
	"net"
	"regexp"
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

// tsigSigner describes how to sign a message with TSIG. The zero value does not sign.
type tsigSigner struct {
	name, secret string
	age          time.Duration
	invalid      bool // the server must reject the signature
}

func tsigSignersFor(keys []string) []tsigSigner {
	wrong := base64.StdEncoding.EncodeToString([]byte(strings.Repeat("w", 32)))
	list := []tsigSigner{{}, {name: "nobody", secret: UpdateSecret, invalid: true}}
	for _, k := range keys {
		list = append(list, tsigSigner{name: k, secret: UpdateSecret}, tsigSigner{name: k, secret: wrong, invalid: true},
			tsigSigner{name: k, secret: UpdateSecret, age: time.Hour, invalid: true})
	}
	return list
}

// pack signs a message and returns its wire format.
func (s tsigSigner) pack(m *dns.Msg) ([]byte, error) {
	if s.name == "" {
		return m.Pack()
	}
	m.SetTsig(s.name+".", dns.HmacSHA256, 300, time.Now().Add(-s.age).Unix())
	b, _, err := dns.TsigGenerate(m, s.secret, "", false)
	return b, err
}

// exchangeRaw sends a packet and returns the first response message without verifying its signature.
func exchangeRaw(node *eidertest.Node, network string, packet []byte) (*dns.Msg, error) {
	conn, err := net.DialTimeout(network, node.Query, eidertest.Patience)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	c := &dns.Conn{Conn: conn, UDPSize: 4096}
	for range 4 { // a UDP response may be lost
		_ = conn.SetDeadline(time.Now().Add(10 * time.Second))
		if _, err := c.Write(packet); err != nil {
			return nil, err
		}
		response, err := c.ReadMsgHeader(nil)
		if errors.Is(err, dns.ErrShortRead) || (err != nil && network == "udp") {
			continue
		}
		if err != nil {
			return nil, err
		}
		m := new(dns.Msg)
		return m, m.Unpack(response)
	}
	return nil, errors.New("no response")
}

// An access rule for queries takes effect on a node as soon as that node acknowledges it, and so
// does its removal. Denied clients never see records that existed only while the rule applied.
func TestQueryRuleTakesEffectAtOnce(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	Run(t, c, "zone", "create", "hidden.test")
	WaitRcode(t, c, "hidden.test", dns.RcodeSuccess)

	for i := range 12 {
		n := c.Nodes[i%3]
		wantRcode := func(rule string, rcode int) {
			t.Helper()
			for _, network := range []string{"udp", "tcp"} {
				r, err := n.Ask(network, "www.hidden.test.", dns.TypeTXT)
				require.NoError(t, err, "round %d, %s over %s", i, rule, network)
				require.Equal(t, rcode, r.Rcode, "round %d, %s over %s: %v", i, rule, network, r)
			}
		}

		out := Run(t, c, "acl", "add", "--zone", "hidden.test", "--prefix", "192.0.2.0/24", "--allow", "query", "-n", n.ID)
		wantRcode("after OK", dns.RcodeRefused)
		id := regexp.MustCompile(`rule=(\d+)`).FindStringSubmatch(out)
		require.NotNil(t, id, out)

		// A denied client keeps asking for a secret record.
		stop := make(chan struct{})
		leaks := make(chan string, 1)
		go func() {
			leak := ""
			for querying := true; querying; {
				select {
				case <-stop:
					querying = false
				default:
				}

				if r, err := n.Ask("udp", "www.hidden.test.", dns.TypeTXT); err == nil && strings.Contains(r.String(), "secret") {
					leak = r.String()
				}
			}
			leaks <- leak
		}()

		// The record exists only while the rule applies, and each query sees one consistent state.
		WantLines(t, n, "ADD: www.hidden.test. 60 TXT secret", "REMOVE: www.hidden.test. TXT")
		Run(t, c, "acl", "remove", id[1], "--force", "-n", n.ID)
		close(stop)
		require.Empty(t, <-leaks, "round %d: a denied client got the record", i)

		wantRcode("after removing the rule", dns.RcodeNameError)
	}
}

// No unauthorized request succeeds. The test covers every node, transport, operation, zone and key,
// with valid signatures, wrong secrets, expired timestamps and an unknown key.
func TestUnauthorizedRequestsFail(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	keys := []string{"updates", "transfers", "notifies", "queries"}
	commands := []string{"key init-secret", "zone create closed.test", "zone create pulled.test primaries=127.0.0.9@1"}
	for _, k := range keys {
		commands = append(commands, "key add "+k+" --secret "+UpdateSecret)
	}

	for _, args := range append(commands,
		"acl add --zone zone.test --key updates --allow update",
		"acl add --zone zone.test --key transfers --allow transfer",
		"acl add --zone pulled.test --key notifies --allow notify",
		"acl add --zone closed.test --key queries --allow query",
	) {
		Run(t, c, strings.Fields(args)...)
	}

	for _, n := range c.Nodes {
		testenv.Until(t, "all access rules are replicated", func() bool {
			var rules []any
			return n.Get("/v1/rules", &rules) == nil && len(rules) == 4
		})
	}

	count := 0
	allowedCount := 0
	tests := []struct {
		name   string
		make   func(zone, owner string) *dns.Msg
		allows func(zone, key string) bool
		udp    bool
	}{
		{
			name: "UPDATE",
			make: func(zone, owner string) *dns.Msg {
				m := new(dns.Msg).SetUpdate(zone)
				m.Insert([]dns.RR{&dns.A{
					Hdr: dns.RR_Header{Name: owner + "." + zone, Rrtype: dns.TypeA, Class: dns.ClassINET, Ttl: 60},
					A:   net.IPv4(192, 0, 2, 1),
				}})
				return m
			},
			allows: func(zone, key string) bool { return zone == "zone.test." && key == "updates" },
			udp:    true,
		},
		{
			name:   "AXFR",
			make:   func(zone, _ string) *dns.Msg { return new(dns.Msg).SetAxfr(zone) },
			allows: func(zone, key string) bool { return zone == "zone.test." && key == "transfers" },
		},
		{
			name:   "IXFR",
			make:   func(zone, _ string) *dns.Msg { return new(dns.Msg).SetIxfr(zone, 0, "ns.", "admin.") },
			allows: func(zone, key string) bool { return zone == "zone.test." && key == "transfers" },
			udp:    true,
		},
		{
			name:   "NOTIFY",
			make:   func(zone, _ string) *dns.Msg { return new(dns.Msg).SetNotify(zone) },
			allows: func(zone, key string) bool { return zone == "pulled.test." && key == "notifies" },
			udp:    true,
		},
		{
			name: "query",
			make: func(zone, _ string) *dns.Msg { return new(dns.Msg).SetQuestion(zone, dns.TypeSOA) },
			allows: func(zone, key string) bool {
				return zone == "zone.test." || (zone == "closed.test." && key == "queries")
			},
			udp: true,
		},
	}

	for _, op := range tests {
		t.Run(op.name, func(t *testing.T) {
			for _, node := range c.Nodes {
				for _, network := range []string{"udp", "tcp"} {
					for _, zone := range []string{"zone.test.", "closed.test.", "pulled.test.", "nowhere.test."} {
						for _, s := range tsigSignersFor(keys) {
							usableTransport := network == "tcp" || op.udp
							allowed := op.allows(zone, s.name) && !s.invalid && usableTransport
							count++
							packet, err := s.pack(op.make(zone, fmt.Sprintf("%v-%d", allowed, count)))
							require.NoError(t, err)
							r, err := exchangeRaw(node, network, packet)
							require.NoError(t, err, "%s %s %+v", zone, network, s)

							if allowed {
								allowedCount++
							}
							exchange := fmt.Sprintf("%s of %s on node %s over %s, signed %+v:\n%v", op.name, zone, node.ID, network, s, r)
							assert.Equal(t, allowed, r.Rcode == dns.RcodeSuccess, exchange)
							if !allowed {
								assert.Empty(t, r.Answer, exchange)
								assert.Empty(t, r.Ns, exchange)
							}

							signature := r.IsTsig()
							assert.Equal(t, s.name != "", signature != nil, exchange)
							if s.invalid {
								require.NotNil(t, signature, exchange)
								assert.NotZero(t, signature.Error, exchange)
								if usableTransport {
									assert.Equal(t, dns.RcodeNotAuth, r.Rcode, exchange)
								}
							}
						}
					}
				}
			}
		})
	}

	// Only the allowed updates were applied.
	dump := Run(t, c, "zone", "dump", "zone.test")
	assert.NotContains(t, dump, "false-")
	assert.Len(t, regexp.MustCompile(`(?m)^true-\S+\s+\d+\s+IN\s+A\s`).FindAllString(dump, -1), 6, dump)

	for _, zone := range []string{"closed.test", "pulled.test"} {
		assert.NotContains(t, Run(t, c, "zone", "dump", zone), "false-", "an unauthorized update was applied")
	}

	for _, node := range c.Nodes {
		assert.NotContains(t, node.Log(), UpdateSecret, "the log of node %s contains a secret", node.ID)
	}
	t.Logf("%d messages, %d of them allowed", count, allowedCount)
}
