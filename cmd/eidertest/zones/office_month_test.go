package zones_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/clockpatch"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/office"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The short form of `eider-bench -only office`. Each day verifies the leases, the secondary and the backups.
func TestLongDaysInAnOffice(t *testing.T) {
	eidertest.Long(t)
	if !clockpatch.IsSupported {
		t.Skip("shifts the clock of amd64 binaries on Linux only")
	}
	SkipIfSigned(t, "the month has its own signed zone")
	t.Parallel()

	m, err := office.StartMonth(Binary, t.TempDir(), office.Options{Seed: testenv.Seed(1), Days: 3, Clients: 4})
	require.NoError(t, err)
	t.Cleanup(m.Stop)
	c := m.Cluster

	absent, day := m.Absent()
	for m.Day <= day {
		require.NoError(t, m.RunDay())
	}

	backup, _ := m.LastBackup(absent)
	missed := m.ByPeople[len(m.ByPeople)-1]
	assert.NotContains(t, Run(t, c, "restore", "--dry-run", "--zone", missed.Zone, backup), missed.Name,
		"the backup of the node that has returned lacks a change that it had missed")

	require.NoError(t, m.Run())
	assert.WithinDuration(t, time.Now(), m.Now(), time.Minute)
	assert.Contains(t, Run(t, c, "changes", "--zone", office.BusyZone, "--limit", "0"), `by="key dhcp."`)

	byPeople := Run(t, c, "changes", "--no-routine", "--since", "4d")
	for _, change := range m.ByPeople {
		assert.Contains(t, byPeople, change.Name)
	}
	assert.NotContains(t, byPeople, "too old for undo")
	assert.NotRegexp(t, `by="(key|lease|reverse)`, byPeople)

	Run(t, c, "dnssec", "check", office.PublicZone)
	var health string
	err = eidertest.Until("the cluster is healthy", func() bool {
		health, _ = c.Run("cluster", "health", "-c", c.Config)
		return strings.HasPrefix(health, "OK")
	})
	assert.NoError(t, err, health)
	RequireSameStores(t, c)
}
