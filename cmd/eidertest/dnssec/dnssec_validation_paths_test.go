package dnssec_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
)

func requireValidationFailure(t *testing.T, c *eidertest.Cluster, args ...string) {
	t.Helper()
	out, err := c.Run(append(args, "-c", c.Config)...)
	require.Error(t, err, out)
	assert.Contains(t, out, "failed DNSSEC validation", "%v", args)
}

// Earlier and deleted versions are validated before they are served again.
func TestEnforceValidatesRestoredVersions(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "another server signs the zone")
	c := StartCluster(t, 1, nil)
	s := newExternalSigner("signed.test.")
	parent := startVersionServer(t)
	node := c.Nodes[0]
	path := filepath.Join(c.Dir, "signed.test.zone")
	parent.setDS(s.ksk)
	Run(t, c, "zone", "create", s.apex, "dnssec-validation=enforce", "parent="+parent.addr, "notify=off")
	Run(t, c, "zone", "load", WriteFile(t, path, s.sign(10).text()))
	Run(t, c, "zone", "load", WriteFile(t, path, s.sign(11, manyHosts("h", 50)...).text()))
	requireValidationFailure(t, c, "zone", "rollback", s.apex, "10", "--dry-run")
	requireValidationFailure(t, c, "zone", "rollback", s.apex, "10")

	signatures := MetricValue(t, node, "eider_dnssec_validation_signatures_total")
	Run(t, c, "zone", "delete", s.apex, "--force")
	Run(t, c, "zone", "undelete", s.apex)
	waitServedSerial(t, node, s.apex, 11)
	n := MetricValue(t, node, "eider_dnssec_validation_signatures_total") - signatures
	assert.LessOrEqual(t, n, 10, "%d signatures of a valid version were verified again", n)

	Run(t, c, "zone", "delete", s.apex, "--force")
	parent.setDS(newSigningKey(s.apex, 257))
	node.Kill() // afterwards, no zone has a policy
	require.NoError(t, node.Start())
	Run(t, c, "cluster", "wait", "--all")
	requireValidationFailure(t, c, "zone", "undelete", s.apex)
	serial := ServedSerial(node, s.apex)
	assert.Zero(t, serial, "serial %d is served, although the parent zone has another DS", serial)
	Run(t, c, "zone", "create", s.apex, "notify=off")
	Run(t, c, "zone", "rollback", s.apex, "11")
}

// A change is validated with the settings that it results in.
func TestEnforceValidatesChangesWithSettings(t *testing.T) {
	t.Parallel()
	s := newExternalSigner("signed.test.")
	c, _ := startValidatingSecondary(t, 1, s, "enforce")
	node := client.New(c.Nodes[0].Socket)
	apex := record.MustName(s.apex)
	edit := record.Op{
		Kind: record.OpAdd, Name: record.MustName(s.name("www")), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 1}},
	}
	requireRefusal := func(setting record.ZoneSetting, value ...[]byte) {
		t.Helper()
		results, err := node.Propose(t.Context(),
			[]record.Change{{Ops: []record.Op{{Kind: record.OpZoneSetting, Name: apex, Type: setting, Data: value}, edit}}})
		require.NoError(t, err)
		assert.Contains(t, results[0].Reason, "failed DNSSEC validation", "an edit with setting %d: %+v", setting, results[0])
	}
	requireRefusal(record.ZoneSecondary)
	Run(t, c, "zone", "set", s.apex, "primaries=", "dnssec-validation=off")
	requireRefusal(record.ZoneValidation, []byte("enforce"))
	waitServedSerial(t, c.Nodes[0], s.apex, 10)
}
