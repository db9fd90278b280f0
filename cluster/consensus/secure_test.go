package consensus_test

import (
	"crypto"
	"crypto/rand"
	"crypto/tls"
	"crypto/x509"
	"fmt"
	"net"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
)

// A cluster with TLS supports everything that one without TLS does: changes on all nodes, failure
// of the leader, a wiped node, and installing a snapshot.
func TestTLSCluster(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{TLS: true, Tuning: shortLogTuning})
		leader := c.WaitLeader()
		for i := range 3 {
			propose(t, c.Node(i), 1)
		}

		c.Kill(leader)
		next := c.WaitLeader()
		for range 60 {
			propose(t, c.Node(next), 1)
		}

		c.Restart(leader) // its log ends before the start of the leader's log
		c.WaitEqual()

		at := follower(c)
		restartEmpty(c, at)
		c.WaitVoters(3)
		propose(t, c.Node(at), 1)

		for i := range 3 {
			checkRequiresTLS(t, c, i, c.CA())
		}
	})
}

// checkRequiresTLS checks that the cluster port of node i responds only over TLS 1.3, with a
// certificate of ca. The other nodes can therefore reach it in no other way.
func checkRequiresTLS(t *testing.T, c *clustertest.Cluster, i int, ca *pki.CA) {
	t.Helper()
	cert := issue(t, ca, pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}, time.Hour)
	var state tls.ConnectionState

	c.Until("the node responds over TLS", func() error { // a handshake can time out on an overloaded host
		conn, err := dialTLS(c, i, cert, nil)
		if err == nil {
			state = conn.(*tls.Conn).ConnectionState()
			conn.Close()
		}
		return err
	})
	require.NoError(t, state.PeerCertificates[0].CheckSignatureFrom(ca.Cert), "node %d", i)
	assert.EqualValues(t, tls.VersionTLS13, state.Version, "node %d", i)

	conn, err := c.Dial(i)
	require.NoError(t, err)
	defer conn.Close()

	assert.Error(t, sendHello(conn, "9"), "node %d responds without TLS", i)
}

// waitTrusted waits until all nodes trust a number of CAs.
func waitTrusted(c *clustertest.Cluster, count int) {
	for i := range c.Config.Nodes {
		waitUntil(c, fmt.Sprintf("node %d trusts %d CAs", i, count), func() bool { return c.Keys(i).CACount() == count })
	}
}

// Certificates, and then the CA, are replaced on one node after the other, during changes and
// without a restart. Certificates of the retired CA are rejected afterwards.
func TestTLSRotation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{TLS: true})
		c.WaitLeader()

		ca := c.NewCA()
		c.Trust(ca, c.CA())
		waitTrusted(c, 2)

		for i := range 3 {
			propose(t, c.Node(i), 1)
			c.Certify(ca, i, 2*time.Hour)
			c.Until("the new certificate is in use", func() error {
				if cert, _ := c.Keys(i).Expiry(); time.Until(cert) < 90*time.Minute {
					return fmt.Errorf("node %d uses one that expires at %v", i, cert)
				}
				return nil
			})

			propose(t, c.Node(i), 1)
		}

		c.Trust(ca)
		waitTrusted(c, 1)

		c.WaitLeader()
		for i := range 3 {
			propose(t, c.Node(i), 1)
			checkRequiresTLS(t, c, i, ca)
		}

		retired := issue(t, c.CA(), pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}, time.Hour)
		assert.Error(t, tryTLS(c, 0, retired, nil), "accepted a certificate of the retired CA")
	})
}

func issue(t *testing.T, ca *pki.CA, name pki.Name, life time.Duration) *tls.Certificate {
	t.Helper()
	cert, key, err := ca.Issue(name, nil, time.Now(), life)
	require.NoError(t, err)
	return tlsCertificate(cert, key)
}

func tlsCertificate(cert *x509.Certificate, key crypto.Signer) *tls.Certificate {
	return &tls.Certificate{Certificate: [][]byte{cert.Raw}, PrivateKey: key}
}

// dialTLS connects to node i, requests the join service as node "9" and reads the first bytes of
// the response.
func dialTLS(c *clustertest.Cluster, i int, cert *tls.Certificate, change func(*tls.Config)) (net.Conn, error) {
	conf := &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12, NextProtos: []string{pki.ProtocolCluster}}
	if cert != nil {
		conf.Certificates = []tls.Certificate{*cert}
	}
	if change != nil {
		change(conf)
	}
	raw, err := c.Dial(i)
	if err != nil {
		return nil, err
	}

	conn := tls.Client(raw, conf)
	if err := sendHello(conn, "9"); err != nil {
		conn.Close()
		return nil, err
	}
	return conn, nil
}

// tryTLS returns the error of dialTLS, and leaves no connection open.
func tryTLS(c *clustertest.Cluster, i int, cert *tls.Certificate, change func(*tls.Config)) error {
	conn, err := dialTLS(c, i, cert, change)
	if err == nil {
		conn.Close()
	}
	return err
}

// sendHello sends the first message of the join service. Only nodes of the cluster may receive a
// response.
func sendHello(conn net.Conn, id string) error {
	conn.SetDeadline(time.Now().Add(clustertest.Patience))
	frame := append([]byte("EIDR\x01j"), make([]byte, 16+8)...)
	incarnation := make([]byte, 16)
	rand.Read(incarnation)
	frame = append(append(frame, incarnation...), byte(len(id)))
	if _, err := conn.Write(append(frame, id...)); err != nil {
		return err
	}

	answer := make([]byte, 6)
	if _, err := conn.Read(answer); err != nil {
		return err
	}
	if string(answer) == "EIDR\x01\x02" {
		return errRevoked
	}
	if string(answer[:4]) != "EIDR" {
		return fmt.Errorf("unexpected response %q", answer)
	}

	return nil
}

func TestTLSRefusals(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 1, TLS: true}) // a single node, so that its term does not depend on others
		leader := c.WaitLeader()
		before := c.Node(leader).Status()
		good := pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}
		foreign, err := pki.NewCA("eider", time.Now(), time.Hour)
		require.NoError(t, err)

		require.NoError(t, tryTLS(c, leader, issue(t, c.CA(), good, time.Hour), nil), "certificate of a node with the same ID")

		tests := []struct {
			rule   string
			cert   *tls.Certificate
			change func(*tls.Config)
			reason string
		}{
			{rule: "different CA", cert: issue(t, foreign, good, time.Hour), reason: "certificate"},
			{rule: "expired", cert: issue(t, c.CA(), good, -time.Minute), reason: "certificate"},
			{
				rule:   "certificate of an operator",
				cert:   issue(t, c.CA(), pki.Name{Cluster: "eider", Role: pki.RoleOperator, ID: "9"}, time.Hour),
				reason: "certificate",
			},
			{
				rule:   "certificate of another node",
				cert:   issue(t, c.CA(), pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "8"}, time.Hour),
				reason: "hello",
			},
			{
				rule:   "certificate of another cluster with the same CA",
				cert:   issue(t, c.CA(), pki.Name{Cluster: "other", Role: pki.RoleNode, ID: "9"}, time.Hour),
				reason: "certificate",
			},
			{rule: "none", cert: nil, reason: "tls"},
			{
				rule:   "TLS 1.2",
				cert:   issue(t, c.CA(), good, time.Hour),
				change: func(c *tls.Config) { c.MaxVersion = tls.VersionTLS12 },
				reason: "tls",
			},
			{
				rule:   "different protocol",
				cert:   issue(t, c.CA(), good, time.Hour),
				change: func(c *tls.Config) { c.NextProtos = []string{"http/1.1"} },
				reason: "tls",
			},
			{
				rule:   "no protocol",
				cert:   issue(t, c.CA(), good, time.Hour),
				change: func(c *tls.Config) { c.NextProtos = nil },
				reason: "certificate",
			},
		}

		for _, tt := range tests {
			count := c.Node(leader).RejectedConnections()[tt.reason]

			require.Error(t, tryTLS(c, leader, tt.cert, tt.change), tt.rule)

			c.Until("the rejection is counted: "+tt.rule, func() error {
				if now := c.Node(leader).RejectedConnections(); now[tt.reason] == count {
					return fmt.Errorf("not counted as %s: %v", tt.reason, now)
				}
				return nil
			})
		}

		conn, err := c.Dial(leader)
		require.NoError(t, err)
		defer conn.Close()

		assert.Error(t, sendHello(conn, "9"), "answered without TLS")
		after := c.Node(leader).Status()
		assert.Equal(t, before.Term, after.Term)
		assert.Equal(t, "leader", after.State)

		propose(t, c.Node(leader), 1)
	})
}

// The amount of data accepted from an unauthenticated client is limited, independently of TLS
// limits.
func TestTLSHandshakeSizeIsLimited(t *testing.T) {
	inVirtualTime(t, func(t *testing.T) {
		c := startCluster(t, clustertest.Options{Nodes: 1, TLS: true})
		c.WaitLeader()
		cert := issue(t, c.CA(), pki.Name{Cluster: "eider", Role: pki.RoleNode, ID: "9"}, time.Hour)
		for len(cert.Certificate) < 100 {
			cert.Certificate = append(cert.Certificate, cert.Certificate[0])
		}

		assert.Error(t, tryTLS(c, 0, cert, nil), "accepted a chain of 100 certificates")
	})
}

// Without certificates, the node must not fall back to plaintext.
func TestTLSConfigRequiresKeys(t *testing.T) {
	c := clustertest.Config(t, 1)
	c.CAFile = "ca.pem"
	m, err := clustertest.NewLedger(t.TempDir())
	require.NoError(t, err)

	_, err = consensus.Open(t.Context(),
		consensus.Options{ID: "0", Config: c, StateMachine: m.StateMachine, Snapshots: m.Snapshots, Dir: t.TempDir()})

	assert.Error(t, err)
}
