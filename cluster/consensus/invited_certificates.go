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

	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/consensus/datadir"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/atomicfile"
	"github.com/eider-dns/eider/store/util/sleep"
)

// invitedCertificates keeps the certificates of invitations until the cluster has recorded them, so
// that they can be revoked even if their node never connects. It is safe for concurrent use.
type invitedCertificates struct {
	node *Node

	mu         sync.Mutex
	pending    []nodecerts.NodeCertificate
	isRetrying bool
}

func (ic *invitedCertificates) path() string { return filepath.Join(ic.node.dir, datadir.InvitedFile) }

// resume continues with the certificates from before a restart.
func (ic *invitedCertificates) resume() {
	ic.mu.Lock()
	defer ic.mu.Unlock()

	text, err := os.ReadFile(ic.path())
	if err == nil {
		err = json.Unmarshal(text, &ic.pending)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		ic.node.log.Warn("failed to record the certificates of nodes", slog.String("file", ic.path()), slog.Any("err", err))
	}

	ic.startRetrying()
}

// add records a certificate now or, without a quorum, as soon as there is one.
func (ic *invitedCertificates) add(ctx context.Context, c nodecerts.NodeCertificate) error {
	if ic.node.HasLeader() && ic.record(ctx, []nodecerts.NodeCertificate{c}) {
		return nil
	}

	ic.mu.Lock()
	defer ic.mu.Unlock()
	if err := ic.store(append(slices.Clone(ic.pending), c)); err != nil {
		return fmt.Errorf("keep the certificate of node %s for a later revocation: %w; make the data directory writable", c.Node, err)
	}
	ic.startRetrying()
	return nil
}

// record reports whether the cluster has recorded the certificates.
func (ic *invitedCertificates) record(ctx context.Context, certs []nodecerts.NodeCertificate) bool {
	n := ic.node
	if !n.settings.acceptsChanges() {
		return false
	}

	ctx, cancel := context.WithTimeout(ctx, n.ScaleTimeout(invitationTimeout))
	defer cancel()
	_, err := record.Edit(ctx, "node certificates", n.Propose, nil, func() (record.Change, error) {
		return nodecerts.Add(n.certificates, certs)
	})
	return err == nil
}

// store replaces the pending certificates. The caller holds ic.mu.
func (ic *invitedCertificates) store(pending []nodecerts.NodeCertificate) (err error) {
	if len(pending) == 0 {
		ic.pending = nil
		return os.Remove(ic.path())
	}

	err = atomicfile.Replace(ic.path(), 0o600, func(w io.Writer) error { return json.NewEncoder(w).Encode(pending) })
	if err == nil {
		ic.pending = pending
	}
	return err
}

// startRetrying records the pending certificates in the background. The caller holds ic.mu.
func (ic *invitedCertificates) startRetrying() {
	if ic.isRetrying || len(ic.pending) == 0 {
		return
	}

	ic.isRetrying = true
	go func() {
		for n := ic.node; ; {
			if _, err := n.WaitLeader(n.ctx); err != nil || ic.retry() {
				return
			}
			if !sleep.For(n.ctx, n.tuning.Poll) {
				return
			}
		}
	}()
}

// retry reports whether no certificate is left.
func (ic *invitedCertificates) retry() bool {
	ic.mu.Lock()
	certs := ic.pending
	ic.mu.Unlock()

	if !ic.record(ic.node.ctx, certs) {
		return false
	}

	ic.mu.Lock()
	defer ic.mu.Unlock()
	_ = ic.store(ic.pending[len(certs):]) // it does no harm to record a certificate again
	ic.isRetrying = len(ic.pending) > 0
	return !ic.isRetrying
}
