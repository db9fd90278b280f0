package zones_test

import (
	"errors"
	"fmt"
	"os/exec"
	"regexp"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
)

// Health follows the verifications of the command, and that after `dnssec ds-seen`.
func TestHealthReportsWrongDelegations(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()

	var server, ds atomic.Value
	server.Store("ns1.example.com.")
	ds.Store("")
	registry := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		m.Authoritative = q.Qtype == dns.TypeDS
		if q.Qtype != dns.TypeDS {
			m.Ns = []dns.RR{resolvertest.RR("example.com. NS " + server.Load().(string))}
			m.Extra = []dns.RR{resolvertest.RR("ns1.example.com. A 192.0.2.1")}
		} else if data := ds.Load().(string); data != "" {
			m.Answer = []dns.RR{resolvertest.RR("example.com. DS " + data)}
		}
	})

	address := fmt.Sprintf("%v@%d", registry.Addr(), registry.Port())
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "resolvers": []string{registry.String()}})
	Run(t, c, "key", "init-secret")
	Run(t, c, "zone", "create", "example.com", "--ns", "ns1.example.com=192.0.2.1", "parent="+address)
	Run(t, c, "zone", "create", "silent.test", "parent=127.0.0.1@1")

	verify := func(wantStatus int, args ...string) string {
		t.Helper()
		out, err := c.Run(append([]string{"zone", "delegation", "-c", c.Config}, args...)...)

		status := 0
		if exit, ok := errors.AsType[*exec.ExitError](err); ok {
			status = exit.ExitCode()
		}
		if status != wantStatus {
			t.Fatalf("zone delegation %v: status %d, want %d: %v\n%s", args, status, wantStatus, err, out)
		}
		return out
	}
	health := func() string {
		out, _ := c.Run("cluster", "health", "-c", c.Config)
		return out
	}

	CheckShownOutput(t, "zone delegation", verify(0, "example.com"))
	WantTexts(t, verify(0, "--json", "example.com"), `{"zone":"example.com.","status":"ok"`)
	WantTexts(t, verify(3, "silent.test", "example.com"), "silent.test. unknown", "example.com. ok")
	WantTexts(t, verify(1, "missing.test", "example.com"), "example.com. ok")

	server.Store("parking.example.net.")
	WantTexts(t, verify(1, "example.com", "silent.test"), "example.com. error", "parking.example.net")
	WaitOutput(t, "WARNING delegation_wrong: the delegation of zone example.com.", health)

	server.Store("ns1.example.com.")
	verify(0, "example.com")
	WaitOutput(t, "false", func() string { return fmt.Sprint(strings.Contains(health(), "delegation_wrong")) })

	Run(t, c, "zone", "set", "example.com", "dnssec=on")
	printDS := func() string {
		out, _ := c.Run("dnssec", "ds", "example.com", "-c", c.Config)
		return out
	}
	WaitOutput(t, " IN DS ", printDS)
	tag := regexp.MustCompile(` IN DS (\d+)`).FindStringSubmatch(printDS())[1]

	// The signer only queries for the DS record, so the stored delegation shows that the leader has verified it.
	ds.Store(tag + " 13 2 " + strings.Repeat("0", 64))
	server.Store("parking.example.net.")
	Run(t, c, "dnssec", "ds-seen", "example.com", tag)
	WaitOutput(t, "CRITICAL wrong_ds", health)
	WaitOutput(t, "WARNING delegation_wrong", health)
	WantTexts(t, printDS(), "do not publish: the zone is delegated to servers without its keys")

	// The domain has moved on purpose.
	Run(t, c, "zone", "set", "example.com", "parent=off")
	WaitOutput(t, "false", func() string { return fmt.Sprint(strings.Contains(health(), "wrong_ds")) })
}
