package zones_test

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

const shopRule = "1\t--zone shop.test. --prefix 192.0.2.1/32 --allow transfer\n"

// startWithShop returns a cluster with a zone and shopRule, and the path for its backup.
func startWithShop(t *testing.T) (c *eidertest.Cluster, backup string) {
	c = StartCluster(t, 1, nil)
	RunLines(t, c, "zone create shop.test --ns ns.invalid. notify=off", "acl add --zone shop.test --prefix 192.0.2.1 --allow transfer")
	return c, filepath.Join(c.Dir, "saved")
}

func TestRestoreWakesTheGrantsOfItsZone(t *testing.T) {
	t.Parallel()
	c, saved := startWithShop(t)
	RunLines(t, c, "backup "+saved, "zone delete shop.test")

	Run(t, c, "restore", "--zone", "shop.test", saved)

	assert.Equal(t, shopRule, Run(t, c, "acl", "list"))
}

func TestZoneOfAnotherClusterWakesNoGrants(t *testing.T) {
	t.Parallel()
	other, saved := startWithShop(t)
	Run(t, other, "backup", saved)
	c, _ := startWithShop(t)
	RunLines(t, c, "zone delete shop.test")

	Run(t, c, "restore", "--zone", "shop.test", saved)

	assert.NotContains(t, Run(t, c, "acl", "list"), "shop.test")
}

func TestDormantGrantsSurviveTheLossOfTheCluster(t *testing.T) {
	t.Parallel()
	lost, saved := startWithShop(t)
	RunLines(t, lost, "zone delete shop.test", "backup "+saved)
	withSameZone := StartEmptyCluster(t, nil)
	withNewZone := StartEmptyCluster(t, nil)

	restoreInSteps(t, withSameZone, func() {}, saved)
	RunLines(t, withSameZone, "restore --zone shop.test "+saved)
	RunLines(t, withNewZone, "restore "+saved, "zone create shop.test --ns ns.invalid. notify=off")

	assert.Equal(t, shopRule, Run(t, withSameZone, "acl", "list"))
	assert.NotContains(t, Run(t, withNewZone, "acl", "list"), "shop.test")
	RunEider(t, lost, "backup", "verify", "--deep", saved)
}
