package e2e

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// StartSigningCluster starts n nodes with a secret file and signs the example zone with a policy.
func StartSigningCluster(t *testing.T, n int, policy string) *eidertest.Cluster {
	t.Helper()
	SkipIfSigned(t, "it signs its own zones")
	c := StartCluster(t, n, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "zone", "load", "example.org="+ExampleZoneFile(t))
	Run(t, c, "zone", "set", "example.org", "dnssec="+policy)
	return c
}

// zoneVerifiers are third-party programs that verify a signed zone file.
var zoneVerifiers = []struct {
	name string
	args []string
}{
	{"ldns-verify-zone", nil},
	{"dnssec-verify", []string{"-q", "-z", "-o", "example.org"}},
	{"kzonecheck", []string{"-d", "on", "-o", "example.org"}},
}

// VerifyZone verifies example.org on each running node, with Eider and with third-party tools.
func VerifyZone(t *testing.T, c *eidertest.Cluster, stage string) {
	t.Helper()
	for _, node := range c.Nodes {
		if !node.Running() {
			continue
		}
		out, err := c.Run("dnssec", "check", "example.org", "-n", node.ID, "-c", c.Config)
		if err != nil || !strings.HasPrefix(out, "OK ") {
			t.Errorf("%s, node %s: %v %s", stage, node.ID, err, out)
		}
		path := filepath.Join(t.TempDir(), "example.org")
		require.NoError(t, os.WriteFile(path,
			[]byte(Run(t, c, "zone", "dump", "example.org", "--consistency", "linearizable", "-n", node.ID)), 0o600))
		for _, v := range zoneVerifiers {
			if _, err := exec.LookPath(v.name); err != nil {
				t.Logf("%s is missing", v.name)
				continue
			}
			if out, err := exec.Command(v.name, append(v.args, path)...).CombinedOutput(); err != nil {
				t.Errorf("%s, node %s: %s: %v\n%s", stage, node.ID, v.name, err, Tail(string(out), 2000))
			}
		}
		if t.Failed() {
			text, _ := os.ReadFile(path)
			t.Fatalf("the zone:\n%s", text)
		}
	}
}

// TrustAnchor returns a trust anchor file for delv and the DNSKEY record of a zone.
func TrustAnchor(t *testing.T, c *eidertest.Cluster, apex string) (file, dnskey string) {
	t.Helper()
	m := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(apex) + `\. IN DNSKEY (\d+ \d+ \d+) (\S+)$`).FindStringSubmatch(Run(t, c,
		"dnssec", "ds", apex))
	require.NotNil(t, m, "dnssec ds printed no DNSKEY")
	file = filepath.Join(t.TempDir(), "anchor")
	require.NoError(t, os.WriteFile(file, fmt.Appendf(nil, "trust-anchors { %s. static-key %s %q; };\n", apex, m[1], m[2]), 0o600))
	return file, apex + ". IN DNSKEY " + m[1] + " " + m[2]
}

// StartResolver starts unbound with one trust anchor. Each element of zones is a stub zone and the
// host:port of its server.
func StartResolver(t *testing.T, unbound, dnskey string, zones ...[2]string) (addr string) {
	t.Helper()
	return StartResolverWith(t, unbound, dnskey, "", zones...)
}

// StartResolverWith is StartResolver with a further line in the section "server".
func StartResolverWith(t *testing.T, unbound, dnskey, option string, zones ...[2]string) (addr string) {
	t.Helper()
	dir := t.TempDir()
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	var stubs strings.Builder
	for _, z := range zones {
		fmt.Fprintf(&stubs, "stub-zone:\n  name: %q\n  stub-addr: %s\n", z[0], strings.Replace(z[1], ":", "@", 1))
	}
	config := WriteFile(t, filepath.Join(dir, "unbound.conf"), fmt.Sprintf(`server:
  interface: 127.0.0.1@%d
  directory: %q
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-daemonize: no
  do-not-query-localhost: no
  local-zone: "test." nodefault
  num-threads: 1
  module-config: "validator iterator"
  ede: yes
  trust-anchor: %q
  %s
remote-control:
  control-enable: no
`, free[0], dir, dnskey, option)+stubs.String())
	StartDaemon(t, nil, dir, unbound, "-d", "-c", config)
	addr = fmt.Sprintf("127.0.0.1:%d", free[0])
	testenv.Until(t, "unbound responds", func() bool {
		m := new(dns.Msg)
		m.SetQuestion(zones[0][0]+".", dns.TypeSOA)
		r, _, err := (&dns.Client{Timeout: time.Second}).Exchange(m, addr)
		return err == nil && r != nil
	})
	return addr
}

// SignatureOver returns the RRSIG record in a node's response.
func SignatureOver(t *testing.T, n *eidertest.Node, name string, qtype uint16) *dns.RRSIG {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	m.SetEdns0(1232, true)
	r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, n.Query)
	require.NoError(t, err)
	for _, rr := range r.Answer {
		if sig, ok := rr.(*dns.RRSIG); ok {
			return sig
		}
	}
	t.Fatalf("no signature over %s: %v", name, r)
	return nil
}

// migrationQueries cover each kind of signed response in migrationZone. A name that starts with a
// dot gets a unique first label.
var migrationQueries = []struct {
	name  string
	qtype uint16
}{
	{"www.example.org.", dns.TypeA},
	{"www.example.org.", dns.TypeMX},
	{".example.org.", dns.TypeA},
	{".wild.example.org.", dns.TypeTXT},
	{"alias.example.org.", dns.TypeA},
	{"er.example.org.", dns.TypeA},
	{"example.org.", dns.TypeDNSKEY},
	{"example.org.", dns.TypeSOA},
}

// MonitorValidation queries a resolver continuously and fails the test if a response does not
// validate. Timeouts are ignored. stop returns the number of validated responses.
func MonitorValidation(t *testing.T, resolver string) (stop func() int) {
	t.Helper()
	done := make(chan struct{})
	stopped := make(chan struct{})
	validated := 0
	go func() {
		defer close(stopped)
		ticker := time.NewTicker(20 * time.Millisecond)
		defer ticker.Stop()
		for i := 0; ; i++ {
			select {
			case <-done:
				return
			case <-ticker.C:
			}
			q := migrationQueries[i%len(migrationQueries)]
			if strings.HasPrefix(q.name, ".") {
				q.name = fmt.Sprintf("n%d%s", i, q.name)
			}
			m := new(dns.Msg).SetQuestion(q.name, q.qtype)
			m.SetEdns0(1232, true)
			m.AuthenticatedData = true
			r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, resolver)
			switch {
			case err != nil, r.Rcode == dns.RcodeServerFailure && !IsBogus(r): // the host is busy
			case r.Rcode != dns.RcodeServerFailure && r.AuthenticatedData:
				validated++
			default:
				t.Errorf("response %d for %s %s did not validate: %v", i, q.name, dns.TypeToString[q.qtype], r)
				return
			}
		}
	}()
	return sync.OnceValue(func() int {
		close(done)
		<-stopped
		assert.GreaterOrEqual(t, validated, len(migrationQueries), "only %d responses validated", validated)
		return validated
	})
}

// IsBogus reports whether a response indicates a validation failure (RFC 8914 sections 4.7 to
// 4.13).
func IsBogus(r *dns.Msg) bool {
	opt := r.IsEdns0()
	return opt != nil && slices.ContainsFunc(opt.Option, func(o dns.EDNS0) bool {
		ede, ok := o.(*dns.EDNS0_EDE)
		return ok && ede.InfoCode >= dns.ExtendedErrorCodeDNSBogus && ede.InfoCode <= dns.ExtendedErrorCodeNSECMissing
	})
}

func DNSKEYsAt(server, apex string) (keys []*dns.DNSKEY) {
	m := new(dns.Msg).SetQuestion(apex, dns.TypeDNSKEY)
	m.SetEdns0(4096, true)
	r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, server)
	if err != nil {
		return nil
	}
	signed := false
	for _, rr := range r.Answer {
		switch rr := rr.(type) {
		case *dns.DNSKEY:
			keys = append(keys, rr)
		case *dns.RRSIG:
			signed = true
		}
	}
	if !signed {
		return nil
	}
	return keys
}

// StartValidatorsFrom starts the installed validating resolvers with dnskey as their trust anchor.
// They query node from the address from. It returns their addresses by name.
func StartValidatorsFrom(t *testing.T, from, node, dnskey string) map[string]string {
	t.Helper()
	at := map[string]string{}
	dir := t.TempDir()
	ports, err := eidertest.FreePorts(3)
	require.NoError(t, err)
	_, port, _ := strings.Cut(node, ":")
	key := strings.SplitN(strings.TrimPrefix(dnskey, "zone.test. IN DNSKEY "), " ", 4)

	t.Run("unbound", func(t *testing.T) { RequireProgram(t, "unbound", "Debian: unbound"); at["unbound"] = "" })
	if _, ok := at["unbound"]; ok {
		at["unbound"] = fmt.Sprintf("127.0.0.1:%d", ports[0])
		config := WriteFile(t, filepath.Join(dir, "unbound.conf"), fmt.Sprintf(`server:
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
		StartDaemon(t, nil, dir, RequireProgram(t, "unbound", ""), "-d", "-c", config)
	}

	t.Run("named", func(t *testing.T) { RequireProgram(t, "named", "Debian: bind9"); at["named"] = "" })
	if _, ok := at["named"]; ok {
		at["named"] = fmt.Sprintf("127.0.0.1:%d", ports[1])
		config := WriteFile(t, filepath.Join(dir, "named.conf"), fmt.Sprintf(`options {
  directory %q; pid-file none; listen-on port %d { 127.0.0.1; }; listen-on-v6 { none; };
  query-source address %s; recursion yes; dnssec-validation yes; empty-zones-enable no;
};
controls { };
trust-anchors { zone.test. static-key %s %s %s %q; };
zone "zone.test" { type forward; forward only; forwarders { 127.0.0.1 port %s; }; };
`, dir, ports[1], from, key[0], key[1], key[2], key[3], port))
		StartDaemon(t, nil, dir, RequireProgram(t, "named", ""), "-g", "-c", config)
	}
	t.Run("pdns_recursor", func(t *testing.T) {
		RequireProgram(t, "pdns_recursor", "Debian: pdns-recursor")
		at["pdns_recursor"] = ""
	})
	if _, ok := at["pdns_recursor"]; ok {
		at["pdns_recursor"] = fmt.Sprintf("127.0.0.1:%d", ports[2])
		lua := WriteFile(t, filepath.Join(dir, "anchor.lua"), fmt.Sprintf("clearTA()\naddTA('zone.test', %q)\n", dsOfDNSKEY(t, dnskey)))
		WriteFile(t, filepath.Join(dir, "recursor.conf"), fmt.Sprintf(`local-address=127.0.0.1:%d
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
		StartDaemon(t, nil, dir, RequireProgram(t, "pdns_recursor", ""), "--config-dir="+dir)
	}
	for name, addr := range at {
		testenv.Until(t, name+" answers", func() bool {
			r, err := QueryValidated(addr, "zone.test.", dns.TypeSOA)
			return err == nil && r.AuthenticatedData
		})
	}
	return at
}

// dsOfDNSKEY returns the SHA-256 DS of a DNSKEY record.
func dsOfDNSKEY(t *testing.T, dnskey string) string {
	t.Helper()
	rr, err := dns.NewRR(dnskey)
	require.NoError(t, err)
	ds := rr.(*dns.DNSKEY).ToDS(dns.SHA256)
	return fmt.Sprintf("%d %d %d %s", ds.KeyTag, ds.Algorithm, ds.DigestType, ds.Digest)
}

func QueryValidated(at, name string, qtype uint16) (*dns.Msg, error) {
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	m.SetEdns0(1232, true)
	r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, at)
	return r, err
}
