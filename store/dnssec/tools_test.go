package dnssec_test

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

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
	if err := os.WriteFile(filepath.Join(dir, name), text, 0o600); err != nil {
		t.Fatal(err)
	}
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
		if out, err := run(t, dir, strings.Fields(command)...); err != nil {
			t.Errorf("%s rejects the zone: %v\n%s\n%s", command, err, out, text)
		}
	}
}

// signers are the commands with which other tools sign a zone with our key.
var signers = []struct {
	name    string
	denial  dnssec.Denial
	command string
}{
	{"dnssec-signzone", dnssec.NSEC, "dnssec-signzone -P -q -z -O full -s 20270101000000 -e 20270301000000 -o example. -f signed zone KEY"},
	{
		"dnssec-signzone NSEC3", dnssec.NSEC3,
		"dnssec-signzone -3 - -H 0 -P -q -z -O full -s 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
	{
		"dnssec-signzone opt-out", dnssec.OptOut,
		"dnssec-signzone -3 - -H 0 -A -P -q -z -O full -s 20270101000000 -e 20270301000000 -o example. -f signed zone KEY",
	},
	{"ldns-signzone", dnssec.NSEC, "ldns-signzone -i 20270101000000 -e 20270301000000 -o example. -f signed zone KEY"},
	{"ldns-signzone NSEC3", dnssec.NSEC3, "ldns-signzone -n -t 0 -i 20270101000000 -e 20270301000000 -o example. -f signed zone KEY"},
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
		out[set.Owner.Lower().String()+" "+set.Type.String()] = fmt.Sprintf("%d %x signed=%v", set.TTL, set.Data, len(set.Sigs) > 0)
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
		if _, problems := validator.Verify(c, apex, now, 5); len(problems) > 0 {
			t.Errorf("want a valid zone, got the problems %v", problems)
		}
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
			dir := t.TempDir()
			z.CDS = nil
			z.CDNSKEY = nil
			z.Denial = denial
			public, private, err := z.Keys[0].FormatBIND(apex)
			if err != nil {
				t.Fatal(err)
			}
			write(t, dir, z.Keys[0].BINDName(apex)+".key", public)
			write(t, dir, z.Keys[0].BINDName(apex)+".private", private)
			write(t, dir, "knot.conf", fmt.Appendf(nil, knotConfig, denial != dnssec.NSEC, denial == dnssec.OptOut))
			c := largeZone(t, 2)
			removeEdgeCases(c)
			removeBelowDNAMEs(c)
			signAllDue(t, z, c, testTime)
			write(t, dir, "zone", []byte(signerInput(c).text(t, apex)))
			for _, command := range []string{
				"keymgr -c knot.conf example. import-bind " + z.Keys[0].BINDName(apex) + ".key",
				fmt.Sprintf("keymgr -c knot.conf example. "+
					"set %d ksk=yes zsk=yes created=1000000000 publish=1000000000 ready=1000000000 active=1000000000",
					z.Keys[0].Tag()),
				"mkdir out",
				"kzonesign -c knot.conf -t 1800000000 -o out example.",
			} {
				if out, err := run(t, dir, strings.Fields(command)...); err != nil {
					t.Fatalf("%s failed: %v\n%s", command, err, out)
				}
			}
			compareWithFile(t, c, filepath.Join(dir, "out", "zone"))
		})
	}
}

// compareWithFile compares a zone with the output of another signer.
func compareWithFile(t *testing.T, c content, file string) {
	t.Helper()
	text, err := os.ReadFile(file)
	if err != nil {
		t.Fatal(err)
	}
	theirs := summarize(zoneOf(t, string(text)))
	for what, ours := range summarize(c) {
		if ours != theirs[what] {
			t.Errorf("%s is %s; the other signer has %s", what, ours, theirs[what])
		}
		delete(theirs, what)
	}
	for what, set := range theirs {
		t.Errorf("%s is missing; the other signer has %s", what, set)
	}
}

// BIND and ldns create the same records from the same data, except for the signature bytes.
func TestMatchesOtherSigners(t *testing.T) {
	z := testZone(t)
	dir := t.TempDir()
	public, private, err := z.Keys[0].FormatBIND(apex)
	if err != nil {
		t.Fatal(err)
	}
	key := z.Keys[0].BINDName(apex)
	write(t, dir, key+".key", public)
	write(t, dir, key+".private", private)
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
				if out, err := run(t, dir, strings.Fields(strings.ReplaceAll(tt.command, "KEY", key))...); err != nil {
					t.Fatalf("the other signer failed: %v\n%s", err, out)
				}
				compareWithFile(t, c, filepath.Join(dir, "signed"))
			}
		})
	}
}
