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

	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/internal/nodecerts"
	"github.com/eider-dns/eider/cluster/pki"
	"github.com/eider-dns/eider/cluster/port"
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
	warnings   port.LogLimiter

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
	g := &certificateRegistry{
		resources: &n.resources, settings: n.settings, propose: n.Propose, agreedTime: n.agreedTime,
		unrecorded: map[string]nodecerts.NodeCertificate{},
	}

	describeOwn := func() {
		g.mu.Lock()
		defer g.mu.Unlock()
		g.own = nodecerts.Describe(g.id, keys.Certificate())
		g.remember(g.own)
	}
	keys.OnChange(describeOwn)
	describeOwn()

	keys.CheckNodes(g.check)
	n.certificates = g
	n.fsm.onApplied = g.closeRevoked
	keys.AllowTransitional(n.allowsTransitional)

	g.invited.node = n
	g.invited.resume()
}

// Setting implements slots.Reader.
func (g *certificateRegistry) Setting(id record.Setting) []byte { return g.settings.value(id) }

// refresh decodes the list if it has changed. The caller holds g.mu.
func (g *certificateRegistry) refresh() {
	version := g.Setting(record.SettingNodeCertificates) // first, so that the next call notices a concurrent change
	if bytes.Equal(version, g.version) {
		return
	}

	g.version = version
	g.recorded = map[string]nodecerts.NodeCertificate{}
	for _, c := range nodecerts.All(g) {
		g.recorded[c.ID] = c
		delete(g.unrecorded, c.ID)
	}
}

// remember keeps a certificate until it is recorded. The caller holds g.mu.
func (g *certificateRegistry) remember(c nodecerts.NodeCertificate) {
	if _, isRecorded := g.recorded[c.ID]; !isRecorded && len(g.unrecorded) < maxUnrecorded {
		g.unrecorded[c.ID] = c
	}
}

// check returns an error if the certificate of another node is revoked.
func (g *certificateRegistry) check(node string, cert *x509.Certificate) error {
	c := nodecerts.Describe(node, cert)

	g.mu.Lock()
	defer g.mu.Unlock()
	g.refresh()
	g.remember(c)
	if g.recorded[c.ID].IsRevoked() {
		return fmt.Errorf("the certificate of node %s with the serial %s is %w; the node needs a new one",
			node, c.Serial, clusterinfo.ErrRevoked)
	}
	return nil
}

// closeRevoked checks the open connections again if the list or the rekey has changed.
func (g *certificateRegistry) closeRevoked() {
	version := g.Setting(record.SettingNodeCertificates)
	rekey := g.settings.rekey()
	if !bytes.Equal(version, g.checkedVersion) || rekey != g.checkedRekey {
		g.checkedVersion = version
		g.checkedRekey = rekey
		g.port.CloseUntrusted()
	}
}

// issuedAt returns the start of the validity of a member's recorded certificate, or the zero time.
func (g *certificateRegistry) issuedAt(node string) time.Time {
	if g == nil {
		return time.Time{}
	}
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refresh()
	for _, c := range g.recorded {
		if c.Node == node && c.InUse {
			return c.NotBefore
		}
	}
	return time.Time{}
}

// addStatus sets the fields of s about certificates.
func (g *certificateRegistry) addStatus(s *Status) {
	if g == nil {
		return
	}

	g.mu.Lock()
	defer g.mu.Unlock()
	g.refresh()

	s.Certificate = g.own
	now := time.Now()
	for _, c := range g.recorded {
		if c.InUse && c.Node != g.id && now.After(pki.RenewalDue(c.NotBefore, c.Expires)) {
			if s.ExpiringPeers == nil {
				s.ExpiringPeers = map[string]time.Time{}
			}
			s.ExpiringPeers[c.Node] = c.Expires
		}
	}
}

// recordPoll updates the list with the responses to a poll of the leader. Handshakes alone would miss
// a renewal, since connections outlast it.
func (g *certificateRegistry) recordPoll(ctx context.Context, servers []raft.Server, answers map[string]Status) {
	if g == nil {
		return
	}

	members, unrecorded, isOutdated := g.compare(servers, answers)
	if !isOutdated || record.DecodeLevel(g.Setting(record.SettingLevel)) < record.Level9 {
		return
	}

	ctx, cancel := context.WithTimeout(ctx, changeTimeout)
	defer cancel()
	now, ok := g.agreedTime(ctx)
	if !ok {
		now = time.Time{} // no certificate counts as expired
	}

	change, err := nodecerts.Record(g, unrecorded, members, now)
	if err != nil && g.warnings.Allow() {
		g.log.Warn("failed to record the certificates of nodes", slog.Any("err", err))
	}
	if len(change.Ops) > 0 {
		_, _ = g.propose(ctx, []record.Change{change}) // the next poll retries it
	}
}

// compare reports whether the list differs from the responses.
func (g *certificateRegistry) compare(
	servers []raft.Server, answers map[string]Status,
) (members nodecerts.Members, unrecorded []nodecerts.NodeCertificate, isOutdated bool) {
	g.mu.Lock()
	defer g.mu.Unlock()
	g.refresh()

	members = nodecerts.Members{}
	for _, s := range servers {
		id := string(s.ID)
		c := answers[id].Certificate
		if id == g.id {
			c = g.own
		}
		members[id] = c.ID
		if c.Node == id {
			g.remember(c)
		}
	}

	for _, c := range g.recorded {
		isOutdated = isOutdated || c.InUse != members.Use(c)
	}
	return members, slices.Collect(maps.Values(g.unrecorded)), isOutdated || len(g.unrecorded) > 0
}
