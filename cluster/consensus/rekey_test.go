package consensus_test

import (
	"crypto/x509"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/invitation"
)

// setRekey stores a step of a rekey on all nodes.
func setRekey(t *testing.T, c *clustertest.Cluster, r consensus.Rekey) {
	c.Until("the step is stored", func() error { return c.Node(0).SetRekey(t.Context(), r) })
	c.WaitEqual()
}

func TestOldCAIsTrustedOnlyDuringItsRekey(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{TLS: true})
		c.WaitLeader()
		old := c.CA()
		next := c.NewCA()
		thief := issue(t, old, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}, time.Hour)
		state := consensus.Rekey{CA: pki.CAID(next.Cert), OldCAs: []string{pki.CAID(old.Cert)}, Secret: "3fa1"}

		setRekey(t, c, consensus.Rekey{NewlyStolen: []string{"9"}})
		r := c.Node(0).Rekey()
		assert.True(t, r.MustStartOver(), "after a theft without an earlier rekey")
		assert.False(t, r.TrustsOldCAs())

		// The rekey begins: the nodes get new certificates, and still trust the old CA.
		state.Stolen = []string{"9"}
		setRekey(t, c, state)
		bundle := pki.Bundle{CAs: []*x509.Certificate{next.Cert}, Transitional: []*x509.Certificate{old.Cert}}
		require.NoError(t, os.WriteFile(c.Config.CAFile, bundle.Encode(), 0o600))

		for i := range 3 {
			c.Certify(next, i, time.Hour)
			require.NoError(t, c.Keys(i).Reload())
		}

		wantAccepted := func(when string, want bool) {
			t.Helper()
			for i := range 3 {
				err := tryTLS(c, i, thief, nil)
				assert.Equal(t, want, err == nil, "%s, node %d: %v", when, i, err)
			}
		}

		c.Stop(1)
		c.Restart(1)
		wantAccepted("during the rekey", true)

		// An empty node does not know of the rekey, so it trusts only the new CA.
		c.Stop(2)
		c.Wipe(2)
		c.Partition([]int{0, 1}, []int{2})
		c.Restart(2)
		assert.Len(t, c.Keys(2).TrustedCAs(), 1)

		c.Heal()
		c.WaitVoters(3)

		// The end of the trust closes the connections of the old CA.
		conn, err := dialTLS(c, 0, thief, nil)
		require.NoError(t, err)
		defer conn.Close()

		conn.SetDeadline(time.Now().Add(4 * time.Second))
		closed := make(chan error, 1)
		go func() { _, err := io.Copy(io.Discard, conn); closed <- err }()
		ended := state
		ended.TrustEnded = true
		setRekey(t, c, ended)
		assert.NotErrorIs(t, <-closed, os.ErrDeadlineExceeded, "a connection stayed open")

		// Nothing brings the trust back.
		setRekey(t, c, state)
		c.Stop(1)
		c.Restart(1)
		wantAccepted("after a late repetition of the start", false)

		setRekey(t, c, consensus.Rekey{CA: "third", OldCAs: []string{state.CA}, Secret: "3fa2"})
		wantAccepted("during the next rekey", false)
		assert.Error(t, c.Node(0).SetRekey(t.Context(), ended), "the end of an earlier rekey has replaced the current one")

		// A theft during a rekey makes it start over.
		for i, hasEnded := range []bool{false, true} {
			current := consensus.Rekey{CA: fmt.Sprint("ca", i), Secret: fmt.Sprint("secret", i), Stolen: []string{"8"}}
			setRekey(t, c, current)
			current.TrustEnded = hasEnded
			setRekey(t, c, current)
			setRekey(t, c, consensus.Rekey{NewlyStolen: []string{"8"}})
			current.TrustEnded = false
			setRekey(t, c, current) // a late repetition

			r := c.Node(0).Rekey()
			assert.True(t, r.MustStartOver(), "the theft was forgotten")
			assert.Equal(t, !hasEnded, r.TrustsOldCAs(), "the theft has changed the trust")

			current.TrustEnded = true
			assert.Error(t, c.Node(0).SetRekey(t.Context(), current), "a rekey has continued with a stolen CA")
		}

		// All earlier secrets remain superseded.
		last := consensus.Rekey{CA: "last", Secret: "3fa3", Stolen: []string{"8"}, Superseded: []string{"unused"}}
		setRekey(t, c, last)
		last.Finished = true
		last.Superseded = nil
		setRekey(t, c, last)
		setRekey(t, c, consensus.Rekey{CA: "planned", Secret: "3fa4"})

		assert.Equal(t, []string{"3fa1", "3fa2", "secret0", "secret1", "unused"}, c.Node(0).Rekey().Superseded)
	})
}

func TestCertificatesOfInvitationsAreRecorded(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{TLS: true})
		c.Lead(0)
		waitUntil(c, "the feature level is set", func() bool { return c.Node(1).ClusterLevel() == consensus.FeatureLevel })

		invite := func(terms invitation.Terms) (isRecorded func() error) {
			pair := issue(t, c.CA(), pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: terms.ID}, time.Hour)
			offer := invitation.NewToken().Offer(terms, []byte("files"))
			offer.Lifetime = time.Minute
			offer.Certificate = pair.Certificate[0]
			_, err := c.Node(1).Invite(t.Context(), offer, func() error { return nil })
			require.NoError(t, err)

			cert, _ := x509.ParseCertificate(offer.Certificate)
			return func() error {
				_, err := nodecerts.Select(c.Ledger(1), terms.ID, cert.SerialNumber.Text(16))
				return err
			}
		}

		for _, terms := range []invitation.Terms{{ID: "9", Role: invitation.Voter}, {ID: "2", Role: invitation.Member}} {
			assert.NoError(t, invite(terms)(), "a follower has invited a %s", terms.Role)
		}

		c.Stop(0)
		c.Stop(2)
		isRecorded := invite(invitation.Terms{ID: "2", Role: invitation.Member})
		c.Stop(1)
		onAllNodes(c, c.Restart)

		c.Until("an invitation without a quorum is recorded after a restart", isRecorded)
	})
}
