package dnssec_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The tests in this file concern primary zones of another signer that lack the setting dnssec-validation.

const (
	failedValidation = "failed DNSSEC validation"
	hostLine         = "www A 192.0.2.1"
)

// presignedZone is a zone of an external signer on a cluster of one node.
type presignedZone struct {
	*externalSigner
	t *testing.T
	c *eidertest.Cluster
}

// startForPresignedZone starts a cluster, which has only zone.test.
func startForPresignedZone(t *testing.T, apex string) presignedZone {
	t.Helper()
	SkipIfSigned(t, "another server signs its zone")
	return presignedZone{newExternalSigner(apex), t, StartCluster(t, 1, nil)}
}

// startWithPresignedZone also loads a valid version with the serial 10.
func startWithPresignedZone(t *testing.T, apex string) presignedZone {
	t.Helper()
	z := startForPresignedZone(t, apex)
	assert.NotContains(t, z.run("zone", "load", apex+"="+z.validFile(10)), failedValidation)
	return z
}

func (z presignedZone) run(args ...string) string {
	z.t.Helper()
	return Run(z.t, z.c, args...)
}

func (z presignedZone) file(text string) string {
	return WriteFile(z.t, filepath.Join(z.t.TempDir(), "zone"), text)
}

func (z presignedZone) validFile(serial uint32) string {
	return z.file(z.sign(serial, hostLine).text())
}

// editedText returns a version in which an address was changed after signing.
func (z presignedZone) editedText(serial uint32) string {
	return strings.Replace(z.sign(serial, hostLine).text(), "\t192.0.2.1", "\t192.0.2.99", 1)
}

// publishDS delegates the zone from zone.test, with the DS record of a key.
func (z presignedZone) publishDS(key signingKey) {
	z.run("record", "add", "--zone", "zone.test", z.apex, "NS", "ns.example.net.")
	z.run("record", "add", "--zone", "zone.test", "-f", z.file(key.ToDS(dns.SHA256).String()+"\n"))
}

// requireRefused checks that a command and its dry run fail, and leave the zone valid.
func (z presignedZone) requireRefused(reason string, args ...string) {
	z.t.Helper()
	before := z.run("zone", "dump", z.apex)

	withoutYes := slices.DeleteFunc(slices.Clone(args), func(arg string) bool { return arg == "--yes" })
	MustFail(z.t, z.c, reason, append(withoutYes, "--dry-run", "-c", z.c.Config)...)
	MustFail(z.t, z.c, reason, slices.Concat(args, []string{"-c", z.c.Config})...)

	require.Equal(z.t, before, z.run("zone", "dump", z.apex), args)
}

func TestInvalidFileIsRefusedByDefault(t *testing.T) {
	t.Parallel()
	z := startWithPresignedZone(t, "signed.test.")
	large := z.sign(11, manyHosts("h", 1500)...)
	large.copyRRset(z.sign(11), rrsetID{z.name("h7"), dns.TypeA})

	for name, text := range map[string]string{"unsigned": unsignedZoneText, "edited": z.editedText(11), "large": large.text()} {
		t.Logf("the %s file", name)
		file := z.file(text)

		z.requireRefused(failedValidation, "zone", "replace", z.apex, file)
		z.requireRefused(failedValidation, "zone", "load", z.apex+"="+file)
		z.requireRefused(failedValidation, "zone", "load", "--lenient", z.apex+"="+file)
		z.requireRefused("dnssec-validation=log", "zone", "sync", "--yes", z.apex+"="+file)
	}

	health, _ := z.c.Run("cluster", "health", "-c", z.c.Config) // other problems may set its status
	assert.NotContains(t, health, "dnssec_", "only enforce raises an alert")
	z.run("zone", "replace", z.apex, z.validFile(11))
	z.run("dnssec", "check", z.apex)
}

func TestReturnToEarlierVersionIsRefusedByDefault(t *testing.T) {
	t.Parallel()
	z := startForPresignedZone(t, "signed.test.")
	unsignedBackup := filepath.Join(z.c.Dir, "unsigned.backup")
	signedBackup := filepath.Join(z.c.Dir, "signed.backup")
	z.run("zone", "load", z.apex+"="+z.file(unsignedZoneText))
	z.run("backup", unsignedBackup)
	z.run("zone", "replace", z.apex, z.validFile(10))

	z.requireRefused(failedValidation, "undo", LastChange(t, z.c))
	z.requireRefused(failedValidation, "zone", "rollback", z.apex, "1")

	z.run("backup", signedBackup)
	z.run("restore", "--yes", signedBackup)
	z.run("dnssec", "check", z.apex)

	z.run("zone", "replace", z.apex, z.validFile(11))
	for _, backup := range []string{unsignedBackup, signedBackup} {
		MustFail(t, z.c, failedValidation, "restore", "--yes", backup, "-c", z.c.Config)
		assert.EqualValues(t, 11, ServedSerial(z.c.Nodes[0], z.apex), backup)
	}
	z.run("dnssec", "check", z.apex)
}

func TestHealthNamesRulesForUpdatesOfAPresignedZone(t *testing.T) {
	t.Parallel()
	z := startWithPresignedZone(t, "signed.test.")
	RunLines(t, z.c, "token add signer --role rules", "user add ann --role rules",
		"acl add --zone signed.test --token signer --allow update",
		"acl add --zone signed.test --prefix 192.0.2.1 --allow transfer",
		"acl add --zone zone.test --user ann --allow update",
		"acl add --zone signed.test,zone.test --prefix 192.0.2.2 --allow update")

	var health string
	WaitOutput(t, "rule 4 allows updates of signed.test., which another server has signed", func() string {
		health, _ = z.c.Run("cluster", "health", "-c", z.c.Config) // fails because of the problem
		return health
	})

	assert.NotRegexp(t, "rule [123]", health)
}

func TestNoInterfaceRemovesKeysWithKnownDS(t *testing.T) {
	t.Parallel()
	z := startWithPresignedZone(t, "signed.zone.test.")
	z.publishDS(z.ksk)
	z.run("acl", "add", "--zone", z.apex, "--prefix", "127.0.0.1", "--allow", "update")
	node := z.c.Nodes[0]
	api := APIClient{T: t, Node: node, Token: APIToken(t, z.c, "robot", "admin")}

	z.requireRefused("the parent zone has a DS", "record", "remove", z.apex, "DNSKEY")

	lines, err := node.Lines("REMOVE: " + z.apex + " DNSKEY")
	require.NoError(t, err)
	assert.Contains(t, lines[0], failedValidation)

	patch := fmt.Sprintf(`{"rrsets":[{"name":%q,"type":"DNSKEY","changetype":"DELETE"}]}`, z.apex)
	status, body, _ := api.Do("PATCH", "/api/v1/servers/localhost/zones/"+z.apex, patch)
	assert.Equal(t, http.StatusUnprocessableEntity, status, body)

	update := new(dns.Msg).SetUpdate(z.apex)
	update.RemoveName([]dns.RR{z.ksk.DNSKEY})
	response, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(update, node.Query)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeRefused, response.Rcode)

	assert.EqualValues(t, 10, ServedSerial(node, z.apex))
	z.run("dnssec", "check", z.apex)
}

func TestKeysCanBeRemovedWithoutKnownDS(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name, apex string
		prepare    func(presignedZone)
	}{
		{name: "the parent zone is elsewhere", apex: "signed.test.", prepare: func(presignedZone) {}},
		{name: "the DS record was removed", apex: "signed.zone.test.", prepare: func(z presignedZone) {
			z.publishDS(z.ksk)
			z.run("record", "remove", "--zone", "zone.test", z.apex, "DS")
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			z := startWithPresignedZone(t, tt.apex)
			tt.prepare(z)

			assert.Contains(t, z.run("record", "remove", z.apex, "DNSKEY"), "has no DNSKEY records now")

			z.run("record", "add", "new."+z.apex, "A", "192.0.2.2")
		})
	}
}

func TestDSOfOtherKeysIsIgnoredByDefault(t *testing.T) {
	t.Parallel()
	z := startWithPresignedZone(t, "signed.zone.test.")
	otherKey := newSigningKey(z.apex, 257)
	z.publishDS(otherKey)

	z.run("zone", "replace", z.apex, z.validFile(11))
	z.requireRefused("invalid signature", "zone", "replace", z.apex, z.file(z.editedText(12)))

	// Once a DS record matches, the zone must keep its key.
	z.publishDS(z.ksk)
	z.ksk = newSigningKey(z.apex, 257)
	z.requireRefused("matches the DS", "zone", "replace", z.apex, z.validFile(12))
}

func TestOffNamesLogAsTheWayOut(t *testing.T) {
	t.Parallel()
	z := startWithPresignedZone(t, "signed.test.")
	const advice = "eider zone set signed.test. dnssec-validation=log"
	edited := z.file(z.editedText(11))

	assert.NotContains(t, z.run("zone", "set", "zone.test", "dnssec-validation=off"), "still validated")
	assert.Contains(t, z.run("zone", "set", z.apex, "dnssec-validation=off"), advice)
	assert.NotContains(t, z.run("zone", "show", z.apex), "* dnssec-validation")
	z.requireRefused(failedValidation, "zone", "replace", z.apex, edited)

	z.run(strings.Fields(advice)[1:]...)
	assert.Contains(t, z.run("zone", "replace", z.apex, edited), failedValidation)
	assert.Contains(t, z.run("zone", "set", z.apex, "dnssec-validation=off"), advice)
}

func TestSecondaryZoneIsNotValidatedByDefault(t *testing.T) {
	t.Parallel()
	z := startForPresignedZone(t, "signed.test.")
	primary := startVersionServer(t)
	primary.publish(z.sign(10, hostLine))
	z.run("zone", "create", z.apex, "primaries="+primary.addr, "notify=off")
	waitServedSerial(t, z.c.Nodes[0], z.apex, 10)

	broken := z.sign(11, hostLine)
	broken.copyRRset(z.sign(11), rrsetID{z.name("www"), dns.TypeA})
	primary.publish(broken)

	waitServedSerial(t, z.c.Nodes[0], z.apex, 11)
}

func TestInvalidNewZoneIsAcceptedWithWarning(t *testing.T) {
	t.Parallel()
	z := startForPresignedZone(t, "signed.test.")
	const warning = "signed.test. is served although it failed DNSSEC validation: www.signed.test. A has an invalid signature"
	edited := z.file(z.editedText(10))
	backup := filepath.Join(z.c.Dir, "backup")
	newCluster := func() *eidertest.Cluster { return StartCluster(t, 1, nil) }

	assert.Contains(t, z.run("zone", "load", "--dry-run", z.apex+"="+edited), warning, "a dry run")
	assert.Contains(t, z.run("zone", "load", z.apex+"="+edited), warning, "a load")

	z.run("backup", backup)
	assert.Contains(t, Run(t, newCluster(), "restore", "--yes", "--zone", z.apex, backup), warning, "a restore")

	z.run("zone", "delete", z.apex, "--force")
	assert.Contains(t, z.run("zone", "undelete", z.apex), warning, "an undelete")

	config := WriteFile(t, filepath.Join(t.TempDir(), "named.conf"), fmt.Sprintf(`zone %q { type primary; file %q; };`, z.apex, edited))
	assert.Contains(t, Run(t, newCluster(), "import", config, "--yes", "--no-compare"), warning, "an import")

	created := newCluster()
	Run(t, created, "zone", "create", z.apex)
	assert.Contains(t, Run(t, created, "zone", "replace", z.apex, edited), warning, "the first version of an empty zone")

	c := newCluster()
	request, err := json.Marshal(map[string]string{"name": z.apex, "kind": "Native", "zone": z.editedText(10)})
	require.NoError(t, err)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	status, body, header := api.Do("POST", "/api/v1/servers/localhost/zones", string(request))
	assert.Equal(t, http.StatusCreated, status, body)
	assert.Contains(t, header.Get("Eider-Warning"), "validating resolvers reject it", "the PowerDNS API, which replaces the serial")
}

func TestConfirmationIsRefusedIfItsUndoWouldBe(t *testing.T) {
	t.Parallel()
	z := startForPresignedZone(t, "signed.test.")
	const reason = "could not be reverted"
	z.run("zone", "load", z.apex+"="+z.file(unsignedZoneText))

	z.requireRefused(reason, "zone", "replace", z.apex, z.validFile(10), "--confirm", "1h")
	z.requireRefused(reason, "zone", "load", z.apex+"="+z.validFile(10), "--confirm", "1h")

	z.run("zone", "replace", z.apex, z.validFile(10))
	z.requireRefused(reason, "zone", "replace", z.apex, z.validFile(11), "--confirm", "1h")
	z.requireRefused(reason, "zone", "sync", "--yes", z.apex+"="+z.validFile(11), "--confirm", "1h")
	z.requireRefused(reason, "record", "remove", z.apex, "DNSKEY", "--confirm", "1h")

	z.run("zone", "set", z.apex, "dnssec-validation=log")
	z.run("zone", "replace", z.apex, z.validFile(11), "--confirm", "1s")
	waitServedSerial(t, z.c.Nodes[0], z.apex, 12)
}

func TestUndoOfUnconfirmedChangeLeavesZoneValid(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		name   string
		change func(presignedZone)
		want   string // in the output of the undo
	}{
		{name: "a setting", want: "OK", change: func(z presignedZone) {
			z.run("zone", "replace", z.apex, z.validFile(10))
			z.run("zone", "set", z.apex, "notify=off", "--confirm", "1h")
		}},
		{name: "a setting that was changed again", want: "notify= of signed.test.", change: func(z presignedZone) {
			z.run("zone", "replace", z.apex, z.validFile(10))
			z.run("zone", "set", z.apex, "notify=off", "--confirm", "1h")
			z.run("zone", "set", z.apex, "notify=127.0.0.1@9")
		}},
		{name: "a deletion", want: "OK", change: func(z presignedZone) {
			z.run("zone", "replace", z.apex, z.validFile(10))
			z.run("zone", "delete", z.apex, "--force", "--confirm", "1h")
		}},
		{name: "an edit before the first signed version", want: "another server signs the zone", change: func(z presignedZone) {
			z.run("record", "add", "www."+z.apex, "A", "192.0.2.1", "--confirm", "1h")
			z.run("zone", "replace", z.apex, z.validFile(10))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			z := startForPresignedZone(t, "signed.test.")
			z.run("zone", "load", z.apex+"="+z.file(unsignedZoneText))
			tt.change(z)
			var pending []struct{ ID string }
			require.NoError(t, json.Unmarshal([]byte(z.run("confirm", "--list", "--json")), &pending))
			require.Len(t, pending, 1)

			out, _ := z.c.Run("confirm", "--undo", pending[0].ID, "-c", z.c.Config) // it fails if a part remains

			assert.Contains(t, out, tt.want)
			assert.EqualValues(t, 10, ServedSerial(z.c.Nodes[0], z.apex))
			assert.NotContains(t, z.run("confirm", "--list", "--json"), `"until"`)
			z.run("dnssec", "check", z.apex)
		})
	}
}
