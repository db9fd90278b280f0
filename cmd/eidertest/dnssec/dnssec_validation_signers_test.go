package dnssec_test

import (
	"context"
	"encoding/base64"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// zoneForSigners has the names and types that signers treat specially.
const zoneForSigners = `$TTL 300
@ SOA ns Host 10 3600 900 86400 60
@ NS ns
@ MX 5 Mail
ns A 127.0.0.1
Mail A 192.0.2.2
Mail A 192.0.2.1
*.wild TXT "a" "b"
*.wild TXT "a"
deep.below.empty AAAA 2001:db8::1
_sip._tcp SRV 0 0 5060 Mail
alias CNAME Mail
moved DNAME Example.test.
secure NS ns.secure
secure DS 1 13 2 0000000000000000000000000000000000000000000000000000000000000000
ns.secure A 127.0.0.1
insecure NS insecure
insecure A 127.0.0.1
kid.only.delegations NS ns
unknown TYPE65280 \# 2 abcd
`

// signerCase is a way to sign zoneForSigners.
type signerCase struct {
	apex, algorithm, denial string
	file                    string // unsigned
}

// signWith signs zones with each third-party signer. It returns the address of a primary, or "" if it
// writes files with the suffix ".signed".
var signWith = map[string]func(t *testing.T, dir string, cases []signerCase) (primary string){
	"bind": func(t *testing.T, dir string, cases []signerCase) string {
		for _, z := range cases {
			runSigner(t, dir, "dnssec-keygen -q -a %s -f KSK %s", z.algorithm, z.apex)
			runSigner(t, dir, "dnssec-keygen -q -a %s %s", z.algorithm, z.apex)
			runSigner(t, dir, "dnssec-signzone -q -n 1 -S %s -o %s -f %s.signed %[3]s",
				map[string]string{"nsec3": "-3 -", "optout": "-3 ab -A"}[z.denial], z.apex, z.file)
		}
		return ""
	},
	"ldns": func(t *testing.T, dir string, cases []signerCase) string {
		for _, z := range cases {
			keys := runSigner(t, dir, "ldns-keygen -a %s -b 1024 -k %s", z.algorithm, z.apex) +
				" " + runSigner(t, dir, "ldns-keygen -a %s -b 768 %s", z.algorithm, z.apex)
			runSigner(t, dir, "ldns-signzone %s -o %s %s %s",
				map[string]string{"nsec3": "-n -t 0", "optout": "-n -p -s ab"}[z.denial], z.apex, z.file, keys)
		}
		return ""
	},
	"knot": func(t *testing.T, dir string, cases []signerCase) string {
		s := otherservers.Setup{Dir: dir, Config: "acl:\n  - id: all\n    address: 127.0.0.1\n    action: transfer\npolicy:\n"}
		for i, z := range cases {
			s.Config += fmt.Sprintf("  - id: p%d\n    algorithm: %s\n    nsec3: %t\n    nsec3-opt-out: %t\n",
				i, strings.ToLower(z.algorithm), z.denial != "nsec", z.denial == "optout")
			s.Zones = append(s.Zones, otherservers.Zone{
				Apex: z.apex,
				File: z.file,
				More: fmt.Sprintf("    acl: all\n    dnssec-signing: on\n    dnssec-policy: p%d\n", i),
			})
		}
		return otherservers.Knot.StartForTest(t, s).Addr
	},
	"powerdns": func(t *testing.T, dir string, cases []signerCase) string {
		s := otherservers.Setup{Dir: dir, Options: "security-poll-suffix=\nbind-dnssec-db=" + filepath.Join(dir, "dnssec.db") + "\n"}
		for _, z := range cases {
			s.Zones = append(s.Zones, otherservers.Zone{Apex: z.apex, File: z.file})
		}
		runSigner(t, dir, "pdnsutil --config-dir=. create-bind-db dnssec.db")
		server := otherservers.PowerDNS.StartForTest(t, s)
		server.Stop()
		for _, z := range cases {
			runSigner(t, dir, "pdnsutil --config-dir=. add-zone-key %s ksk %s active %s",
				z.apex, map[bool]string{true: "2048"}[strings.HasPrefix(z.algorithm, "RSA")],
				strings.NewReplacer("ECDSAP256SHA256", "ecdsa256", "ECDSAP384SHA384", "ecdsa384").Replace(z.algorithm))
			if z.denial != "nsec" {
				runSigner(t, dir, "pdnsutil --config-dir=. set-nsec3 %s '%s'",
					z.apex, map[string]string{"nsec3": "1 0 0 -", "optout": "1 1 0 ab"}[z.denial])
			}
		}
		require.NoError(t, server.Restart())
		return server.Addr
	},
}

// runSigner runs a command line in dir. The test is skipped if the program is missing.
func runSigner(t *testing.T, dir, format string, args ...any) string {
	t.Helper()
	RequireProgram(t, strings.Fields(format)[0], "Debian: bind9-utils, ldnsutils or pdns-server")
	line := fmt.Sprintf(format, args...)
	out, err := RunProgram(t, nil, "", "sh", "-c", `cd "$0" && `+line, dir)
	require.NoError(t, err, "%s failed: %v\n%s", line, err, out)
	return strings.TrimSpace(out)
}

// Zones of other signers pass with all common algorithms and kinds of denial, but not with a forged
// address.
func TestValidZonesOfOtherSigners(t *testing.T) {
	SkipIfSigned(t, "other servers sign the zones")
	for signer, sign := range signWith {
		t.Run(signer, func(t *testing.T) {
			t.Parallel()
			dir := t.TempDir()
			var cases []signerCase

			for _, algorithm := range []string{
				"RSASHA1", "RSASHA256", "RSASHA512", "ECDSAP256SHA256", "ECDSAP384SHA384", "ED25519", "ED448",
			} {
				for _, denial := range []string{"nsec", "nsec3", "optout"} {
					apex := strings.ToLower(algorithm) + "-" + denial + ".test."
					if algorithm != "RSASHA1" || denial == "nsec" {
						cases = append(cases, signerCase{
							apex:      apex,
							algorithm: algorithm,
							denial:    denial,
							file:      WriteFile(t, filepath.Join(dir, apex+"zone"), "$ORIGIN "+apex+"\n"+zoneForSigners),
						})
					}
				}
			}

			primary := sign(t, dir, cases)
			c := StartCluster(t, 1, nil)
			for _, z := range cases {
				create := []string{"zone", "create", z.apex, "dnssec-validation=enforce", "notify=off"}
				check := []string{"dnssec", "check", z.apex, "--strict"}
				if primary == "" {
					Run(t, c, create...)
					Run(t, c, "zone", "load", z.apex+"="+z.file+".signed")
					check = append(check, "--file", z.file+".signed")

					signed, err := os.ReadFile(z.file + ".signed")
					require.NoError(t, err)
					forged := WriteFile(t, z.file+".forged", strings.Replace(string(signed), "192.0.2.2", "192.0.2.3", 1))
					out, err := c.Run("dnssec", "check", z.apex, "--file", forged)
					require.Error(t, err, "%s with a forged address: %s", z.apex, out)
					assert.Contains(t, out, "A has an invalid signature", "%s with a forged address", z.apex)
				} else {
					Run(t, c, append(create, "primaries="+primary)...)
					check = append(check, "--from-primary", primary)
				}

				testenv.Until(t, z.apex+" is served or refused", func() bool {
					return len(c.Nodes[0].Data(z.apex, dns.TypeDNSKEY)) > 0 || strings.Contains(c.Nodes[0].Log(), "zone="+z.apex+" serial")
				})
				out, err := c.Run(check...)
				assert.NoError(t, err, "checking %s failed: %s", z.apex, out)
			}

			valid := MetricValue(t, c.Nodes[0], `eider_dnssec_validations_total{outcome="valid"}`)
			assert.GreaterOrEqual(t, valid, len(cases))
			assert.NotContains(t, c.Nodes[0].Log(), "failed DNSSEC validation")
		})
	}
}

// The incremental signing of BIND and Knot causes no false alarm, also around zone cuts.
func TestValidUpdatesOfOtherSigners(t *testing.T) {
	SkipIfSigned(t, "other servers sign the zones")
	t.Parallel()
	const bindPolicy = "dnssec-policy %s { keys { csk lifetime unlimited algorithm ecdsap256sha256; }; " +
		"nsec3param iterations 0 optout %s salt-length 0; };\n"

	tests := []struct {
		signer         *otherservers.Make
		config, signed string
	}{
		{
			signer: otherservers.BIND,
			config: fmt.Sprintf(bindPolicy, "nsec3", "no") + fmt.Sprintf(bindPolicy, "optout", "yes"),
			signed: "dnssec-policy %s; inline-signing yes; ",
		},
		{
			signer: otherservers.Knot,
			config: "policy:\n  - id: default\n  - id: nsec3\n    nsec3: on\n  - id: optout\n    nsec3: on\n    nsec3-opt-out: on\n",
			signed: "    dnssec-signing: on\n    dnssec-policy: %s\n",
		},
	}

	for _, tt := range tests {
		t.Run(tt.signer.Name, func(t *testing.T) {
			t.Parallel()
			zones := []string{"default.test", "nsec3.test", "optout.test"}
			zoneConfig := map[string]string{}
			for _, z := range zones {
				zoneConfig[z] = fmt.Sprintf(tt.signed, strings.TrimSuffix(z, ".test"))
			}
			c := StartSecondaryCluster(t, zones...)
			primary := StartPrimaryWith(t, tt.signer, c, 3600, tt.config, zoneConfig, zones...)
			keyFile := WriteFile(t, filepath.Join(c.Dir, "out.key"), "out:"+UpdateSecret+"\n")

			for _, z := range zones {
				testenv.Until(t, "the primary has signed "+z, func() bool {
					_, err := c.Run("dnssec", "check", z, "--from-primary", primary.Addr, "--key-file", keyFile)
					return err == nil
				})

				Run(t, c, "dnssec", "check", z, "--from-primary", primary.Addr, "--key", "out")
				Run(t, c, "zone", "create", z, "primaries="+primary.Addr+"%out", "dnssec-validation=enforce", "notify=off")
				primary.WaitInSync(t, c, z)
			}

			ds := "DS 1 13 2 " + strings.Repeat("00", 32)
			for _, line := range []string{
				"+a.b.c A 192.0.2.1", "+*.c TXT any", "+kid.x.y NS ns.test.", "+kid.x.y " + ds, "+c NS ns.test.", "-kid.x.y " + ds,
				"-c NS ns.test.", "-kid.x.y NS ns.test.", "-a.b.c A 192.0.2.1", "-*.c TXT any",
			} {
				for _, z := range zones {
					primary.Update(t, z, func(m *dns.Msg) {
						rr, err := dns.NewRR(strings.Replace(line[1:], " ", "."+z+". 60 ", 1))
						require.NoError(t, err)
						map[byte]func([]dns.RR){'+': m.Insert, '-': m.Remove}[line[0]]([]dns.RR{rr})
					})
				}

				for _, z := range zones {
					testenv.Until(t, z+" is up to date", func() bool {
						_, serial := primary.Transfer(z)
						return slices.ContainsFunc(c.Nodes, func(n *eidertest.Node) bool {
							require.NotContains(t, n.Log(), "failed DNSSEC validation", "false alarm after %q", line)
							return ServedSerial(n, z+".") == serial
						})
					})
				}
			}
		})
	}
}

// collidingKeys returns three ZSKs with the same key tag.
func collidingKeys(apex string) []signingKey {
	for byTag := map[uint16][]signingKey{}; ; {
		k := newSigningKey(apex, 256)
		byTag[k.KeyTag()] = append(byTag[k.KeyTag()], k)
		if len(byTag[k.KeyTag()]) == 3 {
			return byTag[k.KeyTag()]
		}
	}
}

// signWithBIND returns the records of a zone that dnssec-signzone has signed with two keys.
func signWithBIND(t *testing.T, text string, keys ...signingKey) (records []dns.RR) {
	t.Helper()
	dir := t.TempDir()
	for _, k := range keys {
		base := filepath.Join(dir, fmt.Sprintf("K%s+015+%05d", k.Hdr.Name, k.KeyTag()))
		WriteFile(t, base+".key", k.String()+"\n")
		WriteFile(t, base+".private",
			"Private-key-format: v1.2\nAlgorithm: 15 (ED25519)\nPrivateKey: "+base64.StdEncoding.EncodeToString(k.private.Seed())+"\n")
		text += k.String() + "\n"
	}
	WriteFile(t, filepath.Join(dir, "zone"), text)
	runSigner(t, dir, "dnssec-signzone -q -n 1 -3 - -o %s zone", keys[0].Hdr.Name)
	signed, err := os.ReadFile(filepath.Join(dir, "zone.signed"))
	require.NoError(t, err)
	parser := dns.NewZoneParser(strings.NewReader(string(signed)), "", "")
	for rr, ok := parser.Next(); ok; rr, ok = parser.Next() {
		records = append(records, rr)
	}
	return records
}

// startForwarders starts a validating Unbound, BIND and, if it is installed, Knot Resolver, and
// returns their addresses by name. They send all queries to one server, so bogus responses cannot
// make them try the root servers.
func startForwarders(t *testing.T, anchor signingKey, server string) map[string]string {
	t.Helper()
	addrs := map[string]string{}
	for _, r := range []struct{ program, debian, portSeparator, flags, config string }{
		{"unbound", "unbound", "@", "-d", `server:
  directory: %q
  interface: 127.0.0.1@%d
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-not-query-localhost: no
  local-zone: "test." nodefault
  module-config: "validator iterator"
  trust-anchor: "%[4]s DNSKEY 257 3 15 %[5]s"
forward-zone:
  name: "."
  forward-addr: %[3]s
`},
		{"named", "bind9", " port ", "-g -n 1", `options {
  directory %q; pid-file none; session-keyfile none; listen-on port %d { 127.0.0.1; }; listen-on-v6 { none; };
  dnssec-validation yes; trust-anchor-telemetry no; forward only; forwarders { %s; };
};
controls { };
trust-anchors { %q static-key 257 3 15 %q; };
`},
		{"kresd", "knot-resolver", "@", "-n", `cache.open(10 * MB, "lmdb://" .. %q)
net.listen("127.0.0.1", %d)
for _, name in ipairs({"priming", "detect_time_skew", "ta_signal_query"}) do modules.unload(name) end
trust_anchors.remove(".")
trust_anchors.add("%[4]s DNSKEY 257 3 15 %[5]s")
policy.add(policy.suffix(policy.FORWARD(%[3]q), {todname(%[4]q)}))
policy.add(policy.all(policy.REFUSE))
`},
	} {
		if _, err := exec.LookPath("/usr/sbin/kresd"); err != nil && r.program == "kresd" {
			t.Log("skipping Knot Resolver, which is not installed")
			continue
		}
		dir := t.TempDir()
		free, err := eidertest.FreePorts(1)
		require.NoError(t, err)
		config := WriteFile(t, filepath.Join(dir, "config"),
			fmt.Sprintf(r.config, dir, free[0], strings.Replace(server, ":", r.portSeparator, 1), anchor.Hdr.Name, anchor.PublicKey))
		resolver, err := otherservers.Run(r.program, dir, fmt.Sprintf("127.0.0.1:%d", free[0]),
			RequireProgram(t, r.program, "Debian: "+r.debian), append(strings.Fields(r.flags), "-c", config)...)
		require.NoError(t, err)
		t.Cleanup(resolver.Stop)
		require.NoError(t, resolver.Await())
		addrs[r.program] = resolver.Addr
	}
	return addrs
}

// countSecure sends n queries for existing and missing names to a resolver, and counts the
// authenticated responses. Until the time retryFor has passed, it repeats queries after a SERVFAIL:
// resolvers time out on a busy host, whereas bogus data stays bogus.
func countSecure(resolver, apex string, n int, retryFor time.Duration) int {
	ctx, cancel := context.WithTimeout(context.Background(), retryFor)
	defer cancel()
	var next, secure atomic.Int64
	var clients sync.WaitGroup
	for range 8 {
		clients.Go(func() {
			for i := next.Add(1); i <= int64(n); i = next.Add(1) {
				m := new(dns.Msg).SetQuestion(fmt.Sprintf("h%d.%s", i%600, apex), dns.TypeA)
				m.AuthenticatedData = true
				r, err := dns.Exchange(m, resolver)
				for try := 0; err != nil && try < 10; try++ {
					r, err = dns.Exchange(m, resolver)
				}
				for (err != nil || r.Rcode == dns.RcodeServerFailure) && Pause(ctx, 100*time.Millisecond) {
					r, err = dns.Exchange(m, resolver)
				}
				if err == nil && r.AuthenticatedData {
					secure.Add(1)
				}
			}
		})
	}
	clients.Wait()
	return int(secure.Load())
}

// The outage of .de on 5 May 2026: three key pairs share a key tag and sign the zone, but only one
// is published. Resolvers reject the primary's version, and validate all responses of Eider and its
// secondary.
func TestLongCollidingKeysAreNotServed(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	SkipIfSigned(t, "BIND signs the zone")
	const apex = "de.test."
	ksk := newSigningKey(apex, 257)
	zsks := collidingKeys(apex)
	dir := t.TempDir()

	writeZone := func(serial int, zsks []signingKey) {
		text := fmt.Sprintf("$TTL 1\n@ SOA ns host %d 1 1 86400 1\n@ NS ns\nns A 127.0.0.1\n%s\n",
			serial, strings.Join(manyHosts("h", 300), "\n"))
		var signed [][]dns.RR

		for _, zsk := range zsks {
			records := signWithBIND(t, text, ksk, zsk)
			slices.SortFunc(records, func(a, b dns.RR) int { return strings.Compare(a.String(), b.String()) })
			signed = append(signed, records)
		}

		var b strings.Builder
		for i, rr := range signed[0] {
			if sig, ok := rr.(*dns.RRSIG); ok && sig.TypeCovered != dns.TypeDNSKEY {
				rr = signed[i%len(signed)][i]
			}
			b.WriteString(rr.String() + "\n")
		}

		WriteFile(t, filepath.Join(dir, "zone"), b.String())
	}

	writeZone(10, zsks[:1])
	primary := otherservers.BIND.StartForTest(t,
		otherservers.Setup{Dir: dir, Options: "  notify no;\n", Zones: []otherservers.Zone{{Apex: apex, File: "zone"}}})
	c := StartCluster(t, 3, nil)
	Run(t, c, "acl", "add", "--zone", apex, "--prefix", "127.0.0.1/32", "--allow", "transfer")
	Run(t, c, "zone", "create", apex, "primaries="+primary.Addr, "dnssec-validation=enforce", "notify=off")
	waitServedSerial(t, c.Nodes[0], apex, 10)

	secondary := otherservers.Knot.StartForTest(t, otherservers.Setup{
		Dir:   t.TempDir(),
		Zones: []otherservers.Zone{{Apex: apex, File: filepath.Join(dir, "copy"), Primaries: []string{c.Nodes[0].Query}}},
	})

	testenv.Until(t, "the secondary has the zone", func() bool {
		_, serial := TransferOf(secondary.Addr, "de.test", "")
		return serial == 10
	})

	// The primary publishes the broken version.
	writeZone(11, zsks)
	primary.Stop()
	require.NoError(t, primary.Restart())
	waitRefused(t, c, apex, 11)

	for name, resolver := range startForwarders(t, ksk, primary.Addr) {
		secure := countSecure(resolver, apex, 100, 0)
		t.Logf("%s querying the primary: %d of 100 responses are secure", name, secure)
		assert.LessOrEqual(t, secure, 70, "%s does not reject the broken version", name)
	}

	for _, server := range []string{c.Nodes[1].Query, secondary.Addr} {
		for name, resolver := range startForwarders(t, ksk, server) {
			assert.Equal(t, 2500, countSecure(resolver, apex, 2500, eidertest.Patience), "%s querying %s", name, server)
		}
	}
}
