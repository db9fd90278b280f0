package zones_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startWithSkippedZone restores a backup, which saves the newer copy of a.test and skips sub.b.test. That
// zone was signed after the backup. It returns the output.
func startWithSkippedZone(t *testing.T) (totalLoss, string) {
	SkipIfSigned(t, "it signs its own zone")
	l := startTotalLoss(t, "record add sub.b.test NS ns.example.net.",
		"zone create sub.b.test --ns ns.example.net.", "acl add --zone sub.b.test --prefix 127.0.0.1 --allow transfer")
	RunLines(t, l.lost, "zone set sub.b.test parent=off dnssec=on")

	out, err := l.next.Run("restore", "-c", l.next.Config, "--yes", l.backup)
	require.Error(t, err, out)
	require.Contains(t, out, "key-signing keys that the backup lacks")
	return l, out
}

func TestSkippedZoneIsNeitherDeniedNorTransferred(t *testing.T) {
	t.Parallel()
	l, _ := startWithSkippedZone(t)

	RunLines(t, l.next, "record add _acme-challenge.sub.b.test TXT token")
	MustFail(t, l.next, "a restore has skipped", "record", "set", "-c", l.next.Config, "sub.b.test", "SOA", "ns. h. 9 60 60 600 60")

	overTCP := dns.Client{Net: "tcp", Timeout: time.Minute}
	for name, qtype := range map[string]uint16{"www.sub.b.test.": dns.TypeA, "sub.b.test.": dns.TypeAXFR} {
		reply, _, err := overTCP.Exchange(new(dns.Msg).SetQuestion(name, qtype), l.next.Nodes[0].Query)
		require.NoError(t, err)
		assert.Equal(t, dns.RcodeServerFailure, reply.Rcode, name)
	}

	t.Run("a DNS UPDATE fails", func(t *testing.T) {
		RunLines(t, l.next, "acl add --zone sub.b.test --prefix 127.0.0.1 --allow update")
		added, err := dns.NewRR("new.sub.b.test. 60 TXT token")
		require.NoError(t, err)
		update := new(dns.Msg).SetUpdate("sub.b.test.")
		update.Insert([]dns.RR{added})

		reply, _, err := overTCP.Exchange(update, l.next.Nodes[0].Query)

		require.NoError(t, err)
		assert.Equal(t, dns.RcodeServerFailure, reply.Rcode)
	})
}

func TestAdviceForASkippedZoneKeepsRescuedRecords(t *testing.T) {
	t.Parallel()
	l, out := startWithSkippedZone(t)
	advice := regexp.MustCompile("remove the cause and run `eider ([^`]+)`").FindStringSubmatch(out)
	require.NotNil(t, advice, out)

	l.runScript(t)
	RunEider(t, l.next, append(strings.Fields(advice[1]), "--overwrite-newer")...)

	assert.Contains(t, Run(t, l.next, "zone", "dump", "a.test"), "192.0.2.9")
	assert.NotEmpty(t, FirstAnswer(l.next.Nodes[0].Query, "sub.b.test", dns.TypeSOA))
	assert.NotContains(t, Run(t, l.next, "zone", "propagation", "--json", "all-zones.invalid"), `"held":true`)
}

func TestBackupOfASkippedZoneDoesNotReplaceItLater(t *testing.T) {
	t.Parallel()
	l, _ := startWithSkippedZone(t)
	incomplete := filepath.Join(t.TempDir(), "backup")
	assert.Contains(t, Run(t, l.next, "backup", incomplete), "has skipped (sub.b.test.)")
	Run(t, l.next, "restore", "--zone", "sub.b.test", "--overwrite-newer", l.backup)

	out := Run(t, l.next, "restore", "--exact", incomplete)

	assert.Contains(t, out, "the cluster keeps its own version")
	assert.NotRegexp(t, `serials \(.*sub\.b\.test`, out)
	assert.NotEmpty(t, FirstAnswer(l.next.Nodes[0].Query, "sub.b.test", dns.TypeSOA))
}

func TestFileEndsTheSkippingOfAZone(t *testing.T) {
	t.Parallel()
	l, _ := startWithSkippedZone(t)
	file := filepath.Join(t.TempDir(), "zone")
	WriteFile(t, file, "@ 60 SOA ns. h. 9 60 60 600 60\n@ 60 NS ns.\n")

	Run(t, l.next, "zone", "replace", "sub.b.test", file)

	assert.NotEmpty(t, FirstAnswer(l.next.Nodes[0].Query, "sub.b.test", dns.TypeSOA))
}

func TestNewerKeyIsFoundWithoutATransfer(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	l := startTotalLoss(t)
	RunLines(t, l.lost, "acl remove 1", "zone set a.test parent=off dnssec=on")

	MustFail(t, l.next, "key-signing keys that the backup lacks", "restore", "-c", l.next.Config, "--yes", l.backup)
}

func TestParentOfASkippedZoneGetsTheDSOfItsNewerKey(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	l := startTotalLoss(t, "record add sub.b.test NS ns.example.net.", "record add sub.b.test DS 1 13 2 "+strings.Repeat("ab", 32),
		"zone create sub.b.test --ns ns.example.net.", "acl add --zone sub.b.test --prefix 127.0.0.1 --allow transfer")
	RunLines(t, l.lost, "zone set sub.b.test parent=off dnssec=on")

	MustFail(t, l.next, "key-signing keys that the backup lacks", "restore", "-c", l.next.Config, "--yes", l.backup)

	ds := l.next.Nodes[0].Data("sub.b.test.", dns.TypeDS)
	require.Len(t, ds, 1)
	assert.Contains(t, Run(t, l.lost, "dnssec", "ds", "sub.b.test"), ds[0])
}

func TestParentOfASkippedZoneThatHasEndedSigningGetsNoDS(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	l := startTotalLoss(t, "record add sub.b.test NS ns.example.net.", "record add sub.b.test DS 1 13 2 "+strings.Repeat("ab", 32),
		"zone create sub.b.test --ns ns.example.net. parent=off dnssec=on")
	RunLines(t, l.lost, "acl remove 1", "zone set sub.b.test dnssec=off,force")
	testenv.Until(t, "the key is removed", func() bool { return len(l.lost.Nodes[0].Data("sub.b.test.", dns.TypeDNSKEY)) == 0 })

	out, err := l.next.Run("restore", "-c", l.next.Config, "--yes", l.backup)

	require.Error(t, err, out)
	assert.NotContains(t, out, "keep its DS record")
	assert.NotRegexp(t, `\sDS\s+1 13 2`, Run(t, l.next, "zone", "dump", "b.test"))
}

func TestParentThatIsRestoredLaterKeepsTheNewerDSOfASkippedZone(t *testing.T) {
	SkipIfSigned(t, "it signs its own zone")
	t.Parallel()
	l := startTotalLoss(t, "record add sub.b.test NS ns.example.net.", "record add sub.b.test DS 1 13 2 "+strings.Repeat("ab", 32),
		"zone create sub.b.test --ns ns.example.net.", "acl add --zone b.test --zone sub.b.test --prefix 127.0.0.1 --allow transfer")
	RunLines(t, l.lost, "zone set sub.b.test parent=off dnssec=on", "record set sub.b.test DS 2 13 2 "+strings.Repeat("cd", 32))
	RunLines(t, l.next, "zone create all-zones.invalid --ns invalid catalog=producer")
	MustFail(t, l.next, "key-signing keys that the backup lacks", "restore", "-c", l.next.Config, "--zone", "sub.b.test", l.backup)
	want := l.lost.Nodes[0].Data("sub.b.test.", dns.TypeDS)

	Run(t, l.next, "restore", "--yes", "--zone", "b.test", l.backup)
	assert.Equal(t, want, l.next.Nodes[0].Data("sub.b.test.", dns.TypeDS), "from the secondary")

	RunLines(t, l.lost, "zone delete b.test")
	Run(t, l.next, "restore", "--yes", "--zone", "b.test", l.backup)
	assert.Equal(t, want, l.next.Nodes[0].Data("sub.b.test.", dns.TypeDS), "from the cluster")
}

func TestNewerKeyOfAnotherSignerSkipsNothing(t *testing.T) {
	SkipIfSigned(t, "it signs its own zones")
	t.Parallel()
	other := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, other, "key init-secret", "zone create c.test --ns ns.example.net. parent=off dnssec=on")
	file := WriteFile(t, filepath.Join(t.TempDir(), "zone"), Run(t, other, "zone", "dump", "c.test"))
	savedDS := "1 13 2 " + strings.Repeat("AB", 32)
	l := startTotalLoss(t, "zone load c.test="+file, "acl add --zone c.test --prefix 127.0.0.1 --allow transfer",
		"zone create test --ns ns.example.net.", "record add c.test NS ns.example.net. --zone test", "record add c.test DS "+savedDS)

	Run(t, other, "dnssec", "roll", "c.test")
	testenv.Until(t, "the new key is published", func() bool { return len(other.Nodes[0].Data("c.test.", dns.TypeDNSKEY)) == 2 })
	WriteFile(t, file, Run(t, other, "zone", "dump", "c.test"))
	Run(t, l.lost, "zone", "replace", "c.test", file)

	assert.Contains(t, Run(t, l.next, "restore", "--yes", l.backup), "key-signing keys that the backup lacks")
	ds := l.next.Nodes[0].Data("c.test.", dns.TypeDS)
	assert.Len(t, ds, 3, "the saved record, and those of the two keys at the secondary")
	assert.Contains(t, ds, savedDS)

	l.runScript(t)
	assert.Len(t, l.next.Nodes[0].Data("c.test.", dns.TypeDNSKEY), 2)
}

func TestDSRecordOfASkippedChildIsNotCalledWrong(t *testing.T) {
	t.Parallel()
	l, _ := startWithSkippedZone(t)

	RunLines(t, l.next, "record add sub.b.test DS 1 13 2 "+strings.Repeat("ab", 32), "zone set b.test parent=off dnssec=on")

	assert.NotContains(t, Run(t, l.next, "dnssec", "status", "b.test"), "remove the DS")
}

// startWithOtherSecret returns a backup with the signed zone a.test, and a cluster that cannot decrypt its keys.
func startWithOtherSecret(t *testing.T, commands ...string) (next *eidertest.Cluster, backup string) {
	SkipIfSigned(t, "the new cluster must lack the keys")
	config := map[string]any{"secret_file": "secret.key"}
	backup = filepath.Join(t.TempDir(), "backup")
	lost := StartCluster(t, 1, config)
	RunLines(t, lost, "key init-secret", "zone create a.test --ns ns.example.net. parent=off dnssec=on")
	RunLines(t, lost, commands...)
	Run(t, lost, "backup", backup)

	next = StartEmptyCluster(t, config)
	Run(t, next, "key", "init-secret")
	return next, backup
}

func TestGuardDoesNotHideAWrongSecret(t *testing.T) {
	t.Parallel()
	next, backup := startWithOtherSecret(t)
	Run(t, next, "zone", "create", "a.test", "--ns", "ns.example.net.", "guard=@ NS")

	MustFail(t, next, "cannot be signed here", "restore", "-c", next.Config, "--with-credentials", backup)
}

func TestImportedKeysThatDoNotOpenAreNotRestored(t *testing.T) {
	SkipIfSigned(t, "the zone must be unsigned")
	t.Parallel()
	config := map[string]any{"secret_file": "secret.key"}
	keyDir := filepath.Join(t.TempDir(), "keys")
	backup := filepath.Join(t.TempDir(), "backup")
	next := StartCluster(t, 1, config)
	RunLines(t, next, "key init-secret", "zone create a.test --ns ns.example.net. parent=off dnssec=on", "dnssec export a.test "+keyDir,
		"zone delete --force a.test")
	keys, err := filepath.Glob(filepath.Join(keyDir, "*.private"))
	require.NoError(t, err)
	require.Len(t, keys, 1)
	lost := StartCluster(t, 1, config)
	RunLines(t, lost, "key init-secret", "zone create a.test --ns ns.example.net.", "dnssec import a.test "+keys[0], "backup "+backup)

	out := Run(t, next, "restore", "--with-credentials", backup)

	assert.Contains(t, out, "the keys need the secret_file of the backup")
	Run(t, next, "zone", "set", "a.test", "parent=off", "dnssec=on")
}

func TestDryRunNamesAZoneThatBecomesUnsigned(t *testing.T) {
	t.Parallel()
	next, backup := startWithOtherSecret(t, "record add www.a.test 60 POOL 192.0.2.1")

	out := Run(t, next, "restore", "--dry-run", "--without-keys", backup)

	assert.Contains(t, out, "a.test. becomes unsigned")
	assert.NotContains(t, out, "has the signatures")
}

func TestSerialJumpsInAClusterRebuiltFromTheSameFiles(t *testing.T) {
	SkipIfSigned(t, "the rebuilt cluster must have the serial of the backup")
	t.Parallel()
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	backup := filepath.Join(t.TempDir(), "backup")
	Run(t, c, "backup", backup)
	c.StopAll()
	require.NoError(t, os.RemoveAll(node.DataDir))
	require.NoError(t, node.Start("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	serial := func() uint32 {
		var zone struct{ Serial uint32 }
		require.NoError(t, json.Unmarshal([]byte(Run(t, c, "zone", "show", "--json", "zone.test")), &zone))
		return zone.Serial
	}
	before := serial()

	Run(t, c, "restore", "--with-credentials", backup)

	assert.GreaterOrEqual(t, serial(), before+1<<16)
}
