package eidertest_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startValidatorsFrom starts the installed validating resolvers with dnskey as their trust anchor.
// They query node from the address from. It returns their addresses by name.
func startValidatorsFrom(t *testing.T, from, node, dnskey string) map[string]string {
	t.Helper()
	at := map[string]string{}
	dir := t.TempDir()
	ports, err := eidertest.FreePorts(3)
	must(t, err)
	_, port, _ := strings.Cut(node, ":")
	key := strings.SplitN(strings.TrimPrefix(dnskey, "zone.test. IN DNSKEY "), " ", 4)

	t.Run("unbound", func(t *testing.T) { requireProgram(t, "unbound", "Debian: unbound"); at["unbound"] = "" })
	if _, ok := at["unbound"]; ok {
		at["unbound"] = fmt.Sprintf("127.0.0.1:%d", ports[0])
		config := writeFile(t, filepath.Join(dir, "unbound.conf"), fmt.Sprintf(`server:
  interface: 127.0.0.1@%d
  outgoing-interface: %s
  directory: %q
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-daemonize: no
  do-not-query-localhost: no
  local-zone: "test." nodefault
  module-config: "validator iterator"
  trust-anchor: %q
remote-control:
  control-enable: no
stub-zone:
  name: "zone.test"
  stub-addr: %s
`, ports[0], from, dir, dnskey, strings.Replace(node, ":", "@", 1)))
		startDaemon(t, nil, dir, requireProgram(t, "unbound", ""), "-d", "-c", config)
	}
	t.Run("named", func(t *testing.T) { requireProgram(t, "named", "Debian: bind9"); at["named"] = "" })
	if _, ok := at["named"]; ok {
		at["named"] = fmt.Sprintf("127.0.0.1:%d", ports[1])
		config := writeFile(t, filepath.Join(dir, "named.conf"), fmt.Sprintf(`options {
  directory %q; pid-file none; listen-on port %d { 127.0.0.1; }; listen-on-v6 { none; };
  query-source address %s; recursion yes; dnssec-validation yes; empty-zones-enable no;
};
controls { };
trust-anchors { zone.test. static-key %s %s %s %q; };
zone "zone.test" { type forward; forward only; forwarders { 127.0.0.1 port %s; }; };
`, dir, ports[1], from, key[0], key[1], key[2], key[3], port))
		startDaemon(t, nil, dir, requireProgram(t, "named", ""), "-g", "-c", config)
	}
	t.Run("pdns_recursor", func(t *testing.T) {
		requireProgram(t, "pdns_recursor", "Debian: pdns-recursor")
		at["pdns_recursor"] = ""
	})
	if _, ok := at["pdns_recursor"]; ok {
		at["pdns_recursor"] = fmt.Sprintf("127.0.0.1:%d", ports[2])
		lua := writeFile(t, filepath.Join(dir, "anchor.lua"), fmt.Sprintf("clearTA()\naddTA('zone.test', %q)\n", dsOfDNSKEY(t, dnskey)))
		writeFile(t, filepath.Join(dir, "recursor.conf"), fmt.Sprintf(`local-address=127.0.0.1:%d
query-local-address=%s
dnssec=validate
forward-zones=zone.test=%s
lua-config-file=%s
socket-dir=%s
dont-query=
hint-file=no
threads=1
daemon=no
disable-syslog=yes
`, ports[2], from, node, lua, dir))
		startDaemon(t, nil, dir, requireProgram(t, "pdns_recursor", ""), "--config-dir="+dir)
	}
	for name, addr := range at {
		must(t, eidertest.Until(name+" answers", func() bool {
			r, err := queryValidated(addr, "zone.test.", dns.TypeSOA)
			return err == nil && r.AuthenticatedData
		}))
	}
	return at
}

// dsOfDNSKEY returns the SHA-256 DS of a DNSKEY record.
func dsOfDNSKEY(t *testing.T, dnskey string) string {
	t.Helper()
	rr, err := dns.NewRR(dnskey)
	must(t, err)
	ds := rr.(*dns.DNSKEY).ToDS(dns.SHA256)
	return fmt.Sprintf("%d %d %d %s", ds.KeyTag, ds.Algorithm, ds.DigestType, ds.Digest)
}

func queryValidated(at, name string, qtype uint16) (*dns.Msg, error) {
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	m.SetEdns0(1232, true)
	r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, at)
	return r, err
}

// In a signed zone, each view has its own signatures. Responses validate inside and outside the
// view while its records change.
func TestSignedViews(t *testing.T) {
	t.Parallel()
	skipIfSigned(t, "it signs its zone itself")
	skipIfShort(t)
	c := startCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	run(t, c, "key", "init-secret")
	run(t, c, "view", "set", "office", officeIP)
	run(t, c, "record", "set", "*.many.zone.test", "A", "192.0.2.7")
	run(t, c, "record", "set", "*.many.zone.test@office", "A", "10.0.0.1")
	run(t, c, "zone", "set", "zone.test", "dnssec=on")
	for _, refused := range [][]string{
		{"www.zone.test@office", "MX", "5 mail.zone.test"}, {"www.zone.test@office", "NOTHING"}, {"new.zone.test@office", "A", "10.0.0.1"},
	} {
		out, err := c.Run(append(append([]string{"record", "set"}, refused...), "-c", c.Config)...)
		if err == nil || !strings.Contains(out, "is signed") {
			t.Errorf("%q: %v %s, want a refusal, since the zone is signed", refused, err, out)
		}
	}
	_, dnskey := trustAnchor(t, c, "zone.test")
	inside := startValidatorsFrom(t, officeIP, c.Nodes[1].Query, dnskey)
	outside := startValidatorsFrom(t, outsideIP, c.Nodes[2].Query, dnskey)

	stop, validated := make(chan struct{}), 0
	var mu sync.Mutex
	var clients sync.WaitGroup
	startQueries := func(resolvers map[string]string, prefix string) {
		for name, at := range resolvers {
			clients.Go(func() {
				for n := 0; ; n++ {
					select {
					case <-stop:
						return
					default:
					}
					r, err := queryValidated(at, fmt.Sprintf("n%d.many.zone.test.", n), dns.TypeA)
					mu.Lock()
					validated++
					if err != nil || !r.AuthenticatedData || len(r.Answer) == 0 || !strings.Contains(r.Answer[0].String(), "\t"+prefix) {
						t.Errorf("%s: query %d: %v\n%v", name, n, err, r)
						mu.Unlock()
						return
					}
					mu.Unlock()
				}
			})
		}
	}
	startQueries(inside, "10.0.0.")
	startQueries(outside, "192.0.2.")
	for i := range 20 {
		run(t, c, "record", "set", "*.many.zone.test@office", "A", fmt.Sprintf("10.0.0.%d", i+2))
		time.Sleep(50 * time.Millisecond) // let resolvers query between changes
	}
	close(stop)
	clients.Wait()
	t.Logf("%d responses validated by %d resolvers", validated, len(inside)+len(outside))

	// A new key also signs the records of views. The check verifies every signature.
	before := signatureOver(t, c.Nodes[0], "www.zone.test.", dns.TypeA).KeyTag
	run(t, c, "dnssec", "roll", "zone.test") // immediate, since the parent has no DS
	must(t, eidertest.Until("another key signs", func() bool {
		return signatureOver(t, c.Nodes[0], "www.zone.test.", dns.TypeA).KeyTag != before
	}))
	if out := run(t, c, "dnssec", "check", "zone.test"); !strings.HasPrefix(out, "OK") {
		t.Errorf("dnssec check: %s", out)
	}

	// Loading a zone also signs the records of an unchanged view.
	file := writeFile(t, filepath.Join(c.Dir, "dumped.zone"), run(t, c, "zone", "dump", "zone.test")+"new.zone.test. 60 A 192.0.2.1\n")
	run(t, c, "zone", "load", "zone.test="+file)
	if out := run(t, c, "dnssec", "check", "zone.test"); !strings.HasPrefix(out, "OK") {
		t.Errorf("dnssec check after a load: %s", out)
	}
}
