package api_test

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptrace"
	"path/filepath"
	"sync"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startPausableRelay forwards TCP connections, also encrypted ones. Data for the target waits while the
// returned mutex is locked.
func startPausableRelay(t *testing.T, addr, target string) *sync.RWMutex {
	l, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { l.Close() })
	var paused sync.RWMutex
	relay := func(from net.Conn) {
		defer from.Close()
		to, err := net.Dial("tcp", target)
		if err != nil {
			return
		}
		defer to.Close()
		go func() { _, _ = io.Copy(from, to) }()
		for buf, n := make([]byte, 32<<10), 0; err == nil; {
			n, err = from.Read(buf)
			paused.RLock()
			_, _ = to.Write(buf[:n])
			paused.RUnlock()
		}
	}
	go func() {
		for conn, err := l.Accept(); err == nil; conn, err = l.Accept() {
			go relay(conn)
		}
	}()
	return &paused
}

// A follower that has not applied the revocation of a certificate commits no change for it.
func TestRevokedCertificateOnLaggingFollower(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}})
	ports, err := eidertest.FreePorts(len(c.Nodes) + 1)
	require.NoError(t, err)
	addr := func(i int) string { return fmt.Sprintf("127.0.0.1:%d", ports[i]) }
	for i, node := range c.Nodes {
		require.NoError(t, node.Own(map[string]any{"operator_loc": addr(i)}))
	}

	Run(t, c, "certificate", "init")
	Run(t, c, "certificate", "operator", "alice")
	const leader, lagging = 0, 2
	require.NoError(t, c.Nodes[lagging].Own(map[string]any{"raft_listen": addr(len(c.Nodes))}))
	replication := startPausableRelay(t, c.Nodes[lagging].Raft, addr(len(c.Nodes)))
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	Run(t, c, "zone", "create", "zone.test", "-n", "0")
	token := APIToken(t, c, "admin", "admin")
	Run(t, c, "cluster", "transfer-leader", c.Nodes[leader].ID)
	Run(t, c, "cluster", "wait", "--all")

	// The follower misses the revocation.
	replication.Lock()
	heal := sync.OnceFunc(replication.Unlock)
	defer heal()

	admin := APIClient{T: t, Node: c.Nodes[leader], Token: token}
	status, text, _ := admin.DoWithRetry("POST", "/eider/v1/revocations", `{"operator":"alice"}`)
	require.Equal(t, http.StatusOK, status, "revoking the certificate: %s", text)

	_, text, _ = admin.Do("GET", "/eider/v1/revocations", "")
	assert.Contains(t, text, `"operator":"alice"`)

	file := func(name string) string { return filepath.Join(c.Dir, "tls", name) }
	conf, err := pki.Client{CA: file("ca.pem"), Cert: file("operator-alice.pem"), Key: file("operator-alice.key")}.Config()
	require.NoError(t, err)
	alice := client.NewRemote(addr(lagging), conf, "")
	defer alice.Close()

	_, err = alice.Status(t.Context())
	require.NoError(t, err, "the follower does not lag")

	// It catches up only after the change was sent.
	ctx := httptrace.WithClientTrace(t.Context(), &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { heal() }})
	apex, err := record.ParseName("zone.test.")
	require.NoError(t, err)
	deletion := []record.Change{{Ops: []record.Op{{Kind: record.OpZoneDelete, Name: apex}}}}

	testenv.Until(t, "the follower has a leader", func() bool {
		_, err = alice.Propose(ctx, deletion)
		return err == nil || operator.OutcomeOf(err) == operator.Failed
	})
	assert.ErrorContains(t, err, "revoked", "the change of a revoked operator")

	Run(t, c, "zone", "show", "zone.test", "--consistency", "linearizable", "-n", c.Nodes[leader].ID)
}
