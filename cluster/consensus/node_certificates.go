package consensus

import (
	"bytes"
	"context"
	"crypto/x509"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config/nodecerts"
	"github.com/eider-dns/eider/cluster/config/pki"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
	"github.com/eider-dns/eider/store/record"
)

// maxUnrecorded is the number of certificates that a node remembers until a leader records them.
const maxUnrecorded = 256

// certificateRegistry rejects revoked certificates of nodes. On the leader, it also records those that
// nodes use. It is nil without TLS, and safe for concurrent use.
//
// The *list* is the replicated list of node certificates (package nodecerts). Its *version* is the value of
// record.SettingNodeCertificates. A certificate is *unrecorded* if this node has seen it, but the list lacks it.
type certificateRegistry struct {
	*resources
	settings   *appliedSettings
	propose    func(context.Context, []record.Change) ([]record.Result, error)
	agreedTime func(context.Context) (time.Time, bool)
	warnings   peerconn.LogLimiter

	invited invitedCertificates

	// The version of the list and the rekey at the last closeRevoked; only the state machine uses them.
	checkedVersion []byte
	checkedRekey   *Rekey

	mu         sync.Mutex
	own        nodecerts.NodeCertificate
	version    []byte                               // of recorded
	recorded   map[string]nodecerts.NodeCertificate // by ID
	unrecorded map[string]nodecerts.NodeCertificate // by ID
}

// startCertificateRegistry must be called before the port and Raft start.
func (n *Node) startCertificateRegistry(keys *pki.Keeper) {
	r := &certificateRegistry{
		resources: &n.resources, settings: n.settings, propose: n.Propose, agreedTime: n.agreedTime,
		unrecorded: map[string]nodecerts.NodeCertificate{},
	}

	describeOwn := func() {
		r.mu.Lock()
		defer r.mu.Unlock()
		r.own = nodecerts.Describe(r.id, keys.Certificate())
		r.remember(r.own)
	}
	keys.OnChange(describeOwn)
	describeOwn()

	keys.CheckNodes(r.check)
	n.certificates = r
	n.fsm.onApplied = r.closeRevoked
	keys.AllowTransitional(n.allowsTransitional)

	r.invited.node = n
	r.invited.resume()
}

// Setting implements settinglist.Reader.
func (r *certificateRegistry) Setting(id record.Setting) []byte { return r.settings.value(id) }

// refresh decodes the list if it has changed. The caller holds r.mu.
func (r *certificateRegistry) refresh() {
	version := r.Setting(record.SettingNodeCertificates) // first, so that the next call notices a concurrent change
	if bytes.Equal(version, r.version) {
		return
	}

	r.version = version
	r.recorded = map[string]nodecerts.NodeCertificate{}
	for _, c := range nodecerts.All(r) {
		r.recorded[c.ID] = c
		delete(r.unrecorded, c.ID)
	}
}

// remember keeps a certificate until it is recorded. The caller holds r.mu.
func (r *certificateRegistry) remember(c nodecerts.NodeCertificate) {
	if _, isRecorded := r.recorded[c.ID]; !isRecorded && len(r.unrecorded) < maxUnrecorded {
		r.unrecorded[c.ID] = c
	}
}

// check returns an error if the certificate of another node is revoked.
func (r *certificateRegistry) check(node string, cert *x509.Certificate) error {
	c := nodecerts.Describe(node, cert)

	r.mu.Lock()
	defer r.mu.Unlock()
	r.refresh()
	r.remember(c)
	if r.recorded[c.ID].IsRevoked() {
		return fmt.Errorf("the certificate of node %s with the serial %s is %w; the node needs a new one",
			node, c.Serial, clusterinfo.ErrRevoked)
	}
	return nil
}

// closeRevoked checks the open connections again if the list or the rekey has changed.
func (r *certificateRegistry) closeRevoked() {
	version := r.Setting(record.SettingNodeCertificates)
	rekey := r.settings.rekey()
	if !bytes.Equal(version, r.checkedVersion) || rekey != r.checkedRekey {
		r.checkedVersion = version
		r.checkedRekey = rekey
		r.port.CloseUntrusted()
	}
}

// issuedAt returns the start of the validity of a member's recorded certificate, or the zero time.
func (r *certificateRegistry) issuedAt(node string) time.Time {
	if r == nil {
		return time.Time{}
	}
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refresh()
	for _, c := range r.recorded {
		if c.Node == node && c.InUse {
			return c.NotBefore
		}
	}
	return time.Time{}
}

// addStatus sets the fields of s about certificates.
func (r *certificateRegistry) addStatus(s *Status) {
	if r == nil {
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	r.refresh()

	s.Certificate = r.own
	now := time.Now()
	for _, c := range r.recorded {
		if c.InUse && c.Node != r.id && now.After(pki.RenewalDue(c.NotBefore, c.Expires)) {
			if s.ExpiringPeers == nil {
				s.ExpiringPeers = map[string]time.Time{}
			}
			s.ExpiringPeers[c.Node] = c.Expires
		}
	}
}

// recordPoll updates the list with the responses to a poll of the leader. Handshakes alone would miss
// a renewal, since connections outlast it.
func (r *certificateRegistry) recordPoll(ctx context.Context, servers []raft.Server, answers map[string]Status) {
	if r == nil {
		return
	}

	members, unrecorded, isOutdated := r.compare(servers, answers)
	if !isOutdated || !r.settings.acceptsChanges() {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	now, ok := r.agreedTime(ctx)
	if !ok {
		now = time.Time{} // no certificate counts as expired
	}

	change, err := nodecerts.Record(r, unrecorded, members, now)
	if err != nil && r.warnings.Allow() {
		r.log.Warn("failed to record the certificates of nodes", slog.Any("err", err))
	}
	if len(change.Ops) > 0 {
		_, _ = r.propose(ctx, []record.Change{change}) // the next poll retries it
	}
}

// compare reports whether the list differs from the responses.
func (r *certificateRegistry) compare(
	servers []raft.Server, answers map[string]Status,
) (members nodecerts.Members, unrecorded []nodecerts.NodeCertificate, isOutdated bool) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.refresh()

	members = nodecerts.Members{}
	for _, s := range servers {
		id := string(s.ID)
		c := answers[id].Certificate
		if id == r.id {
			c = r.own
		}
		members[id] = c.ID
		if c.Node == id {
			r.remember(c)
		}
	}

	for _, c := range r.recorded {
		isOutdated = isOutdated || c.InUse != members.Use(c)
	}
	return members, slices.Collect(maps.Values(r.unrecorded)), isOutdated || len(r.unrecorded) > 0
}
