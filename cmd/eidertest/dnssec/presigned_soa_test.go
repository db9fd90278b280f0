package dnssec_test

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

const unsignedZoneText = "$TTL 1\n@ SOA ns host 1 1 1 86400 1\n@ NS ns\nns A 127.0.0.1\n"

// loadSignedVersion loads a version of the zone of an external signer, and returns the output.
func loadSignedVersion(t *testing.T, c *eidertest.Cluster, signer *externalSigner, serial uint32, args ...string) string {
	t.Helper()
	file := WriteFile(t, filepath.Join(t.TempDir(), "signed"), signer.sign(serial).text())
	return Run(t, c, append([]string{"zone", "replace", signer.apex, file}, args...)...)
}

// No command makes a zone of another signer bogus, and each dry run knows that.
func TestChangeToPresignedZoneIsRefused(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs its zone")
	c := StartCluster(t, 1, nil)
	const zone = "signed.test"
	signer := newExternalSigner(zone + ".")
	Run(t, c, "zone", "load", zone+"="+WriteFile(t, filepath.Join(t.TempDir(), "unsigned"), unsignedZoneText))
	loadSignedVersion(t, c, signer, 10)
	change := regexp.MustCompile(`change=(\d+)`).FindStringSubmatch(loadSignedVersion(t, c, signer, 11))
	require.NotNil(t, change)

	for _, args := range [][]string{
		{"record", "add", "new.signed.test", "A", "192.0.2.1"},
		{"zone", "mname", zone, "update.signed.test=192.0.2.53"},
		{"record", "set", zone, "SOA", "ns.signed.test. other.signed.test. 1 1 1 86400 1"},
		{"record", "ttl", zone, "SOA", "100"},
		{"record", "remove", zone, "RRSIG"},
		{"zone", "rollback", zone, "10"},
		{"undo", change[1]},
	} {
		MustFail(t, c, "Lost keys", slices.Concat(args, []string{"--dry-run", "-c", c.Config})...)
		MustFail(t, c, "Lost keys", slices.Concat(args, []string{"-c", c.Config})...)
	}

	Run(t, c, "dnssec", "check", zone)
}

// With dnssec-validation=log, each command that takes the keys from a zone of another signer says so, as does its dry run.
func TestLossOfForeignKeysWarns(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs its zone")
	c := StartCluster(t, 1, nil)
	const zone, noKeys = "signed.test", "has no DNSKEY records now"
	signer := newExternalSigner(zone + ".")
	unsigned := WriteFile(t, filepath.Join(t.TempDir(), "unsigned"), unsignedZoneText)
	Run(t, c, "zone", "load", zone+"="+unsigned)
	Run(t, c, "zone", "set", zone, "dnssec-validation=log")

	for i, args := range [][]string{
		{"zone", "rollback", zone, "1"},
		{"record", "remove", zone, "DNSKEY"},
		{"zone", "load", zone + "=" + unsigned},
		{"zone", "replace", zone, unsigned},
	} {
		assert.NotContains(t, loadSignedVersion(t, c, signer, uint32(100*(i+1))), "resolvers")

		assert.Contains(t, Run(t, c, append(args, "--dry-run")...), noKeys, args)
		assert.Contains(t, Run(t, c, args...), noKeys, args)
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
	RunLines(t, c,
		"zone set signed.test dnssec-validation=log",
		"record add added.signed.test A 127.0.0.1",
		"zone rollback signed.test 10",
		"zone set signed.test dnssec-validation=off")
	WantTexts(t, Run(t, c, "zone", "replace", zone, signed, "--dry-run"), badSOA)
	WantTexts(t, Run(t, c, "zone", "replace", zone, signed), "UNCHANGED", badSOA)
}
