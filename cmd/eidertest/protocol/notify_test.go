package protocol_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A new NOTIFY target is notified immediately, without waiting for the next change.
func TestNewSecondaryIsNotified(t *testing.T) {
	t.Parallel()
	c, nsd := startWithNSDSecondary(t)
	testenv.Until(t, "NSD has the zone", func() bool { return serialOf(nsd.query) == serialOf(c.Nodes[0].Query) })
	Run(t, c, "record", "add", "late.zone.test", "A", "192.0.2.9")
	Run(t, c, "zone", "set", "zone.test", "notify=only:"+strings.Replace(nsd.query, ":", "@", 1)+"%"+xfrKey)
	testenv.Until(t, "NSD has the change", func() bool { return serialOf(nsd.query) == serialOf(c.Nodes[0].Query) })
}

// startWithNSDSecondary starts a node and an NSD secondary that is not yet a NOTIFY target.
func startWithNSDSecondary(t *testing.T) (*eidertest.Cluster, *secondaryServer) {
	t.Helper()
	SkipIfSigned(t, "NSD has no keys to follow")
	RequireServers(t, otherservers.NSD)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", xfrKey, "--allow", "transfer")
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	_, port := HostPort(t, c.Nodes[0])
	return c, startSecondary(t, "nsd", fmt.Sprint(ports[0]), UpdateSecret, []string{port, port, port})
}
