package datadir

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/consensus/raftlog"
	"github.com/eider-dns/eider/store/util/suggest"
)

// In this package, a disk is one data directory of a node, and its incarnation is the random ID that
// tells it from earlier or later ones of the same node. A recovery restarts a cluster that has lost
// its quorum, and begins a new epoch.

// Identity identifies a node and its disk. It is stored in identity.json, which is created with the
// data directory.
type Identity struct {
	ID          string `json:"id"`
	Incarnation Token  `json:"incarnation"` // random ID of this data directory; changes when it is wiped
	Name        string `json:"name"`        // name of the cluster
	Cluster     Token  `json:"cluster"`     // ID of the cluster; provisional until Admitted is set
	Epoch       uint64 `json:"epoch"`       // incremented by each forced recovery of the cluster
	// Random ID of the recovery that started the epoch; the same epoch of another recovery is
	// another cluster.
	Recovery Token `json:"recovery,omitzero"`
	// The other members before that recovery, to look for conflicting recoveries.
	PreRecoveryPeers []FormerPeer     `json:"before,omitempty"`
	RecoveryPoint    *RecoveryPoint   `json:"point,omitempty"`    // of that recovery, until the table of members contains it
	DiscardReason    string           `json:"discard,omitempty"`  // why the next start moves the log and checkpoint to quarantine
	NeedsAdmission   bool             `json:"outside,omitempty"`  // the node must be readmitted and does not bootstrap, even if it is empty
	YieldedTo        Token            `json:"gave_way,omitzero"`  // the active recovery of the same epoch, if this disk yielded to it
	Admitted         bool             `json:"admitted"`           // the node took part in the bootstrap or was admitted by a leader
	LogID            Token            `json:"log"`                // also stored in the Raft log; a mismatch means that the log was lost
	Nodes            map[string]Token `json:"nodes"`              // incarnations of the other nodes; Raft's configuration overrides them
	BootstrapList    *BootstrapList   `json:"promise,omitempty"`  // bootstrap list to which this node agreed
	PreRecoveryIDs   []string         `json:"former,omitempty"`   // members before a recovery, until the table of members contains them
	Removed          bool             `json:"removed,omitempty"`  // permanently removed from the cluster
	SupersededBy     uint64           `json:"behind,omitempty"`   // epoch of a recovery that took place without this disk
	RaftDir          string           `json:"raft_dir,omitempty"` // directory of the log, if it is not that of this file
	// The incarnation in the file, while that is held and this one exists only in memory.
	FormerIncarnation Token `json:"-"`
	// ID before the node was renamed, until the table of members no longer contains it.
	FormerID string `json:"former_id,omitempty"`
	// The last log that was replaced by an empty one. It may return with a late mount.
	LostLogID Token `json:"lost_log_id,omitzero"`
	// Index that the leader had applied when it admitted this disk; 0 after a bootstrap or recovery.
	AdmittedAt uint64 `json:"admitted_at,omitempty"`
	// Term of the leader that admitted this disk. Raft starts in no earlier term.
	AdmissionTerm uint64 `json:"admission_term,omitempty"`
	// Founding of the cluster that has admitted or bound this disk. The store has it only once it has caught up.
	Founding Token `json:"founding,omitzero"`
	// Index from which on the store is complete. Before, it holds a past state, and nothing is served.
	CatchUpTo uint64 `json:"catch_up_to,omitempty"`
	// For the entries of Nodes, an index at which a leader counted that incarnation as the member. It
	// exceeds the AdmittedAt of every earlier incarnation, and is absent if no leader has confirmed it.
	ConfirmedAt map[string]uint64 `json:"confirmed_at,omitempty"`
	// Addresses of the cluster port at the latest starts, the newest last. A copy of the disk lacks the later ones.
	Addresses []string `json:"addresses,omitempty"`
	// The cluster because of which this only voter refuses changes, or nil.
	LargerCluster *LargerCluster `json:"larger_cluster,omitempty"`
	// First applied entry that a leader has lost; the node does not run Raft while it is set.
	LostFrom uint64 `json:"lost_from,omitempty"`
	// Random ID of the latest start; the log contains it as well, to detect that either was
	// restored from a copy.
	StartMark Token `json:"boot"`
	// Of this text with zeros in its place (identityChecksum); must be the last field.
	Checksum string `json:"sum"`
}

// SetPeer stores the incarnation of another node and its entry in ConfirmedAt. A confirmedAt of 0
// means that no leader has confirmed the incarnation, and removes that entry.
func (i *Identity) SetPeer(id string, incarnation Token, confirmedAt uint64) {
	i.Nodes[id] = incarnation
	delete(i.ConfirmedAt, id)
	if confirmedAt == 0 {
		return
	}
	if i.ConfirmedAt == nil {
		i.ConfirmedAt = map[string]uint64{}
	}
	i.ConfirmedAt[id] = confirmedAt
}

// removedError returns the error of a start in dir after the node was removed from the cluster.
func (i *Identity) removedError(dir string) error {
	return fmt.Errorf("%w: the disk in %s was permanently removed from cluster %q; "+
		"to let this node join as a new one, move the directory away (keep its subdirectory backups) "+
		"and run on a member of the cluster: %s",
		ErrRemoved, dir, i.Name, suggest.Command("eider cluster admit %v", i.ID))
}

// checkOwner returns an error if the identity in dir does not belong to node id of the configured
// cluster.
func (i *Identity) checkOwner(dir, id string, config *config.Config) error {
	switch {
	case i.ID != id:
		return fmt.Errorf("%w: %s belongs to node %q, but this is node %q; use a separate directory for each node",
			ErrForeign, dir, i.ID, id)
	case i.Name != config.Cluster:
		return fmt.Errorf("%w: %s belongs to cluster %q, but the configuration names cluster %q", ErrForeign, dir, i.Name, config.Cluster)
	}
	return nil
}

// FormerPeer is a member of the cluster before it was recovered.
type FormerPeer struct {
	ID      string `json:"id"`
	Address string `json:"address"`
}

// LargerCluster is another cluster that had a leader, and counted this node as a member.
type LargerCluster struct {
	Voters []FormerPeer `json:"voters"` // other than this node, as far as they are known
	Spare  int          `json:"spare"`  // number of these that it can lose without losing its quorum
}

// HandshakeEpoch returns the value that nodes of a cluster must have in common in the handshake:
// the first four bytes of the recovery ID in the upper half, and the epoch in the lower half.
func (i *Identity) HandshakeEpoch() uint64 {
	return uint64(binary.BigEndian.Uint32(i.Recovery[:]))<<32 | uint64(uint32(i.Epoch))
}

// EpochFromHandshake returns the epoch of a HandshakeEpoch.
func EpochFromHandshake(value uint64) uint64 { return uint64(uint32(value)) }

// IdentityStore stores the identity in its file. It is safe for concurrent use, and reads never
// wait for the disk.
type IdentityStore struct {
	Path    string
	writeMu sync.Mutex // held during each change
	mu      sync.Mutex // protects the fields below
	id      Identity
	lastErr error // error of the last write, whose changes were not made; callers must retry them

	guard      *pathGuard
	inspection *Inspection               // while it holds the files, changes stay in memory; may be nil
	log        *slog.Logger              // nil without Protect
	moved      []clusterinfo.Quarantined // foreign files that Repair has yet to report; protected by writeMu
}

// NewIdentityStore returns a store for an identity that was read from the data directory dir.
func NewIdentityStore(dir string, id Identity) *IdentityStore {
	return &IdentityStore{Path: filepath.Join(dir, IdentityFile), id: id}
}

func newIdentity(id string, c *config.Config) Identity {
	return Identity{ID: id, Incarnation: NewToken(), Name: c.Cluster, Cluster: ClusterToken(c), Nodes: map[string]Token{}}
}

// OpenIdentity reads the identity in dir. If there is none, it creates one, unless raftDir contains a
// log. It also writes the file if DiscardReason is set, which gives the node a new incarnation, or if
// the configured nodes have changed before the bootstrap.
func OpenIdentity(dir, raftDir, id string, c *config.Config) (*IdentityStore, error) {
	s := &IdentityStore{Path: filepath.Join(dir, IdentityFile)}
	var err error
	s.id, err = ReadIdentity(s.Path)
	if errors.Is(err, fs.ErrNotExist) {
		if _, err := os.Stat(filepath.Join(raftDir, raftlog.File)); err == nil {
			return nil, fmt.Errorf("%w: %s contains a log, but %s has no %s, so its owner is unknown; move %s away to let this node rejoin",
				ErrForeign, raftDir, dir, IdentityFile, raftlog.File)
		}
		s.id = newIdentity(id, c)
		return s, s.Change(func(*Identity) {})
	}
	if err != nil {
		return nil,
			fmt.Errorf("read the node's identity: %s: %w; if you cannot restore it, "+
				"move the data directory away (keep its subdirectory backups) to let this node rejoin",
				s.Path, err)
	}

	if s.id.Nodes == nil {
		s.id.Nodes = map[string]Token{}
	}
	if s.id.Removed {
		return nil, s.id.removedError(dir)
	}
	if err := s.id.checkOwner(dir, id, c); err != nil {
		return nil, err
	}

	if s.id.DiscardReason != "" { // the log and checkpoint have been moved to quarantine
		return s, s.Change(func(i *Identity) {
			i.Incarnation = NewToken()
			i.LogID = Token{}
			i.StartMark = Token{}
			i.Admitted = false
			i.NeedsAdmission = true
			i.DiscardReason = ""
			i.SupersededBy = 0
			i.LargerCluster = nil
		})
	}

	// The list of nodes may have been changed before the bootstrap.
	current := ClusterToken(c)
	isBeforeBootstrap := !s.id.Admitted && !s.id.NeedsAdmission && s.id.BootstrapList == nil
	if isBeforeBootstrap && s.id.Cluster != current {
		return s, s.Change(func(i *Identity) { i.Cluster = current })
	}
	return s, nil
}

// Get returns a copy of the identity. Its maps are copies, too, but its slices and pointers are shared
// with the store, and must not be written through.
func (s *IdentityStore) Get() Identity {
	s.mu.Lock()
	defer s.mu.Unlock()

	id := s.id
	id.Nodes = maps.Clone(s.id.Nodes)
	id.ConfirmedAt = maps.Clone(s.id.ConfirmedAt)
	return id
}

// Peer returns an entry of Identity.Nodes, without copying the identity.
func (s *IdentityStore) Peer(id string) (incarnation Token, isKnown bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	incarnation, isKnown = s.id.Nodes[id]
	return incarnation, isKnown
}

// Change applies f and writes the file. If this fails, the identity remains unchanged.
func (s *IdentityStore) Change(f func(*Identity)) error {
	s.writeMu.Lock()
	defer s.writeMu.Unlock()
	return s.changeLocked(f)
}

// changeLocked is Change for a caller that holds writeMu.
func (s *IdentityStore) changeLocked(f func(*Identity)) error {
	id := s.Get()
	f(&id)
	err := s.write(&id)

	s.mu.Lock()
	defer s.mu.Unlock()
	s.lastErr = err
	if err != nil {
		return fmt.Errorf("write the node's identity: %w", err)
	}
	s.id = id
	return nil
}

// RetryWrite writes the file again after a failed write, since it may differ from the identity in
// memory.
func (s *IdentityStore) RetryWrite() {
	if s.WriteError() != nil {
		_ = s.Change(func(*Identity) {}) // WriteError returns the error
	}
}

// WriteError returns the error of the last write, or nil.
func (s *IdentityStore) WriteError() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.lastErr
}

// VerifyPeer compares the incarnation of another node with the known one, and remembers that of a
// new node. A known node with a wiped disk is rejected until a leader readmits it and
// changes Identity.Nodes.
func (s *IdentityStore) VerifyPeer(id string, incarnation Token) error {
	s.mu.Lock()
	known, ok := s.id.Nodes[id]
	s.mu.Unlock()
	if ok && known != incarnation {
		return fmt.Errorf("node %q has a different data directory (incarnation %.8s, expected %.8s); a leader must readmit it first",
			id, incarnation, known)
	}

	if !ok && s.guard.Check() == nil { // otherwise Raft stores nothing, and the peer must be able to learn why
		return s.Change(func(i *Identity) { i.SetPeer(id, incarnation, 0) })
	}
	return nil
}

// UpdatePeers is ConfirmPeers without an index.
func (s *IdentityStore) UpdatePeers(nodes map[string]Token) error { return s.ConfirmPeers(nodes, 0) }

// ConfirmPeers stores the incarnations that a leader has announced after it had applied an index.
func (s *IdentityStore) ConfirmPeers(nodes map[string]Token, index uint64) error {
	var changed []string
	s.mu.Lock()
	for id, t := range nodes {
		isFirstConfirmation := s.id.ConfirmedAt[id] == 0 && index > 0
		if id != s.id.ID && (s.id.Nodes[id] != t || isFirstConfirmation) {
			changed = append(changed, id)
		}
	}
	s.mu.Unlock()

	if len(changed) == 0 || len(nodes) > config.MaxNodes {
		return nil
	}
	return s.Change(func(i *Identity) {
		for _, id := range changed {
			i.SetPeer(id, nodes[id], index)
		}
	})
}

// PrunePeers removes the incarnations of former members when there are many, which limits the sizes
// of the file and of the leader's polls.
func (s *IdentityStore) PrunePeers(servers []raft.Server) error {
	s.mu.Lock()
	excessive := len(s.id.Nodes) > config.MaxNodes/2+len(servers)
	s.mu.Unlock()
	if !excessive {
		return nil
	}
	return s.Change(func(i *Identity) {
		for id := range i.Nodes {
			if !slices.ContainsFunc(servers, func(s raft.Server) bool { return string(s.ID) == id }) {
				delete(i.Nodes, id)
				delete(i.ConfirmedAt, id)
			}
		}
	})
}

// LogDir returns the directory of the log that belongs to the data directory.
func (i *Identity) LogDir(dir string) string {
	if i.RaftDir != "" {
		return i.RaftDir
	}
	return dir
}

// SeparateLogDir returns the absolute path of the log directory, or "" if it is the data directory.
func SeparateLogDir(dir, raftDir string) string {
	dataPath, err := filepath.Abs(dir)
	if err != nil {
		return raftDir
	}
	logPath, err := filepath.Abs(raftDir)
	if err != nil || logPath == dataPath {
		return ""
	}
	return logPath
}

// RecoveryText returns the recovery ID as text, or "" if the cluster was never recovered.
func (i *Identity) RecoveryText() string {
	if i.Recovery == (Token{}) {
		return ""
	}
	return i.Recovery.String()
}

// After a cluster was recovered without a disk, the disk's node rejoins automatically. Everything
// it had applied was committed in the previous epoch. If the recovered history contains all of it,
// the node keeps its checkpoint and discards its log, whose end may be missing in the recovered
// history. Otherwise, or if this is uncertain, the node moves its log and checkpoint to quarantine
// and joins with an empty disk.

// RecoveryPoint is the position at which the history of a recovered cluster separates from the
// previous one.
type RecoveryPoint struct {
	Epoch        uint64 `json:"epoch"`
	Recovery     Token  `json:"recovery"`
	FromEpoch    uint64 `json:"from"`                   // previous epoch
	FromRecovery Token  `json:"from_recovery,omitzero"` // ID of the recovery that started it
	Index        uint64 `json:"index"`                  // last entry common to both histories
	Committed    uint64 `json:"committed"`              // last entry known to have been committed in the previous epoch
}

// BootstrapList is the list of the first nodes of a cluster, sorted by ID.
type BootstrapList struct {
	Name  string          `json:"name"` // name of the cluster
	Nodes []BootstrapNode `json:"nodes"`
}

// BootstrapNode is a node in a BootstrapList.
type BootstrapNode struct {
	ID          string `json:"id"`
	Address     string `json:"address"`
	Voter       bool   `json:"voter"`
	Incarnation Token  `json:"incarnation"`
}

// ClusterID returns the ID of a cluster that starts with this list.
func (l *BootstrapList) ClusterID() (t Token) {
	h := sha256.New()
	fmt.Fprintf(h, "eider cluster by count\x00%s\x00", l.Name)
	for _, n := range l.Nodes {
		fmt.Fprintf(h, "%s\x00%s\x00%t\x00%s\x00", n.ID, n.Address, n.Voter, n.Incarnation)
	}
	copy(t[:], h.Sum(nil))
	return t
}

// Has reports whether the list contains a node with this disk.
func (l *BootstrapList) Has(id string, incarnation Token) bool {
	return slices.ContainsFunc(l.Nodes, func(n BootstrapNode) bool { return n.ID == id && n.Incarnation == incarnation })
}

// Valid reports whether the list, which may be nil, can start the cluster with this name.
func (l *BootstrapList) Valid(name string) bool {
	if l == nil || l.Name != name {
		return false
	}
	return len(l.Nodes) > 0 && len(l.Nodes) <= config.MaxNodes
}

// Token is a random or hashed ID of 16 bytes for a cluster, an incarnation, a log and similar
// objects.
type Token [16]byte

// NewToken returns a random token.
func NewToken() (t Token) {
	rand.Read(t[:]) // never fails
	return t
}

func (t Token) String() string { return hex.EncodeToString(t[:]) }

// MarshalText encodes the token as hexadecimal text for JSON.
func (t Token) MarshalText() ([]byte, error) { return []byte(t.String()), nil }

// UnmarshalText decodes the result of MarshalText.
func (t *Token) UnmarshalText(b []byte) error {
	if hex.DecodedLen(len(b)) != len(t) {
		return fmt.Errorf("%q is not 32 hexadecimal digits", b)
	}
	_, err := hex.Decode(t[:], b)
	return err
}

// ClusterToken returns the cluster ID of a first start: a hash of the name and the nodes. Different
// lists of nodes result in separate clusters, which reject each other. With the same ID, they would
// accept each other's first entry as their own.
func ClusterToken(c *config.Config) (t Token) {
	h := sha256.New()
	fmt.Fprintf(h, "eider cluster\x00%s\x00", c.Cluster)
	for _, n := range c.Nodes { // sorted by ID
		fmt.Fprintf(h, "%s\x00%s\x00%t\x00", n.ID, n.RaftLoc, n.Voter)
	}
	copy(t[:], h.Sum(nil))
	return t
}
