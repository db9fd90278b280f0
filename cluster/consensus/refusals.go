package consensus

import (
	"fmt"
	"log/slog"
	"maps"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/peerconn"
)

const (
	// refusalGrace is the time for which a host must be refused before the status shows it. A removed
	// node stops at the first refusal, and a node that is starting succeeds at a later attempt.
	refusalGrace = 5 * time.Second
	// refusalReportTime is the time for which a refusal counts after the last attempt.
	refusalReportTime = 15 * time.Second
)

// refusals remembers the hosts that this node has refused, and its own failed handshakes. A refusal
// shows that another node is running, which silence does not. It is safe for concurrent use.
type refusals struct {
	log *slog.Logger

	mu        sync.Mutex
	handshake timedReport
	hosts     map[string]refusedHost // by node ID and host
}

type refusedHost struct {
	timedReport
	since    time.Time
	isLogged bool
}

// addHandshake records a handshake that either side has refused because of a certificate or a secret.
func (r *refusals) addHandshake(refusal peerconn.Refusal) {
	if refusal.ID != "" {
		r.addHost(refusal.ID, refusal.Host, refusal.Err)
		return
	}

	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.handshake.at) > refusalGrace { // each new text is logged
		text := fmt.Sprintf("a node runs at %s, but the handshake with it fails: %v", refusal.Host, refusal.Err)
		r.handshake = timedReport{text, time.Now()}
	}
}

// failedHandshake describes a recent failed handshake, or returns "".
func (r *refusals) failedHandshake() string {
	r.mu.Lock()
	defer r.mu.Unlock()
	if time.Since(r.handshake.at) > refusalReportTime {
		return ""
	}
	return r.handshake.text
}

// addHost records that this node has refused a node with a certificate of the cluster.
func (r *refusals) addHost(id, host string, reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeExpired()

	key := id + " " + host
	now := time.Now()
	refused, isKnown := r.hosts[key]
	if !isKnown && len(r.hosts) >= config.MaxNodes {
		return
	}
	if !isKnown {
		refused.since = now
	}

	refused.timedReport = timedReport{fmt.Sprintf("it refuses host %s as node %q: %v", host, id, reason), now}
	if !refused.isLogged && now.Sub(refused.since) >= refusalGrace {
		refused.isLogged = true
		r.log.Warn("refused a host", slog.String("peer", id), slog.String("from", host), slog.Any("err", reason))
	}
	r.hosts[key] = refused
}

// addEarlierEpoch records a running node that a recovery has left behind, if the local node leads. Such
// a node is not a member, so no status would show it otherwise. One with a leader is a second cluster.
func (r *refusals) addEarlierEpoch(local, peer peerInfo) {
	isLeftBehind := peer.Cluster == local.Cluster && peer.Epoch < local.Epoch && peer.Leader == ""
	hasData := peer.isMember() || peer.Applied > 0
	if !local.Leads || !isLeftBehind || !hasData {
		return
	}

	host, _, _ := net.SplitHostPort(peer.Address) // its configuration was validated
	r.addHost(peer.ID, host, fmt.Errorf("it is still at epoch %d, and the cluster was recovered without it to epoch %d; "+
		"on its host, save its data with `sudo eider backup left-behind.backup`, "+
		"and start it with an empty data directory (keep its subdirectory backups)",
		peer.Epoch, local.Epoch))
}

// removeHost forgets a host that has been admitted.
func (r *refusals) removeHost(id, host string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.hosts, id+" "+host)
}

// removeExpired removes the hosts that have given up. The caller holds r.mu.
func (r *refusals) removeExpired() {
	maps.DeleteFunc(r.hosts, func(_ string, h refusedHost) bool { return time.Since(h.at) > refusalReportTime })
}

// describeHosts returns Status.RefusedHosts.
func (r *refusals) describeHosts() (texts []string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.removeExpired()
	for _, h := range r.hosts {
		if h.isLogged {
			texts = append(texts, h.text)
		}
	}
	slices.Sort(texts)
	return texts
}
