package migration_test

import (
	"cmp"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// keyPhase is the position of a key in its life.
type keyPhase int

const (
	keyActive  keyPhase = iota
	keyCreated          // not published yet
	keyNext             // published, and does not sign yet
	keyRetired          // published, and no longer signs
	keyRemoved          // no longer published; its files remain
)

const zskFlags, kskFlags = dns.ZONE, dns.ZONE | dns.SEP

// oldKey is a key of the old server.
type oldKey struct {
	flags     uint16
	phase     keyPhase
	algorithm uint8 // 0 means ECDSA P-256
	isHidden  bool  // the server does not publish it in spite of its phase
}

func ksk(phase keyPhase) oldKey { return oldKey{flags: kskFlags, phase: phase} }
func zsk(phase keyPhase) oldKey { return oldKey{flags: zskFlags, phase: phase} }

func (k oldKey) isPublished() bool {
	return k.phase != keyCreated && k.phase != keyRemoved && !k.isHidden
}

// rolloverPhases has the keys of a zone for each phase of a rollover (RFC 6781 section 4.1).
var rolloverPhases = map[string][]oldKey{
	"steady.test":        {ksk(keyActive), zsk(keyActive)},
	"zsk-created.test":   {ksk(keyActive), zsk(keyActive), zsk(keyCreated)},
	"zsk-published.test": {ksk(keyActive), zsk(keyActive), zsk(keyNext)},
	"zsk-double.test":    {ksk(keyActive), zsk(keyActive), zsk(keyActive)},
	"zsk-retired.test":   {ksk(keyActive), zsk(keyRetired), zsk(keyActive)},
	"zsk-removed.test":   {ksk(keyActive), zsk(keyRemoved), zsk(keyActive)},
	"ksk-created.test":   {ksk(keyActive), ksk(keyCreated), zsk(keyActive)},
	"ksk-published.test": {ksk(keyActive), ksk(keyNext), zsk(keyActive)},
	"ksk-double.test":    {ksk(keyActive), ksk(keyActive), zsk(keyActive)},
	"ksk-retired.test":   {ksk(keyRetired), ksk(keyActive), zsk(keyActive)},
	"ksk-removed.test":   {ksk(keyRemoved), ksk(keyActive), zsk(keyActive)},
	"algorithms.test": {
		ksk(keyActive), zsk(keyActive), {flags: kskFlags, algorithm: dns.ED25519}, {flags: zskFlags, algorithm: dns.ED25519},
	},
}

// generate returns a new key, and its K*.private file with the times of its phase.
func (k oldKey) generate(t *testing.T, apex string) (public *dns.DNSKEY, private string) {
	t.Helper()

	public = &dns.DNSKEY{
		Hdr:   dns.RR_Header{Name: apex + ".", Rrtype: dns.TypeDNSKEY, Class: dns.ClassINET, Ttl: 300},
		Flags: k.flags, Protocol: 3, Algorithm: cmp.Or(k.algorithm, dns.ECDSAP256SHA256),
	}
	bits := 256
	if k.algorithm == dns.RSASHA1 {
		bits = 1024
	}
	key, err := public.Generate(bits)
	require.NoError(t, err)
	if public.KeyTag() < 2 { // package dns takes 0 for a missing tag
		return k.generate(t, apex)
	}

	private = public.PrivateKeyString(key)
	passed := map[keyPhase]int{keyCreated: 1, keyNext: 2, keyActive: 3, keyRetired: 4, keyRemoved: 5}[k.phase]
	for i, event := range []string{"Created", "Publish", "Activate", "Inactive", "Delete"} {
		days := 10*(i-passed) + 5
		private += event + ": " + time.Now().UTC().AddDate(0, 0, days).Format("20060102150405") + "\n"
	}
	return public, private
}

// writeFiles writes a new key as BIND does, and returns the path of its K*.private file.
func (k oldKey) writeFiles(t *testing.T, dir, apex string) string {
	t.Helper()

	public, private := k.generate(t, apex)
	name := fmt.Sprintf("K%s.+%03d+%05d", strings.ReplaceAll(apex, "/", "%2F"), public.Algorithm, public.KeyTag())
	if _, err := os.Stat(filepath.Join(dir, name+".key")); err == nil { // another key has the same tag
		return k.writeFiles(t, dir, apex)
	}

	WriteFile(t, filepath.Join(dir, name+".key"), public.String()+"\n")
	return WriteFile(t, filepath.Join(dir, name+".private"), private)
}

// insertSQL returns the statement that adds a new key to the database of PowerDNS.
func (k oldKey) insertSQL(t *testing.T, apex string) string {
	t.Helper()

	_, private := k.generate(t, apex)
	private, _, _ = strings.Cut(private, "Created:")
	return fmt.Sprintf("INSERT INTO cryptokeys (domain_id, flags, active, published, content) "+
		"SELECT id, %d, %t, %t, '%s' FROM domains WHERE name = '%s';\n", k.flags, k.phase == keyActive, k.isPublished(), private, apex)
}

func runTool(t *testing.T, stdin, program string, args ...string) {
	t.Helper()

	out, err := RunProgram(t, nil, stdin, RequireProgram(t, program, "see .ci/run"), args...)
	require.NoError(t, err, "%s %v failed: %v\n%s", program, args, err, out)
}

// startBINDWithKeys starts a BIND that signs zones according to the times in their key files.
func startBINDWithKeys(t *testing.T, zones map[string][]oldKey) *otherservers.Server {
	setup := otherservers.Setup{Dir: t.TempDir(), Options: "notify no; check-names primary ignore; allow-transfer { 127.0.0.1; };\n"}
	for apex, keys := range zones {
		for _, key := range keys {
			key.writeFiles(t, setup.Dir, apex)
		}

		file := WriteFile(t, filepath.Join(setup.Dir, strings.ReplaceAll(apex, "/", "_")), oldZone(1))
		setup.Zones = append(setup.Zones, otherservers.Zone{Apex: apex, File: file, More: "auto-dnssec maintain; inline-signing yes; "})
	}
	return otherservers.BIND.StartForTest(t, setup)
}

// startKnotWithKeys starts a Knot DNS that signs zones according to the times of their keys.
func startKnotWithKeys(t *testing.T, zones map[string][]oldKey) *otherservers.Server {
	RequireServers(t, otherservers.Knot)

	setup := otherservers.Setup{
		Dir:    t.TempDir(),
		Config: "policy:\n  - id: manual\n    manual: on\nacl:\n  - id: local\n    address: 127.0.0.1\n    action: transfer\n",
	}
	for apex, keys := range zones {
		for _, key := range keys {
			runTool(t, "", "keymgr", "-D", setup.Dir+"/keys", apex, "import-bind", key.writeFiles(t, t.TempDir(), apex))
		}

		setup.Zones = append(setup.Zones, otherservers.Zone{
			Apex: apex, File: WriteFile(t, filepath.Join(setup.Dir, apex), oldZone(1)),
			More: "    dnssec-signing: on\n    dnssec-policy: manual\n    acl: local\n",
		})
	}
	return otherservers.Knot.StartForTest(t, setup)
}

// startPowerDNSWithKeys starts a PowerDNS with the SQLite database db, next to its configuration.
func startPowerDNSWithKeys(t *testing.T, zones map[string][]oldKey) *otherservers.Server {
	return startPowerDNSWithSQL(t, zones, "")
}

// startPowerDNSWithSQL is like startPowerDNSWithKeys, and runs further statements before the start.
func startPowerDNSWithSQL(t *testing.T, zones map[string][]oldKey, more string) *otherservers.Server {
	RequireServers(t, otherservers.PowerDNS)

	var rows []SqliteZone
	sql := "BEGIN;\n"
	for apex, keys := range zones {
		rows = append(rows, SqliteZone{Apex: apex, Kind: "NATIVE", Records: []string{"'www.', 'A', '10.0.0.1'"}})
		for _, key := range keys {
			sql += key.insertSQL(t, apex)
		}
	}

	dir := t.TempDir()
	CreatePDNSDatabase(rows...)(t, dir)
	runTool(t, sql+more+"COMMIT;\n", "sqlite3", "-batch", dir+"/db")

	options := "launch=gsqlite3\ngsqlite3-database=" + dir + "/db\ngsqlite3-dnssec=yes\n" +
		"security-poll-suffix=\ndnssec-key-cache-ttl=0\nenable-lua-records=yes\n"
	WriteFile(t, dir+"/pdns.conf", options)
	runTool(t, "", "pdnsutil", "--config-dir="+dir, "rectify-all-zones")
	return otherservers.PowerDNS.StartForTest(t, otherservers.Setup{Dir: dir, Options: options})
}

// signedRRset is an RRset with its signatures.
type signedRRset struct {
	records    []dns.RR
	signatures []*dns.RRSIG
}

// querySigned returns an RRset of a server; it is empty if the query fails.
func querySigned(addr, name string, qtype uint16) (set signedRRset) {
	query := new(dns.Msg).SetQuestion(dns.Fqdn(name), qtype).SetEdns0(dns.DefaultMsgSize, true)
	response, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(query, addr)
	if err != nil {
		return set
	}

	for _, rr := range response.Answer {
		if signature, ok := rr.(*dns.RRSIG); ok {
			set.signatures = append(set.signatures, signature)
		} else {
			set.records = append(set.records, rr)
		}
	}
	return set
}

// validSigners returns the sorted tags of the keys that have a valid signature over the RRset.
func (s signedRRset) validSigners(keys signedRRset) (tags []uint16) {
	for _, rr := range keys.records {
		key := rr.(*dns.DNSKEY)
		isValid := func(sig *dns.RRSIG) bool { return sig.Verify(key, s.records) == nil && sig.ValidityPeriod(time.Now()) }
		if slices.ContainsFunc(s.signatures, isValid) {
			tags = append(tags, key.KeyTag())
		}
	}

	slices.Sort(tags)
	return tags
}

// publishedTags returns the sorted tags of the DNSKEY records of a zone that have all of the flags.
func publishedTags(addr, apex string, flags uint16) (tags []uint16) {
	for _, rr := range querySigned(addr, apex, dns.TypeDNSKEY).records {
		if key := rr.(*dns.DNSKEY); key.Flags&flags == flags {
			tags = append(tags, key.KeyTag())
		}
	}

	slices.Sort(tags)
	return tags
}

// waitSignedWith waits until the old server has signed the zones, and publishes their keys.
func waitSignedWith(t *testing.T, old *otherservers.Server, zones map[string][]oldKey) {
	t.Helper()

	for apex, keys := range zones {
		published := slices.DeleteFunc(slices.Clone(keys), func(k oldKey) bool { return !k.isPublished() })
		testenv.Until(t, old.Name+" has signed "+apex, func() bool {
			for _, name := range []string{"www." + apex, "ns1." + apex} {
				if len(querySigned(old.Addr, name, dns.TypeNSEC).signatures) == 0 {
					return false
				}
			}
			return len(publishedTags(old.Addr, apex, 0)) == len(published)
		})
	}
}

// wantInterchangeable checks that a resolver can combine the responses of both servers in any way.
func wantInterchangeable(t *testing.T, old, node, apex string) {
	t.Helper()

	published := publishedTags(node, apex, 0)
	require.NotEmpty(t, published, "the keys of %s", apex)
	require.Equal(t, publishedTags(old, apex, 0), published, "the keys of %s", apex)

	oldKeys := querySigned(old, apex, dns.TypeDNSKEY)
	newKeys := querySigned(node, apex, dns.TypeDNSKEY)
	for name, qtype := range map[string]uint16{apex: dns.TypeSOA, "www." + apex: dns.TypeA} {
		oldSigners := querySigned(old, name, qtype).validSigners(newKeys)
		newSigners := querySigned(node, name, qtype).validSigners(oldKeys)
		assert.NotEmpty(t, oldSigners, "the signers of %s", name)
		assert.Equal(t, oldSigners, newSigners, "the signers of %s", name)
	}

	// The parent zone may have a DS for any KSK with which the old server signs.
	ksks := publishedTags(old, apex, dns.SEP)
	signers := newKeys.validSigners(oldKeys)
	for _, tag := range oldKeys.validSigners(newKeys) {
		isKSK := len(ksks) == 0 || slices.Contains(ksks, tag)
		if isKSK {
			assert.Contains(t, signers, tag, "the signers of the keys of %s", apex)
		}
	}
}

// startEmptyCluster starts one node that can store keys.
func startEmptyCluster(t *testing.T) *eidertest.Cluster {
	t.Helper()

	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	return c
}

// In each phase of a rollover, each server's signatures validate with the other's DNSKEY records.
func TestImportInEachPhaseOfRollover(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the old server signs the zones")

	for _, tt := range []struct {
		server string
		start  func(*testing.T, map[string][]oldKey) *otherservers.Server
		more   map[string][]oldKey
	}{
		{"bind", startBINDWithKeys, map[string][]oldKey{"0/25.2.0.192.in-addr.arpa": {ksk(keyActive), zsk(keyActive)}}},
		{"knot", startKnotWithKeys, map[string][]oldKey{
			"ksk-retired.test": {{flags: kskFlags, phase: keyRetired, isHidden: true}, ksk(keyActive), zsk(keyActive)},
		}},
		{"powerdns", startPowerDNSWithKeys, map[string][]oldKey{
			"without-sep.test":  {zsk(keyActive)},
			"csk-next.test":     {ksk(keyActive), ksk(keyNext)},
			"csk-to-split.test": {ksk(keyActive), zsk(keyNext)},
		}},
	} {
		t.Run(tt.server, func(t *testing.T) {
			t.Parallel()

			zones := maps.Clone(rolloverPhases)
			maps.Copy(zones, tt.more)
			old := tt.start(t, zones)
			waitSignedWith(t, old, zones)

			c := startEmptyCluster(t)
			check := func(c *eidertest.Cluster) {
				t.Helper()
				for apex := range zones {
					wantInterchangeable(t, old.Addr, c.Nodes[0].Query, apex)
				}
			}

			out := Run(t, c, "import", old.Config, "--yes", "--follow", old.Addr)
			assert.NotContains(t, out, "Unconfirmed")
			assert.GreaterOrEqual(t, strings.Count(out, "is only published"), 2)
			check(c)

			// BIND may still raise a serial when it has finished signing.
			err := eidertest.Until("all zones are promoted", func() bool {
				var err error
				out, err = c.Run("zone", "promote", "--from", old.Addr, "--old-config", old.Config, "--yes", "-c", c.Config)
				return err == nil
			})
			require.NoError(t, err, "%v; the last output was:\n%s", err, out)
			WantTexts(t, out, fmt.Sprintf("In %d zones, no later change", len(zones)))
			check(c)

			status := Run(t, c, "dnssec", "status")
			WantTexts(t, status, "roll --zsk zsk-published.test", "roll --zsk zsk-retired.test", "roll --ksk ksk-double.test")
			assert.NotContains(t, status, "a key is removed", "want all keys to stay published")

			// Without the server, the files lead to the same keys.
			unconfirmed := startEmptyCluster(t)
			WantTexts(t, Run(t, unconfirmed, "import", old.Config, "--yes", "--no-compare"), "Unconfirmed by the old server")
			check(unconfirmed)
		})
	}
}

// The running server chooses among the files, and the import takes nothing from it that they lack.
func TestImportBelievesRunningServer(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the old server signs the zones")

	steady := rolloverPhases["steady.test"]
	signed := map[string][]oldKey{"lost-key.test": rolloverPhases["zsk-published.test"], "leftovers.test": steady, "edited.test": steady}
	zones := maps.Clone(signed)
	zones["stale.test"] = nil // without keys, its serial does not change
	old := startBINDWithKeys(t, zones)
	waitSignedWith(t, old, signed)
	testenv.Until(t, "BIND serves stale.test", func() bool { return FirstAnswer(old.Addr, "www.stale.test", dns.TypeA) != "" })
	dir := filepath.Dir(old.Config)

	// The import reads a copy with a past.
	root := t.TempDir()
	copied := filepath.Join(root, dir)
	require.NoError(t, os.MkdirAll(copied, 0o700))
	runTool(t, "", "sh", "-c", `cp "$0"/K* "$0"/named.conf "$0"/*.test "$1"`, dir, copied)

	WriteFile(t, copied+"/Kleftovers.test.+007+00001.private", "Private-key-format: v1.3\nAlgorithm: 7 (NSEC3RSASHA1)\n")
	zsk(keyActive).writeFiles(t, copied, "leftovers.test") // BIND has never loaded it
	former, _ := ksk(keyRemoved).generate(t, "edited.test")
	WriteFile(t, copied+"/edited.test", oldZone(2)+former.String()+"\n@ 0 NSEC3PARAM 1 0 0 -\n")

	served := querySigned(old.Addr, "stale.test", dns.TypeSOA).records[0].(*dns.SOA).Serial
	WriteFile(t, copied+"/stale.test", strings.Replace(oldZone(1), "2024010101", fmt.Sprint(served), 1)+"new A 192.0.2.7\n")
	earlier := WriteFile(t, root+"/earlier", oldZone(0))
	runTool(t, "", "named-compilezone", "-F", "raw", "-o", copied+"/stale.test.signed", "stale.test", earlier)
	ksk(keyActive).writeFiles(t, copied, "stale.test")

	unused := slices.DeleteFunc(publishedTags(old.Addr, "lost-key.test", 0), func(tag uint16) bool {
		keys := querySigned(old.Addr, "lost-key.test", dns.TypeDNSKEY)
		return slices.Contains(publishedTags(old.Addr, "lost-key.test", dns.SEP), tag) ||
			slices.Contains(querySigned(old.Addr, "lost-key.test", dns.TypeSOA).validSigners(keys), tag)
	})[0]
	lost := fmt.Sprintf("/Klost-key.test.+013+%05d.private", unused)
	require.NoError(t, os.Remove(copied+lost))

	c := startEmptyCluster(t)
	node := c.Nodes[0]
	args := []string{"--root", root, old.Config, "--yes", "--compare", old.Addr}
	WantTexts(t, runImport(t, c, true, args...), fmt.Sprintf("lost-key.test.: the old server publishes DNSKEY %d, but", unused),
		"edited.test.: the old server has serial", "stale.test.: the old server serves it unsigned")
	wantInterchangeable(t, old.Addr, node.Query, "leftovers.test")
	wantInterchangeable(t, old.Addr, node.Query, "edited.test")
	WaitData(t, node, "edited.test.", dns.TypeNSEC3PARAM, "1 0 0 -")
	WaitData(t, node, "new.stale.test.", dns.TypeA, "192.0.2.7")
	WaitRcode(t, c, "lost-key.test", dns.RcodeRefused)

	// The advice works.
	require.NoError(t, os.Link(dir+lost, copied+lost))
	runImport(t, c, false, args...)
	wantInterchangeable(t, old.Addr, node.Query, "lost-key.test")

	// A server without a common key is another one. The files decide, unless the zone is to follow it.
	another := startBINDWithKeys(t, map[string][]oldKey{"leftovers.test": steady})
	waitSignedWith(t, another, map[string][]oldKey{"leftovers.test": steady})
	empty := startEmptyCluster(t)
	WantTexts(t, Run(t, empty, "import", old.Config, "--dry-run", "--compare", another.Addr),
		"leftovers.test.: the old server publishes only keys that the files lack", another.Addr+" responds with REFUSED")
	WantTexts(t, Run(t, empty, "import", old.Config, "--dry-run", "--follow", another.Addr),
		"leftovers.test.: the old server publishes DNSKEY")
}
