package dnssec_test

import (
	"path/filepath"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// Each command that takes signatures from a zone of another signer says so, and so does its dry run.
func TestLossOfForeignSignaturesWarns(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs its zone")
	c := StartCluster(t, 1, nil)
	const zone, badSOA, noKeys = "signed.test", "has no valid signature, so validating resolvers", "has no DNSKEY records now"
	signer := newExternalSigner(zone + ".")
	unsigned := WriteFile(t, filepath.Join(t.TempDir(), "unsigned"), "$TTL 1\n@ SOA ns host 1 1 1 86400 1\n@ NS ns\nns A 127.0.0.1\n")
	for i, tt := range []struct {
		want string
		args []string
	}{
		{badSOA, []string{"zone", "mname", zone, "update.signed.test=192.0.2.53"}},
		{badSOA, []string{"record", "set", zone, "SOA", "ns.signed.test. other.signed.test. 1 1 1 86400 1"}},
		{badSOA, []string{"record", "ttl", zone, "SOA", "100"}},
		{badSOA, []string{"record", "remove", zone, "RRSIG"}},
		{noKeys, []string{"record", "remove", zone, "DNSKEY"}},
		{noKeys, []string{"zone", "load", zone + "=" + unsigned}},
		{noKeys, []string{"zone", "replace", zone, unsigned}},
	} {
		signed := WriteFile(t, filepath.Join(t.TempDir(), "signed"), signer.sign(uint32(100*(i+1))).text())
		if out := Run(t, c, "zone", "load", zone+"="+signed); strings.Contains(out, "resolvers") {
			t.Errorf("the load of a valid version warns: %s", out)
		}
		for _, args := range [][]string{append(tt.args, "--dry-run"), tt.args} {
			if out := Run(t, c, args...); !strings.Contains(out, tt.want) {
				t.Errorf("%q prints no warning: %s", args, out)
			}
		}
	}
}

func TestUnchangedReplacementWarnsOfInvalidSOASignature(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs its zone")
	c := StartCluster(t, 1, nil)
	const zone, badSOA = "signed.test", "has no valid signature"
	signed := WriteFile(t, filepath.Join(t.TempDir(), "signed"), newExternalSigner(zone+".").sign(10).text())
	Run(t, c, "zone", "load", zone+"="+signed)
	if out := Run(t, c, "zone", "replace", zone, signed); strings.Contains(out, badSOA) {
		t.Errorf("a valid signature causes a warning: %s", out)
	}
	RunLines(t, c, "record add added.signed.test A 127.0.0.1", "zone rollback signed.test 10")
	WantTexts(t, Run(t, c, "zone", "replace", zone, signed, "--dry-run"), badSOA)
	WantTexts(t, Run(t, c, "zone", "replace", zone, signed), "UNCHANGED", badSOA)
}
