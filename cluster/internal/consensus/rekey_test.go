package consensus_test

import (
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"os"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/clustertest"
	"github.com/eider-dns/eider/cluster/internal/invitation"
	"github.com/eider-dns/eider/cluster/internal/nodecerts"
	"github.com/eider-dns/eider/cluster/pki"
)

func TestOldCAIsTrustedOnlyDuringItsRekey(t *testing.T) {
	inVirtualTime(t, testOldCAIsTrustedOnlyDuringItsRekey)
}

func testOldCAIsTrustedOnlyDuringItsRekey(t *testing.T) {
	c := startCluster(t, clustertest.Options{TLS: true})
	c.WaitLeader()
	old := c.CA()
	next := c.NewCA()
	thief := issue(t, old, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}, time.Hour)
	state := cluster.Rekey{CA: pki.CAID(next.Cert), OldCAs: []string{pki.CAID(old.Cert)}, Secret: "3fa1"}
	set := func(r cluster.Rekey) {
		c.Until("the step is stored", func() error { return c.Node(0).SetRekey(t.Context(), r) })
		c.WaitEqual()
	}
	set(cluster.Rekey{NewlyStolen: []string{"9"}})
	if r := c.Node(0).Rekey(); !r.MustStartOver() || r.TrustsOldCAs() {
		t.Errorf("after a theft without an earlier rekey: %+v", r)
	}
	state.Stolen = []string{"9"}
	set(state)
	bundle := pki.Bundle{CAs: []*x509.Certificate{next.Cert}, Transitional: []*x509.Certificate{old.Cert}}
	if err := os.WriteFile(c.Config.CAFile, bundle.Encode(), 0o600); err != nil {
		t.Fatal(err)
	}
	for i := range 3 {
		c.Certify(next, i, time.Hour)
		if err := c.Keys(i).Reload(); err != nil {
			t.Fatal(err)
		}
	}
	wantAccepted := func(when string, want bool, nodes ...int) {
		t.Helper()
		for _, i := range nodes {
			conn, err := dialTLS(c, i, thief, nil)
			if err == nil {
				conn.Close()
			}
			if (err == nil) != want {
				t.Errorf("%s, node %d: %v, want acceptance %v", when, i, err, want)
			}
		}
	}
	c.Stop(1)
	c.Restart(1)
	wantAccepted("during the rekey", true, 0, 1, 2)
	c.Stop(2)
	c.Wipe(2)
	c.Partition([]int{0, 1}, []int{2})
	c.Restart(2)
	if cas := c.Keys(2).TrustedCAs(); len(cas) != 1 {
		t.Errorf("an empty node trusts %v", cas)
	}
	c.Heal()
	c.WaitVoters(3)

	conn, err := dialTLS(c, 0, thief, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer conn.Close()
	conn.SetDeadline(time.Now().Add(4 * time.Second))
	closed := make(chan error, 1)
	go func() { _, err := io.Copy(io.Discard, conn); closed <- err }()
	ended := state
	ended.TrustEnded = true
	set(ended)
	if errors.Is(<-closed, os.ErrDeadlineExceeded) {
		t.Error("a connection stayed open")
	}
	set(state)
	c.Stop(1)
	c.Restart(1)
	wantAccepted("after a late repetition of the start", false, 0, 1, 2)
	set(cluster.Rekey{CA: "third", OldCAs: []string{state.CA}, Secret: "3fa2"})
	wantAccepted("during the next rekey", false, 0, 1, 2)
	if err := c.Node(0).SetRekey(t.Context(), ended); err == nil {
		t.Error("the end of an earlier rekey has replaced the current one")
	}

	for i, hasEnded := range []bool{false, true} {
		current := cluster.Rekey{CA: fmt.Sprint("ca", i), Secret: fmt.Sprint("secret", i), Stolen: []string{"8"}}
		set(current)
		current.TrustEnded = hasEnded
		set(current)
		set(cluster.Rekey{NewlyStolen: []string{"8"}})
		current.TrustEnded = false
		set(current) // a late repetition
		if r := c.Node(0).Rekey(); !r.MustStartOver() || r.TrustsOldCAs() == hasEnded {
			t.Errorf("a theft was forgotten, or has changed the trust: %+v", r)
		}
		current.TrustEnded = true
		if err := c.Node(0).SetRekey(t.Context(), current); err == nil {
			t.Error("a rekey has continued with a stolen CA")
		}
	}
	last := cluster.Rekey{CA: "last", Secret: "3fa3", Stolen: []string{"8"}, Superseded: []string{"unused"}}
	set(last)
	last.Finished = true
	last.Superseded = nil
	set(last)
	set(cluster.Rekey{CA: "planned", Secret: "3fa4"})
	if got := fmt.Sprint(c.Node(0).Rekey().Superseded); got != "[3fa1 3fa2 secret0 secret1 unused]" {
		t.Errorf("superseded secrets: %s", got)
	}
}

func TestCertificatesOfInvitationsAreRecorded(t *testing.T) {
	inVirtualTime(t, testCertificatesOfInvitationsAreRecorded)
}

func testCertificatesOfInvitationsAreRecorded(t *testing.T) {
	c := startCluster(t, clustertest.Options{TLS: true})
	c.Lead(0)
	c.Until("the feature level is set", func() error {
		if level := c.Node(1).ClusterLevel(); level != cluster.FeatureLevel {
			return fmt.Errorf("level %d", level)
		}
		return nil
	})
	invite := func(terms invitation.Terms) (isRecorded func() error) {
		pair := issue(t, c.CA(), pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: terms.ID}, time.Hour)
		offer := invitation.NewToken().Offer(terms, []byte("files"))
		offer.Lifetime = time.Minute
		offer.Certificate = pair.Certificate[0]
		if _, err := c.Node(1).Invite(t.Context(), offer, func() error { return nil }); err != nil {
			t.Fatal(err)
		}
		cert, _ := x509.ParseCertificate(offer.Certificate)
		return func() error {
			_, err := nodecerts.Select(c.Ledger(1), terms.ID, cert.SerialNumber.Text(16))
			return err
		}
	}
	for _, terms := range []invitation.Terms{{ID: "9", Role: invitation.Voter}, {ID: "2", Role: invitation.Member}} {
		if err := invite(terms)(); err != nil {
			t.Errorf("a follower has invited a %s: %v", terms.Role, err)
		}
	}
	c.Stop(0)
	c.Stop(2)
	isRecorded := invite(invitation.Terms{ID: "2", Role: invitation.Member})
	c.Stop(1)
	for i := range 3 {
		c.Restart(i)
	}
	c.Until("an invitation without a quorum is recorded after a restart", isRecorded)
}
