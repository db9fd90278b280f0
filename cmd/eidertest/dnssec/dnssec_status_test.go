package dnssec_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// `dnssec status` and the metrics report a zone as bogus, never secure, if a validator rejects it.
// Here the registry restores the DS record of a retired key.
func TestStatusOfBogusZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zones")
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	loadNestedZones(t, c)
	Run(t, c, "zone", "set", "top.test", "dnssec=on,propagation=1s")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s", "parent=off")
	_, dnskey := TrustAnchor(t, c, "top.test")
	resolver := startResolverFor(t, unbound, c.Nodes[0], "top.test", dnskey)

	line := regexp.MustCompile(`(?m)^sub\.top\.test\. IN DS ((\d+) .*)$`)
	waitNewDS := func(previous string) (ds string) { // waits for a DS record other than previous
		t.Helper()
		testenv.Until(t, "a DS record for the parent zone is ready", func() bool {
			out := Run(t, c, "dnssec", "ds", "sub.top.test")
			m := line.FindStringSubmatch(out)
			if m != nil && !strings.Contains(out, "do not publish before") {
				ds = m[1]
			}
			return ds != "" && ds != previous
		})

		return ds
	}

	publishDS := func(ds string) { // the registry publishes it, and the operator confirms
		t.Helper()
		Run(t, c, append([]string{"record", "set", "sub.top.test", "--ttl", "1", "DS"}, strings.Fields(ds)...)...)
		Run(t, c, "dnssec", "ds-seen", "--ttl", "1s", "sub.top.test", strings.Fields(ds)[0])
	}

	waitStatus := func(rcode int, want string, wrongDSCount int) {
		t.Helper()
		var out string
		err := eidertest.Until(want, func() bool {
			m := new(dns.Msg)
			m.SetQuestion("www.sub.top.test.", dns.TypeA)
			m.SetEdns0(1232, true)
			r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, resolver)
			out = Run(t, c, "dnssec", "status", "sub.top.test")
			return err == nil && (r.Rcode == rcode || rcode < 0) && strings.Contains(out, want) &&
				MetricValue(t, c.Nodes[0], "eider_dnssec_zones_wrong_ds") == wrongDSCount
		})
		require.NoError(t, err, "the last output was:\n%s", out)
	}

	old := waitNewDS("")
	publishDS(old)
	waitStatus(dns.RcodeSuccess, "signed, secure", 0)

	// A rollover retires the first key.
	Run(t, c, "dnssec", "roll", "sub.top.test")
	fresh := waitNewDS(old)
	publishDS(fresh)
	testenv.Until(t, "the old key is removed", func() bool { return len(c.Nodes[0].Data("sub.top.test.", dns.TypeDNSKEY)) == 1 })
	waitStatus(dns.RcodeSuccess, "signed, secure", 0)

	// The registry restores its DS record, and then corrects the mistake.
	publishDS(old)
	waitStatus(dns.RcodeServerFailure, "signed, BOGUS", 1)
	publishDS(fresh)
	waitStatus(-1, "signed, secure", 0) // the validator caches the failure for another minute

	Run(t, c, "zone", "set", "sub.top.test", "dnssec=off,force")
	testenv.Until(t, "dnssec status reports the DS record of the unsigned zone", func() bool {
		out := WithoutTarget(Run(t, c, "dnssec", "status", "top.test"))
		return strings.Contains(out, "(eider record remove sub.top.test. DS): that zone is unsigned")
	})
}

// A DS record with an unknown algorithm or digest type makes a zone insecure (RFC 4035 section
// 5.2), and a SHA-1 digest is valid. `dnssec status` agrees with a validator.
func TestStatusByDSAlgorithm(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zones")
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	loadNestedZones(t, c)
	Run(t, c, "zone", "set", "top.test", "dnssec=on,propagation=1s")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s", "parent="+strings.Replace(c.Nodes[0].Query, ":", "@", 1))
	_, anchor := TrustAnchor(t, c, "top.test")
	keys := DNSKEYsAt(c.Nodes[0].Query, "sub.top.test.")
	testenv.Until(t, "the CDS record is published", func() bool { return len(c.Nodes[0].Data("sub.top.test.", dns.TypeCDS)) > 0 })
	sha1 := keys[0].ToDS(dns.SHA1)

	tests := []struct {
		ds, wantStatus string
		rcode          int
		authenticated  bool
	}{
		{ds: fmt.Sprintf("%d 13 2 %064d", sha1.KeyTag, 1), wantStatus: "signed, BOGUS", rcode: dns.RcodeServerFailure},
		{ds: fmt.Sprintf("%d 13 200 abcd", sha1.KeyTag), wantStatus: "signed  key", rcode: dns.RcodeSuccess},
		{ds: fmt.Sprintf("%d 99 2 %064d", sha1.KeyTag, 1), wantStatus: "signed  key", rcode: dns.RcodeSuccess},
		{
			ds:            fmt.Sprintf("%d 13 1 %s", sha1.KeyTag, sha1.Digest),
			wantStatus:    "signed, secure",
			rcode:         dns.RcodeSuccess,
			authenticated: true,
		},
	}

	for _, tt := range tests {
		Run(t, c, append([]string{"record", "set", "sub.top.test", "--ttl", "1", "DS"}, strings.Fields(tt.ds)...)...)
		out := ""
		err := eidertest.Until(tt.wantStatus, func() bool {
			out = Run(t, c, "dnssec", "status", "sub.top.test")
			return strings.Contains(out, tt.wantStatus)
		})
		assert.NoError(t, err, "DS %s: %s", tt.ds, out)

		m := new(dns.Msg).SetQuestion("www.sub.top.test.", dns.TypeA)
		m.AuthenticatedData = true
		r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, startResolverFor(t, unbound, c.Nodes[0], "top.test", anchor))
		require.NoError(t, err, "DS %s", tt.ds)
		assert.Equal(t, tt.rcode, r.Rcode, "DS %s: %+v", tt.ds, r)
		assert.Equal(t, tt.authenticated, r.AuthenticatedData, "DS %s: %+v", tt.ds, r)
	}
}
