package e2e

import (
	"bytes"
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	crand "crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"crypto/x509/pkix"
	"encoding/json"
	"encoding/pem"
	"errors"
	"fmt"
	"io"
	"maps"
	"math/big"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// These tests run unmodified third-party clients against a follower, and again right after the
// leader is killed. A test is skipped if its client is not installed. `make clients` builds those
// that Debian lacks into bin/.

// RequireProgram returns the path of a program in bin/ or on the PATH. bin/ comes first, since the
// Makefile pins the versions there: the host's Pebble may be too old to announce its CAA names.
func RequireProgram(t *testing.T, name, from string) string {
	t.Helper()
	for _, path := range []string{"../../../bin/" + name, name} {
		if found, err := exec.LookPath(path); err == nil {
			found, err = filepath.Abs(found)
			require.NoError(t, err)
			return found
		}
	}
	t.Skipf("%s is not installed (%s)", name, from)
	return ""
}

// RequireServers skips the test if one of the servers is missing.
func RequireServers(t *testing.T, products ...*otherservers.Make) {
	t.Helper()
	for _, m := range products {
		if _, err := m.Path(); err != nil {
			t.Skip(err)
		}
	}
}

// RunProgram runs a program with additional environment variables and returns its output.
func RunProgram(t *testing.T, env []string, stdin, name string, args ...string) (string, error) {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), 3*eidertest.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, name, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Stdin = strings.NewReader(stdin)
	out, err := cmd.CombinedOutput()
	return string(out), err
}

// StartDaemon starts a program and kills it at the end of the test.
func StartDaemon(t *testing.T, env []string, dir, name string, args ...string) {
	t.Helper()
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), env...)
	cmd.Dir = dir
	var out bytes.Buffer
	cmd.Stdout = &out
	cmd.Stderr = &out
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
		if t.Failed() {
			t.Logf("last output of %s:\n%s", filepath.Base(name), Tail(out.String(), 4000))
		}
	})
}

func HostPort(t *testing.T, node *eidertest.Node) (host, port string) {
	t.Helper()
	host, port, err := net.SplitHostPort(node.Query)
	require.NoError(t, err)
	return host, port
}

// StartPebble starts the ACME server pebble, which validates challenges against node. It returns
// the directory URL and the path of the server's CA certificate.
func StartPebble(t *testing.T, node *eidertest.Node) (directory, ca string) {
	t.Helper()
	p := StartPebbleWith(t, node.Query, nil)
	return p.Directory, p.ServerCA
}

// Pebble is a running ACME server.
type Pebble struct {
	Directory string
	ServerCA  string // file that verifies Directory
	Root      string // file that verifies the issued certificates
}

// StartPebbleWith is like StartPebble, for any name server, and with further keys of the configuration.
func StartPebbleWith(t *testing.T, nameServer string, keys map[string]any) Pebble {
	t.Helper()
	pebble := RequireProgram(t, "pebble", "make clients")
	dir := t.TempDir()
	ports, err := eidertest.FreePorts(2)
	require.NoError(t, err)

	key, err := ecdsa.GenerateKey(elliptic.P256(), crand.Reader)
	require.NoError(t, err)
	template := &x509.Certificate{
		SerialNumber:          big.NewInt(1),
		Subject:               pkix.Name{CommonName: "acme test server"},
		IPAddresses:           []net.IP{net.IPv4(127, 0, 0, 1)},
		DNSNames:              []string{"localhost"},
		NotBefore:             time.Now().Add(-time.Hour),
		NotAfter:              time.Now().Add(24 * time.Hour),
		IsCA:                  true,
		BasicConstraintsValid: true,
		KeyUsage:              x509.KeyUsageDigitalSignature | x509.KeyUsageCertSign,
		ExtKeyUsage:           []x509.ExtKeyUsage{x509.ExtKeyUsageServerAuth},
	}
	der, err := x509.CreateCertificate(crand.Reader, template, template, key.Public(), key)
	require.NoError(t, err)
	keyDER, err := x509.MarshalECPrivateKey(key)
	require.NoError(t, err)

	ca := filepath.Join(dir, "ca.pem")
	require.NoError(t, os.WriteFile(ca, pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "key.pem"), pem.EncodeToMemory(&pem.Block{Type: "EC PRIVATE KEY", Bytes: keyDER}),
		0o600))

	config := map[string]any{"pebble": map[string]any{
		"listenAddress": fmt.Sprintf("127.0.0.1:%d", ports[0]), "managementListenAddress": fmt.Sprintf("127.0.0.1:%d", ports[1]),
		"certificate": ca, "privateKey": filepath.Join(dir, "key.pem"), "httpPort": 5002, "tlsPort": 5001,
		"profiles": map[string]any{"default": map[string]any{"promoteCommonName": true, "validityPeriod": 7776000}},
	}}
	maps.Copy(config["pebble"].(map[string]any), keys)
	b, err := json.Marshal(config)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "config.json"), b, 0o644))
	StartDaemon(t, []string{"PEBBLE_VA_NOSLEEP=1", "PEBBLE_WFE_NONCEREJECT=0", "PEBBLE_AUTHZREUSE=0"}, dir, pebble,
		"-config", filepath.Join(dir, "config.json"), "-dnsserver", nameServer, "-strict=false")

	directory := fmt.Sprintf("https://127.0.0.1:%d/dir", ports[0])
	pool := x509.NewCertPool()
	pool.AppendCertsFromPEM(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	client := http.Client{
		Timeout:   time.Second,
		Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: pool}, DisableKeepAlives: true},
	}
	get := func(url string) (body []byte) {
		testenv.Until(t, "the ACME server responds", func() bool {
			r, err := client.Get(url)
			if err != nil {
				return false
			}
			body, err = io.ReadAll(r.Body)
			return errors.Join(err, r.Body.Close()) == nil && r.StatusCode == http.StatusOK
		})
		return body
	}

	get(directory)
	root := get(fmt.Sprintf("https://127.0.0.1:%d/roots/0", ports[1]))
	return Pebble{Directory: directory, ServerCA: ca, Root: WriteFile(t, filepath.Join(dir, "root.pem"), string(root))}
}

// WaitNoChallenge waits until the client has removed its challenge record.
func WaitNoChallenge(t *testing.T, node *eidertest.Node) {
	t.Helper()
	WaitData(t, node, "_acme-challenge.www.zone.test.", dns.TypeTXT)
}

// ExternalDNSEndpoint is a desired record in the format of the connector source of external-dns.
type ExternalDNSEndpoint struct {
	DNSName    string
	Targets    []string
	RecordType string
	RecordTTL  int64
}

// SqliteZone is a zone in a PowerDNS database. meta has pairs of kind and value. Each record is an
// SQL tuple of name prefix, type and content.
type SqliteZone struct {
	Apex, Kind string
	Meta       [][2]string
	Records    []string
}

// CreatePDNSDatabase returns a function that fills DIR/db with the zones and the keys k1 and k2.
func CreatePDNSDatabase(zones ...SqliteZone) func(t *testing.T, dir string) {
	return func(t *testing.T, dir string) {
		t.Helper()
		schema, err := os.ReadFile("/usr/share/doc/pdns-backend-sqlite3/schema.sqlite3.sql")
		if err != nil {
			t.Skipf("%v (Debian: pdns-backend-sqlite3)", err)
		}

		sql := "BEGIN;\n"
		for _, key := range []string{"k1", "k2"} {
			sql += fmt.Sprintf("INSERT INTO tsigkeys (name, algorithm, secret) VALUES ('%s', 'hmac-sha256', '%s');\n", key, UpdateSecret)
		}
		for i, z := range zones {
			sql += fmt.Sprintf("INSERT INTO domains (id, name, type) VALUES (%d, '%s', '%s');\n", i+1, z.Apex, z.Kind)
			for _, m := range z.Meta {
				sql += fmt.Sprintf("INSERT INTO domainmetadata (domain_id, kind, content) VALUES (%d, '%s', '%s');\n", i+1, m[0], m[1])
			}
			for _, rr := range append([]string{
				"'', 'SOA', 'ns1.APEX h.APEX 7 3600 900 1209600 300'", "'', 'NS', 'ns1.APEX'", "'ns1.', 'A', '192.0.2.1'",
			}, z.Records...) {
				sql += fmt.Sprintf("INSERT INTO records (domain_id, name, type, content, ttl, prio, auth) SELECT %d, "+
					"column1 || '%s', column2, column3, 300, 10, 1 FROM (VALUES (%s));\n",
					i+1, z.Apex, strings.ReplaceAll(rr, "APEX", z.Apex))
			}
		}

		out, err := RunProgram(t, nil, string(schema)+sql+"COMMIT;\n", RequireProgram(t, "sqlite3", "Debian: sqlite3"), "-batch", dir+"/db")
		require.NoError(t, err, "%v: %s", err, out)
	}
}

// RequireTools skips the test if a tool is missing.
func RequireTools(t *testing.T, tools ...string) {
	t.Helper()
	for _, tool := range tools {
		if _, err := exec.LookPath(tool); err != nil {
			t.Skipf("%s is not installed", tool)
		}
	}
}
