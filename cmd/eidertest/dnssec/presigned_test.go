package dnssec_test

import (
	"crypto"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// presignedZoneText returns a zone file in which only the SOA is signed. Eider checks nothing else.
func presignedZoneText(t *testing.T, serial uint32) string {
	t.Helper()
	parse := func(text string) dns.RR {
		rr, err := dns.NewRR(text)
		require.NoError(t, err)
		return rr
	}
	soa := parse(fmt.Sprintf("signed.test. 60 IN SOA ns.signed.test. host.signed.test. %d 3600 900 604800 60", serial))
	key := &dns.DNSKEY{
		Hdr:       dns.RR_Header{Name: "signed.test.", Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET, Ttl: 60},
		Flags:     257,
		Protocol:  3,
		Algorithm: dns.ECDSAP256SHA256,
	}
	private, err := key.Generate(256)
	require.NoError(t, err)
	sig := &dns.RRSIG{
		Hdr: dns.RR_Header{Ttl: 60}, Algorithm: key.Algorithm, KeyTag: key.KeyTag(), SignerName: "signed.test.",
		Inception: uint32(time.Now().Add(-time.Hour).Unix()), Expiration: uint32(time.Now().Add(time.Hour).Unix()),
	}
	require.NoError(t, sig.Sign(private.(crypto.Signer), []dns.RR{soa}))
	return fmt.Sprintln(soa) + fmt.Sprintln(sig) + fmt.Sprintln(key) +
		"signed.test. 60 IN NS ns.signed.test.\nns.signed.test. 60 IN A 192.0.2.1\n"
}

// With dnssec-validation=log, a change to the serial of a presigned zone warns that the SOA signature is no longer valid.
func TestLoggedChangeToPresignedZoneWarns(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	path := filepath.Join(c.Dir, "signed.zone")
	for _, step := range []struct {
		name     string
		load     uint32 // serial of a new zone file, or 0
		args     []string
		wantNote bool
	}{
		{"load the signed zone", 7, []string{"zone", "load", path}, false},
		{"allow invalid versions", 0, []string{"zone", "set", "signed.test", "dnssec-validation=log"}, false},
		{"add a record", 0, []string{"record", "add", "www.signed.test", "A", "192.0.2.2"}, true},
		{"lenient reload with an old serial", 0, []string{"zone", "load", "--lenient", path}, true},
		{"re-signed with a higher serial", 20, []string{"zone", "replace", "signed.test", path}, false},
		{"rollback", 0, []string{"zone", "rollback", "signed.test", "9"}, true},
		{"unsigned zone", 0, []string{"record", "add", "www.zone.test", "A", "192.0.2.2"}, false},
	} {
		if step.load > 0 {
			require.NoError(t, os.WriteFile(path, []byte(presignedZoneText(t, step.load)), 0o600))
		}
		out := Run(t, c, step.args...)
		assert.Regexp(t, "^OK", out, step.name)
		assert.Equal(t, step.wantNote, strings.Contains(out, "the SOA record of signed.test. with serial "), step.name)
	}
}
