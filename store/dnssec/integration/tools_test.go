package dnssec_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
)

// run runs a tool, or skips the test if it is not installed.
func run(t testing.TB, dir string, command ...string) (string, error) {
	t.Helper()
	path, err := exec.LookPath(command[0])
	if err != nil {
		t.Skipf("%s is not installed (Debian: bind9-utils, ldnsutils, knot-dnssecutils)", command[0])
	}

	cmd := exec.Command(path, command[1:]...)
	cmd.Dir = dir
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func write(t testing.TB, dir, name string, text []byte) {
	t.Helper()
	require.NoError(t, os.WriteFile(filepath.Join(dir, name), text, 0o600))
}

// writeKeyFiles writes a key in the format of BIND, and returns the name of its files without a suffix.
func writeKeyFiles(t testing.TB, dir string, k dnssec.Key) string {
	t.Helper()
	public, private, err := k.FormatBIND(apex)
	require.NoError(t, err)

	name := k.BINDName(apex)
	write(t, dir, name+".key", public)
	write(t, dir, name+".private", private)
	return name
}

// checkWithTools validates a zone with ldns, BIND and Knot DNS.
func checkWithTools(t testing.TB, z *dnssec.Zone, c content) {
	t.Helper()
	dir := t.TempDir()
	text := c.text(t, z.Apex)
	write(t, dir, "zone", []byte(text))

	for _, command := range []string{
		"ldns-verify-zone zone",
		"dnssec-verify -q -z -o example. zone",
		"kzonecheck -d on -o example. zone",
	} {
		out, err := run(t, dir, strings.Fields(command)...)
		assert.NoError(t, err, "%s rejects the zone:\n%s", command, out)
	}
}

// signers are the commands with which other tools sign a zone with our key.
var signers = []struct {
	name    string
	denial  dnssec.Denial
	command string
}{
	{
		name:    "dnssec-signzone",
		denial:  dnssec.NSEC,
		command: "dnssec-signzone -P -q -z -O full -s 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
	{
		name:    "dnssec-signzone NSEC3",
		denial:  dnssec.NSEC3,
		command: "dnssec-signzone -3 - -H 0 -P -q -z -O full -s 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
	{
		name:    "dnssec-signzone opt-out",
		denial:  dnssec.OptOut,
		command: "dnssec-signzone -3 - -H 0 -A -P -q -z -O full -s 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
	{
		name:    "ldns-signzone",
		denial:  dnssec.NSEC,
		command: "ldns-signzone -i 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
	{
		name:    "ldns-signzone NSEC3",
		denial:  dnssec.NSEC3,
		command: "ldns-signzone -n -t 0 -i 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
}

// summarize describes each RRset and whether it is signed, without the signatures.
func summarize(c content) map[string]string {
	out := map[string]string{}
	for set := range c.sets {
		if set.Type == record.TypeNSEC3PARAM {
			set.TTL = 0 // signers differ, and resolvers never query it
		}
		for i := range set.Data {
			set.Data[i] = record.Canonical(set.Type, set.Data[i])
		}
		out[set.Name.Lower().String()+" "+set.Type.String()] = fmt.Sprintf("%d %x signed=%v", set.TTL, set.Data, len(set.Sigs) > 0)
	}

	return out
}

// removeEdgeCases removes records that other signers reject or do not sign according to RFC 4035.
func removeEdgeCases(c content) {
	for key, sets := range c {
		owner, _ := record.NameFromKey([]byte(key))
		atApex := owner == apex
		if owner.Wildcard() {
			c.put(owner, record.RRset{Type: record.TypeNS})
		}
		if _, ns := sets[record.TypeNS]; !ns || atApex {
			c.put(owner, record.RRset{Type: record.TypeDS})
		} else {
			c.put(owner, record.RRset{Type: record.TypeDNAME})
		}
	}
}

// largeZone returns a deterministic random zone with a few hundred names.
func largeZone(t testing.TB, seed int) content {
	return rapid.Custom(func(rt *rapid.T) content {
		c := zoneOf(t, minimalZone)
		edit(rt, c, 400)
		if seed > 0 {
			c.put(apex, record.RRset{Type: record.TypeDNAME}) // it would occlude all other names
		}
		return c
	}).Example(seed)
}

// signerInput returns a copy of c with its keys, but without signatures and denial records.
func signerInput(c content) content {
	out := c.clone()
	for key, sets := range c {
		owner, _ := record.NameFromKey([]byte(key))
		out.put(owner, record.RRset{Type: record.TypeNSEC})
		out.put(owner, record.RRset{Type: record.TypeNSEC3})
		out.put(owner, record.RRset{Type: record.TypeNSEC3PARAM})

		for kind := range sets {
			if out[key][kind] == nil {
				continue
			}
			set := out.rrset(owner, kind)
			set.Sigs = nil
			out.put(owner, set)
		}
	}

	return out
}

// removeBelowDNAMEs removes the names below a DNAME, for which Knot DNS rejects a zone.
func removeBelowDNAMEs(c content) {
	for key := range c {
		for other := range c {
			if _, dname := c[other][record.TypeDNAME]; dname && len(key) > len(other) && strings.HasPrefix(key, other) {
				delete(c, key)
			}
		}
	}
}

func TestValidatorsAccept(t *testing.T) {
	z := testZone(t)
	now := time.Now().UnixNano() // dnssec-verify always uses the current time
	for seed := range 3 {
		z.Denial = dnssec.Denial(seed)
		c := largeZone(t, seed+1)
		removeEdgeCases(c)
		removeBelowDNAMEs(c)

		signAllDue(t, z, c, now)

		checkWithTools(t, z, c)
		_, problems := validator.Verify(c, apex, now, 5)
		assert.Empty(t, problems)
	}
}

// knotConfig makes kzonesign use only the imported key.
const knotConfig = `
server:
  rundir: "."
database:
  storage: "."
policy:
  - id: all
    manual: on
    single-type-signing: on
    cds-cdnskey-publish: none
    dnskey-ttl: 3600
    nsec3: %v
    nsec3-opt-out: %v
    nsec3-iterations: 0
    nsec3-salt-length: 0
zone:
  - domain: example.
    storage: "."
    file: zone
    zonefile-load: whole
    dnssec-policy: all
    dnssec-signing: on
`

func TestMatchesKnotSigner(t *testing.T) {
	for name, denial := range map[string]dnssec.Denial{"NSEC": dnssec.NSEC, "NSEC3": dnssec.NSEC3, "opt-out": dnssec.OptOut} {
		t.Run(name, func(t *testing.T) {
			z := testZone(t)
			z.CDS = nil
			z.CDNSKEY = nil
			z.Denial = denial

			dir := t.TempDir()
			key := writeKeyFiles(t, dir, z.Keys[0])
			write(t, dir, "knot.conf", fmt.Appendf(nil, knotConfig, denial != dnssec.NSEC, denial == dnssec.OptOut))

			c := largeZone(t, 2)
			removeEdgeCases(c)
			removeBelowDNAMEs(c)
			signAllDue(t, z, c, testTime)
			write(t, dir, "zone", []byte(signerInput(c).text(t, apex)))

			for _, command := range []string{
				"keymgr -c knot.conf example. import-bind " + key + ".key",
				fmt.Sprintf("keymgr -c knot.conf example. "+
					"set %d ksk=yes zsk=yes created=1000000000 publish=1000000000 ready=1000000000 active=1000000000",
					z.Keys[0].Tag()),
				"mkdir out",
				"kzonesign -c knot.conf -t 1800000000 -o out example.",
			} {
				out, err := run(t, dir, strings.Fields(command)...)
				require.NoError(t, err, "%s:\n%s", command, out)
			}

			compareWithFile(t, c, filepath.Join(dir, "out", "zone"))
		})
	}
}

// compareWithFile compares a zone with the output of another signer.
func compareWithFile(t *testing.T, c content, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	assert.Equal(t, summarize(zoneOf(t, string(text))), summarize(c))
}

// BIND and ldns create the same records from the same data, except for the signature bytes.
func TestMatchesOtherSigners(t *testing.T) {
	z := testZone(t)
	dir := t.TempDir()
	key := writeKeyFiles(t, dir, z.Keys[0])

	for _, tt := range signers {
		t.Run(tt.name, func(t *testing.T) {
			z := *z
			z.Denial = tt.denial
			seeds := []int{1, 2}
			if tt.denial == dnssec.NSEC {
				seeds[0] = 0 // with NSEC3, BIND signs names below a DNAME at the apex
			}

			for _, seed := range seeds {
				c := largeZone(t, seed)
				removeEdgeCases(c)
				signAllDue(t, &z, c, testTime)
				write(t, dir, "zone", []byte(signerInput(c).text(t, apex)))

				out, err := run(t, dir, strings.Fields(strings.ReplaceAll(tt.command, "KEY", key))...)
				require.NoError(t, err, out)

				compareWithFile(t, c, filepath.Join(dir, "signed"))
			}
		})
	}
}
