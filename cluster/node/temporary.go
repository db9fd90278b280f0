package node

import (
	"context"
	"crypto/rand"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"strings"

	"github.com/eider-dns/eider/cluster/config"
)

// Temporary is an empty cluster of one node, in which a backup can be tested. It answers no queries
// and contacts no other server. Its only port is that of Raft, on loopback.
type Temporary struct {
	Socket string // admin socket, in a directory that only this user can access

	node *Node
	dir  string
}

// StartTemporary starts a node in the default directory for temporary files. secretFile may be
// empty.
func StartTemporary(ctx context.Context, secretFile, version string) (*Temporary, error) {
	dir, err := os.MkdirTemp("", "eider-verify-")
	if err != nil {
		return nil, err
	}

	conf := config.Default()
	conf.Cluster = "temporary-" + strings.ToLower(rand.Text()) // other users cannot guess its ID, which the Raft port requires
	conf.SecretFile = secretFile
	conf.Backup.Dir = config.BackupOff
	conf.Limits.TuneThreads = false

	self := &conf.Nodes[0]
	self.RaftLoc = "127.0.0.1:0"
	self.QueryLoc = nil
	self.DataDir = dir
	self.AdminLoc = filepath.Join(dir, config.AdminSocketName)

	n := newNode(&Settings{Config: conf, Node: *self, Version: version, Log: slog.New(slog.DiscardHandler), offline: true})
	if err := n.start(ctx); err != nil {
		return nil, errors.Join(err, os.RemoveAll(dir))
	}
	return &Temporary{Socket: self.AdminLoc, node: n, dir: dir}, nil
}

// Close stops the node and removes its data.
func (t *Temporary) Close() error {
	ctx, cancel := context.WithTimeout(context.Background(), stopTimeout)
	defer cancel()
	_ = t.node.stop(ctx) // the data is not needed again
	return os.RemoveAll(t.dir)
}
