package consensus

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/eider-dns/eider/cluster/datadir"
	"github.com/eider-dns/eider/cluster/internal/nodecerts"
	"github.com/eider-dns/eider/store/newfile"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/sleep"
)

// invitedCertificates keeps the certificates of invitations until the cluster has recorded them, so
// that they can be revoked even if their node never connects. It is safe for concurrent use.
type invitedCertificates struct {
	node *Node

	mu         sync.Mutex
	pending    []nodecerts.NodeCertificate
	isRetrying bool
}

func (v *invitedCertificates) path() string { return filepath.Join(v.node.dir, datadir.InvitedFile) }

// resume continues with the certificates from before a restart.
func (v *invitedCertificates) resume() {
	v.mu.Lock()
	defer v.mu.Unlock()

	text, err := os.ReadFile(v.path())
	if err == nil {
		err = json.Unmarshal(text, &v.pending)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		v.node.log.Warn("failed to record the certificates of nodes", slog.String("file", v.path()), slog.Any("err", err))
	}

	v.startRetrying()
}

// add records a certificate now or, without a quorum, as soon as there is one.
func (v *invitedCertificates) add(ctx context.Context, c nodecerts.NodeCertificate) error {
	if v.node.HasLeader() && v.record(ctx, []nodecerts.NodeCertificate{c}) {
		return nil
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	if err := v.store(append(slices.Clone(v.pending), c)); err != nil {
		return fmt.Errorf("keep the certificate of node %s for a later revocation: %w; make the data directory writable", c.Node, err)
	}
	v.startRetrying()
	return nil
}

// record reports whether the cluster has recorded the certificates.
func (v *invitedCertificates) record(ctx context.Context, certs []nodecerts.NodeCertificate) bool {
	n := v.node
	if n.ClusterLevel() < record.Level9 {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, n.Patience(invitationPatience))
	defer cancel()
	_, err := record.Edit(ctx, "node certificates", n.Propose, nil, func() (record.Change, error) {
		return nodecerts.Add(n.certificates, certs)
	})
	return err == nil
}

// store replaces the pending certificates. The caller holds v.mu.
func (v *invitedCertificates) store(pending []nodecerts.NodeCertificate) (err error) {
	if len(pending) == 0 {
		v.pending = nil
		return os.Remove(v.path())
	}

	err = newfile.Replace(v.path(), 0o600, func(w io.Writer) error { return json.NewEncoder(w).Encode(pending) })
	if err == nil {
		v.pending = pending
	}
	return err
}

// startRetrying records the pending certificates in the background. The caller holds v.mu.
func (v *invitedCertificates) startRetrying() {
	if v.isRetrying || len(v.pending) == 0 {
		return
	}

	v.isRetrying = true
	go func() {
		for n := v.node; ; {
			if _, err := n.WaitLeader(n.ctx); err != nil || v.retry() {
				return
			}
			if !sleep.For(n.ctx, n.tuning.Poll) {
				return
			}
		}
	}()
}

// retry reports whether no certificate is left.
func (v *invitedCertificates) retry() bool {
	v.mu.Lock()
	certs := v.pending
	v.mu.Unlock()

	if !v.record(v.node.ctx, certs) {
		return false
	}

	v.mu.Lock()
	defer v.mu.Unlock()
	_ = v.store(v.pending[len(certs):]) // it does no harm to record a certificate again
	v.isRetrying = len(v.pending) > 0
	return !v.isRetrying
}
