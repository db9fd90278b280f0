package consensus_test

import (
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/store/record"
)

var errRevoked = errors.New("the node reports a revocation")

func TestRevocationClosesConnections(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{TLS: true})
		leader := c.WaitLeader()
		name := pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}
		revoked := issue(t, c.CA(), name, time.Hour)
		closed := make(chan error, 3)

		for i := range 3 {
			conn, err := dialTLS(c, i, revoked, nil)
			require.NoError(t, err)
			defer conn.Close()
			conn.SetDeadline(time.Now().Add(4 * time.Second))
			go func() { _, err := io.Copy(io.Discard, conn); closed <- err }()
		}

		var selected []nodecerts.NodeCertificate
		c.Until("the certificate is recorded", func() (err error) {
			selected, err = nodecerts.Select(c.Ledger(leader), "9", "")
			return err
		})

		change, err := nodecerts.Revoke(c.Ledger(leader), selected, nil, time.Now(), "root")
		require.NoError(t, err)
		require.Empty(t, closed, "a connection was closed before the revocation")

		_, err = c.Node(leader).Propose(t.Context(), []record.Change{change})
		require.NoError(t, err)
		for range 3 {
			assert.NotErrorIs(t, <-closed, os.ErrDeadlineExceeded, "a connection stayed open")
		}

		c.Stop(leader)
		c.Restart(leader)
		for i := range 3 {
			assert.ErrorIs(t, tryTLS(c, i, revoked, nil), errRevoked, "node %d", i)
			checkRequiresTLS(t, c, i, c.CA()) // another certificate with that ID works
		}
	})
}

func TestRenewalIsRecordedAndWatched(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{TLS: true})
		leader := c.WaitLeader()
		renewed := follower(c)
		id := c.Config.Nodes[renewed].ID

		c.Certify(c.CA(), renewed, 10*time.Minute) // its validity started an hour ago

		c.Until("both certificates are recorded", func() error {
			all, _ := nodecerts.Select(c.Ledger(leader), id, "")
			isWrong := func(certificate nodecerts.NodeCertificate) bool {
				return certificate.InUse != (time.Until(certificate.Expires) <= 10*time.Minute)
			}
			if len(all) != 2 || slices.ContainsFunc(all, isWrong) {
				return fmt.Errorf("%+v", all)
			}
			return nil
		})

		peers := c.Node(leader).Status().ExpiringPeers
		require.Len(t, peers, 1)
		assert.NotZero(t, peers[id])
	})
}
