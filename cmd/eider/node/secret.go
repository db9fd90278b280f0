package node

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/gss"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/slots"
)

// majorityWait limits the time for which the first key of a cluster waits for the other nodes.
const majorityWait = time.Second

func (n *Node) newSecret() *access.Secret {
	majority := &monitor.Sampler[string]{Compute: n.majoritySecret, MaxAge: majorityWait, MaxWait: majorityWait}
	return access.NewClusterSecret(n.settings.Config.SecretFile, access.SecretCluster{
		View: func() access.View { return n.store.View() }, Sealed: n.sealedValues, Majority: majority.Get,
	})
}

// sealedValues iterates over everything that the secret encrypts, except for TSIG keys, which package
// access knows, and Kerberos contexts, which expire within an hour.
func (n *Node) sealedValues(yield func(slots.Sealed) bool) {
	view := n.store.View()
	defer view.Close()
	_ = gss.EachSealed(view, yield) && signer.EachSealed(view, yield) && tokens.EachSealed(view, yield)
}

// majoritySecret returns the fingerprint that more than half of several members report, or "".
func (n *Node) majoritySecret() string {
	c := n.proposer.get()
	if c == nil {
		return ""
	}
	if st := c.Status(); st.Voters+st.NonVoters <= 1 {
		return ""
	}
	nodes, counts := monitor.NodesOf(c.ClusterStatus(context.Background())), map[string]int{}
	for i := range nodes {
		id := nodes[i].SecretID
		counts[id]++
		if id != access.NoSecret && counts[id] > len(nodes)/2 {
			return id
		}
	}
	return ""
}

// prepareSecret creates the secret file of a single node in its data directory. It creates none
// for a member of a larger cluster or for existing keys, which need the original file.
func (n *Node) prepareSecret(status cluster.Status) {
	s := n.settings
	if n.hasEncryptedKeys() {
		n.warnAboutUnusedSecret()
		return
	}
	if !s.CreateSecret || !n.isOnlyNode() || status.Voters+status.NonVoters > 1 {
		return
	}
	path := s.Config.SecretFile
	if _, err := os.Lstat(path); !errors.Is(err, fs.ErrNotExist) {
		return
	}
	if err := access.Init(path); err != nil {
		n.log.Warn("failed to create the secret file", slog.Any("err", err))
		return
	}
	n.log.Info("secret file created; backups do not contain it, so keep a copy", slog.String("file", path))
}

// hasEncryptedKeys reports whether the store has anything that the secret encrypts.
func (n *Node) hasEncryptedKeys() bool {
	for range n.sealedValues {
		return true
	}
	view := n.store.View()
	defer view.Close()
	return access.KeyCount(view) > 0
}

// warnAboutUnusedSecret logs a warning if the node once ran without a configuration, and the
// configuration that it has now names another secret.
func (n *Node) warnAboutUnusedSecret() {
	path := filepath.Join(n.settings.Node.DataDir, config.SecretFileName)
	if former := access.NewSecret(path).Fingerprint(); former != access.NoSecret && former != n.secret.Fingerprint() {
		n.log.Warn("the data directory has another secret than secret_file", slog.String("file", path))
	}
}
